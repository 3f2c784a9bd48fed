/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A feed is one watch on etcd together with a buffer of the latest changes that
 * the watch has reported. watch.c opens feeds and answers WATCH requests from
 * them. This module keeps the changes. etcd reports only the key of a delete,
 * so this module also finds the record (value and revisions) that was deleted.
 * If necessary it reads the record from etcd at an earlier revision, which is
 * called a lookup.
 */
#ifndef HF_STORE_ETCD_FEED_H
#define HF_STORE_ETCD_FEED_H

#include "store/etcd/state.h"

/* A buffered change. `bytes` holds its key, followed by its value. */
struct hf_feed_change {
    struct hf_change of;
    /* This is a delete, and the deleted record has not been read yet. */
    bool lacks_record;
    char bytes[];
};

struct hf_feed {
    struct hf_feed *next;
    int64_t id; /* the id of etcd's watch, or 0 if none is open */
    /* The feed has all changes above the revision `from` and up to the revision
     * `ready_up_to`, so it can answer requests for those. */
    uint64_t from;
    uint64_t ready_up_to;
    /* All changes up to this revision have arrived, but some deletes may still
     * lack their records. */
    uint64_t received_up_to;
    struct hf_feed_change **changes;
    size_t room;
    /* The next four members are counts from the start of `changes`, with
     * ready_count <= known <= complete <= count. */
    size_t ready_count; /* the changes up to the revision `ready_up_to` */
    size_t known;       /* the changes before the first that lacks its record */
    size_t complete;    /* the changes up to the revision `received_up_to` */
    size_t count;
    size_t asked;         /* the next lookup begins at or after this index */
    size_t forgotten;     /* how many changes were dropped before changes[0] */
    unsigned int lookups; /* lookups in flight */
    /* The last buffered put of each key, by the hash of the key. */
    struct hf_table puts;

    struct hf_task_list waiting;
    struct hf_time used_at;
    bool is_catching_up;
    /* Progress notifications below this revision are ignored, because they may
     * have been sent before the watch existed. */
    uint64_t reported_from;
    /* If a client is reading old changes with a series of WATCH requests that
     * have `until` set, the first revision that this client still needs. 0 if
     * there is no such client. */
    uint64_t needed;
    /* The watch was cancelled because the buffer is full of changes that are
     * still needed, and no request waits for newer ones. */
    bool is_paused;
};

/*
 * Append a copy of the change to the feed. A delete needs only its key and its
 * revision. Returns false if memory ran out.
 */
bool hf_feed_add(struct hf_etcd *etcd, struct hf_feed *feed,
                 const struct hf_change *change);
/*
 * Drop the `count` oldest changes. `count` must not exceed feed->ready_count.
 */
void hf_feed_forget(struct hf_etcd *etcd, struct hf_feed *feed, size_t count);
/*
 * Reset the feed after its watch has ended. The changes after `ready_up_to` are
 * dropped, because the next watch reports them again.
 */
void hf_feed_rewind(struct hf_etcd *etcd, struct hf_feed *feed);
/*
 * Send reads for the records that deletes still lack. Their tasks have the kind
 * HF_TASK_LOOKUP, and carry the id of the feed in their member `lease`.
 */
void hf_feed_look_up(struct hf_etcd *etcd, struct hf_feed *feed);
/*
 * Store the records from the answer to an HF_TASK_LOOKUP. Returns false if the
 * lookup has failed. `*compacted` is then the revision of a delete whose record
 * etcd no longer has, or 0 after any other failure.
 */
bool hf_feed_lookup_answer(struct hf_etcd *etcd, struct hf_feed *feed,
                           struct hf_task *task, uint64_t *compacted);

#endif
