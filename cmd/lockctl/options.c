/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of lockctl's commands and their options. */
#include "cmd/lockctl/lockctl.h"

#include <stddef.h>

#include "cmd/lockctl/locks/list.h"

#define OPT(member, kind, ...)                                                 \
    HF_OPT(struct lockctl_options, member, kind, __VA_ARGS__)

const char *const list_order_names[] = {
    [LIST_BY_KEY] = "key",
    [LIST_BY_AGE] = "age",
    [LIST_BY_WAITING] = "waiting",
    [LIST_BY_LEASE] = "lease",
    NULL,
};

static const struct hf_opt common_options[] = {
#include "cmd/lockctl/options.def"
    HF_OPT_END,
};

/* clang-format off */
static const struct hf_opt acquire_options[] = {
    OPT(pid, NUMBER, .names = "pid", .argument = "PID", .least = 1,
        .most = INT32_MAX,
        .help = "The process that the hold is for: $$ in a script. Required.")
    OPT(wait, TEXT, .names = "wait", .letters = "w", .argument = "TIME",
        .help = "Wait for the key for up to TIME, or forever. By default the "
                "class decides; the built-in ones do not wait.")
    OPT(is_shared, FLAG, .names = "shared", .letters = "s",
        .help = "Share the key with others that use -s.")
    OPT(slots, TEXT, .names = "slots", .argument = "N",
        .help = "Take one of N slots of the key.")
    OPT(is_one_per_host, FLAG, .names = "one-per-host",
        .help = "Take no slot while another job on this host has one.")
    OPT(class_name, TEXT, .names = "class", .argument = "NAME",
        .offer = HF_OFFER_CLASS, .help = "The class, if not default.")
    OPT(ttl, TEXT, .names = "ttl", .argument = "TIME",
        .help = "How long the lease is valid without renewal.")
    OPT(note, TEXT, .names = "note", .argument = "TEXT",
        .help = "A note for others. The default names the process.")
    HF_OPT_END,
};

static const struct hf_opt held_options[] = {
    OPT(counts_waiters, FLAG, .names = "or-waiting",
        .help = "Also exit with 0 if a job on this host waits for the key. "
                "This checks that a service is alive, as the leader or as a "
                "standby.")
    HF_OPT_END,
};

static const struct hf_opt release_options[] = {
    OPT(token, TEXT, .names = "token", .argument = "TOKEN",
        .help = "The token of the hold, as printed by show. Required.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print what would happen, and change nothing.")
    HF_OPT_END,
};

static const struct hf_opt force_options[] = {
    OPT(token, TEXT, .names = "token", .argument = "TOKEN",
        .help = "The token of the hold, as printed by show. Required.")
    OPT(why, TEXT, .names = "reason", .argument = "TEXT", .least = 1,
        .most = 200,
        .help = "The reason, for the approver and the history. Required.")
    OPT(session, TEXT, .names = "session", .argument = "ID", .least = 1,
        .most = 32,
        .help = "The session of the hold, if shared holds have the same token.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print the request, and do not make it.")
    HF_OPT_END,
};

static const struct hf_opt approve_options[] = {
    OPT(key, TEXT, .names = "key", .argument = "KEY",
        .help = "The whole key, instead of typing it.")
    OPT(digits, TEXT, .names = "digits", .argument = "DIGITS",
        .help = "The last six digits of the token, instead of typing them.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print the request, and check that you could approve it.")
    HF_OPT_END,
};

static const struct hf_opt freeze_options[] = {
    OPT(until, TEXT, .names = "until", .argument = "TIME",
        .help = "When it ends: after a duration such as 2h, at the next "
                "18:30, or at 2030-01-31T18:30. Times are local unless Z or "
                "an offset follows the date and time. Required.")
    OPT(why, TEXT, .names = "why", .argument = "TEXT", .least = 1, .most = 200,
        .help = "The reason, which refused jobs print. Required.")
    OPT(is_all, FLAG, .names = "all-keys",
        .help = "Freeze all keys, instead of a PREFIX.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print what would happen, and change nothing.")
    HF_OPT_END,
};

static const struct hf_opt thaw_options[] = {
    OPT(is_all, FLAG, .names = "all-keys",
        .help = "Lift the freeze that was set with --all-keys.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print what would happen, and change nothing.")
    HF_OPT_END,
};

static const struct hf_opt requests_options[] = {
    OPT(is_all, FLAG, .names = "all", .letters = "a",
        .help = "Also list those that were approved.")
    HF_OPT_END,
};

static const struct hf_opt classes_options[] = {
    OPT(classes, TEXT, .names = "classes", .argument = "DIR",
        .offer = HF_OFFER_FILE,
        .help = "Read class files from DIR, for example to review new ones. "
                "The default is HOLDFAST_CLASSES, or else "
                "/etc/holdfast/classes.d.")
    HF_OPT_END,
};

static const struct hf_opt advance_options[] = {
    OPT(why, TEXT, .names = "why", .argument = "TEXT", .least = 1, .most = 200,
        .help = "The reason, which is stored with the epoch. Required.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print what would end and how long the command would wait, "
                "and change nothing.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .help = "Do not ask for confirmation.")
    OPT(is_now, FLAG, .names = "now",
        .help = "Do not wait for leases to expire. The current holders may "
                "still write while new ones run; only a fence can refuse "
                "them.")
    OPT(above, NUMBER, .names = "above", .argument = "EPOCH", .least = 1,
        .most = HF_EPOCH_MAX - 1,
        .help = "Choose an epoch above EPOCH, the highest that you know was "
                "used. The epoch of a token is the token divided by 2^48.")
    OPT(is_unwitnessed, FLAG, .names = "unwitnessed",
        .help = "Open a restored cluster although no witness remembers its "
                "last epoch, or too few answer. Tokens can repeat if the "
                "epoch was advanced after the snapshot was taken.")
    HF_OPT_END,
};

static const struct hf_opt init_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print what would happen, and change nothing.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .help = "Do not ask for the name again.")
    OPT(above, NUMBER, .names = "above", .argument = "EPOCH", .least = 1,
        .most = HF_EPOCH_MAX - 1,
        .help = "Choose an epoch above EPOCH, the highest that you know was "
                "used. The epoch of a token is the token divided by 2^48.")
    OPT(is_unwitnessed, FLAG, .names = "unwitnessed",
        .help = "Go on although too few witnesses answer. Tokens can repeat.")
    HF_OPT_END,
};

static const struct hf_opt restore_options[] = {
    OPT(snapshot, TEXT, .names = "snapshot", .argument = "NAME", .least = 1,
        .most = 31, .help = "Use this snapshot instead of the newest.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Check the snapshot, the members and the witnesses, print "
                "what would happen, and change nothing.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .help = "Do not ask for the name of the cluster.")
    OPT(is_now, FLAG, .names = "now",
        .help = "Do not wait for leases to expire. That is safe if the cluster "
                "has been down for longer than the longest TTL.")
    OPT(above, NUMBER, .names = "above", .argument = "EPOCH", .least = 1,
        .most = HF_EPOCH_MAX - 1,
        .help = "Choose an epoch above EPOCH, as epoch advance does.")
    OPT(is_unwitnessed, FLAG, .names = "unwitnessed",
        .help = "Go on although too few witnesses answer. Tokens can repeat.")
    HF_OPT_END,
};

static const struct hf_opt drill_options[] = {
    OPT(snapshot, TEXT, .names = "snapshot", .argument = "NAME", .least = 1,
        .most = 31, .help = "Use this snapshot instead of the newest.")
    OPT(report, TEXT, .names = "report", .argument = "FILE", .least = 1,
        .most = 1024, .offer = HF_OFFER_FILE,
        .help = "Write the report to FILE, and print only errors.")
    OPT(max_time, SPAN, .names = "max-time", .argument = "TIME",
        .help = "Fail if the rebuild and the wait for leases need more than "
                "TIME; the default is 15m.")
    OPT(max_age, SPAN, .names = "max-age", .argument = "TIME",
        .help = "Fail if the snapshot is older than TIME; the default for the "
                "newest is 2h.")
    HF_OPT_END,
};

static const struct hf_opt apply_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print the difference, and change nothing.")
    HF_OPT_END,
};

static const struct hf_opt join_token_options[] = {
    OPT(name, TEXT, .names = "names", .argument = "PATTERN", .least = 1,
        .most = HF_HOST_NAME_SIZE - 1,
        .help = "The name that a host may take, or the start of the names "
                "and *. The default is *.")
    OPT(count, NUMBER, .names = "uses", .argument = "N", .least = 1,
        .most = HF_JOIN_USES_MAX,
        .help = "How many hosts may enroll; the default is 1.")
    OPT(max_age, SPAN, .names = "ttl", .argument = "TIME",
        .help = "How long the token is valid, up to 365d; the default is 24h.")
    HF_OPT_END,
};

static const struct hf_opt enroll_options[] = {
    OPT(name, TEXT, .names = "name", .argument = "NAME", .least = 1,
        .most = HF_HOST_NAME_SIZE - 1,
        .help = "The name of this host; the default is its host name, in "
                "lower case.")
    OPT(group, TEXT, .names = "group", .argument = "GROUP", .least = 1,
        .help = "The group whose members may take locks as this host. The "
                "default is holdfast; without that group, only you may.")
    HF_OPT_END,
};

static const struct hf_opt move_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print the maps and what must be drained, and change nothing.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .help = "Do not ask for confirmation.")
    OPT(is_rebuilt, FLAG, .names = "rebuilt",
        .help = "Accept a new cluster under the name of a lost one. If the "
                "old one still runs, keys can be granted twice.")
    HF_OPT_END,
};

static const struct hf_opt watch_options[] = {
    OPT(count, NUMBER, .names = "count", .letters = "c", .argument = "N",
        .least = 1, .most = INT64_MAX, .help = "Exit after N changes.")
    HF_OPT_END,
};

static const struct hf_opt jobs_options[] = {
    OPT(is_failed, FLAG, .names = "failed",
        .help = "Show only jobs that are overdue, or whose last run failed.")
    OPT(is_check, FLAG, .names = "check",
        .help = "For cron: print nothing if all is well. Say why, and exit "
                "with 1, if a job is overdue or has failed, or if that is "
                "not known.")
    OPT(since, TEXT, .names = "since", .argument = "TIME",
        .help = "Count the runs since TIME; the default is 24h.")
    HF_OPT_END,
};

static const struct hf_opt forget_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .help = "Print what would happen, and change nothing.")
    HF_OPT_END,
};

static const struct hf_opt history_options[] = {
    OPT(is_failed, FLAG, .names = "failed",
        .help = "Show only runs that failed, were stopped, died or lost "
                "their lease.")
    OPT(count, NUMBER, .names = "count", .letters = "n", .argument = "N",
        .least = 1, .most = INT64_MAX, .help = "Show only the last N.")
    OPT(since, TEXT, .names = "since", .argument = "TIME",
        .help = "Show only those that were held since TIME, "
                "such as 12h or \"yesterday 18:00\".")
    HF_OPT_END,
};

#define HTML_OPTION \
    OPT(is_html, FLAG, .names = "html", \
        .help = "Print a web page that needs no other file.")
#define REPORT_OPTIONS \
    HTML_OPTION \
    OPT(since, TEXT, .names = "since", .argument = "TIME", \
        .help = "Begin at TIME; the default is 24h.") \
    OPT(count, NUMBER, .names = "count", .letters = "n", .argument = "N", \
        .least = 1, .most = 1000, \
        .help = "List only the worst N; the default is 20.")

static const struct hf_opt risk_options[] = {
    HTML_OPTION
    OPT(classes, TEXT, .names = "classes", .argument = "DIR",
        .offer = HF_OFFER_FILE,
        .help = "Read the class files in DIR, and ask no arbiter.")
    HF_OPT_END,
};

static const struct hf_opt contention_options[] = {
    REPORT_OPTIONS
    HF_OPT_END,
};

static const struct hf_opt per_record_options[] = {
    REPORT_OPTIONS
    OPT(keys, NUMBER, .names = "keys", .argument = "N", .least = 1,
        .most = INT64_MAX,
        .help = "List namespaces with N keys or more; the default is 100.")
    HF_OPT_END,
};

static const struct hf_opt top_options[] = {
    OPT(is_once, FLAG, .names = "once", .letters = "1",
        .help = "Print the list once, as plain text.")
    OPT(is_batch, FLAG, .names = "batch", .letters = "b",
        .help = "Print the list repeatedly, as plain text.")
    OPT(count, NUMBER, .names = "count", .letters = "c", .argument = "N",
        .least = 1, .most = INT64_MAX, .help = "Exit after N lists.")
    OPT(every, SPAN, .names = "every", .letters = "d", .argument = "TIME",
        .least = 100000000, .most = INT64_C(3600000000000),
        .help = "Refresh every TIME, from 100ms to 1h; the default is 1s.")
    OPT(sort, WORD, .names = "sort", .letters = "s", .argument = "ORDER",
        .words = list_order_names,
        .help = "Sort by key (the default), age (oldest first), waiting "
                "(longest queue first) or lease (next to expire first).")
    HF_OPT_END,
};
/* clang-format on */

static const struct hf_command commands[] = {
#define LOCKCTL_COMMAND(id_, function, name_, others_, operands_, least, most, \
                        options_, offer_, summary_, ...)                       \
    {.name = name_,                                                            \
     .id = LOCKCTL_##id_,                                                      \
     .others = others_,                                                        \
     .operands = operands_,                                                    \
     .summary = summary_,                                                      \
     .details = __VA_ARGS__,                                                   \
     .options = options_,                                                      \
     .operands_least = least,                                                  \
     .operands_most = most,                                                    \
     .offer = HF_OFFER_##offer_,                                               \
     .is_hidden = LOCKCTL_##id_ == LOCKCTL_COMPLETE ||                         \
                  LOCKCTL_##id_ == LOCKCTL_KEEPER},
#include "cmd/lockctl/commands.def"
#undef LOCKCTL_COMMAND
    {.name = NULL},
};

static const char *const usages[] = {"[OPTION]... COMMAND [OPERAND]...", NULL};

static const enum hf_err errors[] = {
    HF_ERR_USAGE,   HF_ERR_UNAVAILABLE, HF_ERR_SEALED,   HF_ERR_NOSPACE,
    HF_ERR_DAMAGED, HF_ERR_NOMEM,       HF_ERR_INTERNAL, HF_ERR_DENIED,
    HF_ERR_CONFIG,  HF_ERR_OVERLOADED,  HF_ERR_OK};

static const struct hf_exit exits[] = {
    {0, "Success."},
    {1,
     "The token does not match a current hold, the request is not open, there "
     "is no such freeze or job, jobs --check has something to report, "
     "somebody else advanced the epoch at the same time, or the cluster is "
     "not empty. Nothing was changed. held: this host does not hold the key. "
     "risk: a waiver is overdue. doctor: a warning."},
    {2, "held: cannot tell. doctor: a failure."},
    {75, "acquire: the key is taken. release: the job is still running. "
         "cluster restore: the cluster is alive. Nothing was changed."},
    {0, NULL},
};

const struct hf_tool lockctl_tool = {
    .name = "lockctl",
    .version = PACKAGE_VERSION,
    .summary = "Show who holds a lock, and release locks by hand.",
    .usages = usages,
    .options = common_options,
    .commands = commands,
    .completer = "lockctl complete",
    .errors = errors,
    .exits = exits,
};
