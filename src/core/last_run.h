/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The record ran/PERIOD/KEY says how the last job of a key ended. The
 * transaction that releases the key writes it. The request NOT_STARTED, which
 * reports a job that failed before it asked for its key, also writes the
 * record, but without a token. No lock decision depends on the record. Private
 * to the core.
 *
 * The record has no lease, and many keys are used only once, so old records
 * must be deleted. For that, time is divided into periods of 32 days, numbered
 * 0, 1, 2, 0, and so on. The three numbers thus stand for the current period,
 * the previous period, and the "stale" period before that. A release writes to
 * the current period, and some releases also delete records of the stale
 * period.
 */
#ifndef HF_CORE_LAST_RUN_H
#define HF_CORE_LAST_RUN_H

#include "core/record.h"

enum hf_period { HF_PERIOD_CURRENT, HF_PERIOD_STALE, HF_PERIOD_PREVIOUS };

/* Return the prefix of all paths in the period, as a static string. */
const char *hf_last_run_prefix(struct hf_wall now, enum hf_period period);

/*
 * Build the path of the record of `key` in the period. If `key` is a prefix of
 * keys, the result is a prefix of paths.
 */
void hf_last_run_path(char to[HF_PATH_SIZE], struct hf_wall now,
                      enum hf_period period, const char *key);

/*
 * Encode the members `who`, `token`, `age_ms` and `result` of `info`, and add
 * them to `cache` unless that is NULL. Errors: NOMEM.
 */
enum hf_err hf_last_run_encode(struct hf_holder_cache *cache,
                               const struct hf_hold_info *info,
                               struct hf_value *to);

/*
 * Decode a last-run record. `cache` may be NULL. After a cache hit, info->who
 * may have members that the record itself lacks. Errors: DAMAGED (not a valid
 * last-run record), NOMEM.
 */
enum hf_err hf_last_run_info(const struct hf_holder_cache *cache,
                             const struct hf_record *record,
                             struct hf_hold_info *info);

#endif
