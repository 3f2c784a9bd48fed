/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record ran/PERIOD/KEY: how the last job of a key ended. It is written by
 * the transaction that releases the key, or without a token by NOT_STARTED. No
 * decision depends on it. Private to the core.
 *
 * It has no lease, and keys may be used only once, so it must be removed some
 * day. Time is divided into periods of 32 days, numbered 0, 1, 2, 0, and so on.
 * Releases write to the current period and sweep the one before the previous.
 */
#ifndef HF_CORE_LAST_RUN_H
#define HF_CORE_LAST_RUN_H

#include "core/record.h"

enum hf_period { HF_PERIOD_CURRENT, HF_PERIOD_STALE, HF_PERIOD_PREVIOUS };

/* What all paths of the period begin with; a constant text. */
const char *hf_last_run_prefix(struct hf_wall now, enum hf_period period);
/* `key` may be the start of keys. */
void hf_last_run_path(char to[HF_PATH_SIZE], struct hf_wall now,
                      enum hf_period period, const char *key);
/* Uses `who`, `token`, `age_ms` and `result`. Errors: NOMEM. In both, `cache`
 * may be NULL. With it, `who` may come back with more than the record has. */
enum hf_err hf_last_run_encode(struct hf_holder_cache *cache,
                               const struct hf_hold_info *info,
                               struct hf_value *to);
/* Errors: DAMAGED (it is no such record), NOMEM. */
enum hf_err hf_last_run_info(const struct hf_holder_cache *cache,
                             const struct hf_record *record,
                             struct hf_hold_info *info);

#endif
