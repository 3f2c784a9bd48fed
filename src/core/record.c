/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the paths (the keys in the store) of the store's records, and encodes
 * and decodes their JSON; see core/record.h.
 */
#include "core/record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/fields.h"
#include "base/hex.h"

static const struct hf_field holder_fields[] = {
    HF_FIELD(struct hf_holder, version, U32, ALWAYS),
    HF_FIELD(struct hf_holder, grant, HEX, ALWAYS),
    HF_FIELD(struct hf_holder, epoch, U32, ALWAYS),
    HF_FIELD(struct hf_holder, session, TEXT, ALWAYS),
    HF_FIELD_NAMES(struct hf_holder, mode, ALWAYS, hf_mode_names),
    HF_FIELD(struct hf_holder, class_name, TEXT, OPTIONAL),
    HF_FIELD(struct hf_holder, identity, TEXT, OPTIONAL),
    HF_FIELD(struct hf_holder, host, TEXT, OPTIONAL),
    HF_FIELD(struct hf_holder, pid, U32, OPTIONAL),
    HF_FIELD(struct hf_holder, pid_namespace, U64, OPTIONAL),
    HF_FIELD(struct hf_holder, uid, U32, OPTIONAL),
    HF_FIELD(struct hf_holder, program, TEXT, OPTIONAL),
    HF_FIELD(struct hf_holder, note, TEXT, OPTIONAL),
    HF_FIELD(struct hf_holder, since_wall_ms, I64, OPTIONAL),
    HF_FIELD(struct hf_holder, since_steady_ms, I64, OPTIONAL),
    HF_JOB_RUN_FIELDS("", struct hf_holder, run.),
    HF_FIELD_AS("run_owner", struct hf_holder, run.owner, DECIMAL, OPTIONAL),
    /* During an upgrade, another release may write further members. */
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field session_fields[] = {
    HF_FIELD(struct hf_session_record, version, U32, ALWAYS),
    HF_FIELD(struct hf_session_record, uid, U32, OPTIONAL),
    HF_FIELD(struct hf_session_record, identity, TEXT, OPTIONAL),
    HF_FIELD(struct hf_session_record, host, TEXT, OPTIONAL),
    HF_FIELD(struct hf_session_record, pid, U32, OPTIONAL),
    HF_FIELD(struct hf_session_record, since_wall_ms, I64, OPTIONAL),
    HF_FIELD_END,
};

static const struct hf_field epoch_fields[] = {
    HF_FIELD(struct hf_epoch_record, version, U32, ALWAYS),
    HF_FIELD(struct hf_epoch_record, epoch, U32, ALWAYS),
    HF_FIELD(struct hf_epoch_record, sealed, BOOL, OPTIONAL),
    HF_FIELD(struct hf_epoch_record, store_id, HEX, ALWAYS),
    HF_FIELD(struct hf_epoch_record, name, TEXT, OPTIONAL),
    HF_FIELD(struct hf_epoch_record, by, TEXT, OPTIONAL),
    HF_FIELD(struct hf_epoch_record, why, TEXT, OPTIONAL),
    HF_FIELD(struct hf_epoch_record, at_wall_ms, I64, OPTIONAL),
    HF_FIELD(struct hf_epoch_record, restored_epoch, U32, OPTIONAL),
    HF_FIELD(struct hf_epoch_record, restored_after, U64, OPTIONAL),
    HF_FIELD_AS("policy_at_ms", struct hf_epoch_record, barrier.at_ms, I64,
                OPTIONAL),
    HF_FIELD_AS("policy_before_ms", struct hf_epoch_record, barrier.before_ms,
                I64, OPTIONAL),
    HF_FIELD_AS("policy_classes", struct hf_epoch_record, barrier.classes,
                DECIMAL, OPTIONAL),
    HF_FIELD_END,
};

static const struct hf_field map_fields[] = {
    HF_MAP_RECORD_FIELDS(struct hf_map_record, ),
    HF_FIELD_END,
};

void hf_path_of(char to[HF_PATH_SIZE], const char *noun, const char *rest)
{
    snprintf(to, HF_PATH_SIZE, HF_PATH_ROOT "%s/%s", noun, rest);
}

void hf_path_of_hold(char to[HF_PATH_SIZE], const struct hf_hold_ref *hold)
{
    char id[2 * HF_GRANT_ID_SIZE + 1];

    hf_hex(hold->grant, HF_GRANT_ID_SIZE, id);
    if (hold->mode == HF_SHARED)
        snprintf(to, HF_PATH_SIZE, HF_PATH_ROOT "share/%.*s//%s",
                 HF_KEY_BYTES_MAX, hold->key, id);
    else
        snprintf(to, HF_PATH_SIZE, HF_PATH_ROOT "hold/%.*s", HF_KEY_BYTES_MAX,
                 hold->key);
}

/*
 * Write the path ROOT + noun + key + behind at *room, advance *room past it,
 * and return the path. `noun` includes its slash.
 */
static const char *append_path(char **room, const char *noun, const char *key,
                               const char *behind)
{
    const char *const parts[] = {HF_PATH_ROOT, noun, key, behind};
    char *path = *room;
    size_t size = 0;

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        size_t more = strlen(parts[i]);

        hf_assert(size + more < HF_PATH_SIZE);
        memcpy(path + size, parts[i], more);
        size += more;
    }
    path[size] = '\0';
    *room = path + size + 1;
    return path;
}

/* Set all paths that do not contain a grant id. */
static void append_common_paths(struct hf_paths *paths, char **room,
                                const char *key, const char *session,
                                const char *behind)
{
    paths->epoch = append_path(room, "epoch", "", "");
    paths->session = session ? append_path(room, "session/", session, "") : "";
    paths->hold = append_path(room, "hold/", key, "");
    paths->job = append_path(room, "job/", key, "");
    paths->shares = append_path(room, "share/", key, behind);
    paths->waits = append_path(room, "wait/", key, behind);
    paths->share = paths->wait = "";
}

void hf_paths_make(struct hf_paths *paths, char room[HF_PATHS_ROOM],
                   const char *key, const char *session,
                   const uint8_t grant[HF_GRANT_ID_SIZE])
{
    char behind[2 + 2 * HF_GRANT_ID_SIZE + 1] = "//";

    append_common_paths(paths, &room, key, session, behind);
    if (!grant)
        return;
    hf_hex(grant, HF_GRANT_ID_SIZE, behind + 2);
    paths->share = append_path(&room, "share/", key, behind);
    paths->wait = append_path(&room, "wait/", key, behind);
}

void hf_paths_prefixes(struct hf_paths *paths, char room[HF_PATHS_ROOM],
                       const char *prefix)
{
    append_common_paths(paths, &room, prefix, prefix, "");
}

void hf_path_of_withdrawal(char to[HF_PATH_SIZE],
                           const uint8_t grant[HF_GRANT_ID_SIZE])
{
    char digits[2 * HF_GRANT_ID_SIZE + 1];

    hf_hex(grant, HF_GRANT_ID_SIZE, digits);
    hf_path_of(to, "withdrawn", digits);
}

void hf_value_clear(struct hf_value *value)
{
    free(value->text);
    *value = (struct hf_value){.text = NULL};
}

enum hf_err hf_value_encode(const struct hf_field *fields, const void *record,
                            size_t size_max, struct hf_value *to)
{
    struct hf_buf buf;
    enum hf_err err;

    hf_value_clear(to);
    hf_buf_init(&buf, size_max);
    err = hf_field_encode(fields, record, &buf);
    if (err) {
        hf_buf_clear(&buf);
        return err;
    }
    to->size = buf.size;
    to->text = hf_buf_take(&buf);
    return HF_ERR_OK;
}

enum hf_err hf_record_encode_holder(const struct hf_holder *holder,
                                    struct hf_value *to)
{
    return hf_value_encode(holder_fields, holder, HF_RECORD_SIZE - 1, to);
}

enum hf_err hf_record_encode_session(const struct hf_session_record *session,
                                     struct hf_value *to)
{
    return hf_value_encode(session_fields, session, HF_RECORD_SIZE - 1, to);
}

enum hf_err hf_record_encode_epoch(const struct hf_epoch_record *epoch,
                                   struct hf_value *to)
{
    return hf_value_encode(epoch_fields, epoch, HF_RECORD_SIZE - 1, to);
}

enum hf_err hf_record_encode_map(const struct hf_map_record *map,
                                 struct hf_value *to)
{
    return hf_value_encode(map_fields, map, HF_RECORD_SIZE - 1, to);
}

static enum hf_err decode(const struct hf_field *fields, struct hf_bytes value,
                          void *record, const uint32_t *version,
                          const char *what, struct hf_error *error)
{
    struct hf_error inner;
    enum hf_err err =
        hf_field_decode(fields, value.data, value.size, record, &inner);

    /*
     * Report a lack of memory as NOMEM and not as DAMAGED, because the record
     * may well be valid.
     */
    if (err == HF_ERR_NOMEM)
        return hf_error_set(
            error, err, "out of memory for the %s record in the store", what);
    if (err)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "cannot parse the %s record in the store: %.300s",
                            what, inner.text);
    if (*version != HF_RECORD_VERSION)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "the %s record in the store has version %u; this "
                            "program supports %d",
                            what, (unsigned)*version, HF_RECORD_VERSION);
    return HF_ERR_OK;
}

enum hf_err hf_record_check_version(const struct hf_record *record,
                                    struct hf_error *error)
{
    static const struct hf_field fields[] = {
        HF_FIELD(struct hf_session_record, version, U32, ALWAYS),
        HF_FIELD_IGNORE_OTHERS,
    };
    struct hf_session_record any;

    if (hf_field_decode(fields, record->value.data, record->value.size, &any,
                        error) ||
        any.version <= HF_RECORD_VERSION)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_DAMAGED,
                        "the record of a lock cannot be read: it has version "
                        "%u, and this program supports %d; upgrade Holdfast",
                        (unsigned)any.version, HF_RECORD_VERSION);
}

enum hf_err hf_record_decode_holder(struct hf_bytes value,
                                    struct hf_holder *holder,
                                    struct hf_error *error)
{
    return decode(holder_fields, value, holder, &holder->version, "hold",
                  error);
}

void hf_holder_cache_put(struct hf_field_cache *cache, struct hf_bytes value,
                         const struct hf_holder *holder)
{
    hf_field_cache_put(cache, holder_fields, value.data, value.size, holder);
}

enum hf_err hf_holder_cache_decode(struct hf_field_cache *cache,
                                   struct hf_bytes value,
                                   struct hf_holder *holder,
                                   struct hf_error *error)
{
    enum hf_err err;

    memset(holder, 0, sizeof(*holder));
    if (hf_field_cache_get(cache, holder_fields, value.data, value.size,
                           holder))
        return HF_ERR_OK;
    err = hf_record_decode_holder(value, holder, error);
    if (!err)
        hf_holder_cache_put(cache, value, holder);
    return err;
}

enum hf_err hf_record_decode_epoch(struct hf_bytes value,
                                   struct hf_epoch_record *epoch,
                                   struct hf_error *error)
{
    return decode(epoch_fields, value, epoch, &epoch->version, "epoch", error);
}

enum hf_err hf_record_decode_map(const struct hf_record *found,
                                 struct hf_map_record *map,
                                 struct hf_error *error)
{
    memset(map, 0, sizeof(*map));
    return found ? decode(map_fields, found->value, map, &map->version, "map",
                          error)
                 : HF_ERR_OK;
}

/* The path of a shared hold or a waiter ends with "//" and the grant id. */
enum { TAIL_SIZE = 2 + 2 * HF_GRANT_ID_SIZE };

static bool has_tail(enum hf_hold_kind kind)
{
    return kind == HF_SHARE || kind == HF_WAITER;
}

/* Return whether `tail` is "//" followed by the grant id of the record. */
static bool is_tail_of(const struct hf_holder *who, const char *tail)
{
    char id[2 * HF_GRANT_ID_SIZE + 1];

    hf_hex(who->grant, HF_GRANT_ID_SIZE, id);
    return memcmp(tail, "//", 2) == 0 &&
           memcmp(tail + 2, id, 2 * HF_GRANT_ID_SIZE) == 0;
}

static enum hf_err invalid_path(struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_DAMAGED,
                        "the store has a record with an invalid path");
}

enum hf_err hf_record_info(const struct hf_record *record,
                           struct hf_hold_info *info, struct hf_error *error)
{
    return hf_holder_cache_info(NULL, record, info, error);
}

enum hf_err hf_holder_cache_info(struct hf_field_cache *cache,
                                 const struct hf_record *record,
                                 struct hf_hold_info *info,
                                 struct hf_error *error)
{
    static const struct {
        const char *root;
        enum hf_hold_kind kind;
    } kinds[] = {
        {HF_PATH_ROOT "hold/", HF_HOLD},
        {HF_PATH_ROOT "share/", HF_SHARE},
        {HF_PATH_ROOT "wait/", HF_WAITER},
    };
    struct hf_bytes key = record->key;
    enum hf_err err;
    size_t i;

    memset(info, 0, sizeof(*info));
    for (i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        size_t root = strlen(kinds[i].root);

        if (key.size < root || memcmp(key.data, kinds[i].root, root) != 0)
            continue;
        info->kind = kinds[i].kind;
        key.data += root;
        key.size -= root;
        break;
    }
    if (i == sizeof(kinds) / sizeof(kinds[0]))
        return invalid_path(error);
    if (has_tail(info->kind))
        key.size = key.size > TAIL_SIZE ? key.size - TAIL_SIZE : 0;
    if (key.size >= HF_KEY_SIZE)
        return invalid_path(error);
    memcpy(info->key, key.data, key.size);
    if (strlen(info->key) != key.size || hf_key_check(info->key, NULL))
        return invalid_path(error);
    info->created = record->created;
    info->lease = record->lease;
    err = hf_holder_cache_decode(cache, record->value, &info->who, error);
    if (err)
        return err;
    if (has_tail(info->kind) && !is_tail_of(&info->who, key.data + key.size))
        return invalid_path(error);
    if (hf_is_hold(info))
        (void)hf_token_make(info->who.epoch, record->changed, &info->token);
    return HF_ERR_OK;
}
