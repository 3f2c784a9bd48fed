/* SPDX-License-Identifier: Apache-2.0 */
/* The option tables of all commands of lockfence; see options.h. */
#include "cmd/lockfence/options.h"

#define OPT(member, kind, ...)                                                 \
    HF_OPT(struct lockfence_options, member, kind, __VA_ARGS__)

static const struct hf_opt common_rows[] = {HF_OPT_COMMON HF_OPT_END};

/* Options that several commands share are in files of their own. */
/* clang-format off */
static const struct hf_opt file_read_rows[] = {
#include "cmd/lockfence/claim.def"
    HF_OPT_END,
};

static const struct hf_opt file_write_rows[] = {
#include "cmd/lockfence/claim.def"
#include "cmd/lockfence/strict.def"
    HF_OPT_HEADING("File")
    OPT(file.append, FLAG, .letters = "a", .names = "append",
        .help = "Append standard input to the file.")
    OPT(file.size, NUMBER, .names = "size", .argument = "BYTES", .least = 0,
        .most = INT64_MAX,
        .help = "Change nothing unless the input has exactly BYTES bytes. At "
                "the end of a pipe nothing else shows whether its writer had "
                "finished.")
    OPT(rekey, FLAG, .names = "rekey",
        .help = "Accept a token of another key, which guards the file from "
                "now on.")
    OPT(file.force, FLAG, .names = "force",
        .help = "Also write on a network or FUSE file system. Locks and "
                "renames are not reliable there, so the file is not fenced.")
    HF_OPT_END,
};

static const struct hf_opt file_status_rows[] = {
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt held_rows[] = {
    OPT(held.margin, SPAN, .letters = "m", .names = "margin",
        .argument = "TIME",
        .help = "Ask whether the lease is valid for another TIME: as long as "
                "the next step takes. If TIME is more than about two thirds "
                "of the TTL, the answer may be no until the next renewal; if "
                "it is the whole TTL or more, the answer is always no. Use a "
                "longer --ttl of lockrun then.")
#include "cmd/lockfence/quiet.def"
    HF_OPT_END,
};

static const struct hf_opt pausetest_rows[] = {
    HF_OPT_HEADING("Resource")
    OPT(pause.write, TEXT, .names = "write", .argument = "LINE", .least = 1,
        .offer = HF_OFFER_COMMAND,
        .help = "The shell command that writes to the resource. Its "
                "environment has LOCK_TOKEN and the other variables that "
                "lockrun sets, and PAUSETEST_WRITE, a different word for each "
                "write.")
    OPT(pause.verify, TEXT, .names = "verify", .argument = "LINE", .least = 1,
        .offer = HF_OFFER_COMMAND,
        .help = "The shell command that prints the contents of the resource. "
                "They must show PAUSETEST_WRITE or LOCK_TOKEN of the last "
                "write.")
    OPT(pause.read, TEXT, .names = "read", .argument = "LINE", .least = 1,
        .offer = HF_OFFER_COMMAND,
        .help = "The shell command with which a job reads the resource before "
                "it writes (default: that of --verify). It runs with the "
                "variables of the holder, and should claim the resource.")
    HF_OPT_HEADING("Lock")
    OPT(key, TEXT, .letters = "k", .names = "key", .argument = "KEY",
        .least = 1,
        .help = "The key to lock (default: pausetest). If the resource is "
                "guarded already, use its key; jobs with that key cannot run "
                "during the test.")
    OPT(store, TEXT, .names = "store", .argument = "STORE", .least = 1,
        .offer = HF_OFFER_FILE,
        .help = "The lock store to use (default: HOLDFAST_STORE, then the "
                "store of this user). Tokens from another store than that of "
                "your jobs may be higher, and the resource would then refuse "
                "the jobs.")
    HF_OPT_END,
};

/* In the order of enum hf_s3_style. */
static const char *const s3_styles[] = {"auto", "path", "virtual", NULL};
static const char *const s3_stamps[] = {"gzip", "zstd", NULL};

static const struct hf_opt s3_put_rows[] = {
#include "cmd/lockfence/claim.def"
#include "cmd/lockfence/strict.def"
#include "cmd/lockfence/s3/put.def"
    OPT(s3.guard, TEXT, .names = "guard", .argument = "URL", .least = 1,
        .help = "First raise the mark of this guard object, and write only if "
                "it accepts the token.")
    OPT(s3.type, TEXT, .names = "content-type", .argument = "TYPE", .least = 1,
        .help = "The media type of the object.")
    OPT(s3.headers, PAIR, .names = "header", .argument = "NAME=VALUE",
        .help = "Add a header to the object, such as Cache-Control=no-cache or "
                "x-amz-meta-build=17. Can be repeated.")
    OPT(s3.stamp, WORD, .names = "stamp", .argument = "FORM",
        .words = s3_stamps,
        .excludes = "--stamp and --stamp-line",
        .help = "Append token and grant to the object, so that each put has "
                "its own ETag. FORM is gzip or zstd; decompressors ignore the "
                "addition.")
    OPT(s3.stamp_line, TEXT, .names = "stamp-line", .argument = "PREFIX",
        .excludes = "--stamp and --stamp-line",
        .help = "Like --stamp, but append a line of text that starts with "
                "PREFIX, such as \"# \".")
#include "cmd/lockfence/s3/store.def"
#include "cmd/lockfence/json.def"
#include "cmd/lockfence/quiet.def"
    HF_OPT_END,
};

static const struct hf_opt s3_guard_rows[] = {
#include "cmd/lockfence/claim.def"
#include "cmd/lockfence/strict.def"
#include "cmd/lockfence/s3/put.def"
#include "cmd/lockfence/s3/store.def"
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt s3_get_rows[] = {
#include "cmd/lockfence/claim.def"
    HF_OPT_HEADING("Object")
    OPT(s3.adopt, FLAG, .names = "adopt",
        .help = "Also claim an existing object that has no mark, for a later "
                "s3 put --adopt.")
#include "cmd/lockfence/s3/store.def"
    HF_OPT_END,
};

static const struct hf_opt s3_show_rows[] = {
#include "cmd/lockfence/s3/store.def"
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

/* In the order of enum hf_pg_isolation. */
static const char *const pg_isolations[] = {"read-committed", "repeatable-read",
                                            "serializable", NULL};

static const struct hf_opt pg_plan_rows[] = {
#include "cmd/lockfence/pg/guard.def"
    HF_OPT_END,
};

static const struct hf_opt pg_init_rows[] = {
#include "cmd/lockfence/pg/connection.def"
#include "cmd/lockfence/pg/guard.def"
    HF_OPT_END,
};

static const struct hf_opt pg_check_rows[] = {
#include "cmd/lockfence/pg/connection.def"
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt pg_status_rows[] = {
#include "cmd/lockfence/pg/connection.def"
#include "cmd/lockfence/service.def"
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt pg_write_rows[] = {
#include "cmd/lockfence/claim.def"
#include "cmd/lockfence/strict.def"
    HF_OPT_HEADING("Transaction")
    OPT(pg.command, TEXT, .letters = "c", .names = "command", .argument = "SQL",
        .least = 1, .excludes = "what",
        .help = "The SQL statements (default: standard input).")
    OPT(pg.file, TEXT, .letters = "f", .names = "file", .argument = "FILE",
        .least = 1, .excludes = "what", .offer = HF_OFFER_FILE,
        .help = "Read the SQL statements from FILE.")
    OPT(pg.copy, TEXT, .names = "copy", .argument = "TABLE", .least = 1,
        .excludes = "what",
        .help = "COPY standard input into TABLE, or into \"TABLE (COLUMNS)\".")
    OPT(pg.copy_options, TEXT, .names = "copy-options", .argument = "OPTIONS",
        .help = "Options for COPY, such as \"(FORMAT csv, HEADER)\".")
    OPT(pg.isolation, WORD, .names = "isolation", .argument = "LEVEL",
        .words = pg_isolations,
        .help = "The isolation level: read-committed (the default), "
                "repeatable-read or serializable.")
    OPT(pg.tries, NUMBER, .names = "tries", .argument = "N", .least = 1,
        .most = 1000,
        .help = "Run the transaction at most N times, 1 to 1000, if the "
                "server reports a serialization failure or a deadlock "
                "(default: 10). A refused token is never retried.")
#include "cmd/lockfence/pg/connection.def"
    HF_OPT_END,
};

static const struct hf_opt pg_run_rows[] = {
#include "cmd/lockfence/claim.def"
#include "cmd/lockfence/pg/connection.def"
    HF_OPT_HEADING("Command")
    OPT(pg.no_check, FLAG, .names = "no-check",
        .help = "Do not connect before and after the command. Use this if "
                "only the command knows how to reach its database. Then the "
                "command must commit holdfast.claim before it reads, or an "
                "update can be lost.")
    HF_OPT_END,
};

static const struct hf_opt pg_bump_rows[] = {
    HF_OPT_HEADING("Mark")
    OPT(pg.below, TEXT, .names = "below", .argument = "TOKEN", .least = 1,
        .help = "Refuse every token below TOKEN (default: the token of the "
                "current holder in the lock store; if nobody holds the key, "
                "the next token to be issued).")
#include "cmd/lockfence/pg/connection.def"
#include "cmd/lockfence/service.def"
    HF_OPT_END,
};

static const struct hf_opt check_rows[] = {
#include "cmd/lockfence/service.def"
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt filter_rows[] = {
    HF_OPT_HEADING("Mark")
    OPT(filter.mark, TEXT, .letters = "m", .names = "mark", .argument = "FILE",
        .least = 1, .offer = HF_OFFER_FILE,
        .help = "The resource that the lines are for. Its mark is kept in "
                ".NAME.fence in the same directory. FILE itself need not "
                "exist, and is not changed.")
    OPT(key, TEXT, .letters = "k", .names = "key", .argument = "KEY",
        .least = 1,
        .help = "The key that the tokens were granted for (default: LOCK_KEY).")
    HF_OPT_END,
};
/* clang-format on */

static const struct hf_command commands[] = {
#define LOCKFENCE_COMMAND(id_, program, function, ...)                         \
    {.id = LOCKFENCE_##id_, __VA_ARGS__},
#include "cmd/lockfence/commands.def"
#undef LOCKFENCE_COMMAND
    {.name = NULL},
};

static const char *const usages[] = {"COMMAND [OPTION]... [OPERAND]...", NULL};

/*
 * UNAVAILABLE and NOSPACE are left out here and described in `exits`, because
 * their standard texts speak of the lock store, and lockfence means the
 * resource.
 */
static const enum hf_err errors[] = {
    HF_ERR_USAGE,    HF_ERR_REJECTED, HF_ERR_INTERNAL,    HF_ERR_DENIED,
    HF_ERR_CONFIG,   HF_ERR_STALE,    HF_ERR_OTHER_GRANT, HF_ERR_REPEATED,
    HF_ERR_NO_TOKEN, HF_ERR_UNFENCED, HF_ERR_OTHER_KEY,   HF_ERR_UNSETTLED,
    HF_ERR_OK,
};

static const struct hf_exit exits[] = {
    {0, "success: the write was accepted; held, check: yes; pausetest: FENCED"},
    {1, "held: no, or not for that long; pausetest: NOT FENCED or "
        "LOSES UPDATES"},
    {2, "held: cannot tell, which means no; pausetest: INCONCLUSIVE"},
    {69, "the resource cannot be reached, or is full"},
    {80, "check: the token is not the current holder's"},
    {0, NULL},
};

const struct hf_tool lockfence_tool = {
    .name = "lockfence",
    .version = PACKAGE_VERSION,
    .summary = "Makes a resource refuse writers that no longer hold its lock.",
    .usages = usages,
    .options = common_rows,
    .commands = commands,
    .exit_intro =
        "For file write, pg init, pg write, pg bump, s3 put and s3 guard, any "
        "status other than 0 and 86 means that no data was changed. The status "
        "of pg run is that of COMMAND, unless the fence refuses the token; "
        "what COMMAND has committed stays committed. Lines that filter has "
        "passed on cannot be taken back.",
    .errors = errors,
    .exits = exits,
};
