/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lock service connects the core, which has the locking logic but does no
 * I/O (core/core.h), to a store: it passes the core's requests to the store,
 * and the store's answers back. lockrun runs one service on a local SQLite
 * database, an arbiter runs one for each etcd cluster, and the simulator runs
 * many.
 *
 * Use a service from one thread; it never calls back. Submit requests, wait for
 * hf_service_fd or hf_service_wake_at, and then call hf_service_next until it
 * returns NULL. `now` and `wall` are the current steady and wall-clock time.
 */
#ifndef HF_SERVICE_SERVICE_H
#define HF_SERVICE_SERVICE_H

#include "api/request.h"
#include "core/core.h"
#include "store/store.h"

struct hf_service;

/*
 * Create a service. It takes ownership of `store`, and `classes` must outlive
 * it. Returns NULL if out of memory; the caller then still owns the store.
 */
struct hf_service *hf_service_new(struct hf_store *store,
                                  const struct hf_core_classes *classes,
                                  const struct hf_core_options *options);

/*
 * Start a request, which must stay valid until hf_service_next returns it or it
 * is cancelled. This cannot fail; errors are in the request's answer.
 */
void hf_service_submit(struct hf_service *service, struct hf_request *request,
                       struct hf_time now, struct hf_wall wall);

/*
 * Cancel a request. The service no longer uses it afterwards; see hf_core_step
 * for what happens to a grant in progress.
 */
void hf_service_cancel(struct hf_service *service, struct hf_request *request,
                       struct hf_time now, struct hf_wall wall);

/*
 * Return the next answered request, or NULL. If none is ready, first process
 * the store's answers and the core's timers.
 */
struct hf_request *hf_service_next(struct hf_service *service,
                                   struct hf_time now, struct hf_wall wall);

/*
 * Return a text that lists the core's decisions since the last call; see
 * hf_core_trace.
 */
const char *hf_service_trace(struct hf_service *service);

/*
 * Return whether the request's session id was issued to its sender; see
 * hf_core_has_session.
 */
bool hf_service_has_session(const struct hf_service *service,
                            const struct hf_request *request);

/* Return the core, for the functions of core/core.h that only read it. */
const struct hf_core *hf_service_core(const struct hf_service *service);

/* Return the policy barrier that the core has last read from the store. The
 * barrier is a notice that "lockctl policy apply" has changed some lock
 * classes, or is about to; see core/epoch/policy_barrier.h. */
struct hf_policy_barrier hf_service_barrier(const struct hf_service *service);

/*
 * Send the caller's own request directly to the store, bypassing the core. Only
 * one such request may be outstanding. Its answer is filled in during a call of
 * hf_service_next, and hf_service_has_direct returns true until then.
 */
void hf_service_submit_direct(struct hf_service *service,
                              struct hf_store_request *request,
                              struct hf_time now);
bool hf_service_has_direct(const struct hf_service *service);

/*
 * Return a descriptor that becomes readable when hf_service_next has work, or
 * -1.
 */
int hf_service_fd(const struct hf_service *service);

/*
 * Return when to call hf_service_next even if the descriptor is not readable.
 */
struct hf_time hf_service_wake_at(const struct hf_service *service);

/* Return the store, which the service still owns. */
struct hf_store *hf_service_store(struct hf_service *service);

/*
 * Close the store and free the service, which may be NULL. Open requests get no
 * answer.
 */
void hf_service_close(struct hf_service *service);

/*
 * A faster hf_service_close for a process that is about to exit. It may leave
 * memory and descriptors to the kernel.
 */
void hf_service_end(struct hf_service *service);

#endif
