/* SPDX-License-Identifier: Apache-2.0 */
/* lockaudit archive, import and verify: the commands that take an ARCHIVE. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "audit/archive.h"
#include "base/json.h"
#include "cmd/lockaudit/lockaudit.h"

struct copy {
    struct hf_sink *from;
    struct hf_sink *to;
    bool archives; /* then `to` is the archive, and gets only new rows */
    struct hf_sink_query query;
    uint64_t copied;
    bool is_done;
    struct hf_audit_row rows[HF_SINK_APPEND_MAX];
};

static struct hf_sink_options archive_of(struct lockaudit *audit,
                                         bool read_only)
{
    const char *url = audit->opts.operands[0];

    if (strncmp(url, "archive:", strlen("archive:")) == 0)
        url += strlen("archive:");
    return (struct hf_sink_options){
        .sys = &audit->sys, .url = url, .read_only = read_only};
}

/* If the sink no longer has the archive's `last` row, later ones may have been
 * deleted with it. The archive must not look whole then. */
static enum hf_err mark_hole(struct copy *copy,
                             const struct hf_audit_position *last,
                             struct hf_error *error)
{
    const struct hf_audit_row *next = copy->rows;
    struct hf_sink_query query = {.lineage = last->lineage};
    struct hf_audit_row gap = {.at = *last,
                               .change = "missed",
                               .cause = "deleted",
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
            "lockaudit: the archive has a gap after revision %" PRIu64
            ": the sink no longer reaches back to it\n",
            last->revision);
    memcpy(gap.cluster, next->cluster, sizeof(gap.cluster));
    return copy->to->ops->append(copy->to, &gap, 1, error);
}

/* Copy or skip the first rows that were read: those of one epoch and lineage.
 */
static enum hf_err copy_some(struct copy *copy, size_t count,
                             struct hf_error *error)
{
    const struct hf_audit_position *first = &copy->rows[0].at;
    struct hf_audit_position last = {.epoch = 0};
    size_t alike = 1;

    if (copy->archives &&
        copy->to->ops->last(copy->to, first->lineage, &last, error))
        return error->code;
    if (hf_audit_position_compare(first, &last) <= 0) {
        if (last.epoch != first->epoch) {
            last.epoch = first->epoch;
            last.revision = HF_REVISION_MAX;
        }
        copy->query.after = last;
        return HF_ERR_OK;
    }
    if (last.epoch && strcmp(copy->query.after.lineage, last.lineage) != 0 &&
        mark_hole(copy, &last, error))
        return error->code;
    while (alike < count && copy->rows[alike].at.epoch == first->epoch &&
           strcmp(copy->rows[alike].at.lineage, first->lineage) == 0)
        alike++;
    copy->query.after = copy->rows[alike - 1].at;
    /* Do not chase a trail that keeps growing. */
    copy->is_done = alike == count && count < HF_SINK_APPEND_MAX;
    copy->copied += alike;
    return copy->to->ops->append(copy->to, copy->rows, alike, error);
}

/* New segments would make a changed archive look as if it were in good order.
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

static enum hf_err copy_all(struct lockaudit *audit, struct copy *copy,
                            struct hf_error *error)
{
    const struct hf_sink_options archive = archive_of(audit, !copy->archives);
    struct hf_json json;
    size_t count;

    if (copy->archives
            ? lockaudit_open_sink(audit, true, &copy->from, error) ||
                  open_intact(&archive, &copy->to, error)
            : hf_sink_archive_open(&archive, &copy->from, error) ||
                  lockaudit_open_sink(audit, false, &copy->to, error))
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

/* All rows are offered, because a table may have lost only its older ones. */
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
        (void)hf_buf_printf(&audit->out,
                            "intact: segments %" PRIu64 ", rows %" PRIu64
                            ", head %s\n",
                            proof.segments, proof.rows, proof.head);
    }
    return HF_ERR_OK;
}
