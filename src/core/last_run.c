/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes the record of how a key's last job ended; see
 * core/last_run.h.
 */
#include "core/last_run.h"

#include <stdio.h>
#include <string.h>

#include "base/field.h"

#define ROOT HF_PATH_ROOT "ran/"
#define PERIOD_NS (UINT64_C(32) * 86400 * 1000000000)
#define FIELD(name, member, kind)                                              \
    HF_FIELD_AS(name, struct hf_hold_info, member, kind, OPTIONAL)

static const struct hf_field fields[] = {
    FIELD("version", who.version, U32),
    FIELD("token", token, DECIMAL),
    FIELD("grant", who.grant, HEX),
    FIELD("epoch", who.epoch, U32),
    HF_FIELD_NAMES_AS("mode", struct hf_hold_info, who.mode, OPTIONAL,
                      hf_mode_names),
    FIELD("class_name", who.class_name, TEXT),
    FIELD("identity", who.identity, TEXT),
    FIELD("host", who.host, TEXT),
    FIELD("pid", who.pid, U32),
    FIELD("uid", who.uid, U32),
    FIELD("program", who.program, TEXT),
    FIELD("note", who.note, TEXT),
    FIELD("since_wall_ms", who.since_wall_ms, I64),
    HF_FIELD_NAMES_AS("outcome", struct hf_hold_info, result.ending, ALWAYS,
                      hf_ending_names),
    FIELD("status", result.status, U32),
    /* How long the key was held, by the arbiter's clock. */
    FIELD("held_ms", age_ms, I64),
    FIELD("ran_ms", result.ran_ms, I64),
    FIELD("waited_ms", result.waited_ms, I64),
    HF_FIELD_END,
};

const char *hf_last_run_prefix(struct hf_wall now, enum hf_period period)
{
    static const char *const prefixes[] = {ROOT "0/", ROOT "1/", ROOT "2/"};

    return prefixes[((uint64_t)now.ns / PERIOD_NS + period) % 3];
}

void hf_last_run_path(char to[HF_PATH_SIZE], struct hf_wall now,
                      enum hf_period period, const char *key)
{
    snprintf(to, HF_PATH_SIZE, "%s%s", hf_last_run_prefix(now, period), key);
}

enum hf_err hf_last_run_encode(struct hf_holder_cache *cache,
                               const struct hf_hold_info *info,
                               struct hf_value *to)
{
    struct hf_hold_info *entry;

    if (hf_value_encode(fields, info, HF_RECORD_SIZE - 1, to))
        return HF_ERR_NOMEM;
    entry = hf_holder_cache_put(cache, hf_bytes_of(to->text), &info->who);
    if (entry) {
        entry->who.session[0] = '\0';
        entry->token = info->token;
        entry->age_ms = info->age_ms;
        entry->result = info->result;
    }
    return HF_ERR_OK;
}

enum hf_err hf_last_run_info(const struct hf_holder_cache *cache,
                             const struct hf_record *record,
                             struct hf_hold_info *info)
{
    const size_t skip = strlen(ROOT "0/");
    struct hf_bytes path = record->key;
    const struct hf_hold_info *entry;
    struct hf_error error;
    enum hf_err err = HF_ERR_OK;

    if (path.size <= skip || path.size - skip >= HF_KEY_SIZE ||
        !hf_bytes_has_prefix(path, hf_bytes_of(ROOT)))
        return HF_ERR_DAMAGED;
    entry = hf_holder_cache_find(cache, record->value);
    memset(info, 0, sizeof(*info));
    if (entry && entry->result.ending)
        *info = *entry;
    else
        err = hf_field_decode(fields, record->value.data, record->value.size,
                              info, &error);
    memcpy(info->key, path.data + skip, path.size - skip);
    if (err == HF_ERR_NOMEM)
        return err;
    if (err || info->who.version != HF_RECORD_VERSION ||
        info->who.since_wall_ms < 0 || !hf_result_is_valid(&info->result) ||
        hf_key_check(info->key, NULL))
        return HF_ERR_DAMAGED;
    info->created = record->changed;
    info->kind = info->who.mode == HF_SHARED ? HF_SHARE : HF_HOLD;
    return HF_ERR_OK;
}
