/* SPDX-License-Identifier: Apache-2.0 */
/* Sorts the records of a LIST and cuts them into pages; see api/page.h. */
#include "api/page.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "base/hex.h"

/*
 * The size limit for a page's records. It leaves room for one more record, and
 * for the other members of the answer.
 */
enum { PAGE_BYTES = HF_WIRE_ANSWER_MAX - 16384 };

size_t hf_info_bytes(const struct hf_hold_info *info)
{
    const struct hf_holder *who = &info->who;

    /* In JSON, one byte of free text can become six. */
    return 950 + strlen(info->key) +
           6 * (strlen(who->identity) + strlen(who->host) +
                strlen(who->program) + strlen(who->note));
}

static void cursor_of(const struct hf_hold_info *info, char to[HF_CURSOR_SIZE])
{
    size_t size = strlen(info->key);

    memcpy(to, info->key, size + 1);
    if (!info->result.ending &&
        (info->kind == HF_SHARE || info->kind == HF_WAITER)) {
        memcpy(to + size, "//", 3);
        hf_hex(info->who.grant, HF_GRANT_ID_SIZE, to + size + 2);
    }
}

static int by_cursor(const void *left, const void *right)
{
    char a[HF_CURSOR_SIZE], b[HF_CURSOR_SIZE];

    cursor_of(left, a);
    cursor_of(right, b);
    return strcmp(a, b);
}

static int by_age(const void *left, const void *right)
{
    const struct hf_hold_info *a = left, *b = right;

    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->created != b->created)
        return a->created < b->created ? -1 : 1;
    return by_cursor(a, b);
}

void hf_page_sort(struct hf_records *page)
{
    if (page->info_count)
        qsort(page->infos, page->info_count, sizeof(*page->infos), by_age);
}

void hf_page_end_at(struct hf_records *page, const char *cursor)
{
    if (*cursor && (!page->next[0] || strcmp(cursor, page->next) < 0))
        snprintf(page->next, sizeof(page->next), "%s", cursor);
}

void hf_page_cut(struct hf_records *page, const struct hf_list_in *in)
{
    size_t counts[HF_HOLD_KINDS] = {0};
    char last[HF_CURSOR_SIZE] = "";
    size_t bytes = 0;
    size_t count;

    if (page->info_count)
        qsort(page->infos, page->info_count, sizeof(*page->infos), by_cursor);
    for (count = 0; count < page->info_count; count++) {
        const struct hf_hold_info *info = &page->infos[count];
        char cursor[HF_CURSOR_SIZE];

        cursor_of(info, cursor);
        bytes += hf_info_bytes(info);
        counts[info->kind]++;
        /* Never end the page between two records with the same cursor, because
         * the next page begins after that cursor. */
        if (strcmp(cursor, last) != 0 &&
            (bytes > PAGE_BYTES || counts[info->kind] > in->limit ||
             (page->next[0] && strcmp(cursor, page->next) > 0)))
            break;
        memcpy(last, cursor, strlen(cursor) + 1);
    }
    page->more = page->next[0] || count < page->info_count;
    page->info_count = count;
    /* Take the cursor from the last record in the page. A cursor from a later
     * record could reveal a key that the client is not allowed to see. */
    if (page->more)
        hf_page_end_at(page, last);
    if (!count) {
        free(page->infos);
        page->infos = NULL;
        return;
    }
    hf_page_sort(page);
}

void hf_page_fit(struct hf_records *page)
{
    size_t bytes = 0;

    for (size_t i = 0; i < page->info_count; i++) {
        bytes += hf_info_bytes(&page->infos[i]);
        if (bytes > PAGE_BYTES) {
            page->info_count = i;
            page->more = true;
        }
    }
}

void hf_page_count(struct hf_records *page)
{
    page->held = page->waiting = 0;
    for (size_t i = 0; i < page->info_count; i++) {
        page->held += hf_is_hold(&page->infos[i]);
        page->waiting += page->infos[i].kind == HF_WAITER;
    }
}
