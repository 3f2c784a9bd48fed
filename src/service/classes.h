/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads classes from a directory of class files when they are first needed. For
 * the local transport, and for tools that check class files. A class that was
 * read stays as it is, even if its file changes. An arbiter reads all of them
 * when it starts (hf_classes_read_all). class_file.h has the syntax.
 *
 * NAME.yaml defines the class NAME. A class file controls who may lock what, so
 * a file that anybody but root and the user could have written is refused.
 */
#ifndef HF_SERVICE_CLASSES_H
#define HF_SERVICE_CLASSES_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/sys.h"
#include "core/core.h"

/* Independent of the install prefix: all builds on one machine must use the
 * same rules. */
#define HF_CLASSES_FOLDER "/etc/holdfast/classes.d"

/* Classes that one process can have read. It normally needs one or two. */
enum { HF_CLASSES_MAX = 256 };

/*
 * Read the class `name` from `folder`. A file that is not trusted is read only
 * if `even_so` is set. Errors: USAGE (bad name), CONFIG (the file is missing,
 * unreadable, not trusted, or has an error, "FILE:LINE:COLUMN: ..."), NOMEM.
 */
enum hf_err hf_class_read(struct hf_sys *sys, const char *folder,
                          const char *name, bool even_so,
                          struct hf_class_reading *reading,
                          struct hf_error *error);

struct hf_classes {
    struct hf_sys *sys;
    const char *folder; /* borrowed */
    /* What the core gets; hf_classes_need adds to it. */
    struct hf_core_classes known;
    const struct hf_class *list[HF_CLASSES_MAX];
};

/* Reads nothing yet. `folder` must stay valid until hf_classes_clear; NULL:
 * HF_CLASSES_FOLDER. */
void hf_classes_init(struct hf_classes *classes, struct hf_sys *sys,
                     const char *folder);
void hf_classes_clear(struct hf_classes *classes);
/* NULL if it has not been read. Valid until the classes are read again. */
const struct hf_class *hf_classes_find(const struct hf_classes *classes,
                                       const char *name);
/* Does a class say who may use it? */
bool hf_classes_have_rules(const struct hf_classes *classes);

/*
 * Read the class unless it is known already. A built-in one costs one
 * failed open, and nothing on later calls. Errors as for hf_class_read; the
 * known classes are then unchanged.
 */
enum hf_err hf_classes_need(struct hf_classes *classes, const char *name,
                            struct hf_error *error);

/*
 * Read all class files, in place of what was known: for an arbiter, whose rules
 * change only when its operator says so. A class that is new since then is
 * still read when it is needed. Only HF_CLASSES_FOLDER may be missing.
 * `findings` may be NULL; otherwise one line is appended to it for everything
 * that is wrong. Errors as for hf_class_read, of the first bad file; the known
 * classes are then unchanged.
 */
enum hf_err hf_classes_read_all(struct hf_classes *classes,
                                struct hf_buf *findings,
                                struct hf_error *error);

#endif
