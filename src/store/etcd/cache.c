/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One watch tells this handle which keys are on leases, which leases exist, and
 * who is alive. All that only chooses what is tried, and when. etcd has lost
 * events in many ways, so transactions decide, and sweep.c reads everything
 * again.
 *
 * It is not one of the watches of watch.c, which ask for the former value of
 * each key. That costs etcd a read for each change.
 */
#include <string.h>

#include "base/siphash.h"
#include "store/etcd/state.h"

#define REOPEN_AFTER hf_span_ms(1000)

uint64_t hf_etcd_key_hash(const struct hf_etcd *etcd, struct hf_bytes key)
{
    return hf_siphash(etcd->hash_key, key.size ? key.data : "", key.size) | 1;
}

/* All keys that are equal up to "//" share an entry. The delete of one removes
 * it, and the next read brings it back. */
static uint64_t entry_of(const struct hf_etcd *etcd, struct hf_bytes key)
{
    const char *cut = key.size ? memmem(key.data, key.size, "//", 2) : NULL;

    if (cut)
        key.size = (size_t)(cut - key.data) + 2;
    return hf_etcd_key_hash(etcd, key);
}

bool hf_etcd_has_seen(const void *context, struct hf_bytes key)
{
    const struct hf_etcd *etcd = context;

    return etcd->sweep.fills_cache ||
           hf_table_find(&etcd->seen, entry_of(etcd, key));
}

void hf_etcd_cache_set(struct hf_etcd *etcd, struct hf_bytes key,
                       hf_lease_id id)
{
    struct hf_etcd_lease *lease;

    if (id) {
        (void)hf_table_add(&etcd->seen, entry_of(etcd, key),
                           (void *)(uintptr_t)id);
        return;
    }
    /* If it was deleted with etcdctl, nothing else tells its holder. */
    id = (uintptr_t)hf_table_remove(&etcd->seen, entry_of(etcd, key));
    lease = hf_etcd_lease_find(etcd, id);
    if (lease)
        lease->version = ++etcd->versions;
}

static void take_event(struct hf_etcd *etcd, const Hf__Event *event)
{
    const Hf__KeyValue *kv = event->kv;
    struct hf_record record;
    hf_lease_id id;

    if (!kv)
        return;
    hf_etcd_sample(etcd, kv);
    if (hf_etcd_record(etcd, kv, &record))
        hf_etcd_cache_set(etcd, record.key, record.lease);
    else if (!event->is_delete && !hf_etcd_lease_seen(etcd, kv))
        hf_etcd_beat_seen(etcd, kv);
    else if (event->is_delete && hf_etcd_id_of(etcd, kv, "lease/", &id))
        hf_etcd_lease_absent(etcd, id, (uint64_t)kv->mod_revision);
}

void hf_etcd_cache_reset(struct hf_etcd *etcd)
{
    if (etcd->cache_stream)
        hf_grpc_cancel(etcd->grpc, &etcd->cache_stream->call);
    hf_task_free(etcd->cache_stream);
    etcd->cache_stream = NULL;
    hf_table_clear(&etcd->seen);
    hf_etcd_sweep_abort(etcd);
    etcd->sweep.fills_cache = true;
}

void hf_etcd_cache_answer(struct hf_etcd *etcd, struct hf_task *task)
{
    const Hf__WatchResponse *answer;
    bool is_over = task->call.end != HF_RPC_OPEN;

    while ((answer = hf_etcd_unpack(
                &task->call, &hf__watch_response__descriptor, &task->memory))) {
        if (answer->created && !answer->canceled) {
            /* Read what has happened before. */
            hf_etcd_sweep_abort(etcd);
            etcd->sweep.fills_cache = true;
            etcd->sweep.keys_at = etcd->now;
        }
        is_over |= answer->canceled;
        for (size_t i = 0; i < answer->n_events; i++)
            take_event(etcd, answer->events[i]);
        hf_etcd_free(&task->memory);
    }
    if (is_over)
        hf_etcd_cache_reset(etcd);
}

struct hf_time hf_etcd_cache_tend(struct hf_etcd *etcd)
{
    Hf__WatchRequest message = HF__WATCH_REQUEST__INIT;
    Hf__WatchCreate create = HF__WATCH_CREATE__INIT;
    struct hf_build build;

    if (etcd->cache_stream)
        return HF_TIME_NEVER;
    if (!hf_time_reached(etcd->cache_at, etcd->now))
        return etcd->cache_at;
    etcd->cache_at = hf_time_add(etcd->now, REOPEN_AFTER);
    if (!hf_build_begin(etcd, &build, 2 * HF_BUILD_OP))
        return etcd->cache_at;
    create.key = hf_build_key(&build, "", (struct hf_bytes){0});
    create.range_end = hf_build_end(&build, create.key);
    message.is_case = HF__WATCH_REQUEST__IS_CREATE;
    message.create = &create;
    etcd->cache_stream =
        hf_task_new(etcd, HF_TASK_CACHE, "/etcdserverpb.Watch/Watch", true);
    if (etcd->cache_stream) {
        (void)hf_etcd_pack(&etcd->cache_stream->call, &message.base);
        hf_task_send(etcd, etcd->cache_stream);
    }
    return etcd->cache_at;
}
