/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads a class file (the configuration of one kind of lock) for the `lockctl
 * class` commands. These show the rules in the file, and whether the lock
 * service would trust the file.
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

/* Read the class `name` from `folder`, even if its file would not be trusted.
 * Errors: USAGE (the name is invalid), CONFIG, NOMEM. */
enum hf_err hf_class_review_read(struct hf_sys *sys, const char *folder,
                                 const char *name,
                                 struct hf_class_reading *review,
                                 struct hf_error *error);

/* Get the name and the description of the class field with the index `n`. Count
 * `n` up from 0, and stop when this returns false. */
bool hf_class_review_field(size_t n, const char **name, const char **meaning);
/* Append the value that the field with the index `n` has in `class`. Returns
 * the buffer's error, if any. */
enum hf_err hf_class_review_value(const struct hf_class *class, size_t n,
                                  struct hf_buf *to);

#endif
