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
        .summary = "Append to the file instead of replacing it.",
        .help = "Append standard input to the file, instead of replacing its "
                "contents.")
    OPT(file.size, NUMBER, .names = "size", .argument = "BYTES", .least = 0,
        .most = INT64_MAX,
        .summary = "Write only if the input has exactly BYTES bytes.",
        .help = "Change nothing unless the input has exactly BYTES bytes. "
                "When the input comes from a pipe, this is the only way to "
                "notice that the program before the pipe did not finish.")
    OPT(rekey, FLAG, .names = "rekey",
        .help = "Accept a token of a key other than the one that has guarded "
                "the file so far. The new key guards the file from now on.")
    OPT(file.force, FLAG, .names = "force",
        .help = "Write even if the file is on a network or FUSE file system. "
                "File locks and renames are not reliable there, so the file "
                "is not fenced.")
    HF_OPT_END,
};

static const struct hf_opt file_status_rows[] = {
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt held_rows[] = {
    OPT(held.margin, DURATION, .letters = "m", .names = "margin",
        .argument = "TIME",
        .summary = "Ask whether the lease lasts for another TIME.",
        .help = "Ask whether the lease will still be valid after TIME; give "
                "the time that the job's next step needs. If TIME is more "
                "than about two thirds of the lease's TTL, the answer may be "
                "no until the next renewal. If TIME is the whole TTL or "
                "more, the answer is always no. In these cases, give lockrun "
                "a longer --ttl.")
#include "cmd/lockfence/quiet.def"
    HF_OPT_END,
};

static const struct hf_opt pausetest_rows[] = {
    HF_OPT_HEADING("Resource")
    OPT(pause.write, TEXT, .names = "write", .argument = "LINE", .least = 1,
        .offer = HF_OFFER_COMMAND,
        .summary = "The shell command that writes to the resource.",
        .help = "The shell command that writes to the resource. Its "
                "environment has LOCK_TOKEN and the other variables that "
                "lockrun sets. It also has PAUSETEST_WRITE, a word that is "
                "different for each write.")
    OPT(pause.verify, TEXT, .names = "verify", .argument = "LINE", .least = 1,
        .offer = HF_OFFER_COMMAND,
        .summary = "The shell command that prints the resource.",
        .help = "The shell command that prints the contents of the resource. "
                "Its output must contain the PAUSETEST_WRITE or the "
                "LOCK_TOKEN of the last write.")
    OPT(pause.read, TEXT, .names = "read", .argument = "LINE", .least = 1,
        .offer = HF_OFFER_COMMAND,
        .summary = "The shell command with which a job reads it.",
        .help = "The shell command with which a job reads the resource "
                "before it writes (default: the command of --verify). The "
                "command runs with the variables of the lock's holder. It "
                "should claim the resource, as lockfence file read does.")
    HF_OPT_HEADING("Lock")
    OPT(key, TEXT, .letters = "k", .names = "key", .argument = "KEY",
        .least = 1,
        .summary = "The key to lock (default: pausetest).",
        .help = "The key to lock (default: pausetest). If a key already "
                "guards the resource, use that key; jobs with that key "
                "cannot run during the test.")
    OPT(store, TEXT, .names = "store", .argument = "STORE", .least = 1,
        .offer = HF_OFFER_FILE,
        .help = "The lock store to use (default: HOLDFAST_STORE, then "
                "holdfast.yaml, then this user's own store). "
                "Use the store of your real jobs: another "
                "store may issue higher tokens, and the resource would then "
                "refuse those jobs.")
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
        .help = "First raise the mark of the guard object at URL, as s3 "
                "guard does, and write only if the guard object accepts the "
                "token.")
    OPT(s3.type, TEXT, .names = "content-type", .argument = "TYPE", .least = 1,
        .summary = "The media type of the object.",
        .help = "The media type of the object.")
    OPT(s3.headers, PAIR, .names = "header", .argument = "NAME=VALUE",
        .help = "Add a header to the object, such as Cache-Control=no-cache or "
                "x-amz-meta-build=17. Can be repeated.")
    OPT(s3.stamp, WORD, .names = "stamp", .argument = "FORM",
        .words = s3_stamps,
        .excludes = "--stamp and --stamp-line",
        .help = "Append the token and the session id to the object's data, so "
                "that the object gets a new ETag even if the data is "
                "unchanged. FORM is the format of the data, gzip or zstd; "
                "decompressors ignore the appended bytes.")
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
        .summary = "Accept an existing object that has no mark yet.",
        .help = "Also claim an existing object that has no mark yet, so that "
                "s3 put --adopt can write it later.")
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

static const struct hf_opt pg_init_rows[] = {
#include "cmd/lockfence/pg/connection.def"
    HF_OPT_HEADING("Guard")
    OPT(key, TEXT, .letters = "k", .names = "key", .argument = "KEY",
        .least = 1,
        .summary = "The key that guards the tables (default: LOCK_KEY).",
        .help = "The key whose holder may write to the tables (default: "
                "LOCK_KEY).")
    OPT(strict, FLAG, .names = "strict",
        .help = "Accept only one transaction for each grant of the lock: also "
                "refuse a token that equals the mark.")
    OPT(pg.writer, TEXT, .names = "writer", .argument = "ROLE", .least = 1,
        .help = "Allow ROLE to call the function holdfast.guard, and to claim "
                "any key. Roles that only write to guarded tables do not need "
                "this.")
    OPT(pg.published, FLAG, .names = "published",
        .help = "Install the guard even though a publication FOR ALL TABLES "
                "will replicate the guard's own tables. First run pg init "
                "without tables at each subscriber, or replication to that "
                "subscriber will stop.")
    OPT(pg.dry_run, FLAG, .letters = "n", .names = "dry-run",
        .summary = "Print the SQL instead of running it.",
        .help = "Print the SQL, and do not connect to the database. Review "
                "the output, or run it with psql -f.")
    HF_OPT_END,
};

static const struct hf_opt pg_check_rows[] = {
#include "cmd/lockfence/pg/connection.def"
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt pg_status_rows[] = {
#include "cmd/lockfence/pg/connection.def"
#include "cmd/lockfence/pg/service.def"
#include "cmd/lockfence/json.def"
    HF_OPT_END,
};

static const struct hf_opt pg_write_rows[] = {
#include "cmd/lockfence/claim.def"
#include "cmd/lockfence/strict.def"
    HF_OPT_HEADING("Transaction")
    OPT(pg.command, TEXT, .letters = "c", .names = "command", .argument = "SQL",
        .least = 1, .excludes = "what",
        .summary = "Run SQL instead of standard input.",
        .help = "The SQL statements to run (default: read them from standard "
                "input).")
    OPT(pg.file, TEXT, .letters = "f", .names = "file", .argument = "FILE",
        .least = 1, .excludes = "what", .offer = HF_OFFER_FILE,
        .summary = "Read the SQL statements from FILE.",
        .help = "Read the SQL statements from FILE.")
    OPT(pg.copy, TEXT, .names = "copy", .argument = "TABLE", .least = 1,
        .excludes = "what",
        .summary = "COPY standard input into TABLE.",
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
        .help = "Do not connect to the database before and after COMMAND. "
                "Use this if only COMMAND knows how to reach its database. "
                "COMMAND must then call holdfast.claim and commit before it "
                "reads anything, or an update can be lost.")
    HF_OPT_END,
};

static const struct hf_opt pg_bump_rows[] = {
    HF_OPT_HEADING("Mark")
    OPT(pg.below, TEXT, .names = "below", .argument = "TOKEN", .least = 1,
        .summary = "Refuse every token below TOKEN.",
        .help = "Refuse every token below TOKEN. The default comes from the "
                "lock store: the token of the key's current holder or, if "
                "nobody holds the key, the next token that will be issued.")
#include "cmd/lockfence/pg/connection.def"
#include "cmd/lockfence/pg/service.def"
    HF_OPT_END,
};

static const struct hf_opt filter_rows[] = {
    HF_OPT_HEADING("Mark")
    OPT(filter.mark, TEXT, .letters = "m", .names = "mark", .argument = "FILE",
        .least = 1, .offer = HF_OFFER_FILE,
        .summary = "The file name under which the mark is kept.",
        .help = "The file that stands for the resource to which the lines "
                "go. The mark is kept in the same directory, in .NAME.fence, "
                "where NAME is the name of FILE. FILE itself need not exist, "
                "and is not changed.")
    OPT(key, TEXT, .letters = "k", .names = "key", .argument = "KEY",
        .least = 1,
        .summary = "The key of the tokens (default: LOCK_KEY).",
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
 * UNAVAILABLE and NOSPACE are left out here, and are described in `exits`
 * instead. Their standard texts speak of the lock store, but in lockfence these
 * errors usually concern the fenced resource.
 */
static const enum hf_err errors[] = {
    HF_ERR_USAGE,    HF_ERR_REJECTED, HF_ERR_INTERNAL,      HF_ERR_DENIED,
    HF_ERR_CONFIG,   HF_ERR_STALE,    HF_ERR_OTHER_SESSION, HF_ERR_REPEATED,
    HF_ERR_NO_TOKEN, HF_ERR_UNFENCED, HF_ERR_OTHER_KEY,     HF_ERR_UNSETTLED,
    HF_ERR_OK,
};

static const struct hf_exit exits[] = {
    {0, "the write was accepted; for held: yes; for pausetest: FENCED"},
    {1, "for held: the lease is not valid, or not for that long; for "
        "pausetest: NOT FENCED or LOSES UPDATES"},
    {2, "for held: unknown, which you should treat as no; for pausetest: "
        "INCONCLUSIVE"},
    {69, "the resource cannot be reached, or is full"},
    {0, NULL},
};

const struct hf_tool lockfence_tool = {
    .name = "lockfence",
    .version = PACKAGE_VERSION,
    .summary = "Make a resource refuse writers that no longer hold its lock.",
    .intro = "The resource keeps a mark, which is the highest token that it "
             "has accepted, and refuses every lower (stale) token.",
    .manual = "lockfence(1)",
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
