/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns if arbiters on one cluster have different classes. Whoever has loaded
 * classes puts a digest of each into one record, and looks at what was there.
 * The others read that record every few seconds. No lock depends on it.
 */
#ifndef ARBITER_CLASS_DRIFT_H
#define ARBITER_CLASS_DRIFT_H

#include "base/buf.h"
#include "store/store.h"

struct arbiter;

/* Starts zeroed, except `listen`. */
struct arbiter_drift {
    const char *listen; /* with the host, the name of this arbiter; or NULL */
    struct hf_store_request request;
    struct hf_branch branch;
    struct hf_action actions[2];
    struct hf_buf ours; /* "ARBITER,CLASS=DIGEST,..." */
    uint64_t published; /* hash of what we have put there */
    uint64_t seen;      /* revision of the record that was compared last */
    struct hf_time next_at;
    bool is_asked;
};

/* Call this in each turn of the loop. Returns when to call it again. */
struct hf_time arbiter_drift_tick(struct arbiter *arbiter);
/* After the service was closed. */
void arbiter_drift_clear(struct arbiter_drift *drift);

#endif
