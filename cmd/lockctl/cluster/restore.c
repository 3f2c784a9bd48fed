/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster restore` rebuilds an etcd cluster from a snapshot. The
 * actual work is done by etcdutl, which member_restore.sh runs on each member.
 *
 * The restored cluster must start an epoch that was never used.
 */
#include "cmd/lockctl/cluster/restore.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/file.h"
#include "base/hex.h"
#include "cli/phrase.h"
#include "cmd/lockctl/cluster/backup.h"
#include "cmd/lockctl/cluster/epoch_advance.h"
#include "cmd/lockctl/cluster/left_out.h"
#include "cmd/lockctl/cluster/scripts.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "subprocess/scratch.h"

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
#define START_LIMIT hf_duration_ms(300000)
/* The arbiter keeps the names of the servers here, separated by commas. */
#define SERVERS_FILE "/var/lib/holdfast-arbiter/servers"

/* ---- scripts, which run in the data directory of a member ---------------- */

/* Runs member_login.sh on the member's machine. `words` has the arguments of
 * that script from USER on, and ends with NULL. */
static enum hf_err log_in(const struct cluster_config_member *member,
                          const char *const *words, struct child *child,
                          struct hf_error *error)
{
    struct hf_buf line = HF_BUF_INIT(1 << 16);
    enum hf_err err;

    child_add_quoted(&line, "exec sh -c ", member_login_script);
    child_add_quoted(&line, " sh ", member->name);
    child_add_quoted(&line, " ", member->data);
    for (; *words; words++)
        child_add_quoted(&line, " ", *words);
    child->is_isolated = true;
    if (line.failed)
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    else if (member->ssh)
        err = child_run(child,
                        CHILD_ARGV("ssh", "-T", "-oConnectTimeout=20",
                                   "-oServerAliveInterval=20", "--",
                                   member->ssh, line.data),
                        error);
    else
        err = child_run(child, CHILD_ARGV("sh", "-c", line.data), error);
    hf_buf_clear(&line);
    return err ? hf_error_wrap(error, "member %s", member->name) : HF_ERR_OK;
}

/*
 * Runs a step of member_restore.sh. The *mark* is a line that says which
 * restore produced a member's data: the name of the snapshot, followed by the
 * fields `revision`, `lost_epoch` and `id` of struct restore.
 */
static enum hf_err run_on(const struct restore *restore,
                          const struct cluster_config_member *member,
                          const char *step, struct child *child,
                          struct hf_error *error)
{
    const struct cluster_config *config = restore->config;
    char peers[CLUSTER_MEMBERS_MAX * (HF_HOST_SIZE + BLOB_URL_MAX + 2)] = "";
    char mark[128];
    char bump[24];

    for (size_t i = 0; i < config->member_count; i++) {
        size_t size = strlen(peers);

        snprintf(peers + size, sizeof(peers) - size, "%s%s=%s", i ? "," : "",
                 config->members[i].name, config->members[i].peer);
    }
    snprintf(mark, sizeof(mark), "%s %" PRIu64 " %" PRIu32 " %s",
             restore->snapshot->name, restore->revision, restore->lost_epoch,
             restore->id);
    snprintf(bump, sizeof(bump), "%" PRIu64,
             restore->revision - restore->snapshot->revision);
    return log_in(member,
                  CHILD_ARGV("owner", member_restore_script, step, restore->id,
                             mark, member->peer, peers, bump),
                  child, error);
}

/* Returns the result of a script. That is only the last line of the output,
 * because a login script may print something first. */
static const char *last_line(const struct child *child)
{
    const char *newline = strrchr(child->text, '\n');

    return newline ? newline + 1 : child->text;
}

static enum hf_err run_on_all(const struct restore *restore, const char *step,
                              int in, struct hf_error *error)
{
    for (size_t i = 0; i < restore->config->member_count; i++) {
        struct child child = {.in = in};

        if (run_on(restore, &restore->config->members[i], step, &child, error))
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

    if (!run_on_all(restore, "unpack", restore->snapshot->fd, error) &&
        !run_on_all(restore, "install", 0, error))
        return HF_ERR_OK;
    /* Remove the unpacked copies, because they may have filled a disk that the
     * old data still needs. */
    (void)run_on_all(restore, "discard", 0, &ignored);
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
    /* The same with the members that the cluster had. They differ from those of
     * `config` only if the operands name other ones. */
    struct cluster_config former;
    /* Only the servers of the snapshot's time. An interrupted restore has
     * already replaced the list from which `former` is made. */
    struct cluster_config at_snapshot;
    struct left_out left_out;
    struct snapshot snapshot;
    bool is_backup; /* The snapshot is from the backup of another server. */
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
 * marks show that an interrupted restore of the same snapshot started it,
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

        if (run_on(&command->restore, &config->members[i], "inspect", &child,
                   error))
            return error->code;
        line = last_line(&child);
        command->is_running[i] = line[0] != '0';
        if (command->is_running[i])
            running = config->members[i].name;
        /*
         * The file holdfast-restore names the restore that produced a member's
         * data. To resume a restore, that file must be the same on all members,
         * with one exception: running members at the start of the list may lack
         * the file. The reason is that the last step of a restore renames the
         * file to holdfast-restored on one member after the other, and may have
         * been interrupted.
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

/* Checks that no member of `config` answers at its client URL. */
static enum hf_err check_no_member_answers(const struct cluster_config *config,
                                           const char *who,
                                           struct hf_error *error)
{
    struct child child = {.in = 0};

    if (!cluster_config_etcdctl(config, NULL, &child,
                                CHILD_ARGV("--command-timeout=1s",
                                           "--consistency=s", "get", "--",
                                           config->prefix),
                                error) ||
        error->code == HF_ERR_CONFIG)
        return refuse_live_cluster(who, "answers", error);
    return child.status == 127 ? error->code : HF_ERR_OK;
}

/*
 * Checks that neither the arbiter nor any member's client URL can reach a live
 * cluster. inspect_members alone would miss a live cluster if clusters.yaml
 * named the wrong machines or directories.
 */
static enum hf_err check_cluster_is_down(struct command *command,
                                         struct hf_error *error)
{
    enum hf_err err = cluster_config_epoch(
        &command->config, command->restore.ctl, &command->epoch, error);
    const char *name;

    if (!err)
        return refuse_live_cluster("the arbiter", "can read it", error);
    if (!hf_err_is_outage(err) && err != HF_ERR_SEALED)
        return err;
    /* Members that are left out could go on as a second cluster. */
    if (command->restore.ctl->opts.operand_count &&
        check_no_member_answers(&command->former, "a former member", error))
        return error->code;
    name = left_out_find_majority(&command->left_out);
    if (name)
        return refuse_live_cluster(name, "has a majority", error);
    return check_no_member_answers(&command->config, "a member", error);
}

static int by_name(const void *left, const void *right)
{
    const struct cluster_config_member *one = left, *other = right;

    return strcmp(one->name, other->name);
}

/* Makes the servers that the cluster had last the members of `config`. They may
 * have changed since the snapshot, so its list counts only if the arbiter of
 * this server has none. */
static enum hf_err choose_last_members(const struct snapshot *snapshot,
                                       struct cluster_config *config,
                                       struct hf_error *error)
{
    struct snapshot last = *snapshot;
    struct hf_buf saved = HF_BUF_INIT(sizeof(last.servers) - 1);

    if (!config->server)
        return HF_ERR_OK;
    /* After a power cut, the file may be empty or full of zeros. */
    if (!hf_file_read(AT_FDCWD, SERVERS_FILE, &saved) && saved.size &&
        saved.data[0])
        snprintf(last.servers, sizeof(last.servers), "%s", saved.data);
    hf_buf_clear(&saved);
    if (snapshot_choose_members(&last, config, error) &&
        snapshot_choose_members(snapshot, config, error))
        return error->code;
    /* The arbiter reorders its list, but inspect_members needs the same order
     * when a restore is resumed. */
    qsort(config->members, config->member_count, sizeof(*config->members),
          by_name);
    return HF_ERR_OK;
}

/* Chooses the members of the restored cluster: those that the operands name, or
 * else the former ones. */
static enum hf_err choose_members(struct command *command,
                                  struct hf_error *error)
{
    const struct hf_opts *opts = &command->restore.ctl->opts;
    struct cluster_config *config = &command->config;

    if (cluster_config_read(&command->former, config->name, error) ||
        choose_last_members(&command->snapshot, &command->former, error))
        return error->code;
    if (opts->operand_count
            ? cluster_config_choose(config, (const char *const *)opts->operands,
                                    (size_t)opts->operand_count, error)
            : choose_last_members(&command->snapshot, config, error))
        return error->code;
    if (config->server && !cluster_config_member(config, config->server))
        return hf_error_set(error, HF_ERR_USAGE,
                            "this server, %s, would not be a member; name it "
                            "too, or run the restore on one of the others",
                            config->server);
    command->at_snapshot.server = config->server;
    if (snapshot_choose_members(&command->snapshot, &command->at_snapshot,
                                error))
        return error->code;
    command->left_out =
        (struct left_out){.restored = config, .snapshot = &command->snapshot};
    left_out_add(&command->left_out, &command->former);
    left_out_add(&command->left_out, &command->at_snapshot);
    return HF_ERR_OK;
}

/* A server's own folder knows only the epochs that this server has seen. The
 * others may have begun a later one, if they were a majority without it. */
static enum hf_err check_has_other_witness(const struct command *command,
                                           struct hf_error *error)
{
    const struct lockctl_options *options = &command->restore.ctl->options;
    const struct cluster_config *config = &command->config;

    if (!config->server || !config->has_default_witnesses ||
        config->backups[0] || hf_blob_is_s3(config->snapshots) ||
        2 * config->member_count >= command->former.member_count ||
        options->is_unwitnessed || options->above.number)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_UNAVAILABLE,
        "without backups, nothing shows whether the lost servers went on "
        "without %s, so tokens could fall and revocations be lost. Nothing was "
        "changed. If %s ran until they were lost, add --unwitnessed. Otherwise "
        "give the highest epoch that may have been used with --above",
        config->server, config->server);
}

static enum hf_err use_backup(struct command *command,
                              const struct snapshot *newer,
                              struct hf_error *error)
{
    struct backup backup = {.place = command->config.backups,
                            .cluster = command->config.name,
                            .server = newer->server,
                            .name = newer->name,
                            .identity = command->restore.ctl->options.identity};
    enum hf_err err;

    lockctl_note("using the backup %s of %s", newer->name, newer->server);
    snapshot_clear(&command->snapshot);
    err = backup_fetch(&backup, &command->snapshot, &command->scratch, error);
    backup_clear(&backup);
    command->is_backup = true;
    return err ? err : restore_plan(&command->restore, error);
}

/* Only the operator may choose between this server's snapshot and a newer
 * backup. The snapshot may lack a revocation, and the backup may be forged. */
static enum hf_err consider_backups(struct command *command,
                                    struct hf_error *error)
{
    const struct lockctl_options *options = &command->restore.ctl->options;
    const struct snapshot *own = &command->snapshot;
    struct snapshot newer;

    if (options->snapshot || !command->left_out.count)
        return HF_ERR_OK;
    if (left_out_find_backup(&command->left_out, &newer, error)) {
        /* A backup that was found before the error may be a rehearsal's. */
        if (!options->is_unwitnessed || options->identity || newer.name[0])
            return hf_error_set(error, HF_ERR_UNAVAILABLE,
                                "a newer backup may exist: %s. To do without "
                                "it, add --snapshot=%s",
                                error->text, own->name);
        lockctl_note("a newer backup may exist: %s", error->text);
    }
    if (!newer.name[0])
        return HF_ERR_OK;
    if (options->identity)
        return use_backup(command, &newer, error);
    return hf_error_set(
        error, HF_ERR_UNAVAILABLE,
        "the backup %s of %s is newer than this server's snapshot %s, which "
        "may lack revocations and other changes. Nothing was changed. To "
        "restore the backup, add --identity with its private key. To restore "
        "the snapshot, add --snapshot=%s",
        newer.name, newer.server, own->name, own->name);
}

/* Requires --cluster if the arbiter divides the keys among several clusters.
 * The arbiter says so at once. Any other answer would need etcd, which is down,
 * so we do not wait for it. */
static enum hf_err check_cluster_is_chosen(struct lockctl *ctl,
                                           struct hf_error *error)
{
    struct hf_request show = {.kind = HF_REQUEST_EPOCH_SHOW,
                              .in.epoch_show.skip_leases = true};
    enum hf_err err;

    if (ctl->options.cluster)
        return HF_ERR_OK;
    err = lockctl_ask_briefly(ctl, &show, error);
    hf_request_clear(&show);
    return err == HF_ERR_USAGE ? err : HF_ERR_OK;
}

/* Fetches the snapshot, and performs all checks that change nothing. */
static enum hf_err prepare(struct command *command, struct hf_error *error)
{
    const struct lockctl_options *options = &command->restore.ctl->options;

    if (cluster_config_read(&command->config, options->cluster, error) ||
        check_cluster_is_chosen(command->restore.ctl, error) ||
        scratch_init(&command->scratch, error) ||
        snapshot_fetch(&command->snapshot, &command->config, options->snapshot,
                       &command->scratch, error) ||
        choose_members(command, error) ||
        restore_plan(&command->restore, error) ||
        inspect_members(command, error) ||
        (!command->is_resumed && check_cluster_is_down(command, error)))
        return error->code;
    backup_setting_add_witness(&command->config);
    witnesses_read(&command->witnesses, &command->config,
                   options->is_unwitnessed);
    command->witnesses.must_remember = true;
    /*
     * lost_epoch is the highest epoch that the lost cluster has used, and
     * normally comes from the witnesses. But in a resumed restore, the
     * witnesses may already know the new epoch. In that case, keep the value
     * that inspect_members has read from the file holdfast-restore.
     */
    if (!command->is_resumed)
        command->restore.lost_epoch = command->witnesses.highest;
    if (witnesses_check(&command->witnesses, error))
        return error->code;
    if (command->is_resumed)
        return HF_ERR_OK;
    if (witnesses_check_lead(
            &command->witnesses,
            MAX(command->snapshot.epoch, (uint32_t)options->above.number),
            error) ||
        check_has_other_witness(command, error))
        return error->code;
    return consider_backups(command, error);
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
    for (size_t i = 0; i < command->left_out.count; i++)
        (void)hf_buf_printf(
            to, "left out  %s: it must never run with its old data again\n",
            command->left_out.members[i]->name);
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

/* Runs server_list.sh on each server. */
static enum hf_err tell_arbiters(const struct cluster_config *config,
                                 struct hf_error *error)
{
    char names[CLUSTER_MEMBERS_MAX * HF_HOST_SIZE] = "";

    for (size_t i = 0; i < config->member_count; i++) {
        size_t size = strlen(names);

        snprintf(names + size, sizeof(names) - size, "%s%s", i ? "," : "",
                 config->members[i].name);
    }
    for (size_t i = 0; i < config->member_count; i++) {
        struct child child = {.in = 0};

        if (log_in(&config->members[i],
                   CHILD_ARGV("login", server_list_script, names), &child,
                   error))
            return error->code;
    }
    return HF_ERR_OK;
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
            log_in(&config->members[i], CHILD_ARGV("login", config->start),
                   &child, error))
            return error->code;
    }
    began = sys->steady(sys);
    do
        err = restore_check_members(restore, error);
    while (restore_retries(restore, began, err));
    if (!err)
        err = left_out_publish(&command->left_out, error);
    if (!err && config->server)
        err = tell_arbiters(config, error);
    if (err)
        return err;
    lockctl_note("waiting for the arbiter; start it if it is stopped");
    if (!config->server &&
        2 * config->member_count <= command->former.member_count)
        lockctl_note(
            "the arbiters ignore a minority of their members: list only the "
            "restored ones in their setting store, and restart them");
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

    if (run_on(restore, &restore->config->members[0], "origin", &child, error))
        return error->code;
    mark = last_line(&child);
    size = strcspn(mark, " ");
    /* Every restore leaves the file holdfast-restore or holdfast-restored on
     * each member. So a member that has neither file was not restored again,
     * but replaced after our restore. Such a member has copied our data from
     * the other members. */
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

    /* If this restore is interrupted, the next one must find the same data. */
    if (command->is_backup &&
        snapshot_store(&command->snapshot, &command->config, error))
        return error->code;
    if (!command->is_resumed) {
        lockctl_note("unpacking %s on each member", command->snapshot.name);
        if (restore_install(restore, error))
            return error->code;
    }
    if (start_cluster(command, error))
        return error->code;
    err = epoch_reopen(restore->ctl, &command->config, &command->snapshot,
                       restore->lost_epoch, &command->left_out, &command->epoch,
                       error);
    /* NOT_HELD means that somebody else has changed the epoch record or
     * reserved an epoch. Call check_origin in that case too: if another restore
     * was the cause, we report that restore instead of NOT_HELD. */
    if (err && err != HF_ERR_NOT_HELD)
        return err;
    if (check_origin(restore, error) || err)
        return error->code;
    return run_on_all(restore, "finish", 0, error);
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

        /* BUSY means that another restore has taken over, or that the old
         * cluster is back. */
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
    cluster_config_clear(&command.former);
    return status;
}
