/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the arbiter whose trail answers a query. */
#ifndef HF_AUDIT_FIRST_PAGE_H
#define HF_AUDIT_FIRST_PAGE_H

#include "base/sys.h"
#include "client/transport.h"

/*
 * Like hf_call, for the first page of a TRAIL request. The arbiters are asked
 * in turn until an answer is complete: the trail is current and has no gap in
 * the requested period, the times are confirmed, and the arbiter's clock agrees
 * with ours and has not stepped. If no answer is complete, the one that misses
 * the least time is used.
 *
 * If *other is not NULL afterwards, it is the transport to the arbiter that
 * gave the answer: ask it for the next pages, and then close it.
 *
 * *clock_offset_ms is set to the smallest difference between that arbiter's
 * clock and ours that the timing of the answer allows. It is negative if the
 * arbiter's clock is behind.
 */
enum hf_err
hf_trail_first_page(struct hf_sys *sys, struct hf_transport *transport,
                    struct hf_request *page, struct hf_transport **other,
                    int64_t *clock_offset_ms, struct hf_error *error);

#endif
