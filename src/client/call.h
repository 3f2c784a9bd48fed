/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One request outside of a session, and the wait for its answer. For tools that
 * have nothing else to do meanwhile, on a transport that no session uses.
 */
#ifndef HF_CLIENT_CALL_H
#define HF_CLIENT_CALL_H

#include <stdbool.h>

#include "base/err.h"
#include "base/sys.h"
#include "client/transport.h"

/* The limit for the later pages of a LIST. An arbiter decodes a page in one
 * turn, while renewals wait. */
enum { HF_CALL_FURTHER_PAGE = 200 };

/*
 * Submits the request and waits for its answer, which the caller clears, also
 * after an error. Only the answer FAILED is an error; the caller checks the
 * others. Errors: that of the answer, or UNAVAILABLE if there was none within
 * 30 s. `error` may be NULL. A LIST with `all`, and a SHOW without a limit, get
 * all their pages.
 */
enum hf_err hf_call(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *request, struct hf_error *error);

/* The parts of hf_call, for requests that may take longer. */
void hf_call_begin(struct hf_sys *sys, struct hf_transport *transport,
                   struct hf_request *request);
/* False: there is no answer by `until`. */
bool hf_call_wait(struct hf_sys *sys, struct hf_transport *transport,
                  const struct hf_request *request, struct hf_time until);
void hf_call_cancel(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *request);

/* `most` for a WATCH: an arbiter cannot send answers of any size. */
uint32_t hf_call_page_size(const struct hf_transport *transport);
/* Set `after` and `skip` of an answered WATCH to go on behind its answer. */
void hf_call_next_page(struct hf_request *watch);

#endif
