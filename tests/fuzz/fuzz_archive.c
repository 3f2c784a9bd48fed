/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the reader of archives, with an archive of one segment. The input is
 * first used as the whole file. Then the target builds files with correct
 * hashes, as a forger could. The first line gives the members of the header,
 * except for "data". The rest is used as compressed rows, and as rows that the
 * target compresses. An archive must either be refused with a printable line,
 * or return only rows from the time that was asked for.
 */
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "audit/archive.h"
#include "base/hex.h"
#include "tests/fuzz/fuzz.h"

enum { HASH_AT = HF_SEGMENT_HEADER_BYTES - 2 * SHA256_DIGEST_LENGTH, ROWS = 8 };

static void read_archive(const void *segment, size_t size)
{
    static struct hf_audit_row rows[ROWS];
    struct hf_sys sys;
    const struct hf_sink_options options = {
        .sys = &sys, .url = fuzz_folder(), .read_only = true};
    const struct hf_sink_query query = {.prefix = "shop/", .from_ms = 1000};
    struct hf_archive_proof proof;
    struct hf_sink *sink = NULL;
    struct hf_error error;
    size_t count = 0;
    enum hf_err err;

    hf_sys_init_real(&sys);
    (void)fuzz_file("0000000001.jsonl.zst", segment, size);
    err = hf_archive_verify(&options, NULL, &proof, &error);
    must(err ? fuzz_is_valid_error(&error, HF_ERR_DAMAGED)
             : proof.segments == 1);
    err = hf_sink_archive_open(&options, &sink, &error);
    if (!err)
        err = sink->ops->read(sink, &query, rows, ROWS, &count, &error);
    must(!err || fuzz_is_valid_error(&error, err));
    for (size_t i = 0; !err && i < count; i++)
        must(rows[i].time_ms >= query.from_ms);
    hf_sink_close(sink);
}

static void add_hash(struct hf_buf *to, const void *bytes, size_t size)
{
    uint8_t sum[SHA256_DIGEST_LENGTH];
    char text[HF_SEGMENT_HASH_SIZE];

    hf_hex(SHA256(bytes, size, sum), sizeof(sum), text);
    must(!hf_buf_add_str(to, text));
}

static void read_forgery(const char *members, const void *frame, size_t size)
{
    static const uint8_t skippable[] = {0x50, 0x2a, 0x4d, 0x18, 0xf8, 2, 0, 0};
    struct hf_buf file = HF_BUF_INIT(FUZZ_BYTES_MAX);

    must(!hf_buf_add(&file, skippable, sizeof(skippable)));
    must(!hf_buf_printf(&file, "{%.600s,\"data\":\"", members));
    add_hash(&file, frame, size);
    must(!hf_buf_printf(&file, "%-*s", (int)(HASH_AT - file.size), "\"}"));
    add_hash(&file, file.data, file.size);
    must(!hf_buf_add(&file, frame, size));
    read_archive(file.data, file.size);
    hf_buf_clear(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char frame[FUZZ_BYTES_MAX];
    struct fuzz_input input = {data, size};
    char *members = fuzz_line(&input);
    size_t packed =
        ZSTD_compress(frame, sizeof(frame), input.data, input.size, 1);

    must(!ZSTD_isError(packed));
    read_archive(data, size);
    read_forgery(members, input.data, input.size);
    read_forgery(members, frame, packed);
    free(members);
    return 0;
}
