/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts events to rows of an audit trail, and rows to and from JSON; see
 * api/row.h.
 *
 * A row has two times: time_ms is when the change happened, and seen_ms is when
 * it was read from the store. If the time of the change is not known, time_ms
 * equals seen_ms.
 */
#include "api/row.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/utc.h"

const char *const hf_row_kind_names[] = {
    [HF_ROW_QUEUED] = "queued",
    [HF_ROW_LEFT] = "left",
    [HF_ROW_WAIT_ENDED] = "wait-ended",
    [HF_ROW_GRANTED] = "granted",
    [HF_ROW_HANDED_OVER] = "handed-over",
    [HF_ROW_RELEASED] = "released",
    [HF_ROW_ENDED] = "ended",
    [HF_ROW_OUTDATED] = "outdated",
    [HF_ROW_FORCE_ASKED] = "force-asked",
    [HF_ROW_REVOKED] = "revoked",
    [HF_ROW_FORCED] = "forced",
    [HF_ROW_NOT_STARTED] = "not-started",
    [HF_ROW_FROZEN] = "frozen",
    [HF_ROW_THAWED] = "thawed",
    [HF_ROW_POLICY] = "policy",
    [HF_ROW_FORGOTTEN] = "forgotten",
    [HF_ROW_EXPECTED] = "expected",
    [HF_ROW_WATCHING] = "watching",
    [HF_ROW_MISSED] = "missed",
    [HF_ROW_EPOCH] = "epoch",
    [HF_ROW_CHECKPOINT] = "checkpoint",
    [HF_ROW_CLOCK] = "clock",
    NULL,
};

const char *const hf_why_names[] = {
    [HF_WHY_NONE] = "",
    [HF_WHY_RELEASED] = "released",
    [HF_WHY_EXPIRED] = "expired",
    [HF_WHY_HANDED_ON] = "handed-on",
    [HF_WHY_FORCED] = "forced",
    [HF_WHY_EPOCH] = "epoch",
    [HF_WHY_TAKEN_BACK] = "taken-back",
    [HF_WHY_NOT_STARTED] = "not-started",
    [HF_WHY_UNKNOWN] = "unknown",
    [HF_WHY_GRANTED] = "granted",
    [HF_WHY_COMPACTED] = "compacted",
    [HF_WHY_SKIPPED] = "skipped",
    [HF_WHY_RESTORED] = "restored",
    [HF_WHY_DELETED] = "deleted",
    [HF_WHY_CROWDED_OUT] = "crowded-out",
    [HF_WHY_DAMAGED] = "damaged",
    NULL,
};

static const enum hf_row_kind kind_of_event[] = {
    [HF_EVENT_QUEUED] = HF_ROW_QUEUED,
    [HF_EVENT_LEFT] = HF_ROW_LEFT,
    [HF_EVENT_WAIT_ENDED] = HF_ROW_WAIT_ENDED,
    [HF_EVENT_GRANTED] = HF_ROW_GRANTED,
    [HF_EVENT_HANDED_OVER] = HF_ROW_HANDED_OVER,
    [HF_EVENT_RELEASED] = HF_ROW_RELEASED,
    [HF_EVENT_ENDED] = HF_ROW_ENDED,
    [HF_EVENT_OUTDATED] = HF_ROW_OUTDATED,
    [HF_EVENT_FORCE_ASKED] = HF_ROW_FORCE_ASKED,
    [HF_EVENT_REVOKED] = HF_ROW_REVOKED,
    [HF_EVENT_FORCED] = HF_ROW_FORCED,
    [HF_EVENT_NOT_STARTED] = HF_ROW_NOT_STARTED,
    [HF_EVENT_FROZEN] = HF_ROW_FROZEN,
    [HF_EVENT_THAWED] = HF_ROW_THAWED,
    [HF_EVENT_POLICY] = HF_ROW_POLICY,
    [HF_EVENT_FORGOTTEN] = HF_ROW_FORGOTTEN,
    [HF_EVENT_EXPECTED] = HF_ROW_EXPECTED,
};

#define ROW(name, member, kind, need)                                          \
    HF_FIELD_AS(name, struct hf_audit_row, member, kind, need)

/*
 * Enums and hex ids are marked ALWAYS, so they are written even if they are
 * zero. Their zero value has a text form, such as "exclusive". If such a member
 * were left out, its database column would get "" instead of that text. The
 * exception is `cause`, whose zero value is "".
 */
const struct hf_field hf_audit_row_fields[] = {
    HF_FIELD_NAMES_AS("change", struct hf_audit_row, kind, ALWAYS,
                      hf_row_kind_names),
    HF_FIELD_NAMES_AS("cause", struct hf_audit_row, cause, OPTIONAL,
                      hf_why_names),
    ROW("key", key, TEXT, OPTIONAL),
    ROW("token", token, DECIMAL, OPTIONAL),
    ROW("at_epoch", at.epoch, U32, ALWAYS),
    ROW("lineage", at.lineage, TEXT, ALWAYS),
    ROW("at_revision", at.revision, DECIMAL, ALWAYS),
    ROW("at_index", at.index, U32, ALWAYS),
    ROW("cluster", cluster, TEXT, OPTIONAL),
    ROW("time_ms", time_ms, I64, ALWAYS),
    ROW("seen_ms", seen_ms, I64, ALWAYS),
    ROW("earliest_ms", earliest_ms, I64, OPTIONAL),
    ROW("step_ms", step_ms, I64, OPTIONAL),
    HF_FIELD_NAMES_AS("mode", struct hf_audit_row, who.mode, ALWAYS,
                      hf_mode_names),
    ROW("class", who.class_name, TEXT, OPTIONAL),
    ROW("identity", who.identity, TEXT, OPTIONAL),
    ROW("host", who.host, TEXT, OPTIONAL),
    ROW("pid", who.pid, U32, OPTIONAL),
    ROW("uid", who.uid, U32, ALWAYS),
    ROW("program", who.program, TEXT, OPTIONAL),
    ROW("note", who.note, TEXT, OPTIONAL),
    ROW("since_ms", who.since_wall_ms, I64, OPTIONAL),
    ROW("session", who.session, TEXT, OPTIONAL),
    ROW("grant", who.grant, HEX, ALWAYS),
    ROW("id", force.id, TEXT, OPTIONAL),
    ROW("asked_by", force.asked_by, TEXT, OPTIONAL),
    ROW("approved_by", force.approved_by, TEXT, OPTIONAL),
    ROW("reason", force.reason, TEXT, OPTIONAL),
    HF_FIELD_NAMES_AS("outcome", struct hf_audit_row, result.ending, ALWAYS,
                      hf_ending_names),
    ROW("status", result.status, U32, OPTIONAL),
    ROW("ran_ms", result.ran_ms, I64, OPTIONAL),
    ROW("waited_ms", result.waited_ms, I64, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

int hf_audit_position_compare(const struct hf_audit_position *a,
                              const struct hf_audit_position *b)
{
    int order = strcmp(a->lineage, b->lineage);

    if (a->epoch != b->epoch)
        return a->epoch < b->epoch ? -1 : 1;
    if (order)
        return order;
    if (a->revision != b->revision)
        return a->revision < b->revision ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

int64_t hf_audit_time_ms(int64_t offset_ms, struct hf_time now,
                         struct hf_wall wall)
{
    int64_t ms = wall.ns / 1000000;
    int64_t due_ms = now.ns / 1000000 + offset_ms;

    return offset_ms && llabs(ms - due_ms) > HF_AUDIT_SKEW_MS ? due_ms : ms;
}

static enum hf_why cause_of(const struct hf_event *event)
{
    switch (event->kind) {
    case HF_EVENT_RELEASED:
    case HF_EVENT_LEFT:
        return event->is_handed_on ? HF_WHY_HANDED_ON : HF_WHY_RELEASED;
    case HF_EVENT_ENDED:
        return event->is_taken_back ? HF_WHY_TAKEN_BACK : HF_WHY_EXPIRED;
    case HF_EVENT_WAIT_ENDED:
        return HF_WHY_EXPIRED;
    case HF_EVENT_HANDED_OVER:
        return HF_WHY_HANDED_ON;
    case HF_EVENT_FORCED:
    case HF_EVENT_REVOKED:
        return HF_WHY_FORCED;
    case HF_EVENT_OUTDATED:
        return HF_WHY_EPOCH;
    case HF_EVENT_QUEUED:
    case HF_EVENT_GRANTED:
    case HF_EVENT_FORCE_ASKED:
    case HF_EVENT_NOT_STARTED:
    case HF_EVENT_FROZEN:
    case HF_EVENT_THAWED:
    case HF_EVENT_POLICY:
    case HF_EVENT_FORGOTTEN:
    case HF_EVENT_EXPECTED:
        break;
    }
    return HF_WHY_NONE;
}

/*
 * Return when the event happened, or 0 if that is unknown. etcd records no
 * times, but a record that was just put usually contains the time at which it
 * was written.
 */
static int64_t time_of(const struct hf_event *event)
{
    int64_t since_ms = event->info.who.since_wall_ms;

    if (event->wall_ms)
        return event->wall_ms;
    if (event->kind == HF_EVENT_GRANTED || event->kind == HF_EVENT_QUEUED ||
        event->kind == HF_EVENT_HANDED_OVER ||
        event->kind == HF_EVENT_NOT_STARTED || event->kind >= HF_EVENT_FROZEN)
        return since_ms;
    return 0;
}

void hf_audit_row_of(const struct hf_event *event, int64_t seen_ms,
                     struct hf_audit_row *row)
{
    int64_t time_ms = time_of(event);

    *row = (struct hf_audit_row){.at.revision = event->revision,
                                 .kind = kind_of_event[event->kind],
                                 .cause = cause_of(event),
                                 .time_ms = time_ms ? time_ms : seen_ms,
                                 /* If a known time_ms happens to equal seen_ms,
                                  * add 1 ms to seen_ms. Equal values would mean
                                  * that the time of the change is unknown. */
                                 .seen_ms = seen_ms + (time_ms == seen_ms),
                                 .token = event->info.token,
                                 .who = event->info.who,
                                 .force = event->force,
                                 .result = event->result};
    row->who.version = row->who.epoch = 0;
    row->who.pid_namespace = 0;
    row->who.since_steady_ms = 0;
    memset(&row->who.run, 0, sizeof(row->who.run));
    memcpy(row->key, event->info.key, sizeof(row->key));
}

void hf_audit_row_narrow(int64_t *earliest_ms, struct hf_audit_row *row)
{
    if (*earliest_ms > row->seen_ms)
        *earliest_ms = 0;
    /* A time in the future, or too far in the past, comes from another arbiter
     * whose clock is wrong. Treat it as unknown. */
    if (row->time_ms > row->seen_ms ||
        row->time_ms < *earliest_ms - HF_AUDIT_SKEW_MS)
        row->time_ms = row->seen_ms;
    else if (row->time_ms < *earliest_ms)
        row->time_ms = *earliest_ms;
    if (row->time_ms != row->seen_ms)
        *earliest_ms = row->time_ms;
    if (hf_audit_row_is_late(row))
        row->earliest_ms = *earliest_ms;
    if (hf_audit_row_begins(row))
        row->who.since_wall_ms = row->time_ms;
}

bool hf_audit_row_is_gap(const struct hf_audit_row *row)
{
    return row->kind == HF_ROW_WATCHING || row->kind == HF_ROW_MISSED;
}

bool hf_audit_row_begins(const struct hf_audit_row *row)
{
    return row->kind == HF_ROW_GRANTED || row->kind == HF_ROW_HANDED_OVER ||
           row->kind == HF_ROW_QUEUED;
}

bool hf_audit_row_is_late(const struct hf_audit_row *row)
{
    return row->time_ms == row->seen_ms || row->cause == HF_WHY_EXPIRED;
}

/* Does the row report a change of the store, and not a fact about the trail? */
static bool is_change_of_store(const struct hf_audit_row *row)
{
    return row->key[0] || row->who.identity[0] || row->kind == HF_ROW_EPOCH;
}

bool hf_audit_row_is_unconfirmed(const struct hf_audit_row *row)
{
    return is_change_of_store(row) && row->earliest_ms &&
           row->seen_ms >
               hf_add_saturated(row->earliest_ms, HF_AUDIT_CONFIRM_MS);
}

int64_t hf_audit_row_latest_ms(const struct hf_audit_row *row)
{
    return hf_audit_row_is_unconfirmed(row) ? row->seen_ms : row->time_ms;
}

int64_t hf_audit_row_reached_ms(const struct hf_audit_row *row)
{
    bool has_only_bounds =
        hf_audit_row_is_unconfirmed(row) ||
        (is_change_of_store(row) && row->time_ms == row->seen_ms);

    if (!has_only_bounds)
        return row->time_ms;
    return row->earliest_ms == HF_AUDIT_UNBOUNDED_MS ? 0 : row->earliest_ms;
}

void hf_audit_row_widen(struct hf_audit_row *row, int64_t error_ms)
{
    int64_t earliest_ms =
        hf_add_saturated(hf_audit_row_reached_ms(row), -error_ms);
    int64_t latest_ms = hf_add_saturated(hf_audit_row_latest_ms(row), error_ms);

    if (row->kind == HF_ROW_CHECKPOINT) {
        row->time_ms = MAX(earliest_ms, 1);
    } else if (hf_audit_row_is_gap(row)) {
        row->time_ms = row->seen_ms = latest_ms;
        if (row->earliest_ms)
            row->earliest_ms =
                MAX(hf_add_saturated(row->earliest_ms, -error_ms), 1);
    } else if (is_change_of_store(row)) {
        /* If time_ms equals seen_ms, keep them equal, because that means that
         * the time of the change is unknown. */
        if (row->time_ms == row->seen_ms)
            row->time_ms = latest_ms;
        row->seen_ms = latest_ms;
        row->earliest_ms = MAX(earliest_ms, HF_AUDIT_UNBOUNDED_MS);
    }
}

enum hf_err hf_audit_row_write(const struct hf_audit_row *row,
                               struct hf_buf *to)
{
    enum hf_err err;
    size_t brace;

    (void)hf_buf_printf(to, "{\"time\":\"%s\"",
                        hf_utc_print_ms(row->time_ms, 3).text);
    brace = to->size;
    err = hf_field_encode(hf_audit_row_fields, row, to);
    if (err)
        return err;
    /* Overwrite the opening brace, to join the two objects. */
    to->data[brace] = ',';
    return hf_buf_add_str(to, "\n");
}

enum hf_err hf_audit_row_read(const char *line, size_t size,
                              struct hf_audit_row *row, struct hf_error *error)
{
    memset(row, 0, sizeof(*row));
    return hf_field_decode(hf_audit_row_fields, line, size, row, error);
}
