/* SPDX-License-Identifier: Apache-2.0 */
/* This file has the JSON fields of a run, and the values that are derived from
 * a run; see api/run.h. */
#include "api/run.h"

#include <string.h>
#include <sys/param.h>

static const char *const state_names[] = {
    [HF_RUN_WAITING] = "waiting",       [HF_RUN_RUNNING] = "running",
    [HF_RUN_SUCCEEDED] = "succeeded",   [HF_RUN_FAILED] = "failed",
    [HF_RUN_UNKNOWN] = "unknown",       [HF_RUN_GAVE_UP] = "gave-up",
    [HF_RUN_TAKEN_BACK] = "taken-back", NULL};

#define COLUMN(name, member, kind)                                             \
    HF_FIELD_AS(name, struct hf_run, member, kind, OPTIONAL)
#define NAMES(name, member, names)                                             \
    HF_FIELD_NAMES_AS(name, struct hf_run, member, ALWAYS, names)
#define STAMP(name, step)                                                      \
    COLUMN(name "_epoch", steps[step].epoch, U32),                             \
        COLUMN(name "_revision", steps[step].revision, DECIMAL),               \
        COLUMN(name "_index", steps[step].index, U32),                         \
        COLUMN(name "_ms", steps[step].time_ms, I64),                          \
        COLUMN(name "_seen_ms", steps[step].seen_ms, I64),                     \
        COLUMN(name "_earliest_ms", steps[step].earliest_ms, I64)

const struct hf_field hf_run_fields[] = {
    COLUMN("key", key, TEXT),
    NAMES("state", state, state_names),
    COLUMN("token", token, DECIMAL),
    NAMES("mode", who.mode, hf_mode_names),
    COLUMN("class", who.class_name, TEXT),
    COLUMN("identity", who.identity, TEXT),
    COLUMN("host", who.host, TEXT),
    COLUMN("pid", who.pid, U32),
    COLUMN("uid", who.uid, U32),
    COLUMN("program", who.program, TEXT),
    COLUMN("note", who.note, TEXT),
    COLUMN("since_ms", who.since_wall_ms, I64),
    COLUMN("until_ms", until_ms, I64),
    COLUMN("surely_until_ms", sure_ms, I64),
    HF_FIELD_NAMES(struct hf_run, ended_by, OPTIONAL, hf_why_names),
    NAMES("outcome", result.ending, hf_ending_names),
    COLUMN("status", result.status, U32),
    COLUMN("ran_ms", result.ran_ms, I64),
    COLUMN("waited_ms", result.waited_ms, I64),
    COLUMN("force_id", force.id, TEXT),
    COLUMN("asked_by", force.asked_by, TEXT),
    COLUMN("approved_by", force.approved_by, TEXT),
    COLUMN("reason", force.reason, TEXT),
    COLUMN("session", who.session, TEXT),
    COLUMN("grant", who.grant, HEX),
    COLUMN("cluster", cluster, TEXT),
    COLUMN("lineage", lineage, TEXT),
    STAMP("queued", HF_RUN_QUEUED),
    STAMP("granted", HF_RUN_GRANTED),
    STAMP("ended", HF_RUN_ENDED),
    COLUMN("handed_over", was_handed_over, BOOL),
    COLUMN("end_reported", is_end_reported, BOOL),
    COLUMN("final", is_final, BOOL),
    COLUMN("first_ms", first_ms, I64),
    HF_FIELD_IGNORE_OTHERS,
};

bool hf_run_is_anonymous(const struct hf_run *run)
{
    return !run->token && (run->ended_by == HF_WHY_HANDED_ON ||
                           run->ended_by == HF_WHY_DAMAGED);
}

/*
 * Derive the state of a run. A run that has ended counts as succeeded or failed
 * only if there is evidence for that. For example, if the key was released
 * without a report of how the job ended, the state is HF_RUN_UNKNOWN.
 */
static enum hf_run_state state_of(const struct hf_run *run)
{
    if (!run->ended_by)
        return run->token ? HF_RUN_RUNNING : HF_RUN_WAITING;
    if (run->ended_by == HF_WHY_NOT_STARTED)
        return HF_RUN_FAILED;
    if (hf_run_is_anonymous(run))
        return HF_RUN_UNKNOWN;
    if (!run->token)
        return HF_RUN_GAVE_UP;
    if (run->ended_by == HF_WHY_TAKEN_BACK)
        return HF_RUN_TAKEN_BACK;
    if (run->ended_by == HF_WHY_UNKNOWN)
        return HF_RUN_UNKNOWN;
    if (run->force.approved_by[0] || hf_result_has_failed(&run->result) ||
        !(run->ended_by == HF_WHY_RELEASED ||
          run->ended_by == HF_WHY_HANDED_ON))
        return HF_RUN_FAILED;
    return run->result.ending ? HF_RUN_SUCCEEDED : HF_RUN_UNKNOWN;
}

void hf_run_derive(struct hf_run *run)
{
    const int64_t times[] = {run->steps[HF_RUN_QUEUED].time_ms,
                             run->steps[HF_RUN_GRANTED].earliest_ms,
                             run->steps[HF_RUN_ENDED].time_ms};

    /* A revoked holder releases its key or lets it expire, but the operators
     * are the cause. */
    if (run->force.approved_by[0] &&
        (run->ended_by == HF_WHY_RELEASED ||
         run->ended_by == HF_WHY_HANDED_ON || run->ended_by == HF_WHY_EXPIRED))
        run->ended_by = HF_WHY_FORCED;
    run->state = (int)state_of(run);
    run->first_ms = run->who.since_wall_ms;
    for (size_t i = 0; i < sizeof(times) / sizeof(*times); i++) {
        if (times[i])
            run->first_ms = MIN(run->first_ms, times[i]);
    }
}

bool hf_run_is_unconfirmed(const struct hf_run *run, enum hf_run_step step)
{
    struct hf_audit_row row;

    return hf_run_change(run, step, &row) && hf_audit_row_is_unconfirmed(&row);
}

struct hf_audit_position hf_run_position(const struct hf_run *run,
                                         enum hf_run_step step)
{
    struct hf_audit_position at = {.epoch = run->steps[step].epoch,
                                   .revision = run->steps[step].revision,
                                   .index = run->steps[step].index};

    memcpy(at.lineage, run->lineage, sizeof(at.lineage));
    return at;
}

static enum hf_row_kind ending_change(const struct hf_run *run)
{
    if (run->ended_by == HF_WHY_NOT_STARTED)
        return HF_ROW_NOT_STARTED;
    if (run->ended_by == HF_WHY_FORCED)
        return HF_ROW_FORCED;
    if (run->ended_by == HF_WHY_EPOCH)
        return HF_ROW_OUTDATED;
    if (run->ended_by == HF_WHY_EXPIRED || run->ended_by == HF_WHY_TAKEN_BACK)
        return run->token ? HF_ROW_ENDED : HF_ROW_WAIT_ENDED;
    return run->token ? HF_ROW_RELEASED : HF_ROW_LEFT;
}

bool hf_run_change(const struct hf_run *run, enum hf_run_step step,
                   struct hf_audit_row *row)
{
    const struct hf_run_stamp *stamp = &run->steps[step];
    enum hf_row_kind kind =
        run->was_handed_over ? HF_ROW_HANDED_OVER : HF_ROW_GRANTED;

    *row = (struct hf_audit_row){.at = hf_run_position(run, step),
                                 .time_ms = stamp->time_ms,
                                 .seen_ms = stamp->seen_ms,
                                 .earliest_ms = stamp->earliest_ms,
                                 .token = run->token,
                                 .who = run->who};
    memcpy(row->key, run->key, sizeof(row->key));
    memcpy(row->cluster, run->cluster, sizeof(row->cluster));
    if (step == HF_RUN_QUEUED) {
        kind = HF_ROW_QUEUED;
        row->token = 0;
        row->who.since_wall_ms = stamp->time_ms;
    } else if (step == HF_RUN_ENDED) {
        kind = ending_change(run);
        row->result = run->result;
        row->force = run->force;
        if (kind != HF_ROW_NOT_STARTED)
            row->cause = run->ended_by;
    } else if (run->was_handed_over) {
        row->cause = HF_WHY_HANDED_ON;
    }
    row->kind = kind;
    return step == HF_RUN_ENDED ? run->is_end_reported : stamp->time_ms != 0;
}
