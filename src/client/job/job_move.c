/* SPDX-License-Identifier: Apache-2.0 */
/* Carries the records of jobs between clusters; see client/job/job_move.h. */
#include "client/job/job_move.h"

#include <stdio.h>
#include <string.h>

struct mover {
    const struct hf_map_config *config;
    const char *from;
    hf_job_move_call *call;
    void *context;
};

static bool import(const struct mover *mover, const char *cluster,
                   struct hf_job_copies copies)
{
    struct hf_request request = {.kind = HF_REQUEST_JOB_IMPORT,
                                 .in.copies = copies};

    snprintf(request.cluster, sizeof(request.cluster), "%s", cluster);
    return mover->call(mover->context, &request);
}

static bool has_key_of(const struct mover *mover, const char *cluster,
                       struct hf_job_copies page)
{
    for (size_t i = 0; i < page.count; i++) {
        if (hf_map_owns(&mover->config->map, cluster, page.items[i].key))
            return true;
    }
    return false;
}

/* Each cluster gets the whole page, and stores or deletes only what the new map
 * asks of it. */
static bool move_page(const struct mover *mover, struct hf_job_copies page)
{
    const char *names = mover->config->clusters;
    char to[HF_CLUSTER_NAME_SIZE];
    bool has_copied = false;

    while (hf_map_next(&names, to, sizeof(to))) {
        if (strcmp(to, mover->from) == 0 || !has_key_of(mover, to, page))
            continue;
        if (!import(mover, to, page))
            return false;
        has_copied = true;
    }
    for (size_t i = 0; i < page.count; i++)
        page.items[i].record[0] = '\0';
    return !has_copied || import(mover, mover->from, page);
}

bool hf_jobs_move_out(const struct hf_map_config *config, const char *cluster,
                      hf_job_move_call *call, void *context)
{
    const struct mover mover = {config, cluster, call, context};
    struct hf_request request = {.kind = HF_REQUEST_JOB_EXPORT};
    const struct hf_job_copies *page = &request.out.copies;
    bool is_ok, goes_on;

    snprintf(request.cluster, sizeof(request.cluster), "%s", cluster);
    do {
        is_ok = call(context, &request) && move_page(&mover, *page);
        goes_on = is_ok && page->count;
        if (goes_on)
            memcpy(request.in.list.after, page->items[page->count - 1].key,
                   HF_KEY_SIZE);
        hf_request_clear(&request);
    } while (goes_on);
    return is_ok;
}
