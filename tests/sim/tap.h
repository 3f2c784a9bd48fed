/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A tap is a store that wraps the store of a simulated process, and sees every
 * request and answer. It counts the requests, so that the process can be made
 * to die between a request and its answer. With --verbose it also prints each
 * request and answer.
 */
#ifndef HF_TESTS_SIM_TAP_H
#define HF_TESTS_SIM_TAP_H

#include "tests/sim/run.h"

/* The value of `limit` for a tap that never cuts its process off. */
#define SIM_TAP_UNLIMITED UINT32_MAX

/*
 * Create a tap around the store `inner`. Closing the tap also closes `inner`.
 * `who` is the name under which the requests are printed. Request number
 * `limit` still reaches the store, but from then on all answers and requests
 * are dropped, as if the process had died.
 */
struct hf_store *sim_tap_new(struct sim_run *run, struct hf_store *inner,
                             const char *who, uint32_t limit);
/* Return whether the tap has reached its limit. */
bool sim_tap_is_cut_off(const struct hf_store *tap);

#endif
