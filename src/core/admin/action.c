/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the record of an operator's action; see
 * core/admin/action.h. */
#include <stdio.h>
#include <string.h>

#include "api/fields.h"
#include "core/admin/action.h"
#include "core/op.h"

static const struct hf_field fields[] = {
    HF_FIELD_NAMES(struct hf_event, kind, ALWAYS, hf_event_names),
    HF_FIELD_AS("prefix", struct hf_event, info.key, TEXT, OPTIONAL),
    HF_FIELD_AS("identity", struct hf_event, info.who.identity, TEXT, OPTIONAL),
    HF_FIELD_AS("person", struct hf_event, force.asked_by, TEXT, OPTIONAL),
    HF_FIELD_AS("why", struct hf_event, force.reason, TEXT, OPTIONAL),
    HF_FIELD_AS("at_ms", struct hf_event, info.who.since_wall_ms, I64, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};

enum hf_err hf_action_encode(const struct hf_op *op, enum hf_event_kind kind,
                             const char *why, struct hf_value *to)
{
    const struct hf_caller *caller = &op->request->caller;
    struct hf_event event = {.kind = kind};

    event.info.who.since_wall_ms = op->core->wall.ns / 1000000;
    memcpy(event.info.key, op->request->key, sizeof(event.info.key));
    snprintf(event.info.who.identity, sizeof(event.info.who.identity), "%s",
             caller->identity ? caller->identity : "");
    snprintf(event.force.asked_by, sizeof(event.force.asked_by), "%s",
             caller->person ? caller->person : "");
    snprintf(event.force.reason, sizeof(event.force.reason), "%s", why);
    return hf_value_encode(fields, &event, HF_STORE_VALUE_BYTES_MAX, to);
}

static bool is_at(const struct hf_record *record, const char *path)
{
    return hf_bytes_is_equal(record->key, hf_bytes_of(path));
}

bool hf_action_is_event(const struct hf_change *change)
{
    return !change->is_delete && (is_at(&change->record, HF_PATH_ACTION) ||
                                  is_at(&change->record, HF_POLICY_HEAD_PATH));
}

/*
 * A policy change writes no action record, because the policy is stored with a
 * head record that already says who changed what.
 */
static enum hf_err decode_policy(const struct hf_record *record,
                                 struct hf_event *event)
{
    struct hf_policy_head head;
    struct hf_error error;

    if (hf_field_decode(hf_policy_head_fields, record->value.data,
                        record->value.size, &head, &error))
        return error.code;
    event->kind = HF_EVENT_POLICY;
    event->info.who.since_wall_ms = head.at_ms;
    memcpy(event->info.who.identity, head.by, sizeof(head.by));
    snprintf(event->force.reason, sizeof(event->force.reason), "%.197s%s",
             head.what, strlen(head.what) > 197 ? "..." : "");
    return HF_ERR_OK;
}

enum hf_err hf_action_decode(const struct hf_record *record,
                             struct hf_event *event)
{
    struct hf_error error;

    memset(event, 0, sizeof(*event));
    if (is_at(record, HF_POLICY_HEAD_PATH))
        return decode_policy(record, event);
    if (hf_field_decode(fields, record->value.data, record->value.size, event,
                        &error))
        return error.code;
    return event->kind < HF_EVENT_FROZEN ? HF_ERR_USAGE : HF_ERR_OK;
}
