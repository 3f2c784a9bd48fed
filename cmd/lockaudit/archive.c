/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockaudit archive, import and verify: the commands that use an archive. The
 * lock history consists of rows, which are copied between a sink and an
 * archive.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "audit/archive.h"
#include "base/json.h"
#include "base/utc.h"
#include "cmd/lockaudit/lockaudit.h"

struct copy {
    struct hf_sink *from;
    struct hf_sink *to;
    /*
     * True if we copy from the sink to the archive, and false for the opposite
     * direction. The archive gets only rows that are newer than its last row.
     */
    bool archives;
    struct hf_sink_query query;
    uint64_t copied;
    bool is_done;
    struct hf_audit_row rows[HF_SINK_APPEND_MAX];
};

static struct hf_sink_options archive_of(struct lockaudit *audit,
                                         bool read_only)
{
    const char *url =
        audit->is_from_policy ? audit->policy.archive : audit->opts.operands[0];

    if (strncmp(url, "archive:", strlen("archive:")) == 0)
        url += strlen("archive:");
    return (struct hf_sink_options){
        .sys = &audit->sys, .url = url, .read_only = read_only};
}

/*
 * `last` is the position of the archive's last row. If even the sink's oldest
 * row is newer, the sink may have deleted rows that were never archived. In
 * that case, append a gap marker to the archive, so that the archive does not
 * look complete. In an import the roles are reversed, because old segments of
 * the archive may have expired.
 */
static enum hf_err record_gap(struct copy *copy,
                              const struct hf_audit_position *last,
                              struct hf_error *error)
{
    const struct hf_audit_row *next = copy->rows;
    struct hf_sink_query query = {.lineage = last->lineage};
    struct hf_audit_row gap = {.at = *last,
                               .kind = HF_ROW_MISSED,
                               .cause = HF_WHY_DELETED,
                               .time_ms = next->time_ms,
                               .seen_ms = next->seen_ms};
    struct hf_audit_row oldest;
    size_t count;

    if (copy->from->ops->read(copy->from, &query, &oldest, 1, &count, error))
        return error->code;
    gap.at.index++;
    if (!count || hf_audit_position_compare(&oldest.at, &gap.at) <= 0)
        return HF_ERR_OK;
    fprintf(stderr,
            "lockaudit: the %s has a gap after revision %" PRIu64
            ": the %s no longer reaches back to it\n",
            copy->archives ? "archive" : "sink", last->revision,
            copy->archives ? "sink" : "archive");
    memcpy(gap.cluster, next->cluster, sizeof(gap.cluster));
    return copy->to->ops->append(copy->to, &gap, 1, error);
}

/*
 * Handle the rows at the start of the batch that have the same store id
 * (`lineage`) and the same epoch: copy them, or skip them if the archive
 * already has them.
 */
static enum hf_err copy_some(struct copy *copy, size_t count,
                             struct hf_error *error)
{
    const struct hf_audit_position *first = &copy->rows[0].at;
    struct hf_audit_position last = {.epoch = 0};
    size_t run_length = 1;

    if (copy->to->ops->last(copy->to, first->lineage, &last, error))
        return error->code;
    if (copy->archives && hf_audit_position_compare(first, &last) <= 0) {
        if (last.epoch != first->epoch) {
            last.epoch = first->epoch;
            last.revision = HF_REVISION_MAX;
        }
        copy->query.after = last;
        return HF_ERR_OK;
    }
    if (last.epoch && strcmp(copy->query.after.lineage, last.lineage) != 0 &&
        record_gap(copy, &last, error))
        return error->code;
    while (run_length < count &&
           copy->rows[run_length].at.epoch == first->epoch &&
           strcmp(copy->rows[run_length].at.lineage, first->lineage) == 0)
        run_length++;
    copy->query.after = copy->rows[run_length - 1].at;
    /*
     * A batch that is not full has reached the end of the rows. Stop after it,
     * or the copy might never end while new rows keep arriving.
     */
    copy->is_done = run_length == count && count < HF_SINK_APPEND_MAX;
    copy->copied += run_length;
    return copy->to->ops->append(copy->to, copy->rows, run_length, error);
}

/*
 * Open an archive for appending, but only if its end is intact. Adding new
 * files to an archive that was tampered with would make it look well
 * maintained.
 */
static enum hf_err open_intact(const struct hf_sink_options *archive,
                               struct hf_sink **sink, struct hf_error *error)
{
    if (hf_sink_archive_open(archive, sink, error))
        return error->code;
    if (hf_archive_check(*sink, error))
        return hf_error_wrap(error, "nothing was added");
    return HF_ERR_OK;
}

static enum hf_err open_both(struct lockaudit *audit, struct copy *copy,
                             struct hf_error *error)
{
    const struct hf_sink_options archive = archive_of(audit, !copy->archives);

    if (copy->archives) {
        if (lockaudit_open_sink(audit, true, &copy->from, error))
            return error->code;
        return open_intact(&archive, &copy->to, error);
    }
    if (hf_sink_archive_open(&archive, &copy->from, error))
        return error->code;
    return lockaudit_open_sink(audit, false, &copy->to, error);
}

static enum hf_err copy_all(struct lockaudit *audit, struct copy *copy,
                            struct hf_error *error)
{
    struct hf_json json;
    size_t count;

    if (open_both(audit, copy, error))
        return error->code;
    do {
        if (copy->from->ops->read(copy->from, &copy->query, copy->rows,
                                  HF_SINK_APPEND_MAX, &count, error) ||
            (count && copy_some(copy, count, error)))
            return error->code;
    } while (count && !copy->is_done);
    if (audit->is_json) {
        hf_json_begin_line(&json, &audit->out);
        hf_json_u64(&json, "rows", copy->copied);
        (void)hf_json_end_line(&json);
    } else {
        (void)hf_buf_printf(&audit->out, "%s: rows %" PRIu64 "\n",
                            copy->archives ? "archived" : "imported",
                            copy->copied);
    }
    return HF_ERR_OK;
}

static enum hf_err run_copy(struct lockaudit *audit, bool archives,
                            struct hf_error *error)
{
    struct copy *copy = calloc(1, sizeof(*copy));
    enum hf_err err;

    if (!copy)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    copy->archives = archives;
    err = copy_all(audit, copy, error);
    hf_sink_close(copy->from);
    hf_sink_close(copy->to);
    free(copy);
    return err;
}

enum hf_err lockaudit_archive(struct lockaudit *audit, struct hf_error *error)
{
    return run_copy(audit, true, error);
}

/*
 * An import passes all rows to the sink, and not only those after the sink's
 * last row, because the sink may have lost only its older rows.
 */
enum hf_err lockaudit_import(struct lockaudit *audit, struct hf_error *error)
{
    return run_copy(audit, false, error);
}

enum hf_err lockaudit_verify(struct lockaudit *audit, struct hf_error *error)
{
    const struct hf_sink_options archive = archive_of(audit, true);
    struct hf_archive_proof proof;
    struct hf_json json;
    enum hf_err err = hf_archive_verify(&archive, audit->head, &proof, error);

    if (err && err != HF_ERR_DAMAGED)
        return err;
    audit->status = err ? 1 : 0;
    if (audit->is_json) {
        hf_json_begin_line(&json, &audit->out);
        hf_json_u64(&json, "first", proof.first);
        hf_json_i64(&json, "from_ms", proof.from_ms);
        hf_json_u64(&json, "segments", proof.segments);
        hf_json_u64(&json, "rows", proof.rows);
        hf_json_text(&json, "head", proof.head);
        if (err)
            hf_json_text(&json, "damage", error->text);
        else
            hf_json_null(&json, "damage");
        (void)hf_json_end_line(&json);
    } else if (err) {
        (void)hf_buf_printf(&audit->out, "%s\n", error->text);
    } else {
        if (proof.first > 1)
            (void)hf_buf_printf(
                &audit->out,
                "begins at %s with segment %" PRIu64
                "; older segments have expired or were removed\n",
                hf_utc_print_ms(proof.from_ms, 0).text, proof.first);
        (void)hf_buf_printf(&audit->out,
                            "intact: segments %" PRIu64 ", rows %" PRIu64
                            ", head %s\n",
                            proof.segments, proof.rows, proof.head);
    }
    return HF_ERR_OK;
}
