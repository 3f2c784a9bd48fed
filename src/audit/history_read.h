/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds single changes in a history. Errors are remembered as history_db.h
 * describes. Only for history_*.c.
 */
#ifndef HF_AUDIT_HISTORY_READ_H
#define HF_AUDIT_HISTORY_READ_H

#include "audit/history.h"

/*
 * Find the last change at or before the position `at`, whichever store it comes
 * from. Returns false, and zeroes *row, if there is no such change.
 */
bool hf_history_change_at(struct hf_history *history,
                          const struct hf_audit_position *at,
                          struct hf_audit_row *row);

/* Find the last change of the store with the id `lineage`. *row is all zero if
 * there is none. */
void hf_history_last_change(struct hf_history *history, const char *lineage,
                            struct hf_audit_row *row);

/*
 * An arbiter's trail may have the changes of several stores, one store after
 * another. Find the last change of the most recent of these stores.
 */
void hf_history_newest(struct hf_history *history, struct hf_audit_row *row);

#endif
