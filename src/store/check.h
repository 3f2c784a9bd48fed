/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers that all stores share. The main one checks that a request has the
 * form that store.h describes. A store runs this check before it looks at its
 * data. Only stores use this module. It has no state and does no I/O.
 */
#ifndef HF_STORE_CHECK_H
#define HF_STORE_CHECK_H

#include "store/store.h"

/*
 * Check that a request keeps to the limits of store.h, has the keys and leases
 * that it needs, and has no number that is out of range. Also check that no two
 * actions of a transaction write the same key. Returns 0, or USAGE with a
 * message in `error`. The store then answers FAILED with that error.
 */
enum hf_err hf_store_request_check(const struct hf_store_request *request,
                                   struct hf_error *error);

/*
 * Free and reset what an earlier answer left in the request. The request's
 * input is not changed, and neither are the answer fields of its branches.
 */
void hf_store_answer_reset(struct hf_store_request *request);

/*
 * Returns whether any branch of the transaction has a put or a delete, in
 * `then` or in `otherwise`.
 */
bool hf_store_txn_writes(const struct hf_store_request *request);

/*
 * Compare two keys as unsigned bytes. The result is negative, zero or positive,
 * as with memcmp(3).
 */
int hf_bytes_compare(struct hf_bytes a, struct hf_bytes b);

#endif
