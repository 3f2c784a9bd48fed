/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ends the leases of clients that are gone. Each arbiter reads the records of
 * all leases again and again. A record that did not change for the TTL, by the
 * clock of this arbiter alone, is deleted if it still has not changed, and only
 * then is the backing lease with the keys revoked. If an arbiter dies in
 * between, another one finds keys without a record.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/field.h"
#include "base/hex.h"
#include "store/etcd/state.h"

#define SCAN_EVERY hf_span_ms(1000)
#define SWEEP_EVERY hf_span_ms(60000)
#define SWEEP_SOON hf_span_ms(1000)
#define SWEEP_FIRST hf_span_ms(5000)
#define COMPACT_EVERY hf_span_ms(5 * 60 * 1000)

/* ---- marks --------------------------------------------------------------- */

struct lease_record {
    uint32_t version;
    int64_t ttl_ms;
};

static const struct hf_field fields[] = {
    HF_FIELD(struct lease_record, version, U32, ALWAYS),
    HF_FIELD(struct lease_record, ttl_ms, I64, ALWAYS), HF_FIELD_END};

/* A record that cannot be read never lapses, and is not ours to judge. */
static int64_t ttl_of(const Hf__KeyValue *kv)
{
    struct lease_record record;

    if (hf_field_decode(fields, (const char *)kv->value.data, kv->value.len,
                        &record, NULL) ||
        record.version != 1 || record.ttl_ms <= 0)
        return INT64_MAX;
    return record.ttl_ms;
}

/* A time after the answer that is being handled. etcd->now is none: the process
 * may have been paused between reading the clock and reading the socket. */
static struct hf_time answered_at(const struct hf_etcd *etcd)
{
    return etcd->sys->steady(etcd->sys);
}

static struct hf_etcd_mark *new_mark(struct hf_etcd *etcd, hf_lease_id id,
                                     const Hf__KeyValue *kv)
{
    struct hf_etcd_mark *mark = calloc(1, sizeof(*mark));

    if (!mark || !hf_table_add(&etcd->marks, id, mark)) {
        free(mark);
        return NULL;
    }
    mark->id = id;
    mark->ttl_ms = ttl_of(kv);
    if (!etcd->ttl_least_ms || mark->ttl_ms < etcd->ttl_least_ms)
        etcd->ttl_least_ms = mark->ttl_ms;
    return mark;
}

struct hf_etcd_mark *hf_etcd_mark(struct hf_etcd *etcd, const Hf__KeyValue *kv)
{
    size_t skip = strlen(etcd->prefix) + strlen("lease/");
    struct hf_etcd_mark *mark;
    hf_lease_id id;

    if (kv->key.len != skip + 16 ||
        !hf_hex_u64((const char *)kv->key.data + skip, &id))
        return NULL;
    mark = hf_table_find(&etcd->marks, id);
    if (!mark)
        mark = new_mark(etcd, id, kv);
    if (!mark)
        return NULL;
    mark->scan = etcd->scans;
    hf_etcd_last_seen_ttl(etcd, mark->ttl_ms);
    /* Answers may come in another order than that of the commits. */
    if ((uint64_t)kv->mod_revision > mark->changed) {
        mark->changed = (uint64_t)kv->mod_revision;
        mark->since = answered_at(etcd);
    }
    return mark;
}

void hf_etcd_marks_free(struct hf_etcd *etcd)
{
    size_t at = 0;
    void *mark;

    while ((mark = hf_table_next(&etcd->marks, &at)))
        free(mark);
    hf_table_clear(&etcd->marks);
}

/* ---- reading all records ------------------------------------------------- */

static void add_range(struct hf_build *build, Hf__TxnRequest *txn,
                      const char *area, bool keys_only)
{
    Hf__Op *op =
        hf_build_range(build, hf_build_key(build, area, (struct hf_bytes){0}));

    op->range->range_end = hf_build_end(build, op->range->key);
    op->range->keys_only = keys_only;
    /* Otherwise etcd 3.7 answers from its index, which has no leases. */
    if (keys_only)
        op->range->sort_target = HF__SORT_TARGET__SORT_VALUE;
    txn->success[txn->n_success++] = op;
}

/* Read the lease records, and for a sweep all keys that can be on leases. Or
 * read the bookmarks. */
static bool read_all(struct hf_etcd *etcd, enum hf_task_kind kind)
{
    struct hf_build build = {.etcd = etcd,
                             .left = 16 * (HF_BUILD_OP + strlen(etcd->prefix))};
    struct hf_task *task =
        hf_task_new(etcd, kind, "/etcdserverpb.KV/Txn", false);
    void *memory = NULL;
    Hf__TxnRequest *txn;
    bool is_sent;

    build.at = hf_etcd_alloc(&memory, build.left);
    if (!task || !build.at) {
        hf_etcd_free(&memory);
        hf_task_free(task);
        return false;
    }
    txn = hf_build_txn(&build, 0, 3, 0);
    if (kind == HF_TASK_READERS)
        add_range(&build, txn, "kv/" HF_STORE_BOOKMARKS, false);
    else
        add_range(&build, txn, "lease/", kind == HF_TASK_SWEEP);
    if (kind == HF_TASK_SWEEP) {
        add_range(&build, txn, "kv/", true);
        add_range(&build, txn, "more/", true);
    }
    is_sent = hf_task_once(etcd, task, &txn->base);
    hf_etcd_free(&memory);
    return is_sent;
}

static const Hf__TxnResponse *all_of(struct hf_etcd *etcd, struct hf_task *task,
                                     size_t count)
{
    const Hf__TxnResponse *answer = NULL;

    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&task->call, &hf__txn_response__descriptor,
                                &task->memory);
    if (!answer || !answer->header || answer->n_responses != count)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        if (answer->responses[i]->is_case != HF__OP_RESPONSE__IS_RANGE)
            return NULL;
    }
    hf_etcd_see(etcd, task, answer->header);
    return answer;
}

/* ---- ending -------------------------------------------------------------- */

/* A hundredth more than the TTL, because two clocks differ in their rates. */
static bool has_lapsed(const struct hf_etcd *etcd,
                       const struct hf_etcd_mark *mark)
{
    struct hf_span ttl = hf_span_ms(mark->ttl_ms);

    if (mark->ttl_ms == INT64_MAX)
        return false;
    ttl.ns += ttl.ns / 100;
    return hf_time_reached(hf_time_add(mark->since, ttl), etcd->now);
}

static struct hf_task *end_soon(struct hf_etcd *etcd, struct hf_task *task,
                                struct hf_etcd_mark *mark)
{
    if (!task) {
        task = hf_task_new(etcd, HF_TASK_END, "", false);
        if (task)
            task->endings =
                calloc(HF_ETCD_TOGETHER_MAX, sizeof(*task->endings));
        if (!task || !task->endings) {
            hf_task_free(task);
            return NULL;
        }
    }
    mark->is_ending = true;
    task->endings[task->ending_count++] =
        (struct hf_etcd_ending){mark->id, mark->changed};
    if (task->ending_count < HF_ETCD_TOGETHER_MAX)
        return task;
    hf_etcd_end_send(etcd, task);
    return NULL;
}

/* Another arbiter may have ended a lease of this handle, whose client is gone.
 * `revision`: of the answer that has shown all records. */
static void forget_ended(struct hf_etcd *etcd, uint64_t revision)
{
    const struct hf_etcd_lease *lease;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at))) {
        struct hf_time over =
            hf_time_add(lease->lapses, hf_span_ms(lease->ttl_ms));
        bool is_over = lease->is_unsure
                           ? hf_time_reached(over, etcd->now)
                           : lease->created && lease->created <= revision;

        if (!is_over || lease->flights || lease->is_moving ||
            hf_table_find(&etcd->marks, lease->id))
            continue;
        hf_etcd_lease_drop(etcd, lease->id);
        at = at ? at - 1 : 0;
    }
}

static void sweep_soon(struct hf_etcd *etcd)
{
    etcd->sweep_at =
        hf_time_min(etcd->sweep_at, hf_time_add(etcd->now, SWEEP_SOON));
}

/* After an answer that has shown every record that exists. */
static void judge_all(struct hf_etcd *etcd)
{
    struct hf_span gap = hf_time_since(etcd->now, etcd->scanned_at);
    struct hf_task *task = NULL;
    struct hf_etcd_mark *mark;
    size_t at = 0;

    etcd->ttl_least_ms = 0;
    while ((mark = hf_table_next(&etcd->marks, &at))) {
        if (mark->scan != etcd->scans && !mark->is_ending) {
            /* Its renewal was overdue, so it was probably not released but
             * ended. Whoever did that may not have got to revoke the backing
             * lease. */
            if (hf_time_since(etcd->now, mark->since).ns / 1000000 >
                mark->ttl_ms / 2)
                sweep_soon(etcd);
            free(hf_table_remove(&etcd->marks, mark->id));
            at = at ? at - 1 : 0;
            continue;
        }
        if (!etcd->ttl_least_ms || mark->ttl_ms < etcd->ttl_least_ms)
            etcd->ttl_least_ms = mark->ttl_ms;
        /* If this arbiter was cut off, so were the clients perhaps. */
        if (gap.ns / 1000000 > mark->ttl_ms / 2)
            mark->since = answered_at(etcd);
        if (!mark->is_ending && has_lapsed(etcd, mark))
            task = end_soon(etcd, task, mark);
    }
    if (task)
        hf_etcd_end_send(etcd, task);
    etcd->scanned_at = etcd->now;
}

void hf_etcd_scan_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = all_of(etcd, task, 1);

    etcd->is_scanning = false;
    if (answer) {
        const Hf__RangeResponse *range = answer->responses[0]->range;
        bool is_whole = true;

        for (size_t i = 0; i < range->n_kvs; i++)
            is_whole &= hf_etcd_mark(etcd, range->kvs[i]) != NULL;
        if (is_whole) {
            judge_all(etcd);
            forget_ended(etcd, task->revision);
        }
    }
    hf_task_free(task);
}

/* ---- sweeping ------------------------------------------------------------ */

void hf_etcd_sweep_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = all_of(etcd, task, 3);
    struct hf_table backings = {.rows = NULL};
    bool is_sound = true;

    etcd->is_sweeping = false;
    if (task->call.end != HF_RPC_ANSWERED || task->call.status != HF_RPC_OK)
        etcd->sweep_at =
            hf_time_min(etcd->sweep_at, hf_time_add(etcd->now, SWEEP_FIRST));
    for (size_t i = 0; answer && i < 3; i++) {
        const Hf__RangeResponse *range = answer->responses[i]->range;

        for (size_t j = 0; j < range->n_kvs && is_sound; j++) {
            const Hf__KeyValue *kv = range->kvs[j];
            uint64_t backing = (uint64_t)kv->lease;

            if (!backing || hf_table_find(&backings, backing))
                continue;
            if (i > 0)
                hf_etcd_revoke_send(etcd, backing << 16, NULL);
            is_sound = hf_table_add(&backings, backing, etcd);
        }
    }
    hf_table_clear(&backings);
    hf_task_free(task);
}

/* ---- compaction ---------------------------------------------------------- */

/* Nobody else compacts. Keep at least the changes of the last few minutes, and
 * what our own watches have not told yet. */
static void compact(struct hf_etcd *etcd)
{
    etcd->compact_now = etcd->compact_to;
    etcd->compact_to = etcd->revision;
    if (etcd->compact_now && !hf_etcd_watch_is_behind(etcd))
        (void)read_all(etcd, HF_TASK_READERS);
}

/* How far a bookmark lets us compact, at most `to`. Locks matter more than
 * their history, so it counts only while the database is small. */
static uint64_t spare(struct hf_etcd *etcd, const Hf__KeyValue *kv, uint64_t to)
{
    char text[24] = "";
    uint64_t after;

    if (kv->value.len && kv->value.len < sizeof(text))
        memcpy(text, kv->value.data, kv->value.len);
    after = strtoull(text, NULL, 10);
    if (!etcd->is_history_full) {
        after = after > HF_ETCD_LOOK_BACK ? after - HF_ETCD_LOOK_BACK : 0;
        return after < to ? after : to;
    }
    if (after < to)
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "etcd is half full or above --etcd-history, so compaction "
                 "does not wait for %.*s; "
                 "that audit trail may get a gap",
                 (int)kv->key.len, (const char *)kv->key.data);
    return to;
}

void hf_etcd_readers_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__TxnResponse *answer = all_of(etcd, task, 1);
    uint64_t to = answer ? etcd->compact_now : 0;
    Hf__CompactRequest message;

    for (size_t i = 0; answer && i < answer->responses[0]->range->n_kvs; i++)
        to = spare(etcd, answer->responses[0]->range->kvs[i], to);
    hf_task_free(task);
    if (!to)
        return;
    task =
        hf_task_new(etcd, HF_TASK_COMPACT, "/etcdserverpb.KV/Compact", false);
    if (!task)
        return;
    hf__compact_request__init(&message);
    message.revision = (int64_t)to;
    (void)hf_task_once(etcd, task, &message.base);
}

void hf_etcd_compact_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    /* Another arbiter may have been faster. Otherwise it works next time. */
    (void)etcd;
    hf_task_free(task);
}

/* ---- time ---------------------------------------------------------------- */

static struct hf_span scan_every(const struct hf_etcd *etcd)
{
    struct hf_span tenth = hf_span_ms(etcd->ttl_least_ms / 10);

    return !etcd->ttl_least_ms || tenth.ns > SCAN_EVERY.ns ? SCAN_EVERY : tenth;
}

struct hf_time hf_etcd_scan_tend(struct hf_etcd *etcd)
{
    struct hf_time next = hf_time_add(etcd->scan_sent_at, scan_every(etcd));

    if (!etcd->sweep_at.ns)
        etcd->sweep_at = hf_time_add(etcd->now, SWEEP_FIRST);
    if (!etcd->compact_every.ns)
        etcd->compact_every = COMPACT_EVERY;
    if (!etcd->compact_at.ns)
        etcd->compact_at = hf_time_add(etcd->now, etcd->compact_every);
    if (!etcd->is_scanning && hf_time_reached(next, etcd->now)) {
        etcd->scan_sent_at = etcd->now;
        etcd->scans++;
        etcd->is_scanning = read_all(etcd, HF_TASK_SCAN);
        next = hf_time_add(etcd->now, scan_every(etcd));
    }
    if (!etcd->is_sweeping && hf_time_reached(etcd->sweep_at, etcd->now)) {
        etcd->sweep_at = hf_time_add(etcd->now, SWEEP_EVERY);
        etcd->is_sweeping = read_all(etcd, HF_TASK_SWEEP);
    }
    if (hf_time_reached(etcd->compact_at, etcd->now)) {
        etcd->compact_at = hf_time_add(etcd->now, etcd->compact_every);
        compact(etcd);
    }
    if (etcd->is_scanning)
        next = HF_TIME_NEVER; /* the answer will wake us */
    return hf_time_min(next, hf_time_min(etcd->sweep_at, etcd->compact_at));
}
