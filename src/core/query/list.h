/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts refused requests for the answer to LIST; op_list.c implements it.
 * Private to the core.
 */
#ifndef HF_CORE_LIST_H
#define HF_CORE_LIST_H

struct hf_op;

/*
 * Count an ACQUIRE that is about to be answered with BUSY (api/refusals.h).
 * Does nothing if the request wanted to wait. It also does nothing if the core
 * is not in an arbiter; the client then counts its refusal in a file
 * (client/local/refusals.h).
 */
void hf_list_count_refusal(const struct hf_op *op);

#endif
