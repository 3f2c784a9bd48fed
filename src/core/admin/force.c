/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the records of a force-release; see core/admin/force.h.
 */
#include "core/admin/force.h"

#include <string.h>

#include "base/field.h"

#define MEMBER(name, member, kind, need)                                       \
    HF_FIELD_AS(name, struct hf_force, member, kind, need)

static const struct hf_field fields[] = {
    MEMBER("version", hold.who.version, U32, ALWAYS),
    MEMBER("id", approval.id, TEXT, ALWAYS),
    MEMBER("reason", approval.reason, TEXT, ALWAYS),
    MEMBER("asked_by", approval.asked_by, TEXT, ALWAYS),
    MEMBER("asked_as", asked_as, TEXT, ALWAYS),
    MEMBER("asked_wall_ms", asked_wall_ms, I64, ALWAYS),
    MEMBER("approved_by", approval.approved_by, TEXT, OPTIONAL),
    MEMBER("approved_as", approved_as, TEXT, OPTIONAL),
    MEMBER("approved_wall_ms", approved_wall_ms, I64, OPTIONAL),
    MEMBER("fenced", fenced, BOOL, OPTIONAL),
    MEMBER("key", hold.key, TEXT, ALWAYS),
    MEMBER("token", hold.token, DECIMAL, ALWAYS),
    MEMBER("grant", hold.who.grant, HEX, ALWAYS),
    MEMBER("session", hold.who.session, TEXT, ALWAYS),
    HF_FIELD_NAMES_AS("mode", struct hf_force, hold.who.mode, ALWAYS,
                      hf_mode_names),
    MEMBER("class_name", hold.who.class_name, TEXT, OPTIONAL),
    MEMBER("identity", hold.who.identity, TEXT, OPTIONAL),
    MEMBER("host", hold.who.host, TEXT, OPTIONAL),
    MEMBER("pid", hold.who.pid, U32, OPTIONAL),
    MEMBER("uid", hold.who.uid, U32, OPTIONAL),
    MEMBER("program", hold.who.program, TEXT, OPTIONAL),
    MEMBER("note", hold.who.note, TEXT, OPTIONAL),
    MEMBER("since_wall_ms", hold.who.since_wall_ms, I64, OPTIONAL),
    /* During an upgrade, another release may write further members. */
    HF_FIELD_IGNORE_OTHERS,
};

enum hf_err hf_force_encode(const struct hf_force *force, struct hf_value *to)
{
    return hf_value_encode(fields, force, HF_STORE_VALUE_BYTES_MAX, to)
               ? HF_ERR_NOMEM
               : HF_ERR_OK;
}

enum hf_err hf_force_decode(const struct hf_record *record,
                            struct hf_force *force, struct hf_error *error)
{
    struct hf_hold_info *hold = &force->hold;
    struct hf_error inner;
    enum hf_err err;

    memset(force, 0, sizeof(*force));
    err = hf_field_decode(fields, record->value.data, record->value.size, force,
                          &inner);
    if (err == HF_ERR_NOMEM)
        return hf_error_set(error, err, "out of memory for the record");
    if (err || hold->who.version != HF_RECORD_VERSION ||
        hf_key_check(hold->key, NULL))
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "cannot parse the record %.*s in the store",
                            (int)record->key.size, record->key.data);
    hold->kind = hold->who.mode == HF_SHARED ? HF_SHARE : HF_HOLD;
    hold->who.epoch = hf_token_epoch(hold->token);
    return HF_ERR_OK;
}

bool hf_force_is_event(const struct hf_change *change)
{
    return !change->is_delete &&
           (hf_bytes_has_prefix(change->record.key,
                                hf_bytes_of(HF_PATH_REQUESTS)) ||
            hf_bytes_has_prefix(change->record.key,
                                hf_bytes_of(HF_PATH_FORCED)));
}

bool hf_force_has_revoked(const struct hf_action_result *list,
                          const char *session)
{
    size_t root = strlen(HF_PATH_REVOKED);

    for (size_t i = 0; i < list->record_count; i++) {
        struct hf_bytes path = list->records[i].key;

        if (path.size == root + strlen(session) &&
            memcmp(path.data + root, session, path.size - root) == 0)
            return true;
    }
    return false;
}
