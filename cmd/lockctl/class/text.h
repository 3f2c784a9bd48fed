/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What lockctl's class commands share: finding the classes, in an arbiter's
 * policy or in a directory of class files, and printing the rules and the cost
 * of a class as text and as JSON.
 */
#ifndef LOCKCTL_CLASS_TEXT_H
#define LOCKCTL_CLASS_TEXT_H

#include "base/json.h"
#include "cli/table.h"
#include "client/class_review.h"
#include "cmd/lockctl/context/lockctl.h"

/* Returns the directory of class files: that of --classes or HOLDFAST_CLASSES,
 * or the compiled-in default. */
const char *class_folder(const struct lockctl *ctl);

/* Whether the classes come from the policy of an arbiter rather than from
 * files. */
bool class_has_arbiter(struct lockctl *ctl);
/*
 * Opens the store and fetches the classes of the arbiter's policy into
 * request->out.risks, sorted by name. The caller clears the request. Errors:
 * those of lockctl_open and lockctl_call.
 */
enum hf_err class_fetch(struct lockctl *ctl, struct hf_request *request,
                        struct hf_error *error);
/* Begins the output as a JSON object. Its first member, "store" or "folder",
 * says where the classes come from. */
void class_begin_json(struct lockctl *ctl, struct hf_json *json);

/* Adds a table cell with the value of one field of the class. `n` is the
 * field's index, as for hf_class_review_field. */
void class_add_value(struct table *table, const struct hf_class *class,
                     size_t n);
/* Appends a description of what the class costs: its load on the store, and how
 * long a dead holder blocks a key. */
void class_cost_text(struct hf_buf *to, const struct hf_class *class);
/* Adds the name, the origin, the rules and the cost of the class to the open
 * JSON object. */
void class_json(struct hf_json *json, const struct hf_class_reading *review);

enum { CLASS_FILES_MAX = 1024, CLASS_FILE_NAME_SIZE = 256 };

/* The names of the files in a directory that end in .yaml or .yml, in strcmp
 * order. */
struct class_files {
    size_t count;
    bool is_missing; /* the directory does not exist */
    char names[CLASS_FILES_MAX][CLASS_FILE_NAME_SIZE];
};

/* Lists the class files in `folder`. A missing directory is not an error, but
 * sets `is_missing`. Errors: CONFIG. */
enum hf_err class_files_read(const char *folder, struct class_files *files,
                             struct hf_error *error);
/*
 * Derives the name of a class from the name of its file. Returns false, with
 * the reason in `error`, if a file of that name would never be read as a class.
 */
bool class_of_file(const char *file, char name[HF_CLASS_NAME_SIZE],
                   struct hf_error *error);

#endif
