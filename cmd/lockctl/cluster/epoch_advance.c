/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl epoch advance --reason TEXT` starts a new epoch, which ends all
 * holds. Unless --yes is given, it first shows what would end, and continues
 * only after the user has typed the number of the current epoch. `lockctl
 * cluster init NAME` uses the same code to advance an empty cluster to its
 * first epoch.
 *
 * A cluster is sealed during an advance, and when an arbiter detects that etcd
 * has lost data.
 */
#include "cmd/lockctl/cluster/epoch_advance.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "api/fields.h"
#include "cli/phrase.h"
#include "client/call.h"
#include "cmd/lockctl/cluster/epoch_show.h"
#include "cmd/lockctl/cluster/left_out.h"
#include "cmd/lockctl/cluster/snapshot.h"
#include "cmd/lockctl/cluster/witness.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/map.h"

/* Time between two progress messages. */
#define PROGRESS_EVERY hf_duration_ms(5000)
/* The preview of what the advance would end lists no more holds than this. */
enum { NAMED_MAX = 50 };

struct advancing {
    struct lockctl *ctl;
    /* The cluster's name for `cluster init`; NULL for `epoch advance`. */
    const char *name;
    struct hf_request show;
    struct hf_request list;
    struct hf_request advance;
    /* Points to `own_config`, or to the configuration of a restore. */
    const struct cluster_config *config;
    struct cluster_config own_config;
    struct witnesses witnesses;
    /* How long lockctl itself waits before the advance, for leases that the
     * arbiters may not know about after a loss of data. */
    int64_t own_wait_ms;
    /* The arbiter has carried out our own advance. */
    bool is_advanced;
    /* In a restore, the highest epoch that the witnesses knew while the cluster
     * was down, or 0. */
    uint32_t lost_epoch;
    const struct left_out *left_out; /* NULL except in a restore */
};

/*
 * Whether the arbiter will refuse the advance because no arbiter or witness
 * knows which epochs were used. The arbiter makes that decision; we only
 * predict it, in order to tell the user beforehand.
 */
static bool is_last_epoch_unknown(const struct advancing *advancing)
{
    const struct hf_store_checks *checks = &advancing->show.out.epoch.checks;
    const struct lockctl_options *options = &advancing->ctl->options;

    return checks->failed[0] && !checks->last_seen_here &&
           !checks->last_seen_sealer && !advancing->witnesses.highest &&
           !options->above.number && !options->is_unwitnessed;
}

/* Appends a preview for the user: which holds the advance would end, and how
 * long it would wait. */
static void print_plan(const struct advancing *advancing, struct hf_buf *to)
{
    const struct hf_epoch_info *info = &advancing->show.out.epoch;
    const struct hf_records *list = &advancing->list.out.records;
    size_t named = 0;

    epoch_text(to, advancing->ctl->transport->name, info);
    witnesses_text(&advancing->witnesses, to);
    (void)hf_buf_printf(to,
                        "\nAn advance ends %" PRIu64
                        " hold%s and removes %" PRIu64
                        " waiter%s from the queues%s\n",
                        list->held, list->held == 1 ? "" : "s", list->waiting,
                        list->waiting == 1 ? "" : "s", list->held ? ":" : ".");
    for (size_t i = 0; i < list->info_count; i++) {
        const struct hf_hold_info *hold = &list->infos[i];

        if (!hf_is_hold(hold))
            continue;
        if (++named > NAMED_MAX) {
            (void)hf_buf_add_str(to, "  ...\n");
            break;
        }
        (void)hf_buf_printf(to, "  %s, %s, pid %" PRIu32 ", %s, for %s\n",
                            hold->key, hf_holder_where(&hold->who),
                            hold->who.pid, hold_state_name(hold_state_of(hold)),
                            age_print(hold->age_ms).text);
    }
    if (info->checks.members || advancing->ctl->options.above.number)
        (void)hf_buf_printf(to, "It chooses epoch %" PRIu32 ".\n", info->next);
    if (is_last_epoch_unknown(advancing))
        (void)hf_buf_add_str(
            to, "No arbiter or witness knows whether that epoch was used "
                "before: it needs --above or --unwitnessed.\n");
    if (info->checks.unheard)
        (void)hf_buf_printf(
            to,
            "%u of the arbiters that have used this store cannot be asked for "
            "their leases, so any lease "
            "that the policy allows may exist. The wait gets shorter when they "
            "are running again with their state files.\n",
            (unsigned)info->checks.unheard);
    if (info->longest_lease_ms <= 0)
        (void)hf_buf_add_str(to, "It does not wait: there is no lease that a "
                                 "holder may still rely on.\n");
    else if (advancing->ctl->options.is_now)
        (void)hf_buf_printf(
            to,
            "Without --now it would wait %s for leases to expire. With --now, "
            "the jobs of current holders may keep writing.\n",
            age_print(info->longest_lease_ms).text);
    else
        (void)hf_buf_printf(to,
                            "It waits %s, until the last lease that a holder "
                            "may rely on has expired.\n",
                            age_print(info->longest_lease_ms).text);
}

static void print_json(const struct advancing *advancing, const char *outcome,
                       const struct hf_request *request)
{
    struct hf_json json;

    lockctl_begin_json(advancing->ctl, &json);
    hf_json_text(&json, "outcome", outcome);
    hf_json_answer(&json, request);
    witnesses_json(&advancing->witnesses, &json);
    hf_json_i64(&json, "waits_ms",
                advancing->ctl->options.is_now
                    ? 0
                    : advancing->show.out.epoch.longest_lease_ms);
    hf_json_array(&json, "ends");
    for (size_t i = 0; i < advancing->list.out.records.info_count; i++) {
        const struct hf_hold_info *hold = &advancing->list.out.records.infos[i];

        if (!hf_is_hold(hold))
            continue;
        hf_json_object(&json, NULL);
        hold_json(&json, hold, 0);
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    hf_json_u64(&json, "ends_waiters", advancing->list.out.records.waiting);
    hf_json_bool(&json, "more", advancing->list.out.records.more);
    hf_json_end_line(&json);
}

/*
 * Unless --yes is given, shows the preview from print_plan on standard error
 * and asks for confirmation. For `cluster init`, the user must type the
 * cluster's name. For `epoch advance`, the user must type the number of the
 * current epoch.
 */
static enum hf_err confirm(const struct advancing *advancing,
                           struct hf_error *error)
{
    const char *what =
        advancing->name ? "name of the cluster" : "current epoch";
    char expected[HF_HOST_SIZE];
    char typed[2 * HF_HOST_SIZE];
    struct lockctl *ctl = advancing->ctl;

    if (ctl->options.is_yes)
        return HF_ERR_OK;
    if (!isatty(STDIN_FILENO))
        return hf_error_set(error, HF_ERR_USAGE,
                            "%s: "
                            "without a terminal it needs --yes (--dry-run "
                            "shows what it would do); nothing was changed",
                            advancing->name
                                ? "cluster init asks for the name again"
                                : "epoch advance ends everything that is held");
    print_plan(advancing, &ctl->out);
    if (advancing->name)
        snprintf(expected, sizeof(expected), "%s", advancing->name);
    else
        snprintf(expected, sizeof(expected), "%" PRIu32,
                 advancing->show.out.epoch.epoch);
    (void)hf_buf_printf(&ctl->out, "To continue, type the %s%s",
                        advancing->name ? "" : "number of the ", what);
    if (strcmp(lockctl_ask(ctl, ": ", typed, sizeof(typed)), expected) != 0)
        return hf_error_set(error, HF_ERR_USAGE,
                            "the %s is %s: nothing was changed", what,
                            expected);
    return HF_ERR_OK;
}

/*
 * Asks the arbiter whether an advance has been completed since read_state, so
 * that the cluster has a higher epoch and is not sealed. If so, *now describes
 * the new epoch. An arbiter that cannot be asked counts as "no". The request
 * uses a separate connection, because our advance may be pending on
 * ctl->transport.
 */
static bool is_overtaken(const struct advancing *advancing,
                         struct hf_epoch_info *now)
{
    struct hf_request show = {.kind = HF_REQUEST_EPOCH_SHOW,
                              .in.epoch_show.skip_leases = true};
    struct lockctl *ctl = advancing->ctl;
    struct hf_transport *pending = ctl->transport;
    struct hf_error ignored;
    bool is_answered;

    if (!advancing->show.out.epoch.checks.members)
        return false;
    ctl->transport = NULL;
    is_answered = !lockctl_open(ctl, true, &ignored) &&
                  !lockctl_call(ctl, &show, &ignored);
    *now = show.out.epoch;
    hf_request_clear(&show);
    lockctl_close(ctl);
    ctl->transport = pending;
    return is_answered && !now->sealed &&
           now->epoch > advancing->show.out.epoch.epoch;
}

static enum hf_err fail_overtaken(uint32_t epoch, struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_NOT_HELD,
                        "somebody else has advanced the epoch to %" PRIu32
                        " meanwhile; see lockctl epoch show",
                        epoch);
}

/* A restored cluster must not open beside the old one. */
static enum hf_err check_left_out(const struct advancing *advancing,
                                  struct hf_error *error)
{
    const char *name = advancing->left_out
                           ? left_out_find_majority(advancing->left_out)
                           : NULL;

    if (!name)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_BUSY,
        "the old cluster is back: %s answers, and has a majority. The restored "
        "cluster stays sealed. To keep the old one, which has the newer data, "
        "see \"The lost servers come back\" in disasters.md. Otherwise stop "
        "etcd on the servers that are left out, and run this again",
        name);
}

static void print_progress(struct lockctl *ctl, struct hf_time end)
{
    struct hf_duration left = hf_time_since(end, ctl->sys.steady(&ctl->sys));

    lockctl_note("sealed; %s left",
                 age_print(left.ns > 0 ? left.ns / 1000000 : 0).text);
}

/*
 * Waits for `own_wait_ms`. The progress messages count down to `end`, when this
 * wait and the arbiter's own wait for leases to expire are both over. Errors:
 * NOT_HELD if somebody else advances the epoch meanwhile.
 */
static enum hf_err wait_for_lost_leases(const struct advancing *advancing,
                                        struct hf_time end,
                                        struct hf_error *error)
{
    struct hf_sys *sys = &advancing->ctl->sys;
    struct hf_time own_end =
        hf_time_add(sys->steady(sys), hf_duration_ms(advancing->own_wait_ms));
    struct hf_time next = hf_time_add(sys->steady(sys), PROGRESS_EVERY);
    struct hf_epoch_info now;

    while (!hf_time_reached(own_end, sys->steady(sys))) {
        (void)poll(NULL, 0, 100);
        if (!hf_time_reached(next, sys->steady(sys)))
            continue;
        if (is_overtaken(advancing, &now))
            return fail_overtaken(now.epoch, error);
        if (check_left_out(advancing, error))
            return error->code;
        print_progress(advancing->ctl, end);
        next = hf_time_add(sys->steady(sys), PROGRESS_EVERY);
    }
    return HF_ERR_OK;
}

/*
 * Sends the advance, and waits for the answer, which is expected at `end`.
 * Errors: those of the request; NOT_HELD if somebody else advances the epoch
 * meanwhile. We poll for such an advance, because the arbiter would notice it
 * only at the end of its own wait for leases.
 */
static enum hf_err call_advance(struct advancing *advancing, struct hf_time end,
                                struct hf_error *error)
{
    struct lockctl *ctl = advancing->ctl;
    struct hf_request *request = &advancing->advance;
    struct hf_sys *sys = &ctl->sys;
    struct hf_epoch_info now;
    bool was_overtaken = false;

    lockctl_address(ctl, request);
    hf_call_begin(sys, ctl->transport, request);
    while (!hf_call_wait(sys, ctl->transport, request,
                         hf_time_add(sys->steady(sys), PROGRESS_EVERY))) {
        /*
         * If is_overtaken sees a new epoch, our own advance may have started
         * that epoch, and the answer may still be on its way. So wait for the
         * answer once more before giving up.
         */
        if (was_overtaken) {
            hf_call_cancel(sys, ctl->transport, request);
            return fail_overtaken(now.epoch, error);
        }
        was_overtaken = is_overtaken(advancing, &now);
        if (was_overtaken)
            continue;
        if (check_left_out(advancing, error) &&
            !hf_call_wait(sys, ctl->transport, request, sys->steady(sys))) {
            hf_call_cancel(sys, ctl->transport, request);
            return error->code;
        }
        print_progress(ctl, end);
    }
    if (request->answer == HF_ANSWER_FAILED) {
        *error = request->error;
        return error->code;
    }
    return HF_ERR_OK;
}

/*
 * Unless --now was given, waits until the leases that the arbiters may not know
 * about have expired. Then reserves the next epoch at the witnesses, and sets
 * up our EPOCH_ADVANCE request to ask the arbiter for that epoch. Does nothing
 * if there are no witnesses, or if the last epoch is unknown.
 */
static enum hf_err reserve_next_epoch(struct advancing *advancing,
                                      struct hf_time end,
                                      struct hf_error *error)
{
    uint32_t next = advancing->show.out.epoch.next;

    if (!advancing->witnesses.count || is_last_epoch_unknown(advancing))
        return HF_ERR_OK;
    if (!advancing->ctl->options.is_now &&
        wait_for_lost_leases(advancing, end, error))
        return error->code;
    if (check_left_out(advancing, error))
        return error->code;
    advancing->advance.in.advance.above = next - 1;
    return witnesses_reserve(&advancing->witnesses, next, error);
}

static enum hf_err advance(struct advancing *advancing, struct hf_error *error)
{
    struct lockctl *ctl = advancing->ctl;
    struct hf_request *request = &advancing->advance;
    int64_t waits_ms = advancing->show.out.epoch.longest_lease_ms;
    struct hf_time end;

    request->in.advance.revision = advancing->show.out.epoch.revision;
    request->in.advance.above = (uint32_t)ctl->options.above.number;
    request->in.advance.unwitnessed = ctl->options.is_unwitnessed;
    request->in.advance.now = ctl->options.is_now;
    if (advancing->name)
        snprintf(request->in.advance.name, sizeof(request->in.advance.name),
                 "%s", advancing->name);
    epoch_describe_operator(request->in.advance.by);
    if (ctl->options.why)
        snprintf(request->in.advance.why, sizeof(request->in.advance.why), "%s",
                 ctl->options.why);
    if (!request->in.advance.now && waits_ms > 0)
        lockctl_note("sealing the store, then waiting %s for leases to expire. "
                     "If this is interrupted, the store stays sealed: run it "
                     "again",
                     age_print(waits_ms).text);
    end = hf_time_add(ctl->sys.steady(&ctl->sys), hf_duration_ms(waits_ms));
    lockctl_close(ctl);
    if (reserve_next_epoch(advancing, end, error) ||
        lockctl_open(ctl, false, error) || call_advance(advancing, end, error))
        return error->code;
    advancing->is_advanced = true;
    /* We have reserved an epoch at the witnesses, but the cluster may have
     * started a higher one. That happens if an arbiter sealed the cluster
     * between our reservation and our advance. So record the actual epoch at
     * the witnesses. */
    if (witnesses_record(&advancing->witnesses, request->out.epoch.epoch,
                         error))
        return hf_error_wrap(error, "the epoch has been advanced");
    return HF_ERR_OK;
}

static enum hf_err ask_witnesses(struct advancing *advancing,
                                 struct hf_error *error)
{
    struct hf_epoch_info *info = &advancing->show.out.epoch;
    const struct hf_store_checks *checks = &info->checks;
    struct witnesses *witnesses = &advancing->witnesses;

    if (!advancing->config) {
        advancing->config = &advancing->own_config;
        if (witnesses_read_config(
                &advancing->own_config,
                advancing->name ? advancing->name : info->name, error))
            return error->code;
    }
    witnesses_read(witnesses, advancing->config,
                   advancing->ctl->options.is_unwitnessed);
    if (witnesses_check_lead(witnesses, info->next, error))
        return error->code;
    if (info->next <= witnesses->highest)
        info->next = witnesses->highest + 1;
    witnesses->must_remember = checks->failed[0] != '\0';
    /*
     * After a loss of data, wait for the longest TTL unless --now was given,
     * because the arbiters may not know all leases that were granted before the
     * loss. Data counts as lost if one of the arbiters' checks of etcd has
     * failed, or if `cluster init` finds that the witnesses already know an
     * epoch.
     */
    if (checks->failed[0] || (advancing->name && witnesses->highest))
        advancing->own_wait_ms =
            cluster_config_lease_wait_ms(advancing->config);
    if (info->longest_lease_ms < advancing->own_wait_ms)
        info->longest_lease_ms = advancing->own_wait_ms;
    return witnesses_check(witnesses, error);
}

/* Whether an earlier `cluster init` has already done all that this one asks
 * for. */
static bool is_initialized(const struct advancing *advancing)
{
    const struct hf_epoch_info *epoch = &advancing->show.out.epoch;

    return advancing->name && !epoch->sealed &&
           strcmp(epoch->name, advancing->name) == 0 &&
           epoch->epoch > advancing->ctl->options.above.number;
}

/* Opens the store read-only, reads the epoch, the holds and the witnesses, and
 * checks that an advance is possible. */
static enum hf_err read_state(struct advancing *advancing,
                              struct hf_error *error)
{
    struct lockctl *ctl = advancing->ctl;
    struct hf_epoch_info *epoch = &advancing->show.out.epoch;
    struct hf_map_info info;

    if (lockctl_open(ctl, true, error))
        return error->code;
    /* If the arbiter has several clusters, the NAME of `cluster init` selects
     * the cluster. */
    if (advancing->name && !ctl->options.cluster &&
        !lockctl_map(ctl, "", &info, error) && info.config.clusters[0])
        ctl->options.cluster = advancing->name;
    if (lockctl_call(ctl, &advancing->show, error) ||
        lockctl_call(ctl, &advancing->list, error))
        return error->code;
    if (epoch->next <= ctl->options.above.number)
        epoch->next = (uint32_t)ctl->options.above.number + 1;
    if (!advancing->name && !epoch->exists && epoch->sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "%s: the cluster is empty; " HF_EMPTY_CLUSTER_ADVICE
                            "NAME",
                            ctl->transport->name);
    if (is_initialized(advancing))
        return HF_ERR_OK;
    if (advancing->name && (epoch->epoch || !epoch->sealed))
        return hf_error_set(
            error, HF_ERR_NOT_HELD,
            "%s is not an empty cluster: nothing was changed; "
            "%s",
            ctl->transport->name,
            !hf_supports(ctl->transport, HF_FEATURE_CLUSTERS)
                ? "give the arbiter's socket with --store=unix:PATH"
                : "see lockctl epoch show");
    if (!epoch->exists && !epoch->sealed)
        return hf_error_set(error, HF_ERR_NOT_HELD,
                            "%s: nothing has been locked here, so there is no "
                            "epoch to advance",
                            ctl->transport->name);
    return epoch->checks.members ? ask_witnesses(advancing, error) : HF_ERR_OK;
}

static int check_and_advance(struct advancing *advancing)
{
    struct lockctl *ctl = advancing->ctl;
    struct hf_error error;

    if (read_state(advancing, &error))
        return lockctl_fail(&error);
    if (is_initialized(advancing)) {
        if (ctl->options.is_json)
            print_json(advancing, "unchanged", &advancing->show);
        else
            (void)hf_buf_printf(
                &ctl->out,
                "cluster %s is ready already, with epoch %" PRIu32 "\n",
                advancing->name, advancing->show.out.epoch.epoch);
        return 0;
    }
    if (ctl->options.is_dry_run) {
        if (ctl->options.is_json)
            print_json(advancing,
                       is_last_epoch_unknown(advancing) ? "needs-witness"
                                                        : "would-advance",
                       &advancing->show);
        else
            print_plan(advancing, &ctl->out);
        return 0;
    }
    if (!ctl->options.why)
        return lockctl_failf(HF_ERR_USAGE,
                             "epoch advance needs --reason, which "
                             "is stored (--dry-run shows what it would do)");
    if (confirm(advancing, &error) || advance(advancing, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        print_json(advancing, "advanced", &advancing->advance);
    else if (advancing->name)
        (void)hf_buf_printf(
            &ctl->out, "cluster %s is ready, with epoch %" PRIu32 "\n",
            advancing->name, advancing->advance.out.epoch.epoch);
    else
        (void)hf_buf_printf(&ctl->out,
                            "epoch %" PRIu32 ": everything held before has "
                            "ended (%" PRIu64 " hold%s)\n",
                            advancing->advance.out.epoch.epoch,
                            advancing->list.out.records.held,
                            advancing->list.out.records.held == 1 ? "" : "s");
    return 0;
}

static void init(struct advancing *advancing, struct lockctl *ctl)
{
    *advancing = (struct advancing){
        .ctl = ctl,
        .show = {.kind = HF_REQUEST_EPOCH_SHOW},
        .list = {.kind = HF_REQUEST_LIST, .in.list.limit = HF_STORE_LIST_MAX},
        .advance = {.kind = HF_REQUEST_EPOCH_ADVANCE},
    };
}

static void clear(struct advancing *advancing)
{
    hf_request_clear(&advancing->show);
    hf_request_clear(&advancing->list);
    hf_request_clear(&advancing->advance);
    cluster_config_clear(&advancing->own_config);
}

static int run(struct lockctl *ctl, const char *name)
{
    struct advancing advancing;
    int status;

    init(&advancing, ctl);
    advancing.name = name;
    status = check_and_advance(&advancing);
    clear(&advancing);
    return status;
}

/*
 * Called during a restore if somebody else has already started the epoch
 * `other`. Checks that `other` was not in use before the restore. It must be
 * above `lost_epoch`, the highest epoch from before the restore. It must also
 * be at least the highest epoch that the witnesses know now; the two may be
 * equal, because whoever started `other` has recorded it there. If `other` is
 * too low, we fail rather than advance again, because new jobs may be running.
 */
static enum hf_err accept_other_epoch(const struct advancing *advancing,
                                      const struct hf_epoch_info *other,
                                      struct hf_error *error)
{
    uint32_t known = advancing->witnesses.highest;

    if (known < advancing->lost_epoch)
        known = advancing->lost_epoch;
    if (other->epoch <= advancing->lost_epoch || other->epoch < known)
        return hf_error_set(error, HF_ERR_NOT_HELD,
                            "%s has advanced the epoch to %" PRIu32
                            ", but a witness knows epoch %" PRIu32
                            ", so new fencing tokens can repeat; run "
                            "lockctl epoch advance --above=%" PRIu32
                            " on this machine",
                            other->by, other->epoch, known, known);
    lockctl_note("the epoch has been advanced already, by %s", other->by);
    return HF_ERR_OK;
}

static enum hf_err reopen(struct advancing *advancing,
                          const struct snapshot *snapshot,
                          struct hf_epoch_info *info, struct hf_error *error)
{
    enum hf_err err;

    if (read_state(advancing, error))
        return error->code;
    *info = advancing->show.out.epoch;
    /* An earlier run of this restore, or another operator, may have advanced
     * the epoch already. */
    if (!info->sealed && info->epoch > snapshot->epoch)
        return accept_other_epoch(advancing, info, error);
    err = advance(advancing, error);
    if (err == HF_ERR_NOT_HELD && !advancing->is_advanced &&
        is_overtaken(advancing, info))
        return accept_other_epoch(advancing, info, error);
    *info = advancing->advance.out.epoch;
    return err;
}

enum hf_err epoch_reopen(struct lockctl *ctl,
                         const struct cluster_config *config,
                         const struct snapshot *snapshot, uint32_t lost_epoch,
                         const struct left_out *left_out,
                         struct hf_epoch_info *info, struct hf_error *error)
{
    struct advancing advancing;
    enum hf_err err;

    init(&advancing, ctl);
    advancing.config = config;
    advancing.lost_epoch = lost_epoch;
    advancing.left_out = left_out;
    /* Our own advance must choose an epoch above `lost_epoch`, even if the
     * witness that knew `lost_epoch` has failed since. */
    if (ctl->options.above.number < lost_epoch)
        ctl->options.above.number = lost_epoch;
    snprintf(advancing.advance.in.advance.why,
             sizeof(advancing.advance.in.advance.why), "restored from %s",
             snapshot->name);
    lockctl_close(ctl);
    err = reopen(&advancing, snapshot, info, error);
    clear(&advancing);
    return err;
}

int lockctl_epoch_advance(struct lockctl *ctl)
{
    return run(ctl, NULL);
}

int lockctl_cluster_init(struct lockctl *ctl)
{
    const char *name = ctl->opts.operands[0];
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz"
                               "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_");

    if (!size || size > 63 || name[size])
        return lockctl_failf(
            HF_ERR_USAGE, "the name of a cluster has 1 to 63 letters, digits, "
                          "dots, hyphens and underscores");
    if (ctl->options.cluster && strcmp(ctl->options.cluster, name) != 0)
        return lockctl_failf(
            HF_ERR_USAGE,
            "cluster %s cannot get the name %s; use its name in the shard map",
            ctl->options.cluster, name);
    ctl->options.why = "cluster init";
    return run(ctl, name);
}
