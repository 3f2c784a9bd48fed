/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The count of refused tries (api/refusals.h). An arbiter counts by itself. An
 * embedded store has the file PATH.refused, which is never synced, and may be
 * deleted at any time.
 */
#ifndef HF_CLIENT_REFUSALS_H
#define HF_CLIENT_REFUSALS_H

#include "base/sys.h"
#include "client/transport.h"

/* Count a refusal, if that is possible. Waits 100 ms at most for other writers.
 */
void hf_count_refusal(struct hf_transport *transport, const char *key);
/* Answer a LIST with `refused_ms`; the caller clears it, also after an error.
 * Errors: DENIED, UNAVAILABLE, NOMEM. */
enum hf_err hf_list_refusals(struct hf_sys *sys, struct hf_transport *transport,
                             struct hf_request *list, struct hf_error *error);

#endif
