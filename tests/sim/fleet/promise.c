/* SPDX-License-Identifier: Apache-2.0 */
/* Compares what clients were told with the data of etcd; see promise.h. */
#include "tests/sim/fleet/promise.h"

#include <inttypes.h>
#include <stdio.h>

#include "api/token.h"
#include "base/array.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/verdict.h"

enum { PATH_SIZE = HF_KEY_SIZE + 64 };

static struct promise *promises;
static size_t promise_count, promise_room;
static int64_t restored_at = INT64_MIN;
static int64_t suspended_until = INT64_MIN;

/*
 * A hold whose lease has no record is as good as gone, because any arbiter may
 * delete it at any time. The name of that record begins with the id of the etcd
 * lease to which the hold is attached.
 */
static bool has_lease_record(const struct etcd_data *data,
                             const Hf__KeyValue *hold)
{
    char prefix[PATH_SIZE];
    size_t at = 0;

    snprintf(prefix, sizeof(prefix), RECORD_LEASE "%012" PRIx64,
             (uint64_t)hold->lease);
    return etcd_data_next(data, prefix, &at) != NULL;
}

/*
 * Return whether `key` has a hold that was written at `revision`, and whose
 * lease has not ended. One commit may write several shared holds; any counts.
 */
static bool has_hold(const struct etcd_data *data, const char *key,
                     bool is_shared, int64_t revision)
{
    char path[PATH_SIZE];
    const Hf__KeyValue *hold;
    size_t at = 0;

    snprintf(path, sizeof(path),
             is_shared ? RECORD_SHARE "%s//" : RECORD_HOLD "%s", key);
    while ((hold = etcd_data_next(data, path, &at))) {
        if (hold->mod_revision == revision &&
            (is_shared || hold->key.len == strlen(path)) &&
            has_lease_record(data, hold))
            return true;
    }
    return false;
}

static bool is_binding(const struct promise *promise)
{
    return world.now < promise->until && promise->sent_at > suspended_until &&
           (!promise->line ||
            promise->sent_at > promise->line->may_overlap_until);
}

static _Noreturn void fail(const char *check, const struct promise *promise,
                           const char *what)
{
    verdict_fail(check,
                 "%s is promised to token %" PRIu32 ":%" PRIu64
                 " for another %.3f s, but %s",
                 promise->key, hf_token_epoch(promise->token),
                 hf_token_revision(promise->token),
                 seconds(promise->until - world.now), what);
}

static void check_not_ended(const struct promise *promise)
{
    if (promise->sent_at <= restored_at)
        return;
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        if (has_hold(fleet.clusters[i].data, promise->key, promise->is_shared,
                     (int64_t)hf_token_revision(promise->token)))
            return;
    }
    fail("ended", promise, "the hold or its lease has ended");
}

static void check_not_granted(const struct promise *promise,
                              const struct etcd_data *data)
{
    int64_t revision = etcd_data_revision(data);

    if (has_hold(data, promise->key, false, revision) ||
        (!promise->is_shared && has_hold(data, promise->key, true, revision)))
        fail("granted", promise, "is granted again");
}

void promise_made(const struct promise *promise)
{
    promise_waived(promise->client, promise->token);
    if (!is_binding(promise))
        return;
    check_not_ended(promise);
    hf_assert(HF_ARRAY_RESERVE(promises, promise_count, promise_room));
    promises[promise_count++] = *promise;
}

void promise_made_to(const struct run *run)
{
    struct promise promise = {.client = run,
                              .line = run->line,
                              .token = run->token,
                              .is_shared = run->is_shared,
                              .sent_at = run->deadline - run->line->plan->ttl,
                              .until = run->deadline};

    memcpy(promise.key, run->key, sizeof(promise.key));
    promise_made(&promise);
}

void promise_waived(const void *client, uint64_t token)
{
    for (size_t i = promise_count; i-- > 0;) {
        if (promises[i].client == client && promises[i].token == token)
            promises[i] = promises[--promise_count];
    }
}

void promise_released(const char *key, uint64_t token, int64_t sent_at)
{
    for (size_t i = 0; sent_at > restored_at && i < fleet.plan.cluster_count;
         i++) {
        if (has_hold(fleet.clusters[i].data, key, false,
                     (int64_t)hf_token_revision(token)))
            verdict_fail("released", "%s is still held after its release", key);
    }
}

void promise_check_waiter(const struct etcd_data *data, const Hf__KeyValue *row,
                          int64_t sent_at)
{
    char session[HF_KEY_SIZE];
    char abandoned[PATH_SIZE];

    if (sent_at <= suspended_until || sent_at <= restored_at ||
        has_lease_record(data, row))
        return;
    record_session(row, session);
    snprintf(abandoned, sizeof(abandoned), RECORD_ABANDONED "%s", session);
    if (!etcd_data_get(data, abandoned, etcd_data_revision(data)))
        verdict_fail("waiter",
                     "the session %s is closed while it waits, without being "
                     "abandoned",
                     session);
}

void promises_check_commit(const struct etcd_data *data)
{
    for (size_t i = promise_count; i-- > 0;) {
        if (is_binding(&promises[i])) {
            check_not_granted(&promises[i], data);
            check_not_ended(&promises[i]);
        } else {
            promises[i] = promises[--promise_count];
        }
    }
}

void promises_check_none_left(void)
{
    for (size_t i = 0; i < promise_count; i++) {
        if (is_binding(&promises[i]))
            fail("advanced", &promises[i], "the next epoch has begun");
    }
}

void promises_note_restore(void)
{
    restored_at = world.now;
}

void promises_suspend_until(int64_t until)
{
    suspended_until = until;
}
