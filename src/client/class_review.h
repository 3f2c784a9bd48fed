/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For lockctl's class commands: the rules in a class file, and whether the file
 * would be trusted.
 */
#ifndef HF_CLIENT_CLASS_REVIEW_H
#define HF_CLIENT_CLASS_REVIEW_H

#include <stdbool.h>
#include <stddef.h>

#include "api/request.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/sys.h"

/* The compiled-in directory of class files. */
extern const char hf_class_folder[];

/*
 * Read the class `name` from `folder`, even if its file would not be trusted.
 * Errors: USAGE (bad name), CONFIG, NOMEM.
 */
enum hf_err hf_class_review_read(struct hf_sys *sys, const char *folder,
                                 const char *name,
                                 struct hf_class_reading *review,
                                 struct hf_error *error);

/* Get name and meaning of the nth field of a class; false after the last. */
bool hf_class_review_field(size_t n, const char **name, const char **meaning);
/* Append the value of the nth field. Errors: those of the buffer. */
enum hf_err hf_class_review_value(const struct hf_class *class, size_t n,
                                  struct hf_buf *to);

#endif
