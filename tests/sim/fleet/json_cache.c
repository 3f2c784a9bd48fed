/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers parsed JSON, to save time: each arbiter of a fleet parses the same
 * records, and most of them several times. The linker redirects the one call of
 * hf_json_parse, in base/field_decode.c, to this file (see local.mk). That
 * caller only reads the result, so results can be shared.
 */
#include <jansson.h>
#include <string.h>

#include "base/buf.h"
#include "base/field.h"
#include "base/fnv.h"
#include "base/json_parse.h"

enum { ENTRIES = 1021 };

static struct entry {
    struct hf_buf text;
    json_t *parsed;
} entries[ENTRIES];

__typeof__(hf_json_parse) __real_hf_json_parse, __wrap_hf_json_parse;

enum hf_err __wrap_hf_json_parse(const char *text, size_t size,
                                 unsigned int depth_max, json_t **root,
                                 struct hf_error *error)
{
    struct entry *entry = &entries[hf_fnv(HF_FNV_START, text, size) % ENTRIES];
    enum hf_err err = HF_ERR_OK;

    if (!entry->parsed || entry->text.size != size ||
        memcmp(entry->text.data, text, size) != 0) {
        hf_buf_clear(&entry->text);
        hf_buf_init(&entry->text, 2 * HF_FIELD_BYTES_MAX);
        hf_assert(!hf_buf_add(&entry->text, text, size));
        json_decref(entry->parsed);
        err =
            __real_hf_json_parse(text, size, depth_max, &entry->parsed, error);
    }
    *root = json_incref(entry->parsed);
    return err;
}
