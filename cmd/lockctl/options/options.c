/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of lockctl's commands and their options. */
#include "cmd/lockctl/options/options.h"

#include <stddef.h>

#include "api/request.h"

#define OPT(member, kind, ...)                                                 \
    HF_OPT(struct lockctl_options, member, kind, __VA_ARGS__)

static const char *const list_order_names[] = {
    [LIST_BY_KEY] = "key",
    [LIST_BY_AGE] = "age",
    [LIST_BY_WAITING] = "waiting",
    [LIST_BY_LEASE] = "lease",
    NULL,
};

static const struct hf_opt common_options[] = {
#include "cmd/lockctl/options/options.def"
    HF_OPT_END,
};

/* clang-format off */
#define HOLD_TOKEN_OPTION \
    OPT(token, TEXT, .names = "token", .argument = "TOKEN", \
        .summary = "The token of the hold, from show. Required.", \
        .help = "The token of the hold, as printed by lockctl show. " \
                "Required.")
#define DRY_RUN_OPTION \
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n", \
        .summary = "Show what would happen, and change nothing.", \
        .help = "Print what would happen, and change nothing.")
#define ABOVE_OPTION \
    OPT(above, NUMBER, .names = "above", .argument = "EPOCH", .least = 1, \
        .most = HF_EPOCH_MAX - 1, \
        .help = "Choose an epoch above EPOCH. Give the highest epoch that " \
                "you know has been used; the epoch of a token is the token " \
                "divided by 2^48.")
#define UNWITNESSED_OPTION \
    OPT(is_unwitnessed, FLAG, .names = "unwitnessed", \
        .help = "Continue although too few witnesses answer. Witnesses " \
                "remember the last epoch outside etcd; without them, tokens " \
                "can repeat.")
#define SNAPSHOT_OPTION \
    OPT(snapshot, TEXT, .names = "snapshot", .argument = "NAME", .least = 1, \
        .most = 31, \
        .summary = "Use this snapshot instead of the newest.", \
        .help = "Use this snapshot instead of the newest.")

static const struct hf_opt is_holder_options[] = {
    OPT(token, TEXT, .names = "token", .argument = "TOKEN", .excludes = "whose",
        .summary = "Ask about this token instead of this host.",
        .help = "Ask whether a job on any host holds the key with TOKEN. "
                "This is for a resource that has no fence: a check before "
                "each write makes a stale write less likely, but cannot rule "
                "it out. Inside a job, the default for --store is the job's "
                "own store, LOCK_STORE.")
    OPT(counts_waiters, FLAG, .names = "or-waiting", .excludes = "whose",
        .summary = "Also exit with 0 if this host waits for the key.",
        .help = "Also exit with 0 if a job on this host waits for the key. "
                "Use this to check that a service is alive, whether it is "
                "the leader or a standby.")
    HF_OPT_END,
};

static const struct hf_opt release_options[] = {
    HOLD_TOKEN_OPTION
    DRY_RUN_OPTION
    HF_OPT_END,
};

static const struct hf_opt force_options[] = {
    HOLD_TOKEN_OPTION
    OPT(why, TEXT, .names = "reason", .argument = "TEXT", .least = 1,
        .most = 200,
        .summary = "Why the hold must end. Required.",
        .help = "Why the hold must end. The approver sees this text, and the "
                "history keeps it. Required.")
    OPT(session, TEXT, .names = "session", .argument = "ID", .least = 1,
        .most = 32,
        .help = "The session of the hold. This is needed only if several "
                "shared holds have the same token.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Show the request, and do not submit it.",
        .help = "Print the request, but do not submit it.")
    HF_OPT_END,
};

static const struct hf_opt approve_options[] = {
    OPT(key, TEXT, .names = "key", .argument = "KEY",
        .summary = "Confirm the key without a prompt.",
        .help = "Confirm the key here, instead of typing it at the "
                "prompt.")
    OPT(digits, TEXT, .names = "digits", .argument = "DIGITS",
        .summary = "Confirm the token's last six digits likewise.",
        .help = "Confirm the last six digits of the token here, instead of "
                "typing them at the prompt.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Show the request, and do not approve it.",
        .help = "Print the request and check that you may approve it, but do "
                "not approve it.")
    HF_OPT_END,
};

static const struct hf_opt freeze_options[] = {
    OPT(until, TEXT, .names = "until", .argument = "TIME",
        .summary = "When the freeze ends, such as 2h or 18:30. Required.",
        .help = "When the freeze ends: after a duration such as 2h, at the "
                "next occurrence of a time such as 18:30, or on a day, as in "
                "\"tomorrow 06:00\" or 2030-01-31T18:30. A day alone means its "
                "beginning. Times are local, unless Z or an offset "
                "follows the date and time. Required.")
    OPT(why, TEXT, .names = "reason", .argument = "TEXT", .least = 1,
        .most = 200,
        .summary = "The reason, which refused jobs print. Required.",
        .help = "The reason for the freeze. Each job that is refused prints "
                "it. Required.")
    OPT(delays, FLAG, .names = "delay",
        .summary = "Let cron's lines wait, and run afterwards.",
        .help = "Let the lines of cron wait, as in an outage, and run when the "
                "freeze has ended. A line waits until halfway to its next "
                "time, and for an hour at most. This needs an arbiter.")
    OPT(awaits_jobs, FLAG, .names = "wait",
        .summary = "Return when the running jobs have ended.",
        .help = "Return when the running jobs have ended, except for services "
                "and workers. If the freeze ends first, exit with 75.")
    OPT(covers_all_keys, FLAG, .names = "all-keys",
        .summary = "Freeze all keys, instead of a PREFIX.",
        .help = "Freeze all keys, instead of a PREFIX.")
    DRY_RUN_OPTION
    HF_OPT_END,
};

static const struct hf_opt thaw_options[] = {
    OPT(why, TEXT, .names = "reason", .argument = "TEXT", .least = 1,
        .most = 200,
        .summary = "Lift only the freeze with this reason.",
        .help = "Lift only the freeze with this reason. That is required if "
                "you have several freezes of PREFIX.")
    OPT(is_forced, FLAG, .names = "force",
        .summary = "Also lift the freezes of others.",
        .help = "Also lift the freezes of PREFIX that others have set.")
    OPT(covers_all_keys, FLAG, .names = "all-keys",
        .summary = "Lift the freeze that was set with --all-keys.",
        .help = "Lift the freeze that was set with --all-keys.")
    DRY_RUN_OPTION
    HF_OPT_END,
};

static const struct hf_opt requests_options[] = {
    OPT(lists_approved, FLAG, .names = "all", .letters = "a",
        .summary = "Also list requests that were approved.",
        .help = "Also list the requests that have been approved.")
    HF_OPT_END,
};

static const struct hf_opt classes_options[] = {
    OPT(classes, TEXT, .names = "classes", .argument = "DIR",
        .offer = HF_OFFER_FILE,
        .summary = "Read the class files from DIR.",
        .help = "Read the class files from DIR, for example to review new "
                "files before you install them. The default is "
                "HOLDFAST_CLASSES, or else /etc/holdfast/classes.d.")
    HF_OPT_END,
};

static const char *const cron_names[] = {"debian", "cronie", "busybox", NULL};

static const struct hf_opt cron_check_options[] = {
    OPT(classes, TEXT, .names = "classes", .argument = "DIR",
        .offer = HF_OFFER_FILE,
        .summary = "Read the class files from DIR.",
        .help = "Judge by the class files in DIR, such as classes.d of a "
                "policy's folder. The default is the arbiter's classes, or "
                "without one, this machine's.")
    OPT(user, TEXT, .names = "user", .argument = "NAME", .most = 32,
        .summary = "The files are crontabs of the user NAME.",
        .help = "The files are crontabs of that user. Otherwise each line names "
                "its user, as in /etc/cron.d.")
    OPT(cron, WORD, .names = "cron", .argument = "KIND", .words = cron_names,
        .summary = "Judge for debian, cronie or busybox.",
        .help = "Read the files as that cron does: debian, cronie or busybox. "
                "The default is this machine's.")
    HF_OPT_END,
};

static const struct hf_opt epoch_show_options[] = {
    OPT(fails_if_sealed, FLAG, .names = "check",
        .summary = "Exit with 69 if the store is sealed.",
        .help = "Exit with 69 if the store is sealed.")
    HF_OPT_END,
};

static const struct hf_opt advance_options[] = {
    OPT(why, TEXT, .names = "reason", .argument = "TEXT", .least = 1,
        .most = 200,
        .summary = "The reason for the new epoch. Required.",
        .help = "The reason for the new epoch, which is stored with it. "
                "Required.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Show what would end, and change nothing.",
        .help = "Print which holds and waits would end and how long the "
                "command would wait, and change nothing.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .summary = "Do not ask for confirmation.",
        .help = "Do not ask for confirmation.")
    OPT(is_now, FLAG, .names = "now",
        .help = "Do not wait for the current leases to expire. The current "
                "holders may then still write while new holders run, and "
                "only a fence can refuse those writes.")
    ABOVE_OPTION
    OPT(is_unwitnessed, FLAG, .names = "unwitnessed",
        .help = "Open a restored cluster although no arbiter or witness remembers its "
                "last epoch, or too few witnesses answer. Tokens can then "
                "repeat, if the epoch was advanced after the snapshot was "
                "taken.")
    HF_OPT_END,
};

static const struct hf_opt init_options[] = {
    DRY_RUN_OPTION
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .summary = "Do not ask for confirmation.",
        .help = "Do not ask you to confirm by typing the name of the "
                "cluster.")
    ABOVE_OPTION
    UNWITNESSED_OPTION
    HF_OPT_END,
};

static const struct hf_opt snapshot_options[] = {
    OPT(ready_wait, DURATION, .names = "wait", .letters = "w", .argument = "TIME",
        .summary = "Wait up to TIME for the cluster to be ready.",
        .help = "If no snapshot can be taken, as just after the start of a "
                "server, keep trying for up to TIME.")
    OPT(stamps, TEXT, .names = "stamps", .argument = "FOLDER", .least = 1,
        .most = 1024, .offer = HF_OFFER_FILE,
        .help = "Renew the file snapshot.stamp in FOLDER after the snapshot, "
                "and backup.stamp after a backup has left the server. The "
                "arbiter's checks look for them in its state folder.")
    HF_OPT_END,
};

static const struct hf_opt backup_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Check the new setting, and change nothing.",
        .help = "Check the recipients, read the place, and change nothing.")
    HF_OPT_END,
};

static const struct hf_opt unpack_options[] = {
    OPT(identity, TEXT, .names = "identity", .argument = "FILE", .least = 1,
        .most = 1024, .offer = HF_OFFER_FILE,
        .summary = "Decrypt with the private key in FILE. Required.",
        .help = "Decrypt with the private key in FILE, which may be "
                "/dev/stdin. Required.")
    OPT(snapshot, TEXT, .names = "snapshot", .argument = "NAME", .least = 1,
        .most = 31,
        .summary = "Use this backup of SERVER instead of the newest.",
        .help = "Use this backup of SERVER instead of the newest.")
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Check everything, and change nothing.",
        .help = "Check the backup and this machine, and change nothing.")
    HF_OPT_END,
};

static const struct hf_opt restore_options[] = {
    OPT(identity, TEXT, .names = "identity", .argument = "FILE", .least = 1,
        .most = 1024, .offer = HF_OFFER_FILE,
        .summary = "Use a newer backup, with the private key in FILE.",
        .help = "If another server has sent a backup that is newer "
                "than this server's snapshot, restore that backup, with the "
                "private key in FILE.")
    SNAPSHOT_OPTION
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Check everything, and change nothing.",
        .help = "Check the snapshot, the members and the witnesses, print "
                "what would happen, and change nothing.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .summary = "Do not ask for confirmation.",
        .help = "Do not ask you to confirm by typing the name of the "
                "cluster.")
    OPT(is_now, FLAG, .names = "now",
        .help = "Do not wait for the old leases to expire. This is safe if "
                "the cluster has been down for longer than the longest lease "
                "(TTL) of any job.")
    ABOVE_OPTION
    UNWITNESSED_OPTION
    HF_OPT_END,
};

static const struct hf_opt drill_options[] = {
    OPT(identity, TEXT, .names = "identity", .argument = "FILE", .least = 1,
        .most = 1024, .offer = HF_OFFER_FILE,
        .summary = "Try the backup, with the private key in FILE.",
        .help = "Restore from the backup instead of this server's snapshot, "
                "with the private key in FILE, which may be /dev/stdin.")
    SNAPSHOT_OPTION
    OPT(report, TEXT, .names = "report", .argument = "FILE", .least = 1,
        .most = 1024, .offer = HF_OFFER_FILE,
        .summary = "Write the report to FILE, and print only errors.",
        .help = "Write the report to FILE, and print only errors.")
    OPT(max_time, DURATION, .names = "max-time", .argument = "TIME",
        .help = "Fail if rebuilding the cluster and waiting for the old "
                "leases to expire takes longer than TIME; the default is "
                "15m.")
    OPT(max_age, DURATION, .names = "max-age", .argument = "TIME",
        .help = "Fail if the snapshot is older than TIME. Without "
                "--snapshot, the default is 2h.")
    HF_OPT_END,
};

static const struct hf_opt apply_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Show the differences, and change nothing.",
        .help = "Print how the files differ from the current policy, and which "
                "listed lines would stop. The exit status is then 78 if the "
                "apply would be refused.")
    OPT(webhooks, TEXT, .names = "webhooks", .argument = "FILE", .most = 1024,
        .offer = HF_OFFER_FILE,
        .summary = "Replace the webhooks by those in FILE.",
        .help = "FILE has only the setting notify, and other users must not be "
                "able to read it; - is standard input. Without a FOLDER, the "
                "rest of the policy stays.")
    OPT(is_forced, FLAG, .names = "force",
        .summary = "Apply even if lines would stop.",
        .help = "Apply the files even if listed lines would stop, if a team's "
                "keys would be opened to others, or if they are this "
                "server's own and may undo a later apply.")
    HF_OPT_END,
};

static const struct hf_opt join_token_options[] = {
    OPT(names, TEXT, .names = "names", .argument = "PATTERN", .least = 1,
        .most = HF_HOST_NAME_SIZE - 1,
        .summary = "Allow only these host names, such as web*.",
        .help = "The names under which hosts may enroll: one name, or a "
                "prefix followed by *. The default is *, which allows every "
                "name.")
    OPT(uses, NUMBER, .names = "uses", .argument = "N", .least = 1,
        .most = HF_JOIN_USES_MAX,
        .summary = "Let N hosts enroll (default: 1).",
        .help = "How many hosts may enroll with the token; the default is 1.")
    OPT(ttl, TEXT, .names = "ttl", .argument = "TIME",
        .summary = "Let the token expire after TIME (default: 24h).",
        .help = "How long the token is valid, up to 365d, or until when, as for "
                "freeze --until. The default is 24h.")
    OPT(replaces, FLAG, .names = "replace",
        .summary = "Let a reinstalled or revoked host get its name back.",
        .help = "Allow the name even if it is in use or was revoked. Using "
                "the token revokes all earlier certificates of that name. "
                "The token has one use, and --names must be one exact name.")
    OPT(is_ephemeral, FLAG, .names = "ephemeral",
        .summary = "Let the hosts leave without an alarm.",
        .help = "When such a host falls silent, its lists and its own jobs are "
                "dropped without an alarm. Its certificate stays valid, and "
                "its next sync brings them back.")
    HF_OPT_END,
};

static const struct hf_opt enroll_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Show what would happen, and change nothing.",
        .help = "Ask the arbiter whether it would accept the token and the "
                "name, and change nothing.")
    OPT(name, TEXT, .names = "name", .argument = "NAME", .least = 1,
        .most = HF_HOST_NAME_SIZE - 1,
        .summary = "Enroll under NAME instead of the host name.",
        .help = "The name under which this host is enrolled. The default is "
                "its host name, in lower case.")
    OPT(group, TEXT, .names = "group", .argument = "GROUP", .least = 1,
        .summary = "Let the members of GROUP take locks.",
        .help = "The Unix group whose members may use this host's "
                "credentials to take locks. The default is the group "
                "holdfast; if that group does not exist, only the user who "
                "runs this command may use them.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .summary = "Share the keys that this host has used alone.",
        .help = "Enroll even though a --key that has run here alone will name "
                "the same lock on all hosts, so that only one runs its job.")
    HF_OPT_END,
};

static const struct hf_opt move_options[] = {
    OPT(is_dry_run, FLAG, .names = "dry-run", .letters = "n",
        .summary = "Show what would move, and change nothing.",
        .help = "Print the old and the new shard map and what must become "
                "free first, and change nothing.")
    OPT(is_yes, FLAG, .names = "yes", .letters = "y",
        .summary = "Do not ask for confirmation.",
        .help = "Do not ask for confirmation.")
    OPT(is_rebuilt, FLAG, .names = "rebuilt",
        .help = "Accept a new etcd cluster that has the name of a lost "
                "cluster. If the old cluster is in fact still running, keys "
                "can be granted twice.")
    HF_OPT_END,
};

static const struct hf_opt watch_options[] = {
    OPT(count, NUMBER, .names = "count", .letters = "n", .argument = "N",
        .least = 1, .most = INT64_MAX,
        .summary = "Exit after N changes.",
        .help = "Exit after N changes.")
    HF_OPT_END,
};

static const struct hf_opt jobs_options[] = {
    OPT(is_check, FLAG, .names = "check",
        .summary = "For cron: report only problems, and exit with 1.",
        .help = "Print nothing if all is well, which suits cron. If a job or "
                "a crontab has a problem, or if that cannot be determined, "
                "print the reason and exit with 1.")
    OPT(since, TEXT, .names = "since", .argument = "TIME",
        .summary = "Also count the runs since TIME.",
        .help = "Also count the runs since TIME. With --json the default is 24h.")
    HF_OPT_END,
};

static const struct hf_opt notify_options[] = {
    OPT(is_test, FLAG, .names = "test",
        .summary = "Send a test message, and exit.",
        .help = "Send a test message, and exit. The status is 69 if it was "
                "not delivered.")
    HF_OPT_END,
};

static const struct hf_opt dry_run_options[] = {
    DRY_RUN_OPTION
    HF_OPT_END,
};

static const struct hf_opt history_options[] = {
    OPT(is_failed, FLAG, .names = "failed",
        .summary = "Show only runs that failed.",
        .help = "Show only runs that failed, were stopped, died or lost "
                "their lease.")
    OPT(count, NUMBER, .names = "count", .letters = "n", .argument = "N",
        .least = 1, .most = INT64_MAX,
        .summary = "Show only the last N runs.",
        .help = "Show only the last N runs.")
    OPT(since, TEXT, .names = "since", .argument = "TIME",
        .summary = "Show only runs since TIME, such as 12h.",
        .help = "Show only runs that have held their key at or after TIME, "
                "such as 12h or \"yesterday 18:00\".")
    HF_OPT_END,
};

#define HTML_OPTION \
    OPT(is_html, FLAG, .names = "html", \
        .summary = "Print a web page instead of text.", \
        .help = "Print the report as a self-contained web page.")
#define REPORT_OPTIONS \
    HTML_OPTION \
    OPT(since, TEXT, .names = "since", .argument = "TIME", \
        .summary = "Cover the time since TIME (default: 24h).", \
        .help = "Cover the time since TIME; the default is the last 24h.") \
    OPT(count, NUMBER, .names = "count", .letters = "n", .argument = "N", \
        .least = 1, .most = 1000, \
        .summary = "List only the worst N entries (default: 20).", \
        .help = "List only the worst N entries; the default is 20.")

static const struct hf_opt risk_options[] = {
    HTML_OPTION
    OPT(classes, TEXT, .names = "classes", .argument = "DIR",
        .offer = HF_OFFER_FILE,
        .summary = "Read the class files from DIR.",
        .help = "Read the class files from DIR instead of asking an arbiter "
                "for its classes.")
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
        .help = "List only namespaces that have N or more keys; the default "
                "is 100.")
    HF_OPT_END,
};

static const struct hf_opt ls_options[] = {
    OPT(lists_waiters, FLAG, .names = "waiting", .excludes = "view",
        .summary = "List the waiting jobs instead, in order.",
        .help = "List the waiting jobs instead of the holders, in the order "
                "of their queue; place 1 is next. With this option, an "
                "operand is a prefix only if it ends with a slash; any other "
                "operand is one key, as for show. A waiter that is dead or "
                "lapsed is skipped when its turn comes. To take a job out of "
                "the queue, send SIGTERM to its PID.")
    OPT(lists_freezes, FLAG, .names = "frozen", .excludes = "view",
        .summary = "List the freezes instead.",
        .help = "List what is frozen, by whom, why and until when, instead "
                "of the holders. The list has all freezes that have not "
                "ended, and takes no PREFIX.")
    OPT(sort, WORD, .names = "sort", .letters = "s", .argument = "ORDER",
        .words = list_order_names,
        .summary = "Sort by key, age, waiting or lease.",
        .help = "Sort by key (the default), age (oldest first), waiting "
                "(longest queue first) or lease (next to expire first).")
    HF_OPT_END,
};
/* clang-format on */

static const struct hf_command commands[] = {
#define LOCKCTL_COMMAND(id_, function, name_, others_, operands_, least, most, \
                        options_, offer_, summary_, intro_, ...)               \
    {.name = name_,                                                            \
     .id = LOCKCTL_##id_,                                                      \
     .others = others_,                                                        \
     .operands = operands_,                                                    \
     .summary = summary_,                                                      \
     .intro = intro_,                                                          \
     .details = __VA_ARGS__,                                                   \
     .options = options_,                                                      \
     .operands_least = least,                                                  \
     .operands_most = most,                                                    \
     .offer = HF_OFFER_##offer_,                                               \
     .is_hidden = LOCKCTL_##id_ == LOCKCTL_COMPLETE},
#include "cmd/lockctl/options/commands.def"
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
    {1, "Nothing was changed, because the token does not match a current "
        "hold, the force-release request is not open, there is no such "
        "freeze or job, somebody else advanced the epoch at the same time, "
        "or the cluster is not empty. For is-holder: the key is not held by "
        "this host, or not with that token. For jobs --check: there is "
        "something to report. For report risk: a waiver is overdue. For "
        "doctor: a check gave a warning."},
    {2, "For is-holder: the answer is unknown. For doctor: a check failed."},
    {75, "Nothing was changed. For release: "
         "the job is still running. For cluster restore: the cluster is "
         "still running."},
    {0, NULL},
};

const struct hf_tool lockctl_tool = {
    .name = "lockctl",
    .version = PACKAGE_VERSION,
    .summary = "See how jobs are doing, run and pause them, and manage locks.",
    .manual = "lockctl(1)",
    .usages = usages,
    .options = common_options,
    .commands = commands,
    .completer = "lockctl complete",
    .errors = errors,
    .exits = exits,
};
