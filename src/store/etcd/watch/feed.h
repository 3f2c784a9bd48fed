/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A feed is one watch of etcd, with the last changes that it has reported.
 * watch.c opens feeds and answers requests from them; feed.c keeps the changes.
 */
#ifndef HF_STORE_ETCD_FEED_H
#define HF_STORE_ETCD_FEED_H

#include "store/etcd/state.h"

/* A change, with its key and value behind it. */
struct hf_feed_change {
    struct hf_change of;
    bool lacks_record; /* a delete of which only the key is known so far */
    char bytes[];
};

struct hf_feed {
    struct hf_feed *next;
    int64_t id;     /* of the watch; 0: etcd does not know of it */
    uint64_t from;  /* it has all changes above this revision, */
    uint64_t told;  /* up to this one; */
    uint64_t heard; /* up to this one, some deletes may lack their records */
    struct hf_feed_change **changes;
    size_t room;
    /* How many changes: whole <= known <= complete <= count. */
    size_t whole;    /* are of revisions up to `told` */
    size_t known;    /* come before the first that lacks its record */
    size_t complete; /* are of revisions up to `heard` */
    size_t count;
    size_t asked;         /* need no further lookup */
    size_t forgotten;     /* came before changes[0] */
    unsigned int lookups; /* on the way */
    struct hf_table puts; /* the last one of each key, by its hash */

    struct hf_task_list waiting;
    struct hf_time used_at;
    bool is_catching_up;
    uint64_t reported_from; /* earlier reports of progress are not about it */
    /* A reader of the history needs the changes from this revision on; or 0. */
    uint64_t needed;
    bool is_paused; /* it is full of those, and nobody waits for more */
};

/* Copy the change. A delete need only have its key. False: no memory. */
bool hf_feed_add(struct hf_etcd *etcd, struct hf_feed *feed,
                 const struct hf_change *change);
/* Forget the `count` oldest changes, at most `whole`. */
void hf_feed_forget(struct hf_etcd *etcd, struct hf_feed *feed, size_t count);
/* The watch has ended. Drop what came after `told`, since it comes again. */
void hf_feed_rewind(struct hf_etcd *etcd, struct hf_feed *feed);
/* Ask etcd for records that deletes lack. The tasks have the kind LOOKUP, and
 * the id of the feed as `lease`. */
void hf_feed_look_up(struct hf_etcd *etcd, struct hf_feed *feed);
/* Take the answer of such a task. False: it has failed. Then `*compacted` is 0,
 * or the revision of a delete whose record etcd does not have any more. */
bool hf_feed_found(struct hf_etcd *etcd, struct hf_feed *feed,
                   struct hf_task *task, uint64_t *compacted);

#endif
