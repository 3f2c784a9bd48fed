/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The queue of a key consists of one record in the store for each waiter,
 * called its row. The rows are ordered by the revision that created them. Rows
 * ahead of ours can disappear, but none can be added, so a list of the rows
 * ahead never becomes incomplete.
 */
#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "core/age.h"
#include "core/lock/queue.h"
#include "core/op.h"

/*
 * Return whether we can name this row in a transaction: its key in the store
 * must fit into HF_PATH_SIZE bytes, and contain no NUL. Holdfast never writes a
 * row that fails this test. Such a row still blocks the queue, like any row
 * that cannot be parsed.
 */
static bool is_path(const struct hf_record *row)
{
    return row->key.size < HF_PATH_SIZE &&
           !memchr(row->key.data, '\0', row->key.size);
}

/*
 * Return whether the row asks for a shared hold. A row that cannot be parsed
 * counts as exclusive, and blocks the queue until its lease ends.
 */
static bool wants_share(const struct hf_record *row, struct hf_holder *who)
{
    return !hf_record_decode_holder(row->value, who, NULL) &&
           who->mode == HF_SHARED;
}

/*
 * Get the grant id from the end of the row's path. Returns false if the path
 * does not have the same form as our own path, `mine`.
 */
static bool read_grant(const struct hf_record *row, const char *mine,
                       uint8_t grant[HF_GRANT_ID_SIZE])
{
    size_t size = strlen(mine);

    return row->key.size == size &&
           hf_unhex(row->key.data + size - (size_t)2 * HF_GRANT_ID_SIZE,
                    HF_GRANT_ID_SIZE, grant);
}

void hf_queue_ahead(struct hf_acquire *acquire, const char *mine,
                    enum hf_mode mode, const struct hf_action_result *rows)
{
    struct hf_holder who;
    size_t i;

    acquire->ahead_count = 0;
    acquire->is_far_back = false;
    for (i = 0; i < rows->record_count; i++) {
        const struct hf_record *row = &rows->records[i];

        if (hf_bytes_is_equal(row->key, hf_bytes_of(mine)))
            return;
        if (mode == HF_SHARED && wants_share(row, &who))
            continue;
        if (acquire->ahead_count == HF_AHEAD_MAX ||
            !read_grant(row, mine, acquire->ahead[acquire->ahead_count])) {
            acquire->is_far_back = true;
            return;
        }
        acquire->ahead_count++;
    }
    /* Our own row was not among those read, so more may be ahead of it. */
    acquire->is_far_back = rows->count > rows->record_count;
}

static void prepare_next_holder(struct hf_op *op,
                                struct hf_next_holder *next_holder,
                                const struct hf_record *row,
                                struct hf_holder *who)
{
    char path[HF_PATH_SIZE];

    memcpy(next_holder->path, row->key.data, row->key.size);
    next_holder->path[row->key.size] = '\0';
    next_holder->revision = row->changed;
    next_holder->lease = row->lease;
    if (who->mode == HF_SHARED) {
        /* wait/KEY//GRANT becomes share/KEY//GRANT. */
        const char *rest = next_holder->path + strlen(HF_PATH_ROOT "wait/");

        hf_path_of(path, "share", rest);
        memcpy(next_holder->hold, path, sizeof(path));
    } else {
        memcpy(next_holder->hold, op->paths.hold, strlen(op->paths.hold) + 1);
    }
    hf_since_now(op->core, who);
    next_holder->who = *who;
}

/*
 * Return whether the job's record, as this release leaves it, allows the run of
 * the waiter `who`. If not, the waiter decides for itself, since it knows its
 * client's clock.
 */
static bool may_hand_to(const struct hf_op *op, const struct hf_holder *who)
{
    struct hf_job_start earlier;
    struct hf_job job;

    if (!hf_job_grant_puts_record(who, op->job.revision != 0))
        return true;
    if (op->u.release.skips_job || op->job.is_damaged)
        return false;
    hf_job_get(op, &job);
    if (op->u.release.ends_run)
        hf_job_end(&job, &op->u.release.run, op->core->wall.ns / 1000000);
    return !hf_job_is_duplicate(&job, &who->run, &earlier);
}

void hf_queue_next_holders(struct hf_op *op,
                           const struct hf_action_result *rows)
{
    struct hf_release *release = &op->u.release;
    struct hf_holder who;
    size_t i;

    release->next_count = 0;
    if (!release->next_holders)
        release->next_holders =
            calloc(HF_HANDOFF_MAX, sizeof(*release->next_holders));
    if (!release->next_holders)
        return;
    for (i = 0; i < rows->record_count; i++) {
        const struct hf_record *row = &rows->records[i];
        struct hf_next_holder *next_holder;
        bool shared;

        if (release->next_count == HF_HANDOFF_MAX)
            return;
        next_holder = &release->next_holders[release->next_count];
        if (!is_path(row) || hf_record_decode_holder(row->value, &who, NULL))
            return;
        if (!may_hand_to(op, &who))
            return;
        shared = who.mode == HF_SHARED;
        if (release->next_count > 0 && !shared)
            return;
        prepare_next_holder(op, next_holder, row, &who);
        release->next_count++;
        if (!shared)
            return;
    }
}
