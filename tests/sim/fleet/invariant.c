/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the rules that every commit must obey; see invariant.h. */
#include "tests/sim/fleet/invariant.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/request.h"
#include "core/job/job_store.h"
#include "core/record.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/roaming.h"
#include "tests/sim/fleet/verdict.h"

enum { PATH_SIZE = HF_KEY_SIZE + 128, GRANT_DIGITS = 2 * HF_GRANT_ID_SIZE };

/* ---- reading records ---- */

static bool is_shared(const Hf__KeyValue *holder)
{
    return record_has_text(holder, "mode", "shared");
}

/* The result has GRANT_DIGITS characters, and is not terminated. */
static const char *grant_id_in(const Hf__KeyValue *holder)
{
    return record_text(holder, "grant");
}

/* Copy what follows `prefix` in the record's path, up to a "//". */
static void name_after(const char *prefix, const Hf__KeyValue *record,
                       char to[HF_KEY_SIZE])
{
    const char *name = (const char *)record->key.data + strlen(prefix);
    size_t length = record->key.len - strlen(prefix);
    const char *end = memmem(name, length, "//", 2);

    snprintf(to, HF_KEY_SIZE, "%.*s", end ? (int)(end - name) : (int)length,
             name);
}

static const Hf__KeyValue *before_commit(const struct etcd_data *data,
                                         const char *path)
{
    return etcd_data_get(data, path, etcd_data_revision(data) - 1);
}

/* ---- grants ---- */

struct grant {
    const Hf__KeyValue *hold;
    char key[HF_KEY_SIZE];
    /* The place that the new holder had in the queue, or NULL. */
    const Hf__KeyValue *row;
};

/* An advance waits only for the promises that were made before its seal. */
static void check_seal(const struct etcd_data *data, const struct grant *grant)
{
    long epoch = records_open_epoch(data, etcd_data_revision(data) - 1);

    if (!epoch)
        verdict_fail("sealed", "%s is granted while the store is sealed",
                     grant->key);
    if (record_number(grant->hold, "epoch") != epoch)
        verdict_fail("sealed", "%s is granted for epoch %ld in epoch %ld",
                     grant->key, record_number(grant->hold, "epoch"), epoch);
}

static void check_conflict(const struct etcd_data *data,
                           const struct grant *grant)
{
    char hold[PATH_SIZE], shares[PATH_SIZE];
    size_t at = 0;

    snprintf(hold, sizeof(hold), RECORD_HOLD "%s", grant->key);
    snprintf(shares, sizeof(shares), RECORD_SHARE "%s//", grant->key);
    if (etcd_data_get(data, hold, etcd_data_revision(data)) &&
        etcd_data_next(data, shares, &at))
        verdict_fail("conflict", "%s has an exclusive and a shared hold",
                     grant->key);
    if (grant->hold->create_revision != grant->hold->mod_revision &&
        (is_shared(grant->hold) || !grant->row))
        verdict_fail("conflict", "a hold of %s is overwritten", grant->key);
}

static void check_queue(const struct etcd_data *data, const struct grant *grant)
{
    int64_t joined =
        grant->row ? grant->row->create_revision : etcd_data_revision(data);
    char queue[PATH_SIZE];
    const Hf__KeyValue *other;
    size_t at = 0;

    snprintf(queue, sizeof(queue), RECORD_WAIT "%s//", grant->key);
    while ((other = etcd_data_next(data, queue, &at))) {
        if (other->create_revision < joined &&
            !(is_shared(other) && is_shared(grant->hold)))
            verdict_fail("queue", "a grant of %s passes an earlier waiter",
                         grant->key);
    }
}

static void check_withdrawal(const struct etcd_data *data,
                             const Hf__KeyValue *holder)
{
    char path[PATH_SIZE];

    snprintf(path, sizeof(path), RECORD_WITHDRAWN "%.*s", GRANT_DIGITS,
             grant_id_in(holder));
    if (before_commit(data, path))
        verdict_fail("withdrawn", "%.*s is written for a withdrawn request",
                     (int)holder->key.len, (const char *)holder->key.data);
}

static void check_grant(const struct etcd_data *data, const Hf__KeyValue *hold,
                        const char *prefix)
{
    struct grant grant = {.hold = hold};
    char row[PATH_SIZE];

    name_after(prefix, hold, grant.key);
    snprintf(row, sizeof(row), RECORD_WAIT "%s//%.*s", grant.key, GRANT_DIGITS,
             grant_id_in(hold));
    grant.row = before_commit(data, row);
    check_seal(data, &grant);
    check_conflict(data, &grant);
    check_queue(data, &grant);
    check_withdrawal(data, hold);
}

/* ---- other records ---- */

/* Return the exclusive hold of a session, or NULL unless it has exactly one. */
static const Hf__KeyValue *only_hold_of(const struct etcd_data *data,
                                        const char *session)
{
    const Hf__KeyValue *hold, *found = NULL;
    char owner[HF_KEY_SIZE];
    size_t at = 0;

    while ((hold = etcd_data_next(data, RECORD_HOLD, &at))) {
        record_session(hold, owner);
        if (strcmp(owner, session) != 0)
            continue;
        if (found)
            return NULL;
        found = hold;
    }
    return found;
}

/* The release of the hold would pass the key to a row that is left over. */
static void check_leftover(const struct etcd_data *data, const char *session)
{
    const Hf__KeyValue *hold = only_hold_of(data, session), *row;
    char key[HF_KEY_SIZE], spare[HF_KEY_SIZE], path[PATH_SIZE];

    if (!hold)
        return;
    name_after(RECORD_HOLD, hold, key);
    snprintf(path, sizeof(path), RECORD_WAIT "%s//%.*s", key, GRANT_DIGITS,
             grant_id_in(hold));
    if (etcd_data_get(data, path, etcd_data_revision(data)))
        verdict_fail("leftover",
                     "a request stays in the queue of %s after its adoption",
                     key);
    row = before_commit(data, path);
    if (row) {
        record_session(row, spare);
        roaming_note_spare(row, spare);
    }
}

static void check_adoption(const struct etcd_data *data,
                           const Hf__KeyValue *adopted)
{
    char session[HF_KEY_SIZE], abandoned[PATH_SIZE];

    name_after(RECORD_ADOPTED, adopted, session);
    snprintf(abandoned, sizeof(abandoned), RECORD_ABANDONED "%s", session);
    if (before_commit(data, abandoned))
        verdict_fail("adopted", "the abandoned session %s is adopted", session);
    check_leftover(data, session);
}

static void check_epoch(const struct etcd_data *data, const Hf__KeyValue *after)
{
    const Hf__KeyValue *before = before_commit(data, RECORD_EPOCH);
    long from, to;
    bool ends_seal;

    if (!before)
        return;
    from = record_number(before, "epoch");
    to = record_number(after, "epoch");
    ends_seal = record_is_sealed(before) && !record_is_sealed(after);
    if (ends_seal ? to <= from : to != from)
        verdict_fail("epoch",
                     "the epoch goes from %ld to %ld, and %s seal ends", from,
                     to, ends_seal ? "a" : "no");
    if (ends_seal &&
        record_number(etcd_data_get(data, RECORD_STORE, after->mod_revision),
                      "epoch_min") < to)
        verdict_fail(
            "epoch",
            "epoch %ld begins, but the store record allows earlier ones", to);
}

/* Return a record as the core sees it. The result points into `stored`. */
static struct hf_record core_record(const Hf__KeyValue *stored)
{
    size_t prefix = strlen(RECORD_MAP) - strlen(HF_PATH_MAP);

    return (struct hf_record){
        .key = {(const char *)stored->key.data + prefix,
                stored->key.len - prefix},
        .value = {(const char *)stored->value.data, stored->value.len}};
}

/*
 * A release may create the record of a job whose key is leaving, because the
 * move waits for the hold. So records with a last run are not checked.
 */
static void check_new_job(const struct etcd_data *data, const Hf__KeyValue *put)
{
    const Hf__KeyValue *stored_map = before_commit(data, RECORD_MAP);
    struct hf_record record = core_record(put);
    struct hf_map_record map;
    struct hf_error error;
    struct hf_job job;

    if (!stored_map)
        return;
    hf_assert(!hf_job_decode(&record, &job));
    record = core_record(stored_map);
    hf_assert(!hf_record_decode_map(&record, &map, &error));
    if (job.due.every_ms && !job.last.token &&
        !hf_map_owns(hf_map_is_empty(&map.next) ? &map.map : &map.next,
                     map.name, job.last.key))
        verdict_fail("stray",
                     "%s is expected in cluster %s, which does not grant it",
                     job.last.key, map.name);
}

void invariants_check_commit(const struct etcd_data *data)
{
    const Hf__KeyValue *put;
    size_t at = 0;

    roaming_check_commit(data);
    while ((put = etcd_data_next_put(data, &at))) {
        if (has_prefix(put->key, RECORD_HOLD))
            check_grant(data, put, RECORD_HOLD);
        else if (has_prefix(put->key, RECORD_SHARE))
            check_grant(data, put, RECORD_SHARE);
        else if (has_prefix(put->key, RECORD_WAIT))
            check_withdrawal(data, put);
        else if (has_prefix(put->key, RECORD_ADOPTED))
            check_adoption(data, put);
        else if (has_prefix(put->key, RECORD_EPOCH))
            check_epoch(data, put);
        else if (has_prefix(put->key, RECORD_JOB) &&
                 put->create_revision == put->mod_revision)
            check_new_job(data, put);
    }
}
