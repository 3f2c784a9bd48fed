/* SPDX-License-Identifier: Apache-2.0 */
/* lockaudit: reads the command line, runs a command and prints its result. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/lockaudit/lockaudit.h"
#include "cmd/lockaudit/policy.h"

enum command {
    WHO,
    ARCHIVE,
    VERIFY,
    IMPORT,
    TAIL,
    CHECK,
    EXPORT,
};

static enum hf_err (*const runs[])(struct lockaudit *, struct hf_error *) = {
    [WHO] = lockaudit_who,       [ARCHIVE] = lockaudit_archive_command,
    [VERIFY] = lockaudit_verify, [IMPORT] = lockaudit_import,
    [TAIL] = lockaudit_tail,     [CHECK] = lockaudit_check,
    [EXPORT] = lockaudit_export,
};

static const struct hf_opt rows[] = {
#include "cmd/lockaudit/options.def"
    HF_OPT_END,
};

static const struct hf_opt who_rows[] = {
#include "cmd/lockaudit/who.def"
    HF_OPT_END,
};

static const struct hf_opt export_rows[] = {
    HF_OPT(struct lockaudit, since, TEXT, .names = "since", .argument = "TIME",
           .summary = "Leave out the changes before TIME.",
           .help = "Leave out the changes before TIME.") HF_OPT_END,
};

static const struct hf_opt verify_rows[] = {
    HF_OPT(struct lockaudit, head, TEXT, .names = "head", .argument = "HASH",
           .least = 64, .most = 64,
           .summary = "Compare with the hash from an earlier run.",
           .help =
               "The hash that an earlier run has printed as the head of the "
               "archive. Without this option, the command cannot notice "
               "that the archive has been shortened or completely rewritten "
               "since that run.") HF_OPT_END,
};

static const struct hf_opt archive_rows[] = {
    HF_OPT(struct lockaudit, is_from_policy, FLAG, .names = "from-policy",
           .help = "Use the policy's settings audit and archive, if it has "
                   "them, and report the result to the arbiter. This is for "
                   "holdfast-archive.service.") HF_OPT_END,
};

static const struct hf_opt tail_rows[] = {
#include "cmd/lockaudit/tail.def"
    HF_OPT_END,
};

static const struct hf_command commands[] = {
    {.name = "tail",
     .id = TAIL,
     .summary = "Copy the history into a sink, such as a file.",
     .intro = "The command runs until it is stopped. It continues after the "
              "last row that the sink already has, so it may be killed and "
              "restarted at any time.",
     .is_common = true,
     .options = tail_rows},
    {.name = "who",
     .id = WHO,
     .operands = "[KEY|PREFIX/]",
     .summary = "Show who held a key at a moment or over a period.",
     .intro = "With --at or without a time, the command answers for one "
              "moment, and exits with 0 if KEY was held, 1 if not, and 2 if "
              "the history cannot tell. With --since, --until, --label or "
              "--svg, it draws who held and who waited over a period.",
     .details = "KEY may also be the path of a command that ran without "
                "--key. For a period, the operand may be left out to draw "
                "all keys, and the exit status is 0 whether or not a key was "
                "held.",
     .is_common = true,
     .options = who_rows,
     .operands_most = 1},
    {.name = "check",
     .id = CHECK,
     .operands = "[FILE]",
     .summary = "Check that no holds overlap and that tokens rise.",
     .intro = "Without FILE, the command checks the recorded history. It "
              "prints the first violation, and then exits with 1.",
     .details = "FILE contains the output of \"lockctl watch --json\"; \"-\" "
                "means standard input.",
     .is_common = true,
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = "export",
     .id = EXPORT,
     .options = export_rows,
     .operands = "[PREFIX]",
     .summary = "Print all changes as JSON lines, in order.",
     .intro = "With PREFIX, only the changes of keys that begin with PREFIX "
              "are printed.",
     .details = "If a sink is named, the changes are read from the sink. "
                "\"lockaudit check -\" can read the output.",
     .is_common = true,
     .operands_most = 1},
    {.name = "archive",
     .id = ARCHIVE,
     .options = archive_rows,
     .operands = "[ARCHIVE]",
     .summary = "Add the new rows of a sink to an archive.",
     .intro = "ARCHIVE is a folder or s3://BUCKET/PREFIX.",
     .details = "Files in an archive are never replaced. The command adds "
                "nothing to an archive whose last two files have been changed.",
     .is_common = true,
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = "verify",
     .id = VERIFY,
     .operands = "ARCHIVE",
     .summary = "Check that an archive has not been changed.",
     .intro = "The command reads every byte, and names the first file that "
              "was changed or removed. The oldest files may have expired.",
     .is_common = true,
     .options = verify_rows,
     .operands_least = 1,
     .operands_most = 1,
     .offer = HF_OFFER_FILE},
    {.name = "import",
     .id = IMPORT,
     .operands = "ARCHIVE",
     .summary = "Copy an archive into a sink.",
     .intro = "Rows that the sink already has are left unchanged.",
     .is_common = true,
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
     "for check: a violation was found; for verify: the archive was changed; "
     "for who: no holder is recorded"},
    {2, "for who: the history cannot tell who held the key"},
    {65, "S3 has rejected a request, as for a bucket that does not exist"},
    {0, NULL}};

static const struct hf_tool tool = {
    .name = "lockaudit",
    .version = PACKAGE_VERSION,
    .summary = "Keep and check the history of locks.",
    .manual = "lockaudit(1)",
    .usages = usages,
    .options = rows,
    .commands = commands,
    .errors = errors,
    .exits = exits,
};

enum hf_err lockaudit_open_sink(struct lockaudit *audit, bool read_only,
                                struct hf_sink **sink, struct hf_error *error)
{
    const struct hf_sink_options options = {.sys = &audit->sys,
                                            .url = audit->sink,
                                            .read_only = read_only,
                                            .retry_after =
                                                &audit->sink_retry_after};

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
