/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The expiry pass writes down what hosts have stopped saying:
 *
 * - A list that was not sent for 15 minutes is *silent*.
 * - A day later it is deleted, and the jobs that belong to its host are
 * retired.
 * - A job that has been in no list for 15 minutes is *removed*.
 *
 * An arbiter counts only minutes that it has seen itself, on its steady clock,
 * and in which the store has served. So an outage or a step of the clock raises
 * no alarm. The result is in the store, so a restart ends none. Private to the
 * core.
 */
#ifndef HF_CORE_CRON_EXPIRY_H
#define HF_CORE_CRON_EXPIRY_H

#include "base/time.h"

struct hf_core;

/* Start an expiry pass if one is due. The index of jobs must be current.
 * `served_for` is how long the store has served without an outage. */
void hf_cron_expire(struct hf_core *core, struct hf_duration served_for);

#endif
