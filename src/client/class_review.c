/* SPDX-License-Identifier: Apache-2.0 */
/* Gives lockctl access to class files and their fields; see class_review.h. */
#include "client/class_review.h"

#include "service/class_file.h"
#include "service/classes.h"

const char hf_class_folder[] = HF_CLASSES_FOLDER;

enum hf_err hf_class_review_read(struct hf_sys *sys, const char *folder,
                                 const char *name,
                                 struct hf_class_reading *review,
                                 struct hf_error *error)
{
    return hf_class_read(sys, folder, name, true, review, error);
}

bool hf_class_review_field(size_t n, const char **name, const char **meaning)
{
    const struct hf_class_field *field = &hf_class_fields[n];

    if (!field->path)
        return false;
    *name = field->path;
    *meaning = field->sentence;
    return true;
}

enum hf_err hf_class_review_value(const struct hf_class *class, size_t n,
                                  struct hf_buf *to)
{
    return hf_class_field_print(&hf_class_fields[n], class, to);
}
