/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pages of a LIST. A cursor says where one ends: it is the key of its last
 * record, followed by "//" and the grant id for a share or a waiter. The pages
 * are read at different moments. Pure.
 */
#ifndef HF_API_PAGE_H
#define HF_API_PAGE_H

#include "api/request.h"

/* The record is no longer than this as JSON. */
size_t hf_info_bytes(const struct hf_hold_info *info);

/* Records behind `cursor` may be missing, so the page ends there or earlier. */
void hf_page_end_at(struct hf_records *page, const char *cursor);
/* Drop what is behind that end, over the limit or too long for one answer. Sets
 * `more` and `next`, and sorts as below. */
void hf_page_cut(struct hf_records *page, const struct hf_list_in *in);
/* Only drop the last records if they are too long, and set `more`. */
void hf_page_fit(struct hf_records *page);
/* Holds, shares, waiters, minimum holds; each oldest first. */
void hf_page_sort(struct hf_records *page);
/* Set `held` and `waiting` to what it contains. */
void hf_page_count(struct hf_records *page);

#endif
