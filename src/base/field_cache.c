/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of decoded records; see base/field_cache.h. A record's struct is
 * mostly empty room for texts, so an entry keeps only the pieces that are set.
 */
#include "base/field_cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/quick_hash.h"
#include "base/utf8.h"

/* Usual records fill the cache with 6 MB, and the largest with 32 MB. */
enum { PLACES = 8192, ENTRY_BYTES_MAX = 4096 };

/* Says where in the record the bytes belong that follow it. */
struct piece {
    uint16_t offset;
    uint16_t size;
};

struct entry {
    const struct hf_field *fields;
    size_t text_size;
    size_t size;
    char bytes[]; /* the text, and then the pieces */
};

struct hf_field_cache {
    struct entry *places[PLACES];
};

struct hf_field_cache *hf_field_cache_new(void)
{
    return calloc(1, sizeof(struct hf_field_cache));
}

void hf_field_cache_free(struct hf_field_cache *cache)
{
    for (size_t i = 0; cache && i < PLACES; i++)
        free(cache->places[i]);
    free(cache);
}

/* Whoever makes texts collide only costs us a parse for each. */
static size_t place_of(const char *text, size_t size)
{
    return hf_quick_hash(text, size) % PLACES;
}

static bool is_utf8(const char *text, size_t size)
{
    size_t length = 1;
    uint32_t code;

    for (size_t at = 0; length && at < size; at += length)
        length = (uint8_t)text[at] < 0x80
                     ? 1
                     : hf_utf8_read(text + at, size - at, &code);
    return length;
}

/* Return how many bytes of a member must be kept; the others decode to zero. */
static size_t size_to_keep(const struct hf_field *field, const char *member)
{
    hf_assert(field->kind != HF_FIELD_STRING && field->kind != HF_FIELD_LIST);
    if (field->kind == HF_FIELD_TEXT)
        return *member ? strlen(member) : 0;
    return hf_is_zero((const uint8_t *)member, field->size) ? 0 : field->size;
}

/* Write the pieces of `record`, and set *used to their size. Returns false if
 * the record cannot be cached. */
static bool pack(const struct hf_field *fields, const char *record, char *to,
                 size_t room, size_t *used)
{
    size_t at = 0;

    for (const struct hf_field *field = fields; field->name; field++) {
        const char *member = record + field->offset;
        size_t size = size_to_keep(field, member);
        const struct piece piece = {(uint16_t)field->offset, (uint16_t)size};

        if (!size)
            continue;
        if (field->offset > UINT16_MAX || sizeof(piece) + size > room - at ||
            (field->kind == HF_FIELD_TEXT && !is_utf8(member, size)))
            return false;
        memcpy(to + at, &piece, sizeof(piece));
        memcpy(to + at + sizeof(piece), member, size);
        at += sizeof(piece) + size;
    }
    *used = at;
    return true;
}

void hf_field_cache_put(struct hf_field_cache *cache,
                        const struct hf_field *fields, const char *text,
                        size_t size, const void *record)
{
    char pieces[ENTRY_BYTES_MAX];
    struct entry **place;
    struct entry *entry;
    size_t used;

    if (!cache || !size || size > ENTRY_BYTES_MAX ||
        !pack(fields, record, pieces, ENTRY_BYTES_MAX - size, &used))
        return;
    entry = malloc(sizeof(*entry) + size + used);
    if (!entry)
        return;
    *entry = (struct entry){
        .fields = fields, .text_size = size, .size = size + used};
    memcpy(entry->bytes, text, size);
    memcpy(entry->bytes + size, pieces, used);
    place = &cache->places[place_of(text, size)];
    free(*place);
    *place = entry;
}

bool hf_field_cache_get(const struct hf_field_cache *cache,
                        const struct hf_field *fields, const char *text,
                        size_t size, void *record)
{
    const struct entry *entry =
        cache && size ? cache->places[place_of(text, size)] : NULL;

    if (!entry || entry->fields != fields || entry->text_size != size ||
        memcmp(entry->bytes, text, size) != 0)
        return false;
    for (size_t at = size; at < entry->size;) {
        struct piece piece;

        memcpy(&piece, entry->bytes + at, sizeof(piece));
        at += sizeof(piece);
        memcpy((char *)record + piece.offset, entry->bytes + at, piece.size);
        at += piece.size;
    }
    return true;
}
