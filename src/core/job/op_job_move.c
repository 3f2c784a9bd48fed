/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JOB_EXPORT and JOB_IMPORT carry the records of jobs to another cluster when
 * their keys move (docs/internals/shards.md). Without its record, a job would
 * run again in a period that has had its run.
 *
 * An import takes effect only in a cluster that is moving, and only for keys
 * that the cluster does not grant at the moment. It never replaces a later run
 * by an earlier one. So a late copy of an import does no harm.
 */
#include <stdlib.h>
#include <string.h>

#include "api/wire.h"
#include "core/op.h"

enum { READ, WRITE };
/* The size of a page before its records are quoted, which can double it. */
enum { PAGE_BYTES = HF_WIRE_REQUEST_MAX / 3 };

/* ---- export -------------------------------------------------------------- */

static void read_page(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    hf_txn_range(&op->txn, HF_THEN, HF_PATH_JOBS, op->u.job_batch.paths[0],
                 HF_JOB_COPIES_MAX);
    hf_op_send(op, &op->txn.send);
}

static void export_start(struct hf_op *op)
{
    hf_path_of(op->u.job_batch.paths[0], "job", op->request->in.list.after);
    read_page(op);
}

/* Errors: NOMEM, DAMAGED. */
static enum hf_err copy_record(struct hf_op *op, const struct hf_record *record,
                               struct hf_job_copy *copy)
{
    struct hf_job job;
    enum hf_err err = hf_job_decode(record, &job);

    /* The history of the new cluster must not show the last run again. */
    job.has_new_outcome = false;
    if (!err)
        err = hf_job_encode(&job, &op->job.value);
    if (err)
        return err;
    memcpy(copy->key, job.last.key, sizeof(copy->key));
    memcpy(copy->record, op->job.value.text, op->job.value.size);
    return HF_ERR_OK;
}

/* Only the last page is empty. Damaged records are left where they are. */
static void export_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_job_copies *out = &op->request->out.copies;
    const struct hf_action_result *page;
    size_t bytes = 0;

    (void)send;
    if (!hf_op_is_committed(op))
        return;
    page = hf_txn_list_of(&op->txn, 0);
    if (!out->items)
        out->items = calloc(HF_JOB_COPIES_MAX, sizeof(*out->items));
    for (size_t i = 0; i < page->record_count; i++) {
        const struct hf_record *record = &page->records[i];
        enum hf_err err = HF_ERR_NOMEM;

        bytes += record->key.size + record->value.size;
        if (out->count && bytes > PAGE_BYTES)
            break;
        if (out->items)
            err = copy_record(op, record, &out->items[out->count]);
        if (err == HF_ERR_NOMEM) {
            hf_op_fail(op, err, "out of memory for the list");
            return;
        }
        out->count += !err;
    }
    if (!out->count &&
        hf_range_goes_on(page, op->u.job_batch.paths[0], HF_PATH_SIZE))
        read_page(op);
    else
        hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_job_export = {
    .name = "JOB_EXPORT",
    .size = sizeof(((struct hf_op *)0)->u.job_batch),
    .start = export_start,
    .answer = export_answer,
    .gone = hf_op_end,
};

/* ---- import -------------------------------------------------------------- */

static void import_start(struct hf_op *op)
{
    const struct hf_job_copies *in = &op->request->in.copies;

    if (in->count > HF_JOB_COPIES_MAX) {
        hf_op_fail(op, HF_ERR_USAGE,
                   "at most %d records can be imported at once",
                   HF_JOB_COPIES_MAX);
        return;
    }
    hf_txn_begin(&op->txn);
    for (size_t i = 0; i < in->count; i++) {
        hf_path_of(op->u.job_batch.paths[i], "job", in->items[i].key);
        (void)hf_txn_get(&op->txn, HF_THEN, op->u.job_batch.paths[i]);
    }
    (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_MAP);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

/*
 * Set *is_wanted to whether the copy number `index` is to be written. Errors:
 * NOMEM, DAMAGED.
 */
static enum hf_err judge_copy(const struct hf_op *op,
                              const struct hf_map_record *map, size_t index,
                              bool *is_wanted)
{
    const struct hf_job_copy *copy = &op->request->in.copies.items[index];
    const struct hf_record *found = hf_txn_record(&op->txn, index);
    const struct hf_record offered = {
        .key = hf_bytes_of(op->u.job_batch.paths[index]),
        .value = hf_bytes_of(copy->record)};
    bool is_ours = hf_map_owns(&map->next, map->name, copy->key);
    struct hf_job job;
    int64_t started_ms;
    enum hf_err err;

    if (!copy->record[0]) {
        *is_wanted = !is_ours;
        return HF_ERR_OK;
    }
    err = hf_job_decode(&offered, &job);
    started_ms = job.counted.run.started_ms;
    if (!err && found && hf_job_decode(found, &job) == HF_ERR_NOMEM)
        err = HF_ERR_NOMEM;
    *is_wanted = is_ours && !hf_map_admits(map, copy->key) &&
                 started_ms >= job.counted.run.started_ms;
    return err;
}

static void write_copies(struct hf_op *op)
{
    const struct hf_job_copies *in = &op->request->in.copies;
    const struct hf_record *found = hf_txn_record(&op->txn, in->count);
    uint64_t map_revision = found ? found->changed : 0;
    bool is_wanted[HF_JOB_COPIES_MAX];
    struct hf_map_record map;
    struct hf_error error;

    if (hf_record_decode_map(found, &map, &error)) {
        hf_op_fail_with(op, &error);
        return;
    }
    if (hf_map_is_empty(&map.next)) {
        hf_op_finish(op, HF_ANSWER_DONE);
        return;
    }
    for (size_t i = 0; i < in->count; i++) {
        enum hf_err err = judge_copy(op, &map, i, &is_wanted[i]);

        if (err) {
            hf_op_fail(op, err == HF_ERR_NOMEM ? err : HF_ERR_USAGE,
                       "cannot read the record of the job %s",
                       in->items[i].key);
            return;
        }
    }
    hf_txn_begin(&op->txn);
    hf_txn_if_unchanged(&op->txn, HF_PATH_MAP, map_revision);
    for (size_t i = 0; i < in->count; i++) {
        const char *record = in->items[i].record;

        if (is_wanted[i] && *record)
            hf_txn_put(&op->txn, HF_THEN, op->u.job_batch.paths[i], record,
                       strlen(record), 0);
        else if (is_wanted[i])
            hf_txn_delete(&op->txn, HF_THEN, op->u.job_batch.paths[i]);
    }
    op->state = WRITE;
    hf_op_send(op, &op->txn.send);
}

static void import_answer(struct hf_op *op, struct hf_send *send)
{
    (void)send;
    if (!hf_op_is_committed(op))
        return;
    if (op->state == READ)
        write_copies(op);
    else
        hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_job_import = {
    .name = "JOB_IMPORT",
    .size = sizeof(((struct hf_op *)0)->u.job_batch),
    .start = import_start,
    .answer = import_answer,
    /* The records are in the client's memory, so the operation must end when
     * the client goes. */
    .gone = hf_op_end,
};
