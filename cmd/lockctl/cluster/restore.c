/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster restore` rebuilds an etcd cluster from a snapshot. The
 * actual work is done by etcdutl, which a shell script runs on each member.
 *
 * The *epoch* is the high part of every fencing token. The restored cluster
 * must start an epoch that was never used. The *witnesses* are folders or
 * buckets outside etcd that record the used epochs.
 */
#include "cmd/lockctl/cluster/restore.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hex.h"
#include "cli/phrase.h"
#include "cmd/lockctl/cluster/epoch_advance.h"
#include "cmd/lockctl/cluster/scratch.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/main.h"

/*
 * The starting revision of the restored cluster is 60,000 times the number of
 * seconds since the start of 2026. A cluster can use at most 30,000 revisions
 * per second, so the starting revision is above every revision that the lost
 * cluster reached. A token consists of the epoch and a revision, so tokens keep
 * rising even if an epoch is used twice.
 */
#define START_OF_2026_MS INT64_C(1767225600000)
enum { REVISIONS_PER_MS = 60 };
/* The highest starting revision, which is half of what a token has room for.
 * The formula above reaches it in the year 2100. */
#define REVISION_MOST (UINT64_C(1) << 47)
/* How long we wait for the restored cluster. etcd reads its whole database
 * before it answers. */
#define START_LIMIT hf_span_ms(300000)

/* ---- scripts, which run in the data directory of a member ---------------- */

/* Locks the data directory, because a script of an earlier, killed restore may
 * still be running. */
#define ONE_AT_A_TIME "exec 9<.; flock 9\n"
/* The file MARK says which restore produced a member's data. The file is
 * renamed to FINISHED_MARK when that restore has finished. The file has one
 * line: the name of the snapshot, followed by the fields `revision`,
 * `lost_epoch` and `id` of struct restore. */
#define MARK "member/holdfast-restore"
#define FINISHED_MARK "member/holdfast-restored"
/* Tests that etcd is not running, by taking the lock that etcd holds on its
 * database file. */
#define IS_STOPPED                                                             \
    "{ [ ! -e member/snap/db ] || { exec 8<member/snap/db; flock -n 8; }; }"
#define STILL_STOPPED                                                          \
    IS_STOPPED " || fail 'etcd has started meanwhile; see lockctl cluster "    \
               "status before you stop it'\n"

static const char inspect_script[] = ONE_AT_A_TIME
    "[ -w . ] || fail \"cannot write to $data\"\n"
    "etcdutl snapshot restore --help 2>&1 | grep -q bump-revision ||\n"
    "    fail 'no etcdutl with --bump-revision is in PATH'\n"
    "if " IS_STOPPED "; then printf 0; else printf 1; fi\n"
    "[ ! -e " MARK " ] || cat " MARK;

/* Unpacks the snapshot, which arrives on standard input, next to the member's
 * data. etcdutl verifies the checksum that etcd has put into the snapshot. */
static const char unpack_script[] = ONE_AT_A_TIME STILL_STOPPED
    "umask 077; new=holdfast-new-$id\n"
    "[ ! -e $new ] || fail 'another member has the same data directory'\n"
    "rm -rf holdfast-new-*; mkdir $new; cat >$new/snapshot\n"
    "etcdutl snapshot restore $new/snapshot --data-dir=$new/data "
    "--name=\"$name\" --initial-advertise-peer-urls=\"$peer\" "
    "--initial-cluster=\"$peers\" --initial-cluster-token=holdfast-$id "
    "--bump-revision=$bump --mark-compacted\n"
    "rm $new/snapshot; echo \"$mark\" >$new/data/" MARK "\n"
    "find $new -exec sync {} +";

/*
 * Replaces the member's data with the unpacked snapshot. The two renames run in
 * a subshell that ignores signals, so that both are done even if lockctl or the
 * ssh connection dies.
 */
static const char install_script[] = ONE_AT_A_TIME STILL_STOPPED
    "new=holdfast-new-$id\n"
    "[ -e $new/data/" MARK " ] || fail 'another restore is running'\n"
    "(trap '' HUP INT TERM\n"
    " [ ! -e member ] || mv -T member holdfast-old-$id\n"
    " mv -T $new/data/member member; sync .)\n"
    "rm -r $new";

static const char discard_script[] = ONE_AT_A_TIME "rm -rf holdfast-new-$id";
static const char origin_script[] =
    ONE_AT_A_TIME "cat " MARK " 2>/dev/null || cat " FINISHED_MARK
                  " 2>/dev/null || echo none";
static const char finish_script[] =
    ONE_AT_A_TIME "[ ! -e " MARK " ] || mv " MARK " " FINISHED_MARK;

/*
 * If the script runs as root and the data directory belongs to another user,
 * switch to that user. Root must not write where another user can plant
 * symbolic links.
 */
static const char as_owner[] =
    "[ \"$(id -u)\" != 0 ] || [ -O . ] || exec env -i PATH=\"$PATH\" setpriv "
    "$(stat -c '--reuid=%u --regid=%g' .) --clear-groups sh -ec \"$script\"\n";

static void add_variables(const struct restore *restore,
                          const struct cluster_config_member *member,
                          struct hf_buf *to)
{
    const struct cluster_config *config = restore->config;

    child_add_quoted(to, "name=", member->name);
    child_add_quoted(to, " data=", member->data);
    child_add_quoted(to, " peer=", member->peer);
    for (size_t i = 0; i < config->member_count; i++) {
        child_add_quoted(to, i ? "," : " peers=", config->members[i].name);
        child_add_quoted(to, "=", config->members[i].peer);
    }
    (void)hf_buf_printf(to, " id=%s bump=%" PRIu64, restore->id,
                        restore->revision - restore->snapshot->revision);
    (void)hf_buf_printf(to, " mark='%s %" PRIu64 " %" PRIu32 " %s'\n",
                        restore->snapshot->name, restore->revision,
                        restore->lost_epoch, restore->id);
}

static enum hf_err run_on(const struct restore *restore,
                          const struct cluster_config_member *member,
                          const char *script, struct child *child,
                          struct hf_error *error)
{
    struct hf_buf inner = HF_BUF_INIT(1 << 16);
    struct hf_buf text = HF_BUF_INIT(1 << 17);
    enum hf_err err;

    add_variables(restore, member, &inner);
    (void)hf_buf_printf(&inner, "fail() { echo \"$1\" >&2; exit 1; }\n%s",
                        script);
    child_add_quoted(&text, "data=", member->data);
    if (!hf_buf_add(&inner, "", 1))
        child_add_quoted(&text, " script=", inner.data);
    child->is_isolated = true;
    if (inner.failed ||
        hf_buf_printf(
            &text,
            "\n[ -d \"$data\" ] || { echo \"there is no directory $data; "
            "create it for the user of etcd\" >&2; exit 1; }\n"
            "set -e; cd \"$data\"\n%seval \"$script\"",
            script == restore->config->start ? "" : as_owner))
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    else if (member->ssh)
        err = child_run(child,
                        CHILD_ARGV("ssh", "-T", "-oConnectTimeout=20",
                                   "-oServerAliveInterval=20", "--",
                                   member->ssh, text.data),
                        error);
    else
        err = child_run(child, CHILD_ARGV("sh", "-c", text.data), error);
    hf_buf_clear(&inner);
    hf_buf_clear(&text);
    return err ? hf_error_wrap(error, "member %s", member->name) : HF_ERR_OK;
}

/* Returns the result of a script. That is only the last line of the output,
 * because a login script may print something first. */
static const char *last_line(const struct child *child)
{
    const char *newline = strrchr(child->text, '\n');

    return newline ? newline + 1 : child->text;
}

static enum hf_err run_on_all(const struct restore *restore, const char *script,
                              int in, struct hf_error *error)
{
    for (size_t i = 0; i < restore->config->member_count; i++) {
        struct child child = {.in = in};

        if (run_on(restore, &restore->config->members[i], script, &child,
                   error))
            return error->code;
    }
    return HF_ERR_OK;
}

/* ---- steps --------------------------------------------------------------- */

enum hf_err restore_plan(struct restore *restore, struct hf_error *error)
{
    struct hf_sys *sys = &restore->ctl->sys;
    int64_t ms = sys->wall(sys).ns / 1000000 - START_OF_2026_MS;
    uint8_t id[sizeof(restore->id) / 2];

    if (sys->random(sys, id, sizeof(id)))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "no random bytes");
    hf_hex(id, sizeof(id), restore->id);
    restore->revision = ms > 0 ? (uint64_t)ms * REVISIONS_PER_MS : 0;
    if (restore->revision > REVISION_MOST)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the clock of this machine is far ahead; set it");
    if (restore->revision <= restore->snapshot->revision)
        restore->revision = restore->snapshot->revision + 1;
    return HF_ERR_OK;
}

enum hf_err restore_install(const struct restore *restore,
                            struct hf_error *error)
{
    struct hf_error ignored;

    if (!run_on_all(restore, unpack_script, restore->snapshot->fd, error) &&
        !run_on_all(restore, install_script, 0, error))
        return HF_ERR_OK;
    /* Remove the unpacked copies, because they may have filled a disk that the
     * old data still needs. */
    (void)run_on_all(restore, discard_script, 0, &ignored);
    return error->code;
}

enum hf_err restore_check_members(const struct restore *restore,
                                  struct hf_error *error)
{
    const struct cluster_config *config = restore->config;

    for (size_t i = 0; i < config->member_count; i++) {
        struct child child = {.in = 0};

        if (cluster_config_etcdctl(config, &config->members[i], &child,
                                   CHILD_ARGV("get", "--", config->prefix),
                                   error))
            return hf_error_wrap(error, "cannot read from member %s",
                                 config->members[i].name);
    }
    return HF_ERR_OK;
}

enum hf_err restore_check_arbiter(const struct restore *restore,
                                  struct hf_epoch_info *info,
                                  struct hf_error *error)
{
    if (cluster_config_epoch(restore->config, restore->ctl, info, error))
        return error->code;
    if (info->store_revision < restore->revision ||
        strcmp(info->store_id, restore->snapshot->store_id) != 0)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the arbiter does not see the restored data; check "
                            "its store and prefix, and the data directories");
    return HF_ERR_OK;
}

bool restore_retries(const struct restore *restore, struct hf_time first_try,
                     enum hf_err err)
{
    struct hf_sys *sys = &restore->ctl->sys;

    if ((!hf_err_is_outage(err) && err != HF_ERR_SEALED) ||
        hf_time_reached(hf_time_add(first_try, START_LIMIT), sys->steady(sys)))
        return false;
    (void)poll(NULL, 0, 100);
    return true;
}

/* ---- the command --------------------------------------------------------- */

struct command {
    struct restore restore;
    struct cluster_config config;
    struct snapshot snapshot;
    struct scratch scratch;
    struct witnesses witnesses;
    struct hf_epoch_info epoch;
    bool is_running[CLUSTER_MEMBERS_MAX];
    /* An earlier, interrupted restore has installed the data and started some
     * members. */
    bool is_resumed;
};

static enum hf_err refuse_live_cluster(const char *who, const char *evidence,
                                       struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_BUSY,
                        "the cluster is alive: %s %s. Nothing was changed. To "
                        "replace its data, first stop etcd on all members",
                        who, evidence);
}

/*
 * Finds out which members are running. If a member is running, and the members'
 * MARK files show that an interrupted restore of the same snapshot started it,
 * we resume that restore. Any other running member is an error, because the
 * cluster may be alive.
 */
static enum hf_err inspect_members(struct command *command,
                                   struct hf_error *error)
{
    const struct cluster_config *config = &command->config;
    size_t size = strlen(command->snapshot.name);
    const char *running = NULL;
    bool marks_agree = true;
    char mark[128] = "";
    char *rest;

    for (size_t i = 0; i < config->member_count; i++) {
        struct child child = {.in = 0};
        const char *line;

        if (run_on(&command->restore, &config->members[i], inspect_script,
                   &child, error))
            return error->code;
        line = last_line(&child);
        command->is_running[i] = line[0] != '0';
        if (command->is_running[i])
            running = config->members[i].name;
        /*
         * The file MARK names the restore that produced a member's data. To
         * resume a restore, that file must be the same on all members, with one
         * exception: running members at the start of the list may lack the
         * file. The reason is that the last step of a restore renames the file
         * to FINISHED_MARK on one member after the other, and may have been
         * interrupted.
         */
        marks_agree &= line[1] || command->is_running[i];
        if (!mark[0])
            snprintf(mark, sizeof(mark), "%.127s", line + 1);
        marks_agree &= strcmp(mark, line + 1) == 0;
    }
    if (!running)
        return HF_ERR_OK;
    if (!marks_agree || strncmp(mark, command->snapshot.name, size) != 0)
        return refuse_live_cluster(running, "is running", error);
    command->is_resumed = true;
    command->restore.revision = strtoull(mark + size, &rest, 10);
    command->restore.lost_epoch = (uint32_t)strtoul(rest, NULL, 10);
    return HF_ERR_OK;
}

/*
 * Checks that neither the arbiter nor any member's client URL can reach a live
 * cluster. inspect_members alone would miss a live cluster if clusters.yaml
 * named the wrong machines or directories.
 */
static enum hf_err check_cluster_is_down(struct command *command,
                                         struct hf_error *error)
{
    struct child child = {.in = 0};
    enum hf_err err = cluster_config_epoch(
        &command->config, command->restore.ctl, &command->epoch, error);

    if (!err)
        return refuse_live_cluster("the arbiter", "can read it", error);
    if (!hf_err_is_outage(err) && err != HF_ERR_SEALED)
        return err;
    if (!cluster_config_etcdctl(&command->config, NULL, &child,
                                CHILD_ARGV("--command-timeout=1s",
                                           "--consistency=s", "get", "--",
                                           command->config.prefix),
                                error) ||
        error->code == HF_ERR_CONFIG)
        return refuse_live_cluster("a member", "answers", error);
    return child.status == 127 ? error->code : HF_ERR_OK;
}

/* Fetches the snapshot, and performs all checks that change nothing. */
static enum hf_err prepare(struct command *command, struct hf_error *error)
{
    const struct lockctl_options *options = &command->restore.ctl->options;

    if (cluster_config_read(&command->config, options->cluster, error) ||
        scratch_init(&command->scratch, error) ||
        snapshot_fetch(&command->snapshot, &command->config, options->snapshot,
                       &command->scratch, error) ||
        restore_plan(&command->restore, error) ||
        inspect_members(command, error) ||
        (!command->is_resumed && check_cluster_is_down(command, error)))
        return error->code;
    witnesses_read(&command->witnesses, &command->config,
                   options->is_unwitnessed);
    command->witnesses.must_remember = true;
    /*
     * lost_epoch is the highest epoch that the lost cluster has used, and
     * normally comes from the witnesses. But in a resumed restore, the
     * witnesses may already know the new epoch. In that case, keep the value
     * that inspect_members has read from the file MARK.
     */
    if (!command->is_resumed)
        command->restore.lost_epoch = command->witnesses.highest;
    return witnesses_check(&command->witnesses, error);
}

/* Appends how long the restore waits for the old leases to expire. We know only
 * the lower bound, because the arbiters cannot be asked for their leases while
 * the cluster is down. */
static void print_wait(const struct command *command, struct hf_buf *to)
{
    struct phrase wait =
        age_print(cluster_config_lease_wait_ms(&command->config));

    if (command->restore.ctl->options.is_now)
        (void)hf_buf_printf(
            to,
            "Without --now it would wait at least %s for leases to expire. "
            "With --now, the jobs of former holders may keep writing.\n",
            wait.text);
    else
        (void)hf_buf_printf(
            to,
            "It waits at least %s (longest_ttl) for leases to expire, before "
            "locks are granted again.\nIt waits longer if an arbiter remembers "
            "a longer lease. If an arbiter is down or has lost its disk, it "
            "waits for the longest TTL that any class allows.\n",
            wait.text);
}

static void print_plan(const struct command *command, struct hf_buf *to)
{
    const struct cluster_config *config = &command->config;

    (void)hf_buf_printf(to, "cluster   %s\n", config->name);
    snapshot_text(&command->snapshot, to);
    witnesses_text(&command->witnesses, to);
    for (size_t i = 0; i < config->member_count; i++) {
        const struct cluster_config_member *member = &config->members[i];

        (void)hf_buf_printf(to, "member    %s: %s, %s on %s\n", member->name,
                            command->is_running[i] ? "running" : "stopped",
                            member->data,
                            member->ssh ? member->ssh : "this machine");
    }
    (void)hf_buf_printf(
        to,
        "\n%s\nThe revision rises to %" PRIu64 ". Members are started with: %s"
        "\nThen the epoch is advanced, which ends all holds.\n",
        command->is_resumed
            ? "An interrupted restore has put the snapshot in place already."
            : "The snapshot replaces the data of each member, which is kept as "
              "holdfast-old-*.",
        command->restore.revision, config->start);
    if (command->is_resumed)
        (void)hf_buf_add_str(to, "If somebody has advanced the epoch since, it "
                                 "is not advanced again, and no hold ends.\n");
    print_wait(command, to);
}

static enum hf_err confirm(const struct command *command,
                           struct hf_error *error)
{
    char typed[2 * HF_HOST_SIZE];
    struct lockctl *ctl = command->restore.ctl;

    if (ctl->options.is_yes)
        return HF_ERR_OK;
    print_plan(command, &ctl->out);
    lockctl_ask(ctl, "To continue, type the name of the cluster: ", typed,
                sizeof(typed));
    if (strcmp(typed, command->config.name) == 0)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_USAGE,
                        "the name of the cluster is %s: nothing was changed",
                        command->config.name);
}

static enum hf_err start_cluster(struct command *command,
                                 struct hf_error *error)
{
    const struct restore *restore = &command->restore;
    const struct cluster_config *config = &command->config;
    struct hf_sys *sys = &restore->ctl->sys;
    struct hf_time began;
    enum hf_err err;

    lockctl_note("starting the members");
    for (size_t i = 0; i < config->member_count; i++) {
        struct child child = {.in = 0};

        if (!command->is_running[i] &&
            run_on(restore, &config->members[i], config->start, &child, error))
            return error->code;
    }
    began = sys->steady(sys);
    do
        err = restore_check_members(restore, error);
    while (restore_retries(restore, began, err));
    if (err)
        return err;
    lockctl_note("waiting for the arbiter; start it if it is stopped");
    began = sys->steady(sys);
    do
        err = restore_check_arbiter(restore, &command->epoch, error);
    while (restore_retries(restore, began, err));
    return err;
}

/*
 * Checks that the data is still that of our snapshot. During our wait for the
 * leases, an operator may have stopped etcd and restored another snapshot.
 * Errors: BUSY if the data is that of another snapshot; those of a script.
 */
static enum hf_err check_origin(const struct restore *restore,
                                struct hf_error *error)
{
    const char *ours = restore->snapshot->name;
    struct child child = {.in = 0};
    const char *mark;
    size_t size;

    if (run_on(restore, &restore->config->members[0], origin_script, &child,
               error))
        return error->code;
    mark = last_line(&child);
    size = strcspn(mark, " ");
    /* Every restore leaves the file MARK or FINISHED_MARK on each member. So a
     * member that has neither file was not restored again, but replaced after
     * our restore. Such a member has copied our data from the other members. */
    if (strcmp(mark, "none") == 0)
        return HF_ERR_OK;
    if (size == strlen(ours) && strncmp(mark, ours, size) == 0)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_BUSY,
                        "another restore has replaced this one: the data is "
                        "that of snapshot %.*s",
                        (int)size, mark);
}

static enum hf_err perform_restore(struct command *command,
                                   struct hf_error *error)
{
    const struct restore *restore = &command->restore;
    enum hf_err err;

    if (!command->is_resumed) {
        lockctl_note("unpacking %s on each member", command->snapshot.name);
        if (restore_install(restore, error))
            return error->code;
    }
    if (start_cluster(command, error))
        return error->code;
    err = epoch_reopen(restore->ctl, &command->config, &command->snapshot,
                       restore->lost_epoch, &command->epoch, error);
    /* NOT_HELD means that somebody else has changed the epoch record or
     * reserved an epoch. Call check_origin in that case too: if another restore
     * was the cause, we report that restore instead of NOT_HELD. */
    if (err && err != HF_ERR_NOT_HELD)
        return err;
    if (check_origin(restore, error) || err)
        return error->code;
    return run_on_all(restore, finish_script, 0, error);
}

static void print(const struct command *command, struct lockctl *ctl)
{
    bool is_dry_run = ctl->options.is_dry_run;
    struct hf_json json;

    if (ctl->options.is_json) {
        hf_json_begin_line(&json, &ctl->out);
        hf_json_text(&json, "outcome",
                     is_dry_run ? "would-restore" : "restored");
        hf_json_text(&json, "cluster", command->config.name);
        snapshot_json(&command->snapshot, &json);
        hf_json_bool(&json, "resumed", command->is_resumed);
        hf_json_decimal(&json, "revision", command->restore.revision);
        if (is_dry_run) {
            witnesses_json(&command->witnesses, &json);
            hf_json_i64(&json, "waits_at_least_ms",
                        ctl->options.is_now
                            ? 0
                            : cluster_config_lease_wait_ms(&command->config));
        } else {
            hf_json_u64(&json, "epoch", command->epoch.epoch);
        }
        hf_json_end_line(&json);
    } else if (is_dry_run) {
        print_plan(command, &ctl->out);
    } else {
        (void)hf_buf_printf(
            &ctl->out,
            "cluster %s is restored from %s, with epoch %" PRIu32 "\n",
            command->config.name, command->snapshot.name, command->epoch.epoch);
        (void)hf_buf_add_str(&ctl->out,
                             "A job that has run since that snapshot can run "
                             "again in the same period (--once-per).\n");
    }
}

static int run(struct command *command, struct lockctl *ctl)
{
    bool is_real = !ctl->options.is_dry_run;
    struct hf_error error;

    if (is_real && !ctl->options.is_yes && !isatty(STDIN_FILENO))
        return lockctl_failf(HF_ERR_USAGE,
                             "cluster restore replaces all data: without a "
                             "terminal it needs --yes (--dry-run shows what it "
                             "would do); nothing was changed");
    if (prepare(command, &error) || (is_real && confirm(command, &error)))
        return lockctl_fail(&error);
    if (is_real && perform_restore(command, &error)) {
        int status = lockctl_fail(&error);

        /* BUSY means that another restore has taken over. */
        if (error.code != HF_ERR_BUSY)
            lockctl_note(
                "the restore is not finished: fix that, and run it again");
        return status;
    }
    print(command, ctl);
    return 0;
}

int lockctl_cluster_restore(struct lockctl *ctl)
{
    struct command command = {.restore = {.ctl = ctl}};
    int status;

    command.restore.config = &command.config;
    command.restore.snapshot = &command.snapshot;
    status = run(&command, ctl);
    snapshot_clear(&command.snapshot);
    scratch_clear(&command.scratch);
    cluster_config_clear(&command.config);
    return status;
}
