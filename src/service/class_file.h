/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses one class file. Pure: opens nothing (classes.h does). A field that
 * this version does not support is an error, never silently ignored.
 */
#ifndef HF_SERVICE_CLASS_FILE_H
#define HF_SERVICE_CLASS_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "api/class.h"
#include "base/buf.h"
#include "base/err.h"

enum hf_class_field_kind {
    HF_CLASS_FIELD_SPAN,     /* int64_t, milliseconds, from least to most */
    HF_CLASS_FIELD_COUNT,    /* int64_t, from 1 to most; 0: not set */
    HF_CLASS_FIELD_CHOICE,   /* bool: the first or the second of `values` */
    HF_CLASS_FIELD_FIXED,    /* `values` is the only supported value */
    HF_CLASS_FIELD_TEXT,     /* not blank, and up to `most` bytes */
    HF_CLASS_FIELD_TEMPLATE, /* template of a key */
    HF_CLASS_FIELD_WHO,      /* names of users, groups and certificates */
    HF_CLASS_FIELD_LATER     /* not supported by this version */
};

/* A row of class_file.def. */
struct hf_class_field {
    const char *path; /* "mode", or "ttl.min": `min` within `ttl` */
    enum hf_class_field_kind kind;
    size_t offset; /* in struct hf_class: SPAN, CHOICE, TEMPLATE, WHO */
    int64_t least;
    int64_t most;
    const char *values;   /* separated by blanks */
    const char *later;    /* values that are not supported yet */
    const char *standard; /* the default; NULL: see `sentence` */
    const char *sentence; /* meaning of the field */
};

/* Ended by a row whose path is NULL. */
extern const struct hf_class_field hf_class_fields[];

/*
 * Parse the class `name` from `size` bytes. `file` is used only in messages.
 * Errors: USAGE (bad name), CONFIG ("FILE:LINE:COLUMN: ..."), NOMEM; *class is
 * then unchanged.
 */
enum hf_err hf_class_parse(const char *name, const char *file,
                           const char *bytes, size_t size,
                           struct hf_class *class, struct hf_error *error);

/* Append the value of a field as it would be written in a class file, or
 * "none". Not for LATER. Errors: those of the buffer. */
enum hf_err hf_class_field_print(const struct hf_class_field *field,
                                 const struct hf_class *class,
                                 struct hf_buf *to);

#endif
