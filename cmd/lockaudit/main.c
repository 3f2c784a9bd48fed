/* SPDX-License-Identifier: Apache-2.0 */
/* lockaudit: reads the command line, runs a command and prints its result. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/lockaudit/lockaudit.h"

enum command {
    WHO,
    TIMELINE,
    ARCHIVE,
    VERIFY,
    IMPORT,
    TAIL,
    CHECK,
    EXPORT,
};

static enum hf_err (*const runs[])(struct lockaudit *, struct hf_error *) = {
    [WHO] = lockaudit_who,         [TIMELINE] = lockaudit_timeline,
    [ARCHIVE] = lockaudit_archive, [VERIFY] = lockaudit_verify,
    [IMPORT] = lockaudit_import,   [TAIL] = lockaudit_tail,
    [CHECK] = lockaudit_check,     [EXPORT] = lockaudit_export,
};

static const struct hf_opt rows[] = {
#include "cmd/lockaudit/options.def"
    HF_OPT_END,
};

static const struct hf_opt who_rows[] = {
    HF_OPT(struct lockaudit, at, TEXT, .names = "at", .argument = "TIME",
           .help = "When, such as \"yesterday 02:13\", \"90m ago\" or "
                   "2026-06-01T02:13:00Z. The default is now.") HF_OPT_END,
};

static const struct hf_opt timeline_rows[] = {
#include "cmd/lockaudit/timeline.def"
    HF_OPT_END,
};

static const struct hf_opt export_rows[] = {
    HF_OPT(struct lockaudit, since, TEXT, .names = "since", .argument = "TIME",
           .help = "Leave out the rows before TIME.") HF_OPT_END,
};

static const struct hf_opt verify_rows[] = {
    HF_OPT(struct lockaudit, head, TEXT, .names = "head", .argument = "HASH",
           .least = 64, .most = 64,
           .help = "The head that an earlier run has printed. Only this shows "
                   "that the archive was not shortened or rewritten since.")
        HF_OPT_END,
};

static const struct hf_opt tail_rows[] = {
#include "cmd/lockaudit/tail.def"
    HF_OPT_END,
};

static const struct hf_command commands[] = {
    {.name = "tail",
     .id = TAIL,
     .summary = "Copy the trail into a sink, such as a file.",
     .details = "It continues behind the last row of the sink, and may be "
                "killed at any time.",
     .options = tail_rows},
    {.name = "who",
     .id = WHO,
     .operands = "KEY",
     .summary = "Tell who held a key at some time.",
     .details =
         "KEY may also be the path of a command that ran without --key. Exits "
         "with 0 if it was held, 1 if not, and 2 if the history cannot tell.",
     .options = who_rows,
     .operands_least = 1,
     .operands_most = 1},
    {.name = "timeline",
     .id = TIMELINE,
     .operands = "[KEY|PREFIX/]",
     .summary = "Draw who held keys and who waited for them.",
     .options = timeline_rows,
     .operands_most = 1},
    {.name = "check",
     .id = CHECK,
     .operands = "[FILE]",
     .summary = "Check that no holds overlap and no token falls.",
     .details = "FILE has the lines of \"lockctl watch --json\"; \"-\" is "
                "standard input. Without FILE it checks the history that who "
                "reads. The first violation is printed.",
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = "export",
     .id = EXPORT,
     .options = export_rows,
     .operands = "[PREFIX]",
     .summary = "Print all changes as JSON lines, in order.",
     .details = "They are those of the sink, if one is named. With PREFIX, "
                "only the keys that begin with it. \"lockaudit "
                "check -\" reads these lines.",
     .operands_most = 1},
    {.name = "archive",
     .id = ARCHIVE,
     .operands = "ARCHIVE",
     .summary = "Add the new rows of a sink to an archive.",
     .details = "ARCHIVE is a folder or s3://BUCKET/PREFIX. Nothing in it is "
                "ever replaced, and nothing is added if it was changed.",
     .operands_least = 1,
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = "verify",
     .id = VERIFY,
     .operands = "ARCHIVE",
     .summary = "Check every byte of an archive.",
     .details = "Names the first file that was changed or removed.",
     .options = verify_rows,
     .operands_least = 1,
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = "import",
     .id = IMPORT,
     .operands = "ARCHIVE",
     .summary = "Copy an archive into a sink.",
     .details = "Rows that the sink already has stay as they are.",
     .operands_least = 1,
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = NULL},
};

static const char *const usages[] = {"COMMAND [OPTION]... [OPERAND]...", NULL};
static const enum hf_err errors[] = {
    HF_ERR_USAGE,   HF_ERR_UNAVAILABLE, HF_ERR_NOMEM, HF_ERR_DENIED,
    HF_ERR_DAMAGED, HF_ERR_CONFIG,      HF_ERR_OK};
static const struct hf_exit exits[] = {
    {1,
     "check: a violation; verify: a changed archive; who: nobody held the key"},
    {2, "the history cannot tell who held the key"},
    {65, "S3 has rejected a request, as for a bucket that does not exist"},
    {0, NULL}};

static const struct hf_tool tool = {
    .name = "lockaudit",
    .version = PACKAGE_VERSION,
    .summary = "Keep and check the history of locks.",
    .usages = usages,
    .options = rows,
    .commands = commands,
    .errors = errors,
    .exits = exits,
};

enum hf_err lockaudit_open_sink(struct lockaudit *audit, bool read_only,
                                struct hf_sink **sink, struct hf_error *error)
{
    const struct hf_sink_options options = {
        .sys = &audit->sys, .url = audit->sink, .read_only = read_only};

    if (!audit->sink)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "name the copy of the trail, with --sink=FILE or HOLDFAST_AUDIT");
    return hf_sink_open(&options, sink, error);
}

enum hf_err lockaudit_flush(struct lockaudit *audit, struct hf_error *error)
{
    struct hf_buf *out = &audit->out;

    if (out->failed)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (out->size && (fwrite(out->data, 1, out->size, stdout) != out->size ||
                      fflush(stdout)))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot write to standard output");
    hf_buf_reset(out);
    return HF_ERR_OK;
}

static enum hf_err run(struct lockaudit *audit, struct hf_error *error)
{
    if (audit->opts.action != HF_OPTS_RUN)
        audit->out.failed = hf_opts_answer(&tool, &audit->opts, &audit->out);
    else if (runs[audit->opts.command->id](audit, error))
        return error->code;
    return lockaudit_flush(audit, error);
}

int main(int argc, char **argv)
{
    const char *sink = getenv("HOLDFAST_AUDIT");
    struct lockaudit audit = {.sink = sink && *sink ? sink : NULL};
    struct hf_error error;

    hf_sys_init_real(&audit.sys);
    audit.now_ms = audit.sys.wall(&audit.sys).ns / 1000000;
    hf_buf_init(&audit.out, 1 << 20);
    if (hf_opts_parse(&tool, argc, argv, &audit, &audit.opts, &error) ||
        run(&audit, &error)) {
        fprintf(stderr, "lockaudit: %s\n", error.text);
        audit.status = hf_err_status(error.code);
    }
    hf_buf_clear(&audit.out);
    return audit.status;
}
