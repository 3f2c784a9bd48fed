/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the attempts to take a lock that found the key busy and did not wait
 * (see api/refusals.h). An arbiter keeps this count itself. For a local SQLite
 * store, this module keeps it in the file PATH.refused, which is never synced
 * and may be deleted at any time.
 */
#ifndef HF_CLIENT_REFUSALS_H
#define HF_CLIENT_REFUSALS_H

#include "base/sys.h"
#include "client/transport.h"

/* Count one refused attempt for `key`, if the store is local. Errors are
 * ignored. This waits at most 100 ms for other writers of the file. */
void hf_count_refusal(struct hf_transport *transport, const char *key);
/* Answer a LIST that asks for the counts of refused attempts (`refused_ms` is
 * set). The counts come from the file or from the arbiter. The caller clears
 * the request, even after an error. Errors: DENIED, UNAVAILABLE, NOMEM. */
enum hf_err hf_list_refusals(struct hf_sys *sys, struct hf_transport *transport,
                             struct hf_request *list, struct hf_error *error);

#endif
