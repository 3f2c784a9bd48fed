/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Splits the answer to LIST into pages. A cursor says where a page ends. It is
 * the key of the page's last record. One key can have many shared holds and
 * waiters, so for such a record the key is followed by "//" and the record's
 * unique grant id. Pages are read at different moments, so together they are
 * not a snapshot.
 */
#ifndef HF_API_PAGE_H
#define HF_API_PAGE_H

#include "api/request.h"

/* Return an upper bound for the size of the record as JSON. */
size_t hf_info_bytes(const struct hf_hold_info *info);

/*
 * Make the page end no later than `cursor`. Call this if the records that were
 * read are complete only up to that cursor. hf_page_cut then drops all records
 * after the cursor.
 */
void hf_page_end_at(struct hf_records *page, const char *cursor);

/*
 * Shorten the page so that it has no record after the end set by
 * hf_page_end_at, respects in->limit, and fits into one answer. Set `more` and
 * `next`, and sort as hf_page_sort does.
 */
void hf_page_cut(struct hf_records *page, const struct hf_list_in *in);

/*
 * If the page does not fit into one answer, drop records from its end and set
 * `more`. This sets no cursor.
 */
void hf_page_fit(struct hf_records *page);

/*
 * Sort by the kind of record, in the order of enum hf_hold_kind, and within a
 * kind oldest first.
 */
void hf_page_sort(struct hf_records *page);

/* Set `held` and `waiting` to the numbers of holds and of waiters in the
 * page. */
void hf_page_count(struct hf_records *page);

#endif
