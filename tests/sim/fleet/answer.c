/* SPDX-License-Identifier: Apache-2.0 */
/* Compares answers with the data of etcd; see answer.h. */
#include "tests/sim/fleet/answer.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/hex.h"
#include "core/op.h"
#include "store/etcd/state.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/verdict.h"

/* Where the four hexadecimal digits of the epoch begin in a session id. */
enum { SESSION_EPOCH_AT = 18 };
enum { PATH_SIZE = HF_PATH_SIZE + 64 };

/* What the stores have said about a lease since the last restore. */
struct lease {
    hf_lease_id id;
    uint64_t granter; /* The name of the handle, or 0 if that is unknown. */
    int64_t lasts_until;
    bool has_ended;
};

static struct lease *leases;
static size_t lease_count, lease_room;
static int64_t restored_at, restored_revision;
/* The answer that the lock service gets next, and its request's submission. */
static const struct hf_store_request *latest;
static struct submission submitted;

static const struct etcd_data *etcd(void)
{
    return fleet.clusters[0].data;
}

void answers_note_restore(void)
{
    restored_at = world.now;
    restored_revision = etcd_data_revision(etcd());
    lease_count = 0;
}

/* ---- leases ---- */

/* Find or add the entry. It is valid until the next call. */
static struct lease *lease_with(hf_lease_id id)
{
    for (size_t i = lease_count; i-- > 0;) {
        if (leases[i].id == id)
            return &leases[i];
    }
    hf_assert(HF_ARRAY_RESERVE(leases, lease_count, lease_room));
    leases[lease_count] = (struct lease){.id = id};
    return &leases[lease_count++];
}

static struct lease *lease_named(const Hf__KeyValue *record, const char *prefix)
{
    hf_lease_id id;

    hf_assert(hf_hex_u64((const char *)record->key.data + strlen(prefix), &id));
    return lease_with(id);
}

static _Noreturn void fail_lease(const struct lease *lease, const char *what)
{
    verdict_fail("lease", "the lease %016" PRIx64 " %s", lease->id, what);
}

/* A lease without a record is known only to the handle that has granted it. */
static bool has_kept_time(uint64_t handle, const struct lease *lease)
{
    char path[PATH_SIZE];

    snprintf(path, sizeof(path), RECORD_LEASE "%016" PRIx64, lease->id);
    for (int64_t revision = submitted.revision;
         revision <= etcd_data_revision(etcd()); revision++) {
        const Hf__KeyValue *record = etcd_data_get(etcd(), path, revision);

        if (handle == (record
                           ? strtoull(record_text(record, "keeper"), NULL, 10)
                           : lease->granter))
            return true;
    }
    return false;
}

static void check_keepalive(uint64_t handle,
                            const struct hf_store_request *renewal)
{
    struct lease *lease = lease_with(renewal->lease);

    if (lease->granter && !has_kept_time(handle, lease))
        fail_lease(lease,
                   "is renewed by an arbiter that is not its timekeeper");
    lease->lasts_until =
        MAX(lease->lasts_until, submitted.at + renewal->ttl_ms * MS);
}

static void check_bound(int64_t bound_ms)
{
    const Hf__KeyValue *record;
    size_t at = 0;

    while ((record = etcd_data_next(etcd(), RECORD_LEASE, &at))) {
        const struct lease *lease = lease_named(record, RECORD_LEASE);

        if (record->create_revision <= submitted.revision &&
            lease->lasts_until > world.now + bound_ms * MS)
            fail_lease(lease, "outlasts the bound for all leases");
    }
}

static void check_end(const struct lease *lease, int64_t ends_at)
{
    if (ends_at < lease->lasts_until)
        fail_lease(lease, "is set to end before its TTL is over");
}

static void check_lease_record(const struct etcd_data *data,
                               const Hf__KeyValue *put)
{
    const struct lease *lease = lease_named(put, RECORD_LEASE);

    if (record_find(put, "left_ms"))
        check_end(lease,
                  world.now + record_number(put, "left_ms") * MS * 101 / 100);
    if (put->create_revision != put->mod_revision)
        return;
    if (lease->has_ended)
        fail_lease(lease, "comes back after its end");
    if (etcd_data_has_older_key(data, put->lease, put->mod_revision))
        fail_lease(lease, "begins on a backing lease that still has keys");
}

void answers_check_commit(const struct etcd_data *data)
{
    const Hf__KeyValue *put;
    size_t at = 0;

    while ((put = etcd_data_next_put(data, &at))) {
        if (has_prefix(put->key, RECORD_LEASE)) {
            check_lease_record(data, put);
        } else if (has_prefix(put->key, RECORD_ENDED)) {
            struct lease *lease = lease_named(put, RECORD_ENDED);

            check_end(lease, world.now);
            lease->has_ended = true;
        }
    }
}

/* ---- answers of the store ---- */

static bool has_written(const struct hf_store_request *request,
                        const char *prefix)
{
    const struct hf_branch *branch = request->branches;

    if (request->kind != HF_STORE_TXN || !request->branch_count ||
        !branch->held)
        return false;
    for (size_t i = 0; i < branch->then_count; i++) {
        if (!hf_action_reads(&branch->then[i]) &&
            hf_bytes_has_prefix(branch->then[i].key,
                                hf_bytes_of(prefix + strlen(RECORD_ROOT))))
            return true;
    }
    return false;
}

/* A revision from the former data may mean another record in the new data. */
static void check_not_stale(const struct hf_store_request *request)
{
    if (request->kind == HF_STORE_LEASE_RENEW ||
        has_written(request, RECORD_HOLD) ||
        has_written(request, RECORD_SHARE) ||
        has_written(request, RECORD_ADOPTED) ||
        has_written(request, RECORD_EPOCH))
        verdict_fail("stale",
                     "a step of %s from before a restore is executed after it",
                     ((const struct hf_send *)request)->op->kind->name);
}

static void check_no_lost_update(const struct hf_action *action,
                                 int64_t revision)
{
    char path[PATH_SIZE];
    const Hf__KeyValue *before;

    if (action->kind != HF_DO_PUT && action->kind != HF_DO_DELETE)
        return;
    snprintf(path, sizeof(path), RECORD_ROOT "%.*s", (int)action->key.size,
             action->key.data);
    before = etcd_data_get(etcd(), path, revision - 1);
    if (before && before->mod_revision > submitted.decided_revision &&
        (has_prefix(before->key, RECORD_HOLD) ||
         has_prefix(before->key, RECORD_SHARE) ||
         has_prefix(before->key, RECORD_EPOCH)))
        verdict_fail("stale",
                     "%s is changed by somebody who cannot have read it", path);
}

static void check_branch(const struct hf_branch *branch, int64_t revision)
{
    char path[PATH_SIZE];
    const Hf__KeyValue *before;

    for (size_t i = 0; i < branch->then_count; i++)
        check_no_lost_update(&branch->then[i], revision);
    if (!branch->disturbs)
        return;
    snprintf(path, sizeof(path), RECORD_LEASE "%016" PRIx64, branch->disturbs);
    before = etcd_data_get(etcd(), path, revision - 1);
    if (before && !etcd_data_get(etcd(), path, revision) &&
        etcd_data_has_older_key(etcd(), before->lease, revision))
        fail_lease(lease_with(branch->disturbs),
                   "ends with a release, but has other keys");
}

void answer_check(const struct hf_store *store,
                  const struct hf_store_request *request,
                  struct submission submission)
{
    uint64_t handle = ((const struct hf_etcd *)store->traits.context)->name;

    latest = NULL;
    if (request->outcome != HF_OUTCOME_COMMITTED)
        return;
    latest = request;
    submitted = submission;
    if (submission.at <= restored_at)
        submitted.revision = restored_revision;
    if (submission.decided_at < restored_at)
        check_not_stale(request);
    if (has_written(request, RECORD_ROOT))
        check_branch(request->branches, (int64_t)request->revision);
    else if (request->kind == HF_STORE_LEASE_GRANT && !request->is_fixed)
        *lease_with(request->lease) =
            (struct lease){.id = request->lease,
                           .granter = handle,
                           .lasts_until = submitted.at + request->ttl_ms * MS};
    else if (request->kind == HF_STORE_LEASE_RENEW)
        check_keepalive(handle, request);
    else if (request->kind == HF_STORE_LEASE_REVOKE)
        lease_with(request->lease)->has_ended = true;
    else if (request->kind == HF_STORE_LEASE_SHOW &&
             request->lease == HF_LEASE_ALL && !request->may_lag)
        check_bound(request->remaining_ms);
}

/* ---- answers of the lock service ---- */

static _Noreturn void fail_reply(const struct hf_request *reply,
                                 const char *what)
{
    verdict_fail("answer", "%s %s in session %s %s",
                 hf_request_name(reply->kind), reply->key, reply->session.id,
                 what);
}

static long epoch_of_session(const struct hf_request *reply)
{
    uint8_t bytes[2];

    hf_assert(
        hf_unhex(reply->session.id + SESSION_EPOCH_AT, sizeof(bytes), bytes));
    return bytes[0] << 8 | bytes[1];
}

static void check_epoch(const struct hf_request *reply, int64_t revision)
{
    long epoch = records_open_epoch(etcd(), revision);

    if (epoch != epoch_of_session(reply))
        fail_reply(reply, epoch ? "succeeds in another epoch"
                                : "succeeds in a sealed store");
}

/* Check that the session had this hold at `revision`, and return its record. */
static const Hf__KeyValue *check_hold(const struct hf_request *reply,
                                      const struct hf_hold_ref *hold,
                                      int64_t revision)
{
    char path[PATH_SIZE] = RECORD_ROOT, grant[2 * HF_GRANT_ID_SIZE + 1];
    const Hf__KeyValue *record;

    hf_path_of_hold(path + strlen(RECORD_ROOT), hold);
    hf_hex(hold->grant, HF_GRANT_ID_SIZE, grant);
    record = etcd_data_get(etcd(), path, revision);
    if (!record ||
        (uint64_t)record->mod_revision != hf_token_revision(hold->token))
        fail_reply(reply, "reports a hold that does not exist");
    if (!record_has_text(record, "grant", grant) ||
        !record_has_text(record, "session", reply->session.id))
        fail_reply(reply, "reports the hold of another request or session");
    return record;
}

static void check_grant(const struct hf_request *reply, int64_t revision,
                        bool is_adoption)
{
    struct hf_hold_ref hold = {.mode = reply->in.acquire.mode,
                               .token = reply->out.acquire.token};

    memcpy(hold.key, reply->key, sizeof(hold.key));
    memcpy(hold.grant, reply->out.acquire.grant, sizeof(hold.grant));
    /* A transaction reads the data from before its own commit. */
    revision = MAX(revision - 1, submitted.revision);
    revision = MAX(revision, (int64_t)hf_token_revision(hold.token));
    if (record_number(check_hold(reply, &hold, revision), "epoch") !=
        hf_token_epoch(hold.token))
        fail_reply(reply, "gets a token of another epoch than its hold");
    if (submitted.decided_at < restored_at)
        fail_reply(reply, "reports a hold from restored data");
    /* An adoption was decided by an earlier read, so a seal need not stop it.
     */
    if (!is_adoption)
        check_epoch(reply, revision);
}

static void check_renewal(const struct hf_request *reply)
{
    check_epoch(reply, submitted.revision);
    for (size_t i = 0; i < reply->in.renew.hold_count; i++) {
        if (reply->in.renew.holds[i].is_held)
            (void)check_hold(reply, &reply->in.renew.holds[i],
                             submitted.revision);
    }
}

static bool has_existed(const char *prefix, const char *name, int64_t from,
                        int64_t to)
{
    char path[PATH_SIZE];

    snprintf(path, sizeof(path), "%s%s", prefix, name);
    return etcd_data_has_had(etcd(), path, from, to);
}

static void check_busy(const struct hf_request *reply, int64_t revision)
{
    char grant[2 * HF_GRANT_ID_SIZE + 1];
    int64_t from = submitted.revision;

    hf_hex(reply->in.acquire.holder.grant, HF_GRANT_ID_SIZE, grant);
    if (!reply->in.acquire.wait_ms &&
        !has_existed(RECORD_HOLD, reply->key, from, revision) &&
        !has_existed(RECORD_SHARE, reply->key, from, revision) &&
        !has_existed(RECORD_WAIT, reply->key, from, revision) &&
        !has_existed(RECORD_WITHDRAWN, grant, from, revision))
        fail_reply(reply, "calls a free key busy");
}

/* The store has not refused the lease, so there must be another reason. */
static void check_lost(const struct hf_request *reply)
{
    int64_t now = etcd_data_revision(etcd());

    if (records_open_epoch(etcd(), now) == epoch_of_session(reply) &&
        !has_existed(RECORD_SESSION, reply->session.id, 0, now))
        fail_reply(reply, "calls the session lost without a reason");
}

static void check_release(const struct hf_request *reply, int64_t revision)
{
    struct hf_hold_ref hold = hf_request_hold(reply);

    if (hold.mode == HF_EXCLUSIVE &&
        !has_existed(RECORD_HOLD, hold.key, revision - 1, revision - 1))
        fail_reply(reply, "releases a hold that has ended");
}

/* What the store's last answer to an operation has said. */
struct last_step {
    int64_t revision;
    bool is_adoption;
    bool has_changed_hold;
};

static void check_advance(const struct hf_request *reply, int64_t revision)
{
    if (revision <= submitted.revision ||
        records_open_epoch(etcd(), revision - 1) ||
        records_open_epoch(etcd(), revision) != reply->out.epoch.epoch)
        fail_reply(reply, "reports an epoch that it has not begun");
}

static void check_reply(const struct hf_request *reply, struct last_step step)
{
    if (reply->kind == HF_REQUEST_ACQUIRE) {
        if (reply->answer == HF_ANSWER_GRANTED)
            check_grant(reply, step.revision, step.is_adoption);
        else if (reply->answer == HF_ANSWER_BUSY)
            check_busy(reply, step.revision);
        else if (reply->answer == HF_ANSWER_LOST)
            check_lost(reply);
    } else if (reply->answer == HF_ANSWER_DONE) {
        if (reply->kind == HF_REQUEST_RENEW)
            check_renewal(reply);
        else if (reply->kind == HF_REQUEST_RELEASE && step.has_changed_hold)
            check_release(reply, step.revision);
        else if (reply->kind == HF_REQUEST_EPOCH_ADVANCE)
            check_advance(reply, step.revision);
    }
}

__typeof__(hf_core_step) __real_hf_core_step, __wrap_hf_core_step;

/* The linker puts this function in the place of hf_core_step (local.mk). */
enum hf_err __wrap_hf_core_step(struct hf_core *core,
                                const struct hf_input *input,
                                struct hf_output *output)
{
    const struct hf_request *asker;
    struct last_step step;
    enum hf_err err;

    if (input->kind != HF_INPUT_ANSWER || input->answer != latest)
        return __real_hf_core_step(core, input, output);
    asker = ((const struct hf_send *)latest)->op->request;
    step.revision = (int64_t)latest->revision;
    step.has_changed_hold = has_written(latest, RECORD_HOLD);
    step.is_adoption = has_written(latest, RECORD_ADOPTED);
    latest = NULL;
    err = __real_hf_core_step(core, input, output);
    for (size_t i = 0; i < output->reply_count; i++) {
        if (output->replies[i] == asker)
            check_reply(asker, step);
    }
    return err;
}
