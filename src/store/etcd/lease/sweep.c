/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sweep is a periodic scan of etcd; see sweep.h. It reads all lease records
 * about once a minute, in case the watch has missed a change. Less often it
 * also reads all keys. If a key is on a backing lease that has no lease record,
 * the sweep revokes that backing lease. Such keys remain if a revocation fails,
 * or if an arbiter dies while it is ending a lease.
 *
 * Each page is read at the newest revision, because an older one might be
 * compacted before a slow sweep is over. So the sweep can miss the record of a
 * lease that was created after the first page, and still find its keys. It
 * therefore revokes nothing because of a key that was written after that page.
 *
 * A page is the batch of keys that one call reads.
 */
#include "store/etcd/lease/sweep.h"

#include <string.h>

#include "store/etcd/lease/lease.h"
#include "store/etcd/lease/renew.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/pb.h"
#include "store/etcd/state.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/cache.h"
#include "store/etcd/watch/sample.h"

enum {
    PAGE = 500,
    /* The pause after a page, as a multiple of the time that the page took. The
     * pause is at most a second. */
    PAUSE = 9,
    /* The pause before the keys are read again, as a multiple of the time that
     * the whole sweep took. */
    KEYS_PAUSE = 20
};

#define SWEEP_EVERY hf_duration_ms(60000)
#define SWEEP_SOON hf_duration_ms(1000)

void hf_etcd_sweep_soon(struct hf_etcd *etcd)
{
    etcd->sweep.keys_at =
        hf_time_min(etcd->sweep.keys_at, hf_time_add(etcd->now, SWEEP_SOON));
}

static void stop_sweep(struct hf_etcd_sweep *sweep)
{
    sweep->step = HF_SWEEP_IDLE;
    sweep->task = NULL; /* the answer to a page in flight is ignored */
    hf_table_clear(&sweep->backings);
    hf_table_clear(&sweep->changed);
    hf_table_clear(&sweep->ended);
}

void hf_etcd_sweep_abort(struct hf_etcd *etcd)
{
    struct hf_task *task;

    if (etcd->sweep.step != HF_SWEEP_IDLE)
        hf_etcd_sweep_soon(etcd);
    stop_sweep(&etcd->sweep);
    while ((task = hf_task_take(&etcd->sweep.served)))
        hf_task_retry(etcd, task);
}

static void begin_sweep(struct hf_etcd *etcd)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    struct hf_task *task;

    sweep->step = HF_SWEEP_LEASES;
    sweep->number++;
    sweep->revision = sweep->after_size = 0;
    sweep->began = sweep->page_at = etcd->now;
    sweep->leases_at = hf_time_add(etcd->now, SWEEP_EVERY);
    sweep->reads_keys = hf_time_reached(sweep->keys_at, etcd->now);
    if (sweep->reads_keys)
        sweep->keys_at = HF_TIME_NEVER;
    while ((task = hf_task_take(&sweep->waiting)))
        hf_task_append(&sweep->served, task);
}

static const char *area_of(const struct hf_etcd_sweep *sweep)
{
    return sweep->step == HF_SWEEP_LEASES ? "lease/" : "kv/";
}

static void read_page(struct hf_etcd *etcd)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    struct hf_build build;
    Hf__TxnRequest *txn = hf_build_guarded(etcd, &build, 1);
    Hf__RangeRequest *range;

    sweep->task = txn ? hf_task_new(etcd, HF_TASK_SWEEP, "") : NULL;
    if (!sweep->task) {
        hf_etcd_sweep_abort(etcd);
        return;
    }
    /* Do not set keys_only. etcd 3.7 would then answer from its index, which
     * does not have the leases of the keys. */
    txn->success[txn->n_success++] = hf_build_area(&build, area_of(sweep));
    range = txn->success[0]->range;
    range->key =
        hf_build_key(&build, area_of(sweep),
                     (struct hf_bytes){sweep->after, sweep->after_size});
    /* Including the terminating NUL gives the next possible key, so the page
     * starts after the last key that was read. */
    range->key.len++;
    range->limit = PAGE;
    sweep->task->narrowed = !sweep->is_wide && hf_etcd_narrow(etcd, range);
    hf_task_send_txn(etcd, sweep->task, txn);
}

struct hf_time hf_etcd_sweep_tick(struct hf_etcd *etcd)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    struct hf_time at = hf_time_min(sweep->leases_at, sweep->keys_at);

    if (sweep->waiting.first && sweep->step == HF_SWEEP_KEYS)
        hf_etcd_sweep_abort(etcd);
    if (sweep->step == HF_SWEEP_IDLE) {
        if (!sweep->waiting.first && !hf_time_reached(at, etcd->now))
            return at;
        begin_sweep(etcd);
    }
    if (!sweep->task && (sweep->waiting.first || sweep->served.first ||
                         hf_time_reached(sweep->page_at, etcd->now)))
        read_page(etcd);
    return sweep->task ? HF_TIME_NEVER : sweep->page_at;
}

/* ---- answers ------------------------------------------------------------- */

/*
 * Return whether the key's lease has ended, and the sweep has yet to revoke it.
 * A key that is no newer than the first page has existed all the time while the
 * lease records were read, so the record of a valid lease would have been
 * found.
 */
static bool is_left_behind(const struct hf_etcd_sweep *sweep,
                           const Hf__KeyValue *kv)
{
    return (uint64_t)kv->mod_revision <= sweep->revision &&
           !hf_table_find(&sweep->backings, (uint64_t)kv->lease);
}

/*
 * Process one lease record or key that the sweep has read. Returns false if
 * memory ran out.
 */
static bool take_record(struct hf_etcd *etcd, const Hf__KeyValue *kv)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    uint64_t backing = (uint64_t)kv->lease;
    struct hf_record record;
    bool is_record = hf_etcd_record(etcd, kv, &record);

    hf_etcd_sample(etcd, kv);
    if (!backing)
        return true;
    if (is_record)
        (void)hf_table_remove(&sweep->ended, record.lease);
    if (sweep->step == HF_SWEEP_LEASES) {
        struct hf_etcd_lease *lease = hf_etcd_lease_seen(etcd, kv);

        if (lease)
            lease->sweep = sweep->number;
    } else if (is_left_behind(sweep, kv)) {
        hf_etcd_revoke_send(etcd, is_record ? record.lease : backing << 16,
                            NULL);
    } else if (sweep->fills_cache && is_record) {
        hf_etcd_cache_fill(etcd, &record);
    }
    return !sweep->reads_keys || hf_table_add(&sweep->backings, backing, etcd);
}

static void finish_leases(struct hf_etcd *etcd)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    const struct hf_etcd_lease *lease;
    struct hf_task *task;
    size_t at = 0;

    while ((lease = hf_table_next(&etcd->leases, &at))) {
        size_t count = etcd->leases.count;

        if (lease->changed && lease->sweep != sweep->number)
            hf_etcd_lease_absent(etcd, lease->id, sweep->revision);
        at -= count - etcd->leases.count;
    }
    while ((task = hf_task_take(&sweep->served)))
        hf_etcd_show_all(etcd, task);
    sweep->keeps_alive = false;
    sweep->step = HF_SWEEP_KEYS;
    sweep->after_size = 0;
    if (sweep->reads_keys)
        hf_etcd_cache_find_ended(etcd, &sweep->ended);
    else
        stop_sweep(sweep);
}

static struct hf_time pause_until(const struct hf_etcd *etcd,
                                  struct hf_time began, int64_t factor)
{
    return hf_time_add(
        etcd->now,
        (struct hf_duration){factor * hf_time_since(etcd->now, began).ns});
}

static void finish_keys(struct hf_etcd *etcd)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    struct hf_time at = pause_until(etcd, sweep->began, KEYS_PAUSE);

    sweep->keys_at = hf_time_min(
        sweep->keys_at, at.ns > sweep->leases_at.ns ? at : sweep->leases_at);
    sweep->fills_cache = false;
    hf_etcd_cache_drop_counts(etcd, &sweep->ended);
    stop_sweep(sweep);
}

static bool take_page(struct hf_etcd *etcd, const Hf__RangeResponse *page)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;
    size_t skip = strlen(etcd->prefix) + strlen(area_of(sweep));

    for (size_t i = 0; i < page->n_kvs; i++) {
        if (!take_record(etcd, page->kvs[i]))
            return false;
    }
    if (sweep->step == HF_SWEEP_LEASES && sweep->keeps_alive)
        hf_etcd_keep_alive(etcd, page);
    if (page->n_kvs == PAGE) {
        ProtobufCBinaryData last = page->kvs[PAGE - 1]->key;

        if (last.len - skip > sizeof(sweep->after))
            return false;
        sweep->after_size = last.len - skip;
        memcpy(sweep->after, last.data + skip, sweep->after_size);
    } else if (sweep->step == HF_SWEEP_LEASES) {
        finish_leases(etcd);
    } else {
        finish_keys(etcd);
    }
    return true;
}

void hf_etcd_sweep_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    struct hf_etcd_sweep *sweep = &etcd->sweep;

    if (task == sweep->task) {
        const Hf__TxnResponse *answer = hf_task_guarded_answer(etcd, task);
        const Hf__RangeResponse *page =
            answer ? hf_etcd_range_at(answer, 0) : NULL;

        sweep->task = NULL;
        sweep->page_at = hf_time_min(pause_until(etcd, task->since, PAUSE),
                                     hf_time_add(etcd->now, SWEEP_SOON));
        if (!sweep->revision)
            sweep->revision = task->revision;
        sweep->is_wide = page && task->narrowed && page->n_kvs < PAGE;
        if (!page || (!sweep->is_wide && !take_page(etcd, page)))
            hf_etcd_sweep_abort(etcd);
    }
    hf_task_free(task);
}
