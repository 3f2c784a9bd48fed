/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers parsed JSON, to save time: each arbiter of a fleet parses the same
 * records, and most of them several times. The linker redirects the one call of
 * json_load_callback, in base/field_decode.c, to this file (see local.mk). That
 * caller only reads the result, so results can be shared.
 */
#include <jansson.h>
#include <string.h>

#include "base/buf.h"
#include "base/field.h"
#include "base/fnv.h"

enum { ENTRIES = 1021 };

static struct entry {
    struct hf_buf text;
    json_t *parsed;
} entries[ENTRIES];

json_t *__wrap_json_load_callback(json_load_callback_t read_part, void *input,
                                  size_t flags, json_error_t *error);

json_t *__wrap_json_load_callback(json_load_callback_t read_part, void *input,
                                  size_t flags, json_error_t *error)
{
    static char text[HF_FIELD_BYTES_MAX];
    size_t size = 0, more;
    struct entry *entry;

    while ((more = read_part(text + size, sizeof(text) - size, input)))
        size += more;
    entry = &entries[hf_fnv(HF_FNV_START, text, size) % ENTRIES];
    if (!entry->parsed || entry->text.size != size ||
        memcmp(entry->text.data, text, size) != 0) {
        hf_buf_clear(&entry->text);
        hf_buf_init(&entry->text, 2 * sizeof(text));
        hf_assert(!hf_buf_add(&entry->text, text, size));
        json_decref(entry->parsed);
        entry->parsed = json_loadb(text, size, flags, error);
    }
    return json_incref(entry->parsed);
}
