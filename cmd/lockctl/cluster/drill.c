/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl cluster drill` rehearses a restore: it restores a snapshot into a
 * temporary cluster on this machine, and checks the result. It only reads the
 * real snapshots and witnesses, and never contacts the real cluster.
 */
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/utc.h"
#include "cmd/lockctl/cluster/backup.h"
#include "cmd/lockctl/cluster/drill_cluster.h"
#include "cmd/lockctl/cluster/epoch_advance.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "subprocess/scratch.h"

#define KEY_OPTION "--key=holdfast/drill/job"
enum { LIMIT_MS = 15 * 60 * 1000, AGE_MOST_MS = 2 * 60 * 60 * 1000 };
/* A snapshot's date may be this far in the future, because it may come from a
 * machine whose clock is ahead. */
enum { SKEW_MOST_MS = 5 * 60 * 1000 };
enum { FETCH, WITNESS, UNPACK, START, ADVANCE, JOB, FENCE, TARGETS, STEPS };

struct drill {
    struct lockctl *ctl;
    struct hf_wall at;
    struct cluster_config config;
    struct scratch scratch;
    struct snapshot snapshot;
    struct backup backup; /* only with --identity */
    struct witnesses witnesses;
    struct drill_cluster cluster;
    struct restore restore;
    struct hf_epoch_info epoch;
    char old_token[24];
    char new_token[24];
    int done; /* the number of steps that have succeeded */
    int64_t step_ms[STEPS];
    /* The time from the start until the first job has run. */
    int64_t rebuild_ms;
};

/* Fetches what `lockctl cluster unpack` would fetch for this server, and checks
 * the server's files. */
static enum hf_err fetch_backup(struct drill *drill, struct hf_error *error)
{
    if (!drill->config.backups[0])
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "this machine has sent no backup; see \"Back up the "
            "servers\" in operations.md");
    drill->backup = (struct backup){.place = drill->config.backups,
                                    .cluster = drill->config.name,
                                    .server = drill->config.server,
                                    .name = drill->ctl->options.snapshot,
                                    .identity = drill->ctl->options.identity};
    if (backup_fetch(&drill->backup, &drill->snapshot, &drill->scratch, error))
        return error->code;
    return backup_run_step(&drill->backup, "compare", error);
}

static enum hf_err fetch_on_server(struct drill *drill, struct hf_error *error)
{
    const struct lockctl_options *options = &drill->ctl->options;

    if (cluster_config_read(&drill->config, options->cluster, error))
        return error->code;
    backup_setting_add_witness(&drill->config);
    if (options->identity)
        return fetch_backup(drill, error);
    return snapshot_fetch(&drill->snapshot, &drill->config, options->snapshot,
                          &drill->scratch, error);
}

/* Rehearses the loss of all servers: the operands are those of `lockctl cluster
 * unpack`, and nothing else of the cluster is used. */
static enum hf_err fetch_on_spare_machine(struct drill *drill,
                                          struct hf_error *error)
{
    const struct lockctl *ctl = drill->ctl;

    if (ctl->opts.operand_count != 3 || !ctl->options.identity)
        return hf_error_set(error, HF_ERR_USAGE,
                            "give PLACE, CLUSTER, SERVER and --identity, as "
                            "for cluster unpack");
    drill->backup = (struct backup){.place = ctl->opts.operands[0],
                                    .cluster = ctl->opts.operands[1],
                                    .server = ctl->opts.operands[2],
                                    .name = ctl->options.snapshot,
                                    .identity = ctl->options.identity};
    if (backup_fetch(&drill->backup, &drill->snapshot, &drill->scratch,
                     error) ||
        backup_read_config(&drill->backup, &drill->scratch, &drill->config,
                           error))
        return error->code;
    /* The server's own witness is lost with it. */
    if (drill->config.has_default_witnesses)
        drill->config.witnesses[0] = drill->backup.place;
    return HF_ERR_OK;
}

static enum hf_err fetch_snapshot(struct drill *drill, struct hf_error *error)
{
    if (scratch_init(&drill->scratch, error))
        return error->code;
    if (drill->ctl->opts.operand_count ? fetch_on_spare_machine(drill, error)
                                       : fetch_on_server(drill, error))
        return error->code;
    if (snapshot_choose_members(&drill->snapshot, &drill->config, error))
        return error->code;
    if (drill->snapshot.at_wall_ms > drill->at.ns / 1000000 + SKEW_MOST_MS)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the snapshot %s is dated in the future, so its "
                            "age is unknown; check the clocks",
                            drill->snapshot.name);
    return HF_ERR_OK;
}

/*
 * Checks that every witness has the snapshot's epoch or a higher one. A real
 * restore needs only a majority of the witnesses, but a drill is meant to find
 * every broken one.
 */
static enum hf_err ask_witnesses(struct drill *drill, struct hf_error *error)
{
    witnesses_read(&drill->witnesses, &drill->config, false);
    for (size_t i = 0; i < drill->witnesses.count; i++) {
        const struct witness *witness = &drill->witnesses.all[i];

        if (witness->error.code || witness->epoch < drill->snapshot.epoch)
            return hf_error_set(
                error, HF_ERR_UNAVAILABLE,
                "the witness %s does not confirm epoch %" PRIu32, witness->url,
                drill->snapshot.epoch);
    }
    /* A later step, try_fence, writes a file with a token of the restored
     * cluster, and then checks that a write with `old_token` is refused. Set
     * `old_token` to the highest token that the real cluster can have
     * granted. */
    snprintf(drill->old_token, sizeof(drill->old_token), "%" PRIu64,
             (((uint64_t)drill->witnesses.highest + 1) << 48) - 1);
    return HF_ERR_OK;
}

static enum hf_err unpack_snapshot(struct drill *drill, struct hf_error *error)
{
    drill->restore.ctl = &drill->cluster.ctl;
    drill->restore.config = &drill->cluster.config;
    drill->restore.snapshot = &drill->snapshot;
    if (drill_cluster_init(&drill->cluster, &drill->config, &drill->scratch,
                           error) ||
        restore_plan(&drill->restore, error))
        return error->code;
    return restore_install(&drill->restore, error);
}

static enum hf_err start(struct drill *drill, struct hf_error *error)
{
    if (drill_cluster_start(&drill->cluster, &drill->restore, &drill->epoch,
                            error))
        return error->code;
    if (!drill->epoch.sealed)
        return hf_error_set(error, HF_ERR_INTERNAL,
                            "the restored cluster was not sealed");
    return HF_ERR_OK;
}

static enum hf_err advance(struct drill *drill, struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST, .in.list.limit = 1};
    struct drill_cluster *cluster = &drill->cluster;
    struct witnesses copy;
    enum hf_err err;

    witnesses_read(&copy, &cluster->config, false);
    if (witnesses_record(&copy, drill->witnesses.highest, error) ||
        epoch_reopen(&cluster->ctl, &cluster->config, &drill->snapshot, 0, NULL,
                     &drill->epoch, error))
        return error->code;
    err = lockctl_call(&cluster->ctl, &list, error);
    if (!err && list.out.records.info_count)
        err = hf_error_set(error, HF_ERR_INTERNAL, "%s is still held",
                           list.out.records.infos[0].key);
    hf_request_clear(&list);
    return err;
}

static enum hf_err run_job(struct drill *drill, struct hf_error *error)
{
    struct child child = {.is_ours = true, .is_isolated = true};

    if (child_run(&child,
                  CHILD_ARGV("lockrun", "--store", drill->cluster.store,
                             KEY_OPTION, "-w60", "--", "printenv",
                             "LOCK_TOKEN"),
                  error))
        return error->code;
    snprintf(drill->new_token, sizeof(drill->new_token), "%.20s", child.text);
    return HF_ERR_OK;
}

/* Writes a file through lockfence with the given token. Returns the exit status
 * of lockfence. */
static int write_fenced(const struct drill *drill, const char *token,
                        struct hf_error *error)
{
    struct child child = {.is_ours = true, .is_isolated = true};
    char path[SCRATCH_PATH_SIZE];

    snprintf(path, sizeof(path), "%s/fenced", drill->scratch.path);
    (void)child_run(&child,
                    CHILD_ARGV("lockfence", "file", "write", KEY_OPTION,
                               "--token", token, path),
                    error);
    return child.status;
}

static enum hf_err try_fence(struct drill *drill, struct hf_error *error)
{
    int status;

    if (write_fenced(drill, drill->old_token, error) ||
        write_fenced(drill, drill->new_token, error))
        return error->code;
    status = write_fenced(drill, drill->old_token, error);
    if (status == 0)
        return hf_error_set(error, HF_ERR_INTERNAL,
                            "the old token was accepted after the new one");
    return status == hf_err_status(HF_ERR_STALE) ? HF_ERR_OK : error->code;
}

static int64_t ms_or(struct hf_opt_duration option, int64_t default_ms)
{
    return option.is_given ? option.duration.ns / 1000000 : default_ms;
}

static int64_t lease_wait_ms(const struct drill *drill)
{
    return drill->config.longest_ttl.ns / 1000000;
}

static enum hf_err check_targets(struct drill *drill, struct hf_error *error)
{
    const struct lockctl_options *options = &drill->ctl->options;
    const struct snapshot *oldest =
        options->identity ? &drill->backup.files : &drill->snapshot;
    int64_t age_ms = drill->at.ns / 1000000 - oldest->at_wall_ms;
    int64_t total_ms = drill->rebuild_ms + lease_wait_ms(drill);

    if (total_ms > ms_or(options->max_time, LIMIT_MS))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the rebuild and the wait for leases take %s, "
                            "which is more than --max-time",
                            age_print(total_ms).text);
    if (age_ms >
        ms_or(options->max_age, options->snapshot ? INT64_MAX : AGE_MOST_MS))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the snapshot is %s old, which is more than "
                            "--max-age; check the job that takes them",
                            age_print(age_ms).text);
    return HF_ERR_OK;
}

static const struct {
    const char *name;
    enum hf_err (*run)(struct drill *drill, struct hf_error *error);
    const char *shown;
} steps[STEPS] = {
    [FETCH] = {"fetch", fetch_snapshot, "the snapshot matches its checksum"},
    [WITNESS] = {"witnesses", ask_witnesses, "all of them know its epoch"},
    [UNPACK] = {"unpack", unpack_snapshot, "each member has the data"},
    [START] = {"start", start, "the cluster runs, and is sealed"},
    [ADVANCE] = {"advance", advance, "it is open, and no old hold is left"},
    [JOB] = {"job", run_job, "a job has run under a lock"},
    [FENCE] = {"fence", try_fence, "an old token is refused"},
    [TARGETS] = {"targets", check_targets, "--max-time and --max-age are met"},
};

static enum hf_err run_steps(struct drill *drill, struct hf_error *error)
{
    struct hf_sys *sys = &drill->ctl->sys;

    for (; drill->done < STEPS; drill->done++) {
        struct hf_time began = sys->steady(sys);
        int step = drill->done;

        if (steps[step].run(drill, error))
            return hf_error_wrap(error, "the drill has failed at step %s",
                                 steps[step].name);
        drill->step_ms[step] =
            hf_time_since(sys->steady(sys), began).ns / 1000000;
        if (step <= JOB)
            drill->rebuild_ms += drill->step_ms[step];
    }
    return HF_ERR_OK;
}

/* ---- the report ---------------------------------------------------------- */

static void print_json(const struct drill *drill, const char *result,
                       const char *failure, struct hf_buf *to)
{
    struct hf_json json;

    hf_json_begin_line(&json, to);
    hf_json_text(&json, "outcome", result);
    hf_json_text(&json, "at", hf_utc_print(drill->at, 0).text);
    if (drill->done > FETCH) {
        hf_json_text(&json, "cluster", drill->config.name);
        snapshot_json(&drill->snapshot, &json);
        if (drill->backup.place)
            backup_json(&drill->backup, &json);
    }
    witnesses_json(&drill->witnesses, &json);
    hf_json_object(&json, "steps_ms");
    for (int i = 0; i < drill->done; i++)
        hf_json_i64(&json, steps[i].name, drill->step_ms[i]);
    hf_json_object_end(&json);
    if (drill->done > JOB) {
        hf_json_text(&json, "old_token", drill->old_token);
        hf_json_text(&json, "new_token", drill->new_token);
        hf_json_i64(&json, "rebuild_ms", drill->rebuild_ms);
        hf_json_i64(&json, "lease_wait_ms", lease_wait_ms(drill));
    }
    if (failure)
        hf_json_text(&json, "error", failure);
    hf_json_end_line(&json);
}

static void print_text(const struct drill *drill, const char *result,
                       const char *failure, struct hf_buf *to)
{
    (void)hf_buf_printf(to, "drill     %s\nat        %s\n", result,
                        hf_utc_print(drill->at, 0).text);
    if (drill->done > FETCH) {
        (void)hf_buf_printf(to, "cluster   %s\n", drill->config.name);
        snapshot_text(&drill->snapshot, to);
        if (drill->backup.place)
            backup_text(&drill->backup, to);
    }
    witnesses_text(&drill->witnesses, to);
    for (int i = 0; i < drill->done; i++)
        (void)hf_buf_printf(to, "step      %-9s %6.1fs  %s\n", steps[i].name,
                            (double)drill->step_ms[i] / 1000, steps[i].shown);
    if (drill->done > JOB)
        (void)hf_buf_printf(to,
                            "tokens    old %s, new %s\n"
                            "rebuild   %.1fs; a real restore also waits up to "
                            "%s for leases\n",
                            drill->old_token, drill->new_token,
                            (double)drill->rebuild_ms / 1000,
                            age_print(lease_wait_ms(drill)).text);
    if (failure)
        (void)hf_buf_printf(to, "error     %s\n", failure);
}

/* Writes the report to the file of --report, or else to standard output. */
static enum hf_err write_report(const struct drill *drill, const char *result,
                                const char *failure, struct hf_error *error)
{
    struct lockctl *ctl = drill->ctl;
    const char *path = ctl->options.report;
    struct stat status;
    int errnum;

    /* We write the report by renaming a new file to `path`. That would destroy
     * a special file such as /dev/stdout. */
    if (path && lstat(path, &status) == 0 && !S_ISREG(status.st_mode))
        return hf_error_set(error, HF_ERR_USAGE,
                            "--report: %s is not a regular file", path);
    if (ctl->options.is_json)
        print_json(drill, result, failure, &ctl->out);
    else
        print_text(drill, result, failure, &ctl->out);
    if (!path)
        return HF_ERR_OK;
    errnum = hf_file_write(AT_FDCWD, path, &ctl->out, 0600, HF_FILE_DURABLE);
    hf_buf_reset(&ctl->out);
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                  "cannot write %s", path);
    return HF_ERR_OK;
}

static int drill_one(struct lockctl *ctl, bool completes)
{
    struct drill drill = {.ctl = ctl, .at = ctl->sys.wall(&ctl->sys)};
    struct hf_error failure = {.code = HF_ERR_OK};
    struct hf_error error;
    int status = 0;

    (void)completes;
    /* Overwrite the previous report first, so that a drill that is killed does
     * not leave an old "passed" behind. */
    if (ctl->options.report && write_report(&drill, "unfinished", NULL, &error))
        return lockctl_fail(&error);
    if (run_steps(&drill, &failure))
        status = lockctl_fail(&failure);
    if (write_report(&drill, status ? "failed" : "passed",
                     status ? failure.text : NULL, &error))
        status = lockctl_fail(&error);
    drill_cluster_clear(&drill.cluster);
    snapshot_clear(&drill.snapshot);
    backup_clear(&drill.backup);
    scratch_clear(&drill.scratch);
    cluster_config_clear(&drill.config);
    return status;
}

int lockctl_cluster_drill(struct lockctl *ctl)
{
    /* Each of these is about a single cluster. */
    if (ctl->opts.operand_count || ctl->options.snapshot || ctl->options.report)
        return drill_one(ctl, true);
    return cluster_config_for_each(ctl, drill_one);
}
