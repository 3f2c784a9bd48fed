/* SPDX-License-Identifier: Apache-2.0 */
/*
 * For lockctl's class commands: the rules and cost of a class as text and as
 * JSON, and the list of class files in a directory.
 */
#ifndef LOCKCTL_CLASS_TEXT_H
#define LOCKCTL_CLASS_TEXT_H

#include "base/json.h"
#include "cli/table.h"
#include "client/class_review.h"
#include "cmd/lockctl/lockctl.h"

/* The directory named by --classes or HOLDFAST_CLASSES, or the compiled-in
 * default. */
const char *class_folder(const struct lockctl *ctl);

/* Do the rules come from the policy of an arbiter, and not from files? */
bool class_has_arbiter(struct lockctl *ctl);
/* Get them, sorted by name, into request->out.risks. The caller clears the
 * request. Errors: those of lockctl_open and lockctl_call. */
enum hf_err class_fetch(struct lockctl *ctl, struct hf_request *request,
                        struct hf_error *error);
/* Begin the output as a JSON object, with the member "store" or "folder". */
void class_begin_json(struct lockctl *ctl, struct hf_json *json);

/* Add the value of field `n` (hf_class_review_field) as a cell. */
void class_add_value(struct table *table, const struct hf_class *class,
                     size_t n);
/* The cost of a class. Each line starts with `indent`. */
void class_cost_text(struct hf_buf *to, const struct hf_class *class,
                     const char *indent);
/* Add origin, rules and cost to the open JSON object. */
void class_json(struct hf_json *json, const struct hf_class_reading *review);

enum { CLASS_FILES_MAX = 1024, CLASS_FILE_NAME_SIZE = 256 };

/* The file names in a directory that end in .yaml or .yml, sorted by byte. */
struct class_files {
    size_t count;
    bool is_missing; /* the directory does not exist */
    char names[CLASS_FILES_MAX][CLASS_FILE_NAME_SIZE];
};

/* Errors: CONFIG. */
enum hf_err class_files_read(const char *folder, struct class_files *files,
                             struct hf_error *error);
/* Get the class name from a file name. False if the loader would never read a
 * file of that name; `error` says why. */
bool class_of_file(const char *file, char name[HF_CLASS_NAME_SIZE],
                   struct hf_error *error);

#endif
