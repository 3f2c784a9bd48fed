/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads lock classes from a directory of class files. The tools, and clients
 * that use a local store, read each class when it is first needed. An arbiter
 * reads all of them when it starts (hf_classes_read_all). A class that was read
 * stays as it is, even if its file changes. class_file.h parses the files.
 *
 * NAME.yaml defines the class NAME. A class file controls who may lock what, so
 * a file is refused if anybody but root and the current user could have written
 * it.
 */
#ifndef HF_SERVICE_CLASSES_H
#define HF_SERVICE_CLASSES_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/sys.h"
#include "core/core.h"

/*
 * This path does not depend on the install prefix, because all builds on one
 * machine must use the same rules.
 */
#define HF_CLASSES_FOLDER "/etc/holdfast/classes.d"

/*
 * The maximum number of classes that one process can load. A tool normally
 * needs one or two.
 */
enum { HF_CLASSES_MAX = 256 };

/*
 * Read the class `name` from `folder`. If the class has no file, the built-in
 * class of that name is used, if there is one. A file whose owner or
 * permissions are not trusted is read only if `even_so` is set. Errors: USAGE
 * (bad name), CONFIG (the file is missing, unreadable or not trusted, or has a
 * mistake, reported as "FILE:LINE:COLUMN: ..."), NOMEM.
 */
enum hf_err hf_class_read(struct hf_sys *sys, const char *folder,
                          const char *name, bool even_so,
                          struct hf_class_reading *reading,
                          struct hf_error *error);

struct hf_classes {
    struct hf_sys *sys;
    const char *folder; /* not owned by this struct */
    /* The classes read so far, in the form that the core takes. */
    struct hf_core_classes known;
    const struct hf_class *list[HF_CLASSES_MAX];
    /* The first omission in their files; see struct hf_class_reading. */
    struct hf_error omission;
};

/*
 * Initialize an empty set of classes. `folder` must stay valid until
 * hf_classes_clear. If it is NULL, HF_CLASSES_FOLDER is used.
 */
void hf_classes_init(struct hf_classes *classes, struct hf_sys *sys,
                     const char *folder);

/* Free all classes that were read. */
void hf_classes_clear(struct hf_classes *classes);

/*
 * Return the class with this name, or NULL if it has not been read. The result
 * is valid until hf_classes_read_all or hf_classes_clear.
 */
const struct hf_class *hf_classes_find(const struct hf_classes *classes,
                                       const char *name);

/* Return whether any known class sets `allow` or `operators`. */
bool hf_classes_have_rules(const struct hf_classes *classes);

/*
 * Read the class `name` and add it to the known classes. If the class is
 * already known, this does not touch the file system. Errors as for
 * hf_class_read; the known classes are then unchanged.
 */
enum hf_err hf_classes_need(struct hf_classes *classes, const char *name,
                            struct hf_error *error);

/*
 * Replace the known classes with all class files of the folder, and the
 * built-in classes. This is for an arbiter, whose rules change only when its
 * operator says so. A missing folder is an error, unless it is
 * HF_CLASSES_FOLDER. If `findings` is not NULL, one line is appended to it for
 * each problem. Errors as for hf_class_read, for the first bad file, but a bad
 * name is CONFIG too; the known classes are then unchanged.
 */
enum hf_err hf_classes_read_all(struct hf_classes *classes,
                                struct hf_buf *findings,
                                struct hf_error *error);

/*
 * Fill an empty set with the built-in classes, and with the files in `files`,
 * which has the form of `classes` in struct hf_policy_in. This opens no file.
 * Errors: CONFIG, NOMEM.
 */
enum hf_err hf_classes_parse_all(struct hf_classes *classes, const char *files,
                                 struct hf_error *error);

#endif
