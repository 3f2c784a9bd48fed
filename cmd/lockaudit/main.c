/* SPDX-License-Identifier: Apache-2.0 */
/* lockaudit: reads the command line, runs a command and prints its result. */
#include <errno.h>
#include <stdio.h>

#include "cmd/lockaudit/lockaudit.h"

enum command { CHECK };

static const struct hf_opt rows[] = {
#include "cmd/lockaudit/options.def"
    HF_OPT_END,
};

static const struct hf_command commands[] = {
    {.name = "check",
     .id = CHECK,
     .operands = "FILE",
     .summary = "Check that no holds overlap and no token falls.",
     .details = "FILE has the lines of \"lockctl watch --json\"; \"-\" is "
                "standard input. The first violation is printed.",
     .operands_least = 1,
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = NULL},
};

static const char *const usages[] = {"COMMAND [OPTION]... [OPERAND]...", NULL};
static const enum hf_err errors[] = {HF_ERR_USAGE, HF_ERR_NOMEM, HF_ERR_OK};
static const struct hf_exit exits[] = {{1, "the history has a violation"},
                                       {0, NULL}};

static const struct hf_tool tool = {
    .name = "lockaudit",
    .version = PACKAGE_VERSION,
    .summary = "Check a history of locks.",
    .usages = usages,
    .options = rows,
    .commands = commands,
    .errors = errors,
    .exits = exits,
};

static enum hf_err run(struct lockaudit *audit, struct hf_error *error)
{
    struct hf_buf *out = &audit->out;

    if (audit->opts.action != HF_OPTS_RUN)
        out->failed = hf_opts_answer(&tool, &audit->opts, out);
    else if (lockaudit_check(audit, error))
        return error->code;
    if (out->failed)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (fwrite(out->data, 1, out->size, stdout) != out->size || fflush(stdout))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot write to standard output");
    return HF_ERR_OK;
}

int main(int argc, char **argv)
{
    struct lockaudit audit = {.status = 0};
    struct hf_error error;

    hf_buf_init(&audit.out, 1 << 20);
    if (hf_opts_parse(&tool, argc, argv, &audit, &audit.opts, &error) ||
        run(&audit, &error)) {
        fprintf(stderr, "lockaudit: %s\n", error.text);
        audit.status = hf_err_status(error.code);
    }
    hf_buf_clear(&audit.out);
    return audit.status;
}
