/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl class lint [CLASS|FILE]...` checks class files before they are used.
 * Errors go to standard output, one per line, in the format that compilers use.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/output.h"

struct lint {
    struct lockctl *ctl;
    struct hf_json json;
    size_t errors;
    struct class_files files;
};

/* Reports the result for one file. */
static void report_file(struct lint *lint, const char *where,
                        const struct hf_error *error)
{
    struct hf_buf *out = &lint->ctl->out;

    lint->errors += error->code != HF_ERR_OK;
    if (lint->ctl->options.is_json) {
        hf_json_object(&lint->json, NULL);
        hf_json_text(&lint->json, "file", where);
        hf_json_bool(&lint->json, "ok", !error->code);
        if (error->code)
            hf_json_text(&lint->json, "error", error->text);
        hf_json_object_end(&lint->json);
        return;
    }
    if (error->code)
        (void)hf_buf_printf(out, "%s\n", error->text);
    else
        (void)hf_buf_printf(out, "%s: ok\n", where);
}

/* Checks the class `name` in `folder`. `where` is the label for the class in
 * the output: either the path of its file or the command's operand. */
static void lint_class(struct lint *lint, const char *folder, const char *name,
                       const char *where)
{
    struct hf_class_reading review;
    struct hf_error error;

    if (!hf_class_review_read(&lint->ctl->sys, folder, name, &review, &error))
        error = review.distrust.code ? review.distrust : review.omission;
    report_file(lint, where, &error);
}

/* Checks a class file, given its path: "DIR/NAME.yaml" or "NAME.yaml". */
static void lint_file(struct lint *lint, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *file = slash ? slash + 1 : path;
    char name[HF_CLASS_NAME_SIZE];
    struct hf_error error;
    char *folder;

    if (!class_of_file(file, name, &error)) {
        report_file(lint, path, &error);
        return;
    }
    folder = slash ? strndup(path, (size_t)(slash - path) + (slash == path))
                   : strdup(".");
    if (!folder) {
        lint->ctl->out.failed = HF_ERR_NOMEM;
        return;
    }
    lint_class(lint, folder, name, path);
    free(folder);
}

static void lint_operand(struct lint *lint, const char *operand)
{
    size_t size = strlen(operand);

    if (strchr(operand, '/') ||
        (size > 5 && strcmp(operand + size - 5, ".yaml") == 0))
        lint_file(lint, operand);
    else
        lint_class(lint, class_folder(lint->ctl), operand, operand);
}

static enum hf_err lint_folder(struct lint *lint, struct hf_error *error)
{
    const char *folder = class_folder(lint->ctl);
    enum hf_err err = class_files_read(folder, &lint->files, error);

    if (err)
        return err;
    if (lint->files.is_missing && lint->ctl->options.classes)
        return hf_error_set(error, HF_ERR_CONFIG, "there is no directory %s",
                            folder);
    for (size_t i = 0; i < lint->files.count; i++) {
        /* The folder could be opened, so its path is shorter than PATH_MAX. */
        char path[PATH_MAX + CLASS_FILE_NAME_SIZE];

        snprintf(path, sizeof(path), "%s/%s", folder, lint->files.names[i]);
        lint_file(lint, path);
    }
    if (lint->files.count == 0)
        lockctl_note("no class files in %s; the only classes are the built-in "
                     "ones, default and batch",
                     folder);
    return HF_ERR_OK;
}

int lockctl_class_lint(struct lockctl *ctl)
{
    struct lint lint = {.ctl = ctl};
    struct hf_error error = {.code = HF_ERR_OK};

    if (ctl->options.is_json) {
        hf_json_begin_line(&lint.json, &ctl->out);
        hf_json_array(&lint.json, "files");
    }
    for (int i = 0; i < ctl->opts.operand_count; i++)
        lint_operand(&lint, ctl->opts.operands[i]);
    if (ctl->opts.operand_count == 0)
        (void)lint_folder(&lint, &error);
    if (ctl->options.is_json) {
        hf_json_array_end(&lint.json);
        hf_json_u64(&lint.json, "errors", lint.errors);
        hf_json_end_line(&lint.json);
    }
    if (error.code)
        return lockctl_fail(&error);
    return lint.errors ? hf_err_status(HF_ERR_CONFIG) : 0;
}
