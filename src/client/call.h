/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Blocking calls: send one request outside of a session, and wait for its
 * answer. This is for tools that have nothing else to do meanwhile. No session
 * may be using the same transport.
 */
#ifndef HF_CLIENT_CALL_H
#define HF_CLIENT_CALL_H

#include <stdbool.h>

#include "base/err.h"
#include "base/sys.h"
#include "client/transport.h"

/* The page size for the second and later pages of a LIST. It is small because
 * an arbiter decodes a whole page in one step, during which renewals wait. */
enum { HF_CALL_FURTHER_PAGE = 200 };

/*
 * Submit the request and wait for its answer. The caller clears the request
 * afterwards, even after an error. Only the answer FAILED counts as an error;
 * the caller must check for the other answers. Errors: the error in the answer,
 * or UNAVAILABLE if no answer came within 30 s. `error` may be NULL.
 *
 * For a LIST with `all` set, and for a SHOW without a limit, this fetches all
 * pages and merges them.
 */
enum hf_err hf_call(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *request, struct hf_error *error);

/* A caller's own way to sleep during a call, so that it can handle signals. */
struct hf_call_sleeper {
    /* Sleep until `fd` is readable or the time `at` has come, or for a shorter
     * time. Return false to cancel the call, which then fails with UNAVAILABLE.
     */
    bool (*sleep)(void *context, int fd, struct hf_time at);
    void *context;
};
/* Like hf_call, but sleep through `sleeper` unless it is NULL. */
enum hf_err hf_call_with(struct hf_sys *sys, struct hf_transport *transport,
                         const struct hf_call_sleeper *sleeper,
                         struct hf_request *request, struct hf_error *error);

/* Submit a request without waiting. Use this and the next two functions instead
 * of hf_call for a request that may take longer than 30 s. */
void hf_call_begin(struct hf_sys *sys, struct hf_transport *transport,
                   struct hf_request *request);
/* Wait for the answer to the request. Returns false if there is none by
 * `until`; the request is then still in progress. */
bool hf_call_wait(struct hf_sys *sys, struct hf_transport *transport,
                  const struct hf_request *request, struct hf_time until);
/* Cancel a request that has not been answered. */
void hf_call_cancel(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *request);

/* Return the maximum number of events that a WATCH on this transport should ask
 * for in one answer (the request's member `most`), or 0 for no limit. An
 * arbiter needs a limit, because the size of its answers is bounded. */
uint32_t hf_call_page_size(const struct hf_transport *transport);
/* Update `after` and `skip` in an answered WATCH, so that submitting it again
 * returns the events that follow. */
void hf_call_next_page(struct hf_request *watch);

#endif
