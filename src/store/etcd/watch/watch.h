/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers WATCH requests from one gRPC watch stream to etcd. Only for
 * src/store/etcd.
 */
#ifndef HF_STORE_ETCD_WATCH_WATCH_H
#define HF_STORE_ETCD_WATCH_WATCH_H

#include "store/etcd/task.h"

/* To tell whether a key was deleted because its lease ended, we must have seen
 * the earlier deletion of the lease record. So a watch that reads the history
 * begins up to this many revisions early. */
enum { HF_ETCD_LOOK_BACK = 1000 };

/*
 * Answer a WATCH request, or keep its task until there is a change to report.
 */
void hf_etcd_watch_add(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Handle new messages on the watch stream. If the stream has ended, this frees
 * its task.
 */
void hf_etcd_watch_answer(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Handle etcd's answer to a read of the former values of deleted keys (see
 * feed.h), and free the task.
 */
void hf_etcd_lookup_answer(struct hf_etcd *etcd, struct hf_task *task);
/*
 * Reopen the stream and its watches if they have ended, and close idle watches.
 * Returns when to call this function again.
 */
struct hf_time hf_etcd_watch_tick(struct hf_etcd *etcd);
/*
 * Returns whether there are watches that receive nothing at the moment, because
 * the stream is not open.
 */
bool hf_etcd_watch_is_behind(const struct hf_etcd *etcd);
/*
 * Return the revision up to which all watches have come, or UINT64_MAX if there
 * is none.
 */
uint64_t hf_etcd_watch_slowest(const struct hf_etcd *etcd);
/*
 * End all WATCH requests as REFUSED (COMPACTED). Call this when the store may
 * have lost data, because the changes that were reported may no longer be true.
 */
void hf_etcd_watch_refuse_all(struct hf_etcd *etcd);
/*
 * Free all watches, their buffered changes and their waiting requests. Called
 * when the store is closed.
 */
void hf_etcd_watch_free(struct hf_etcd *etcd);

#endif
