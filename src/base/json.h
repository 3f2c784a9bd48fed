/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes a JSON document to a buffer, piece by piece: the output of `--json`.
 * It reads nothing. Single records are written and read with base/field.h,
 * which uses the functions at the end of this file.
 *
 * `name` is the name of a value in an object, and NULL in an array and for the
 * document itself. The buffer remembers errors: check them once with
 * hf_json_end. Wrong nesting is a bug of the caller and is asserted. Numbers
 * that may exceed 2^53 (tokens, revisions) must be written with
 * hf_json_decimal, as strings, because many JSON readers cannot hold them.
 */
#ifndef HF_BASE_JSON_H
#define HF_BASE_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

enum { HF_JSON_DEPTH_MAX = 16 };

struct hf_json {
    struct hf_buf *to; /* not owned by this struct */
    unsigned int depth;
    bool is_array[HF_JSON_DEPTH_MAX + 1];
    bool has_value[HF_JSON_DEPTH_MAX + 1];
};

/* Begin a document, which is appended to `to`. */
void hf_json_begin(struct hf_json *json, struct hf_buf *to);

/* End the document. Returns OK or the error of the buffer (NOMEM, USAGE). */
enum hf_err hf_json_end(struct hf_json *json);

/* Begin and end the usual document: one object, followed by a newline. */
void hf_json_begin_line(struct hf_json *json, struct hf_buf *to);
enum hf_err hf_json_end_line(struct hf_json *json);

/* Open and close a nested object or array. */
void hf_json_object(struct hf_json *json, const char *name);
void hf_json_object_end(struct hf_json *json);
void hf_json_array(struct hf_json *json, const char *name);
void hf_json_array_end(struct hf_json *json);

/* Write one value. hf_json_decimal writes its number as a string. */
void hf_json_text(struct hf_json *json, const char *name, const char *text);
void hf_json_i64(struct hf_json *json, const char *name, int64_t number);
void hf_json_u64(struct hf_json *json, const char *name, uint64_t number);
void hf_json_decimal(struct hf_json *json, const char *name, uint64_t number);
void hf_json_bool(struct hf_json *json, const char *name, bool value);
void hf_json_null(struct hf_json *json, const char *name);

/*
 * For a value that the caller appends itself, for example with hf_field_encode:
 * write everything that must precede it, and return the buffer.
 */
struct hf_buf *hf_json_value(struct hf_json *json, const char *name);

/* ---- single values, without a document ---------------------------------- */

/*
 * Append `text` as a JSON string. Control characters and marks that change the
 * direction of writing are escaped; an invalid byte becomes \u00XX.
 */
enum hf_err hf_json_add_string(struct hf_buf *to, const char *text,
                               size_t size);

/* Append a decimal number. */
enum hf_err hf_json_add_u64(struct hf_buf *to, uint64_t number);
enum hf_err hf_json_add_i64(struct hf_buf *to, int64_t number);

#endif
