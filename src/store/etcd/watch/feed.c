/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A feed is one watch on etcd with a buffer of its latest changes. This file
 * keeps the buffer; see feed.h. store.h requires a delete to be reported with
 * the record (key, value and revisions) that it removed. etcd can send that
 * record (prev_kv), but it then reads the former value for every change of
 * every key. So the record is taken from the last put of the key, if the feed
 * still has that put. Otherwise the record is read from etcd, at the revision
 * before the delete. Such a read is called a lookup.
 */
#include "store/etcd/watch/feed.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "store/check.h"
#include "store/etcd/pb.h"
#include "store/etcd/task.h"
#include "store/etcd/txn/txn_read.h"
#include "store/etcd/watch/cache.h"

enum { LOOKUPS_MAX = 4 };

/*
 * Allocate a copy of the change with its key and value. Returns NULL if memory
 * ran out.
 */
static struct hf_feed_change *copy_of(const struct hf_change *change)
{
    const struct hf_record *record = &change->record;
    struct hf_feed_change *copy =
        malloc(sizeof(*copy) + record->key.size + record->value.size);

    if (!copy)
        return NULL;
    copy->of = *change;
    copy->lacks_record = false;
    memcpy(copy->bytes, record->key.data, record->key.size);
    if (record->value.size)
        memcpy(copy->bytes + record->key.size, record->value.data,
               record->value.size);
    copy->of.record.key.data = copy->bytes;
    copy->of.record.value.data = copy->bytes + record->key.size;
    return copy;
}

bool hf_feed_add(struct hf_etcd *etcd, struct hf_feed *feed,
                 const struct hf_change *change)
{
    uint64_t hash = hf_etcd_key_hash(etcd, change->record.key);
    const struct hf_feed_change *put = hf_table_remove(&feed->puts, hash);
    bool is_known = !change->is_delete;
    struct hf_change full = *change;
    struct hf_feed_change *copy;

    if (!is_known && change->revision <= feed->from)
        return true; /* No request can ask for a delete that is this old. */
    if (!is_known && put &&
        hf_bytes_compare(put->of.record.key, change->record.key) == 0) {
        full.record = put->of.record;
        is_known = true;
    }
    if (!HF_ARRAY_RESERVE(feed->changes, feed->count, feed->room))
        return false;
    copy = copy_of(&full);
    if (!copy)
        return false;
    copy->lacks_record = !is_known;
    feed->changes[feed->count++] = copy;
    if (!change->is_delete)
        /* If this fails, a later delete of the key gets its record by a
         * lookup. */
        (void)hf_table_add(&feed->puts, hash, copy);
    return true;
}

static void free_change(struct hf_etcd *etcd, struct hf_feed *feed,
                        struct hf_feed_change *change)
{
    uint64_t hash = hf_etcd_key_hash(etcd, change->of.record.key);

    if (hf_table_find(&feed->puts, hash) == change)
        (void)hf_table_remove(&feed->puts, hash);
    free(change);
}

void hf_feed_forget(struct hf_etcd *etcd, struct hf_feed *feed, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free_change(etcd, feed, feed->changes[i]);
    feed->forgotten += count;
    feed->ready_count -= count;
    feed->known -= count;
    feed->complete -= count;
    feed->count -= count;
    feed->asked = feed->asked > count ? feed->asked - count : 0;
    if (feed->count)
        memmove(feed->changes, feed->changes + count,
                feed->count * sizeof(struct hf_feed_change *));
}

void hf_feed_rewind(struct hf_etcd *etcd, struct hf_feed *feed)
{
    while (feed->count > feed->ready_count)
        free_change(etcd, feed, feed->changes[--feed->count]);
    feed->known = feed->complete = feed->asked = feed->ready_count;
    feed->received_up_to = feed->ready_up_to;
    /* Each lookup carries the id of its feed, by which watch.c finds the feed
     * when the answer arrives. So after the id is cleared, the answers to the
     * lookups in flight are ignored. */
    feed->id = 0;
    feed->lookups = 0;
}

/* ---- lookups ------------------------------------------------------------- */

/*
 * Return the index of the first change from `at` on that lacks its record, or
 * feed->complete if there is none.
 */
static size_t next_lacking(const struct hf_feed *feed, size_t at)
{
    while (at < feed->complete && !feed->changes[at]->lacks_record)
        at++;
    return at;
}

static void send_lookup(struct hf_etcd *etcd, struct hf_feed *feed,
                        struct hf_task *task)
{
    size_t each = HF_BUILD_OP + strlen(etcd->prefix);
    size_t size = 0, count = 0;
    struct hf_build build;
    Hf__TxnRequest *txn = NULL;

    task->is_reading = true;
    task->lease = (uint64_t)feed->id;
    task->index = feed->forgotten + feed->asked;
    for (size_t at = feed->asked;
         at < feed->complete && count < HF_ETCD_PAGE_OPS_MAX;
         at = next_lacking(feed, at + 1), count++)
        size += each + feed->changes[at]->of.record.key.size;
    if (hf_build_begin(etcd, &build, each + size))
        txn = hf_build_txn(&build, 0, count, 0);
    for (; count; count--, feed->asked = next_lacking(feed, feed->asked + 1)) {
        const struct hf_change *change = &feed->changes[feed->asked]->of;
        Hf__Op *op;

        if (!txn)
            continue;
        op = hf_build_range(&build,
                            hf_build_key(&build, "kv/", change->record.key));
        op->range->revision = (int64_t)change->revision - 1;
        /* The read need not be linearizable. It goes to the member that has
         * reported the delete, so that member has the revision before the
         * delete too. */
        op->range->serializable = true;
        txn->success[txn->n_success++] = op;
        task->branch_count++;
    }
    feed->lookups++;
    hf_task_send_txn(etcd, task, txn);
}

void hf_feed_look_up(struct hf_etcd *etcd, struct hf_feed *feed)
{
    bool are_renewals_slow = !hf_time_reached(etcd->slow_until, etcd->now);

    while (feed->lookups < (are_renewals_slow ? 1 : LOOKUPS_MAX)) {
        struct hf_task *task;

        feed->asked = next_lacking(feed, feed->asked);
        task = feed->asked < feed->complete
                   ? hf_task_new(etcd, HF_TASK_LOOKUP, "")
                   : NULL;
        if (!task)
            return;
        send_lookup(etcd, feed, task);
    }
}

bool hf_feed_lookup_answer(struct hf_etcd *etcd, struct hf_feed *feed,
                           struct hf_task *task, uint64_t *compacted)
{
    size_t at = task->index - feed->forgotten;
    const Hf__TxnResponse *answer = NULL;

    feed->lookups--;
    *compacted = 0;
    if (task->call.end == HF_RPC_ANSWERED && task->call.status == HF_RPC_OK)
        answer = hf_etcd_unpack(&task->call, &hf__txn_response__descriptor,
                                &task->memory);
    else if (strstr(task->call.why, "has been compacted"))
        *compacted = feed->changes[at]->of.revision;
    for (size_t i = 0; answer && i < task->branch_count;
         i++, at = next_lacking(feed, at + 1)) {
        const Hf__RangeResponse *range = hf_etcd_range_at(answer, i);
        struct hf_change change = feed->changes[at]->of;
        struct hf_feed_change *copy;

        if (!range || !range->n_kvs ||
            !hf_etcd_record(etcd, range->kvs[0], &change.record)) {
            *compacted = change.revision;
            return false;
        }
        copy = copy_of(&change);
        if (!copy)
            return false;
        free(feed->changes[at]);
        feed->changes[at] = copy;
    }
    return answer != NULL;
}
