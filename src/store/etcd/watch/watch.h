/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the requests of the kind WATCH, from one stream of etcd. Only for
 * src/store/etcd. */
#ifndef HF_STORE_ETCD_WATCH_WATCH_H
#define HF_STORE_ETCD_WATCH_WATCH_H

#include "store/etcd/task.h"

/* Answer a WATCH, or keep it until there is something to tell. */
void hf_etcd_watch_add(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_watch_answer(struct hf_etcd *etcd, struct hf_task *task);
void hf_etcd_lookup_answer(struct hf_etcd *etcd, struct hf_task *task);
/* Open the stream again, on a new connection, and end idle watches. */
struct hf_time hf_etcd_watch_tend(struct hf_etcd *etcd);
/* Are there watches that etcd does not tell anything at the moment? */
bool hf_etcd_watch_is_behind(const struct hf_etcd *etcd);
/* The store has lost data: what watches were told may not be true. */
void hf_etcd_watch_refuse_all(struct hf_etcd *etcd);
void hf_etcd_watch_free(struct hf_etcd *etcd);

#endif
