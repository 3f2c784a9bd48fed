/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lock service: the core running on a store. lockrun has one on the
 * embedded store, an arbiter serves one, and the simulator runs many.
 * Single-threaded, no callbacks; the functions are like those of a store.
 */
#ifndef HF_SERVICE_SERVICE_H
#define HF_SERVICE_SERVICE_H

#include "api/request.h"
#include "core/core.h"
#include "store/store.h"

struct hf_service;

/*
 * The service takes over the store and closes it; `classes` must outlive the
 * service. Returns NULL if out of memory; the caller then still owns the store.
 */
struct hf_service *hf_service_new(struct hf_store *store,
                                  const struct hf_core_classes *classes,
                                  const struct hf_core_options *options);
/* Always accepts the request; errors are in its answer. */
void hf_service_submit(struct hf_service *service, struct hf_request *request,
                       struct hf_time now, struct hf_wall wall);
/* The service no longer uses the request, and releases what it had acquired. */
void hf_service_cancel(struct hf_service *service, struct hf_request *request,
                       struct hf_time now, struct hf_wall wall);
/* Run the store and the core; return an answered request, or NULL. */
struct hf_request *hf_service_next(struct hf_service *service,
                                   struct hf_time now, struct hf_wall wall);
/* What was decided since the last call, and why; see hf_core_trace. */
const char *hf_service_trace(struct hf_service *service);
/* See hf_core_has_session. */
bool hf_service_has_session(const struct hf_service *service,
                            const struct hf_request *request);
/* See hf_core_stamp. */
struct hf_stamp hf_service_stamp(const struct hf_service *service);
/* Submit a store request of the caller's own, one at a time. It is answered
 * within hf_service_next; hf_service_has_aside is true until then. */
void hf_service_aside(struct hf_service *service,
                      struct hf_store_request *request, struct hf_time now);
bool hf_service_has_aside(const struct hf_service *service);
int hf_service_fd(const struct hf_service *service);
struct hf_time hf_service_wake_at(const struct hf_service *service);
struct hf_store *hf_service_store(struct hf_service *service);
void hf_service_close(struct hf_service *service);
/* Like close, for a process that is about to exit; see the store's `end`. */
void hf_service_end(struct hf_service *service);

#endif
