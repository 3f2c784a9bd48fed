/* SPDX-License-Identifier: Apache-2.0 */
/* Finds where a period (api/period.h) begins, by this host's local time. */
#ifndef HF_CLIENT_PERIOD_H
#define HF_CLIENT_PERIOD_H

#include "api/period.h"

/*
 * Return the beginning of the period that contains `at_ms`. Both times are in
 * ms since 1970, and `period_ms` must be valid. The time zone is that of
 * localtime(3). Periods are counted from midnight, and weeks from Monday.
 *
 * When the clocks are put back, the repeated time has new periods if these last
 * an hour or less, because cron runs such lines again. A longer period just
 * lasts longer. When the clocks are put forward over the beginning of a period,
 * that period begins at the change.
 */
int64_t hf_period_start(int64_t period_ms, int64_t at_ms);

#endif
