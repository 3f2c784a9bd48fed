/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes one file of an archive; see segment.h. */
#include "audit/segment.h"

#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "base/hex.h"

enum {
    FORMAT = 1,
    HEADER = HF_SEGMENT_HEADER_BYTES,
    JSON_AT = 8,
    HASH_AT = HEADER - (HF_SEGMENT_HASH_SIZE - 1)
};

/*
 * The start of a skippable zstd frame (RFC 8878, 3.1.2): a magic number and a
 * size, both little-endian.
 */
static const uint8_t skippable[JSON_AT] = {
    0x50, 0x2a, 0x4d, 0x18, (HEADER - JSON_AT) % 256, (HEADER - JSON_AT) / 256};

static const struct hf_field fields[] = {
    HF_FIELD(struct hf_segment, version, U32, ALWAYS),
    HF_FIELD(struct hf_segment, number, U64, ALWAYS),
    HF_FIELD(struct hf_segment, previous, TEXT, ALWAYS),
    HF_FIELD(struct hf_segment, data, TEXT, ALWAYS),
    HF_FIELD(struct hf_segment, rows, U32, ALWAYS),
    HF_FIELD_AS("epoch", struct hf_segment, last.epoch, U32, ALWAYS),
    HF_FIELD_AS("lineage", struct hf_segment, last.lineage, TEXT, ALWAYS),
    HF_FIELD_AS("revision", struct hf_segment, last.revision, DECIMAL, ALWAYS),
    HF_FIELD_AS("index", struct hf_segment, last.index, U32, ALWAYS),
    HF_FIELD(struct hf_segment, from_ms, I64, ALWAYS),
    HF_FIELD(struct hf_segment, until_ms, I64, ALWAYS),
    HF_FIELD_END,
};

static bool hash(const void *bytes, size_t size, char to[HF_SEGMENT_HASH_SIZE])
{
    uint8_t sum[SHA256_DIGEST_LENGTH];

    if (!SHA256(bytes, size, sum))
        return false;
    hf_hex(sum, sizeof(sum), to);
    return true;
}

static enum hf_err add_header(struct hf_segment *segment, struct hf_buf *file)
{
    if (hf_buf_add(file, skippable, sizeof(skippable)) ||
        hf_field_encode(fields, segment, file))
        return HF_ERR_NOMEM;
    hf_assert(file->size < HASH_AT);
    if (hf_buf_printf(file, "%*s", (int)(HASH_AT - file->size), "\n") ||
        !hash(file->data, HASH_AT, segment->hash))
        return HF_ERR_NOMEM;
    return hf_buf_add_str(file, segment->hash);
}

static enum hf_err pack(struct hf_segment *segment, const struct hf_buf *lines,
                        struct hf_buf *file)
{
    size_t size = ZSTD_compressBound(lines->size);
    char *frame = malloc(size);
    bool failed;

    if (!frame)
        return HF_ERR_NOMEM;
    size = ZSTD_compress(frame, size, lines->data, lines->size,
                         ZSTD_CLEVEL_DEFAULT);
    failed = ZSTD_isError(size) || !hash(frame, size, segment->data) ||
             add_header(segment, file) || hf_buf_add(file, frame, size);
    free(frame);
    return failed ? HF_ERR_NOMEM : HF_ERR_OK;
}

enum hf_err hf_segment_write(struct hf_segment *segment,
                             const struct hf_audit_row *rows,
                             struct hf_buf *file, struct hf_error *error)
{
    struct hf_buf lines = HF_BUF_INIT(HF_SEGMENT_BYTES_MAX);
    enum hf_err err = HF_ERR_OK;

    segment->version = FORMAT;
    segment->last = rows[segment->rows - 1].at;
    segment->from_ms = segment->until_ms = rows[0].time_ms;
    for (size_t i = 0; i < segment->rows && !err; i++) {
        if (rows[i].time_ms < segment->from_ms)
            segment->from_ms = rows[i].time_ms;
        if (rows[i].time_ms > segment->until_ms)
            segment->until_ms = rows[i].time_ms;
        err = hf_audit_row_write(&rows[i], &lines);
    }
    if (!err)
        err = pack(segment, &lines, file);
    hf_buf_clear(&lines);
    return err ? hf_error_set(error, err, "%s", hf_err_text(err)) : HF_ERR_OK;
}

enum hf_err hf_segment_read_header(const struct hf_buf *file,
                                   struct hf_segment *segment,
                                   struct hf_error *error)
{
    if (file->size < HEADER || !hash(file->data, HASH_AT, segment->hash) ||
        memcmp(segment->hash, file->data + HASH_AT, HEADER - HASH_AT) != 0)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "its header was changed: the hash does not match");
    if (hf_field_decode(fields, file->data + JSON_AT, HASH_AT - JSON_AT,
                        segment, error) ||
        segment->version != FORMAT)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "unknown format; a newer lockaudit may know it");
    return HF_ERR_OK;
}

enum hf_err hf_segment_read_lines(const struct hf_buf *file,
                                  const struct hf_segment *segment,
                                  char **lines, struct hf_error *error)
{
    size_t packed = file->size - HEADER;
    char sum[HF_SEGMENT_HASH_SIZE];
    unsigned long long size;
    char *text;

    if (file->size < HEADER || !hash(file->data + HEADER, packed, sum) ||
        strcmp(sum, segment->data) != 0)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "its rows were changed: the hash does not match");
    size = ZSTD_getFrameContentSize(file->data + HEADER, packed);
    if (size == 0 || size > HF_SEGMENT_BYTES_MAX)
        return hf_error_set(error, HF_ERR_DAMAGED, "it has no valid size");
    text = calloc(1, size + 1);
    if (!text)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (ZSTD_decompress(text, size, file->data + HEADER, packed) != size ||
        strlen(text) != size || text[size - 1] != '\n') {
        free(text);
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "it does not have compressed lines");
    }
    *lines = text;
    return HF_ERR_OK;
}
