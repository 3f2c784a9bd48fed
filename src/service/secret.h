/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The secret key with which arbiters sign session ids
 * (hf_core_options.session_key). It is a record in the store, so that sessions
 * stay valid when their arbiter restarts. Our etcd driver manages this record
 * by itself (hf_etcd_secret). The record is not protected further, since
 * whoever has direct access to the store can do everything anyway.
 */
#ifndef HF_SERVICE_SECRET_H
#define HF_SERVICE_SECRET_H

#include "base/siphash.h"
#include "base/sys.h"
#include "store/store.h"

/*
 * Read the key from the store, creating it first if there is none. Blocks, for
 * up to 10 s for each of its two requests. Call this before a service takes
 * over the store. Errors: UNAVAILABLE, DAMAGED, and those of the store.
 */
enum hf_err hf_secret_need(struct hf_store *store, struct hf_sys *sys,
                           uint8_t key[HF_SIPHASH_KEY_SIZE],
                           struct hf_error *error);

/*
 * For etcd: block until the store has answered a first read, for up to 10 s. By
 * then the etcd driver has read or created the secret key. Errors: UNAVAILABLE,
 * and those of the store.
 */
enum hf_err hf_secret_wait(struct hf_store *store, struct hf_sys *sys,
                           struct hf_error *error);

#endif
