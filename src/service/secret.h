/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The secret key of a store's sessions (hf_core_options.session_key). It is a
 * record in the store, so that sessions outlive their arbiter. A cluster keeps
 * it by itself (hf_etcd_secret). Whoever can read the store can do everything
 * anyway.
 */
#ifndef HF_SERVICE_SECRET_H
#define HF_SERVICE_SECRET_H

#include "base/siphash.h"
#include "base/sys.h"
#include "store/store.h"

/*
 * Read the key, or create it. Blocks for 10 s at most. Call this before the
 * store gets a service. Errors: UNAVAILABLE, DAMAGED, and those of the store.
 */
enum hf_err hf_secret_need(struct hf_store *store, struct hf_sys *sys,
                           uint8_t key[HF_SIPHASH_KEY_SIZE],
                           struct hf_error *error);

/* The same for a cluster: only wait for its first answer. */
enum hf_err hf_secret_wait(struct hf_store *store, struct hf_sys *sys,
                           struct hf_error *error);

#endif
