/* SPDX-License-Identifier: Apache-2.0 */
/* Parses and classifies one change of a history; see change.h. */
#include "audit/change.h"

#include <stdio.h>
#include <string.h>

#include "base/field.h"

static const struct hf_field fields[] = {
    HF_FIELD(struct hf_audit_change, change, TEXT, OPTIONAL),
    HF_FIELD(struct hf_audit_change, key, TEXT, OPTIONAL),
    HF_FIELD(struct hf_audit_change, at_revision, DECIMAL, OPTIONAL),
    HF_FIELD(struct hf_audit_change, token, DECIMAL, OPTIONAL),
    HF_FIELD(struct hf_audit_change, grant, HEX, OPTIONAL),
    HF_FIELD_NAMES(struct hf_audit_change, mode, OPTIONAL, hf_mode_names),
    HF_FIELD(struct hf_audit_change, seen_us, U64, OPTIONAL),
    HF_FIELD(struct hf_audit_change, trusted_until_us, U64, OPTIONAL),
    HF_FIELD(struct hf_audit_change, cluster, TEXT, OPTIONAL),
    /* An event of `lockctl watch` has other names for these two than a row. */
    HF_FIELD_AS("event", struct hf_audit_change, change, TEXT, OPTIONAL),
    HF_FIELD_AS("revision", struct hf_audit_change, at_revision, U64, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct {
    const char *name;
    enum hf_audit_effect effect;
    bool needs_token;
} kinds[] = {
    {"granted", HF_AUDIT_BEGIN, true},
    {"handed-over", HF_AUDIT_REPLACE, true},
    {"released", HF_AUDIT_END, true},
    {"ended", HF_AUDIT_END, true},
    {"outdated", HF_AUDIT_END, false}, /* may end a waiter, without a token */
    {"written", HF_AUDIT_WRITE, true},
    {"watching", HF_AUDIT_START, false},
    {"missed", HF_AUDIT_GAP, false},
    {"queued", HF_AUDIT_NOTHING, false},
    {"left", HF_AUDIT_NOTHING, false},
    {"wait-ended", HF_AUDIT_NOTHING, false},
    {"forced", HF_AUDIT_END, true},
    {"force-asked", HF_AUDIT_NOTHING, false},
    {"revoked", HF_AUDIT_NOTHING, false},
    {"not-started", HF_AUDIT_NOTHING, false},
    {"frozen", HF_AUDIT_NOTHING, false},
    {"thawed", HF_AUDIT_NOTHING, false},
    {"policy", HF_AUDIT_NOTHING, false},
    {"forgotten", HF_AUDIT_NOTHING, false},
    {"expected", HF_AUDIT_NOTHING, false},
    {"clock", HF_AUDIT_NOTHING, false},
    {"epoch", HF_AUDIT_NOTHING, false},
    {"checkpoint", HF_AUDIT_NOTHING, false},
};

static enum hf_err classify(struct hf_audit_change *change,
                            struct hf_error *error)
{
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strcmp(kinds[i].name, change->change) != 0)
            continue;
        change->effect = kinds[i].effect;
        if (kinds[i].needs_token && (!change->token || !change->key[0]))
            return hf_error_set(error, HF_ERR_USAGE,
                                "\"%s\" needs a key and a token",
                                change->change);
        /*
         * Check the key only if the change has an effect. Other changes, such
         * as a freeze, may have a prefix instead of a key.
         */
        return change->key[0] && change->effect
                   ? hf_key_check(change->key, error)
                   : HF_ERR_OK;
    }
    return hf_error_set(error, HF_ERR_USAGE,
                        "unknown change \"%s\"; a newer lockaudit may know it",
                        change->change);
}

enum hf_err hf_audit_change_read(const char *line, size_t size,
                                 struct hf_audit_change *change,
                                 struct hf_error *error)
{
    enum hf_err err = hf_field_decode(fields, line, size, change, error);

    if (!err && !change->change[0])
        return hf_error_set(error, HF_ERR_USAGE, "\"change\" is missing");
    return err ? err : classify(change, error);
}

enum hf_err hf_audit_change_of(const struct hf_audit_row *row,
                               struct hf_audit_change *change,
                               struct hf_error *error)
{
    *change = (struct hf_audit_change){.at_revision = row->at.revision,
                                       .token = row->token,
                                       .mode = (enum hf_mode)row->who.mode};
    snprintf(change->change, sizeof(change->change), "%s",
             hf_row_kind_names[row->kind]);
    memcpy(change->cluster, row->cluster, sizeof(change->cluster));
    memcpy(change->key, row->key, sizeof(change->key));
    memcpy(change->grant, row->who.grant, sizeof(change->grant));
    return classify(change, error);
}
