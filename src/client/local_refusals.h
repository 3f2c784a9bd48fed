/* SPDX-License-Identifier: Apache-2.0 */
/*
 * PATH.refused: the count of refused tries (api/refusals.h) beside an embedded
 * store. It is never synced, and may be deleted at any time. Only for a
 * transport with `is_file`; an arbiter counts by itself.
 */
#ifndef HF_CLIENT_LOCAL_REFUSALS_H
#define HF_CLIENT_LOCAL_REFUSALS_H

#include "client/transport.h"

/* Count a refusal, if that is possible. Waits 100 ms at most for other writers.
 */
void hf_local_refusals_add(struct hf_transport *transport, const char *key);
/* Answer a LIST with `refused_ms`; the caller clears it, also after an error.
 * Errors: DENIED, UNAVAILABLE, NOMEM. */
enum hf_err hf_local_refusals_list(struct hf_transport *transport,
                                   struct hf_request *list,
                                   struct hf_error *error);

#endif
