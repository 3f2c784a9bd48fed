/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tables that describe the members of a C struct, to write it as a JSON object
 * and to read it back strictly. Holdfast uses them for objects with fixed
 * members, such as store records, requests on the wire and events. This is not
 * a general JSON library; base/json.h writes whole documents.
 */
#ifndef HF_BASE_FIELD_H
#define HF_BASE_FIELD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"

enum hf_field_kind {
    HF_FIELD_TEXT,    /* char[size], NUL-terminated; UTF-8 in JSON */
    HF_FIELD_HEX,     /* uint8_t[size], as 2*size lower-case hex digits */
    HF_FIELD_U32,     /* uint32_t, as a number */
    HF_FIELD_U64,     /* uint64_t up to INT64_MAX, as a number */
    HF_FIELD_I64,     /* int64_t, as a number */
    HF_FIELD_BOOL,    /* bool */
    HF_FIELD_ENUM,    /* int, as one of `names` (which ends with NULL) */
    HF_FIELD_DECIMAL, /* uint64_t as a decimal string, safe beyond 2^53 */
    /* Like TEXT, but a char *, for which NULL means "". Decoding allocates the
     * text, and the caller frees it. Not for the items of a LIST. */
    HF_FIELD_STRING,
    /* A pointer to structs and a size_t count, as an array of objects. Decoding
     * allocates the structs, and the caller frees them. */
    HF_FIELD_LIST
};

enum hf_field_need {
    HF_FIELD_ALWAYS, /* Always written. Decoding fails if it is missing. */
    /* Not written if it is zero or empty. Decoding sets it to zero if it is
     * missing. */
    HF_FIELD_OPTIONAL,
};

struct hf_field {
    const char *name; /* NULL ends a table */
    /*
     * If this is set in the last row of a table, the decoder ignores unknown
     * members.
     */
    bool ignores;
    enum hf_field_kind kind;
    enum hf_field_need need;
    size_t offset;
    size_t size;              /* TEXT, HEX: bytes in the struct */
    const char *const *names; /* ENUM: the name of each value */
    /* LIST: the table and the size of one item, and the offset of the count. */
    const struct hf_field *of;
    size_t item_size; /* for a STRING: the most bytes, with the NUL */
    size_t count_offset;
};

/*
 * Rows of a table, for a member whose JSON name is its C name. HF_FIELD_NAMES
 * is for an ENUM.
 */
#define HF_FIELD(type, member, kind_, need_)                                   \
    HF_FIELD_AS(#member, type, member, kind_, need_)
#define HF_FIELD_NAMES(type, member, need_, names_)                            \
    HF_FIELD_NAMES_AS(#member, type, member, need_, names_)
/* Rows with a separate JSON name. `member` may be nested, as in `who.host`. */
#define HF_FIELD_AS(name_, type, member, kind_, need_)                         \
    {                                                                          \
        .name = name_, .kind = HF_FIELD_##kind_, .need = HF_FIELD_##need_,     \
        .offset = offsetof(type, member), .size = sizeof(((type *)0)->member)  \
    }
#define HF_FIELD_NAMES_AS(name_, type, member, need_, names_)                  \
    {                                                                          \
        .name = name_, .kind = HF_FIELD_ENUM, .need = HF_FIELD_##need_,        \
        .offset = offsetof(type, member), .size = sizeof(((type *)0)->member), \
        .names = names_                                                        \
    }
#define HF_FIELD_STRING_AS(name_, type, member, need_, room)                   \
    {                                                                          \
        .name = name_, .kind = HF_FIELD_STRING, .need = HF_FIELD_##need_,      \
        .offset = offsetof(type, member), .size = sizeof(((type *)0)->member), \
        .item_size = room                                                      \
    }
#define HF_FIELD_LIST_AS(name_, type, items, count, need_, of_)                \
    {                                                                          \
        .name = name_, .kind = HF_FIELD_LIST, .need = HF_FIELD_##need_,        \
        .offset = offsetof(type, items), .size = sizeof(((type *)0)->items),   \
        .of = of_, .item_size = sizeof(*((type *)0)->items),                   \
        .count_offset = offsetof(type, count)                                  \
    }

/*
 * Ends a table, and makes the decoder ignore unknown members. Use it for
 * objects that may come from a newer program.
 */
#define HF_FIELD_IGNORE_OTHERS                                                 \
    {                                                                          \
        .name = NULL, .ignores = true                                          \
    }
#define HF_FIELD_END                                                           \
    {                                                                          \
        .name = NULL                                                           \
    }

/*
 * Return whether a row is valid: its size matches its kind, its name needs no
 * escapes, and an ENUM has names. The encoder and the decoder assert this
 * for each member that they write or read.
 */
bool hf_field_is_sound(const struct hf_field *field);

/* Free and empty the lists and strings of `record` whose offset is at least
 * `from`. */
void hf_field_free(const struct hf_field *fields, void *record, size_t from);

/*
 * Append `record` to `to` as a JSON object, without a newline. Control
 * characters are escaped, and a byte that is not valid UTF-8 becomes \u00XX.
 * That escape decodes to two bytes, so the decoded text can be longer than the
 * original. A text is truncated if its decoded form would not fit into its
 * member, so that everything that is written can be read back. Errors: NOMEM,
 * USAGE (limit of `to`), INTERNAL (an enum out of range, a text without a NUL,
 * a number above INT64_MAX). After an error the object is incomplete.
 */
enum hf_err hf_field_encode(const struct hf_field *fields, const void *record,
                            struct hf_buf *to);

/*
 * Like hf_field_encode, within a document, whose buffer remembers any error.
 * hf_json_fields adds the members of `record` to the open object, and
 * hf_json_record adds them as an object of their own.
 */
void hf_json_fields(struct hf_json *json, const struct hf_field *fields,
                    const void *record);
void hf_json_record(struct hf_json *json, const char *name,
                    const struct hf_field *fields, const void *record);

enum { HF_FIELD_BYTES_MAX = 1 << 20, HF_FIELD_DEPTH_MAX = 4 };

/*
 * Read a JSON object into `record`. The members that `fields` names are set to
 * zero first, and are zero after an error; all others are left alone.
 *
 * The decoder is strict. It returns USAGE, with a sentence that names the
 * member if there is one, for: unknown (see HF_FIELD_IGNORE_OTHERS), duplicate
 * or missing members, wrong types, numbers out of range, text that does not fit
 * or has a NUL, anything after the object, more than HF_FIELD_BYTES_MAX bytes,
 * or nesting deeper than HF_FIELD_DEPTH_MAX. Unknown members are an error on
 * purpose: each record has a version, which its reader checks. The decoder
 * returns NOMEM if memory runs out.
 *
 * This function is in a file of its own (field_decode.c), so that programs
 * which only write do not link the parser.
 */
enum hf_err hf_field_decode(const struct hf_field *fields, const char *text,
                            size_t size, void *record, struct hf_error *error);

#endif
