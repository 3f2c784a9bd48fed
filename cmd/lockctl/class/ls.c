/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl class ls` lists the available classes.
 */
#include <string.h>

#include "cli/table.h"
#include "cli/terminal.h"
#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/output.h"

/* The class fields that the table shows, in the order of its columns. */
static const char *const listed_fields[] = {"ttl.default",  "ttl.max", "mode",
                                            "wait.default", "max_run", "key"};

static const struct table_column columns[] = {
    {.title = "CLASS"},
    {.title = "TTL", .is_right = true},
    {.title = "TTL MAX", .is_right = true, .drop = 2},
    {.title = "MODE", .drop = 3},
    {.title = "WAIT", .is_right = true, .drop = 4},
    {.title = "MAX RUN", .is_right = true, .drop = 5},
    {.title = "KEY", .drop = 1},
    {.title = "FROM"},
    {.title = NULL}};

struct listing {
    struct lockctl *ctl;
    const char *folder;
    struct table table;
    struct hf_json json;
    struct class_files files;
    /* The classes that the arbiter has sent. If there is no arbiter, this is
     * empty and `files` is used. */
    struct hf_request *policy;
    int status;
};

static void add_row(struct listing *listing,
                    const struct hf_class_reading *review)
{
    table_add(&listing->table, review->class.name);
    for (size_t i = 0; i < sizeof(listed_fields) / sizeof(listed_fields[0]);
         i++) {
        const char *name;
        const char *meaning;
        size_t n = 0;

        while (hf_class_review_field(n, &name, &meaning) &&
               strcmp(name, listed_fields[i]) != 0)
            n++;
        class_add_value(&listing->table, &review->class, n);
    }
    if (listing->policy->out.risks.count)
        table_add(&listing->table, "policy");
    else if (review->is_built_in)
        table_add(&listing->table, "built in");
    else
        table_add(&listing->table, "file");
}

static void add_review(struct listing *listing,
                       const struct hf_class_reading *review)
{
    if (!listing->ctl->options.is_json) {
        add_row(listing, review);
        return;
    }
    hf_json_object(&listing->json, NULL);
    class_json(&listing->json, review);
    hf_json_object_end(&listing->json);
}

static void add_policy(struct listing *listing)
{
    for (size_t i = 0; i < listing->policy->out.risks.count; i++) {
        const struct hf_class_reading review = {
            .class = listing->policy->out.risks.items[i]};

        add_review(listing, &review);
    }
}

static void add_class(struct listing *listing, const char *name)
{
    struct hf_class_reading review;
    struct hf_error error;

    if (hf_class_review_read(&listing->ctl->sys, listing->folder, name, &review,
                             &error)) {
        listing->status = lockctl_fail(&error);
        return;
    }
    if (review.distrust.code)
        listing->status = lockctl_fail(&review.distrust);
    add_review(listing, &review);
}

/* Adds the classes of the files and the built-in classes, merged in the order
 * of their names. A file replaces the built-in class of the same name. */
static void add_all(struct listing *listing)
{
    const struct hf_class *const *built_in = hf_classes_built_in;

    for (size_t i = 0; i < listing->files.count; i++) {
        char name[HF_CLASS_NAME_SIZE];
        struct hf_error error;

        if (!class_of_file(listing->files.names[i], name, &error)) {
            listing->status = lockctl_fail(&error);
            continue;
        }
        for (; *built_in && strcmp((*built_in)->name, name) <= 0; built_in++) {
            if (strcmp((*built_in)->name, name) != 0)
                add_class(listing, (*built_in)->name);
        }
        add_class(listing, name);
    }
    for (; *built_in; built_in++)
        add_class(listing, (*built_in)->name);
}

int lockctl_class_ls(struct lockctl *ctl)
{
    struct listing listing = {
        .ctl = ctl, .folder = class_folder(ctl), .policy = &ctl->request};
    bool has_arbiter = class_has_arbiter(ctl);
    struct hf_error error;
    enum hf_err err;

    if (has_arbiter)
        err = class_fetch(ctl, listing.policy, &error);
    else
        err = class_files_read(listing.folder, &listing.files, &error);
    if (err)
        return lockctl_fail(&error);
    table_init(&listing.table, columns);
    if (ctl->options.is_json) {
        class_begin_json(ctl, &listing.json);
        hf_json_array(&listing.json, "classes");
    }
    if (has_arbiter)
        add_policy(&listing);
    else
        add_all(&listing);
    if (ctl->options.is_json) {
        hf_json_array_end(&listing.json);
        hf_json_end_line(&listing.json);
    } else {
        table_finish(&listing.table, terminal_width(), &ctl->out);
    }
    return listing.status;
}
