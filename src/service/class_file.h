/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the text of one class file (holdfast-class(5)). This module opens no
 * files; classes.h does. A field that this version does not support is an
 * error, and is never silently ignored.
 */
#ifndef HF_SERVICE_CLASS_FILE_H
#define HF_SERVICE_CLASS_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "api/class.h"
#include "base/buf.h"
#include "base/err.h"

enum hf_class_field_kind {
    /* A duration: an int64_t in ms, from `least` to `most`. */
    HF_CLASS_FIELD_DURATION,
    /* An int64_t from 1 to `most`; 0 if it is not set. */
    HF_CLASS_FIELD_COUNT,
    /* An int64_t as from hf_period_parse; 0 if it is not set. */
    HF_CLASS_FIELD_PERIOD,
    /* One bool for each of `values` but the first, in a row. It is true for
     * that value and all later ones. */
    HF_CLASS_FIELD_CHOICE,
    /* A text that is not blank, of up to `most` bytes. */
    HF_CLASS_FIELD_TEXT,
    HF_CLASS_FIELD_TEMPLATE, /* The template of a key. */
    /* A list of names of clients, or of key patterns. */
    HF_CLASS_FIELD_WHO
};

/*
 * The description of one field of a class file, from its row in class_file.def.
 */
struct hf_class_field {
    const char *path; /* Such as "mode", or "ttl.min" for `min` within `ttl`. */
    enum hf_class_field_kind kind;
    /* Where the value is in struct hf_class. */
    size_t offset;
    int64_t least;
    int64_t most;
    const char *values; /* the valid values, separated by blanks */
    /* The field's default value as text. NULL if the field has no default, or
     * if `sentence` describes the default. */
    const char *standard;
    const char *sentence; /* the meaning of the field */
};

/* All fields, followed by a row whose path is NULL. */
extern const struct hf_class_field hf_class_fields[];

/*
 * Parse the class `name` from `size` bytes. `file` is used only in messages.
 * If the class is not built in, and the file does not state both enforcement
 * and quorum_loss, their defaults apply and *omission is set to CONFIG.
 * `omission` may be NULL.
 * Errors: USAGE (bad name), CONFIG ("FILE:LINE:COLUMN: ..."), NOMEM; *class is
 * then unchanged.
 */
enum hf_err hf_class_parse(const char *name, const char *file,
                           const char *bytes, size_t size,
                           struct hf_class *class, struct hf_error *omission,
                           struct hf_error *error);

/*
 * Append the class's value of a field as a class file would have it, or "none"
 * if it is not set. Errors: those of the buffer.
 */
enum hf_err hf_class_field_print(const struct hf_class_field *field,
                                 const struct hf_class *class,
                                 struct hf_buf *to);

#endif
