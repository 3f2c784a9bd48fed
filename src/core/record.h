/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The records in the store: their keys, which are called "paths" here to tell
 * them from the keys of locks, and their JSON. Private to the core. Every path
 * starts with HF_PATH_ROOT. A KEY has no empty segment, so a prefix such as
 * "wait/KEY//" matches no path of another key.
 *
 *   epoch              epoch, store id, who advanced it and why
 *   map                which keys this cluster serves, if there are several
 *   freezes            where nothing is granted, see core/admin/freeze.h
 *   policy/...         classes, persons and revocations; see arbiter/policy
 *   action             the last action of an operator, see core/admin/action.h
 *   session/ID         identity, user, host, start            (session's lease)
 *   hold/KEY           the exclusive holder                   (session's lease)
 *   share/KEY//GRANT   a shared holder                        (session's lease)
 *   wait/KEY//GRANT    a waiter; ordered by creation revision (waiter's lease)
 *   job/KEY            the runs of a job, see core/job/job.h
 */
#ifndef HF_CORE_RECORD_H
#define HF_CORE_RECORD_H

#include "api/request.h"
#include "base/buf.h"
#include "base/field.h"
#include "base/field_cache.h"
#include "core/epoch/policy_barrier.h"

#define HF_PATH_ROOT "holdfast/"
#define HF_PATH_MAP HF_PATH_ROOT "map"
enum { HF_PATH_SIZE = 9 + 6 + HF_KEY_BYTES_MAX + 2 + 32 + 1 };
enum { HF_RECORD_VERSION = 1, HF_RECORD_SIZE = 4096 };

/* The paths for one key, one session and one grant. */
struct hf_paths {
    const char *epoch;
    const char *session;
    const char *hold;
    const char *shares; /* the prefix of all shares of the key */
    const char *share;
    const char *waits; /* the prefix of the key's queue */
    const char *wait;
    const char *job;
};

enum { HF_PATHS_ROOM = 8 * HF_PATH_SIZE };

/*
 * Set all paths. Their text is stored in `room`, which must stay valid. If
 * `session` or `grant` is NULL, the paths that need it are "".
 */
void hf_paths_make(struct hf_paths *paths, char room[HF_PATHS_ROOM],
                   const char *key, const char *session,
                   const uint8_t grant[HF_GRANT_ID_SIZE]);

/* Set the paths to prefixes that match the records of every key (for `session`,
 * every session id) that starts with `prefix`. `epoch` is the usual path, and
 * `share` and `wait` are empty. */
void hf_paths_prefixes(struct hf_paths *paths, char room[HF_PATHS_ROOM],
                       const char *prefix);

/*
 * Build the path "holdfast/NOUN/REST", where `noun` names a kind of record,
 * such as "hold".
 */
void hf_path_of(char to[HF_PATH_SIZE], const char *noun, const char *rest);

/*
 * Build the path withdrawn/GRANT. That record keeps delayed copies of an
 * ACQUIRE from taking effect; see op_withdraw.c.
 */
void hf_path_of_withdrawal(char to[HF_PATH_SIZE],
                           const uint8_t grant[HF_GRANT_ID_SIZE]);

/* Build the path of a hold: hold/KEY or share/KEY//GRANT. */
void hf_path_of_hold(char to[HF_PATH_SIZE], const struct hf_hold_ref *hold);

/* Return the bytes of a string, without its NUL. Nothing is copied. */
static inline struct hf_bytes hf_bytes_of(const char *text)
{
    return (struct hf_bytes){text, __builtin_strlen(text)};
}

/*
 * Return how many records the store's cache has at this path or prefix, or 0 if
 * the store has no cache; see count_seen in store/store.h.
 */
static inline uint64_t hf_count_seen(const struct hf_store_traits *traits,
                                     const char *path)
{
    return traits->count_seen
               ? traits->count_seen(traits->context, hf_bytes_of(path))
               : 0;
}

struct hf_epoch_record {
    uint32_t version;
    uint32_t epoch;
    bool sealed;
    uint8_t store_id[16];
    char name[HF_HOST_SIZE]; /* the name of the etcd cluster */
    char by[HF_HOST_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t at_wall_ms;
    uint32_t restored_epoch; /* see struct hf_epoch_info */
    uint64_t restored_after;
    struct hf_policy_barrier barrier;
};

struct hf_session_record {
    uint32_t version;
    uint32_t uid;
    char identity[HF_IDENTITY_SIZE];
    char host[HF_HOST_SIZE];
    uint32_t pid;
    int64_t since_wall_ms;
};

/* An encoded record, ready for a put. Initialize it with zeros. */
struct hf_value {
    /* Allocated. hf_value_clear frees it, and so does encoding into this value
     * again. */
    char *text;
    size_t size;
};

/* Free the encoded record, and leave the value empty. */
void hf_value_clear(struct hf_value *value);

/*
 * Encode the struct `record` as JSON by the table `fields`, replacing *to.
 * Errors: NOMEM, and USAGE if the result has more than size_max bytes.
 */
enum hf_err hf_value_encode(const struct hf_field *fields, const void *record,
                            size_t size_max, struct hf_value *to);

/*
 * These four encode one kind of record each, replacing *to. Errors: NOMEM, and
 * USAGE if the record is too long, which cannot happen with valid fields.
 */
enum hf_err hf_record_encode_holder(const struct hf_holder *holder,
                                    struct hf_value *to);
enum hf_err hf_record_encode_session(const struct hf_session_record *session,
                                     struct hf_value *to);
enum hf_err hf_record_encode_epoch(const struct hf_epoch_record *epoch,
                                   struct hf_value *to);
enum hf_err hf_record_encode_map(const struct hf_map_record *map,
                                 struct hf_value *to);

/*
 * These two decode one kind of record each. `error` may be NULL. Errors:
 * DAMAGED (the record is not valid), NOMEM.
 */
enum hf_err hf_record_decode_holder(struct hf_bytes value,
                                    struct hf_holder *holder,
                                    struct hf_error *error);
enum hf_err hf_record_decode_epoch(struct hf_bytes value,
                                   struct hf_epoch_record *epoch,
                                   struct hf_error *error);

/*
 * Decode the shard map record. If `found` is NULL, the cluster has no map, and
 * *map is zeroed. Errors: DAMAGED, NOMEM.
 */
enum hf_err hf_record_decode_map(const struct hf_record *found,
                                 struct hf_map_record *map,
                                 struct hf_error *error);

/* Decode a hold, share or waiter, and check that its path is
 * right. Errors: DAMAGED, NOMEM. */
enum hf_err hf_record_info(const struct hf_record *record,
                           struct hf_hold_info *info, struct hf_error *error);

/*
 * Add `holder`, whose encoding is `value`, to the cache. Here and below,
 * `cache` may be NULL.
 */
void hf_holder_cache_put(struct hf_field_cache *cache, struct hf_bytes value,
                         const struct hf_holder *holder);

/*
 * Like hf_record_decode_holder and hf_record_info, but they use and fill the
 * cache.
 */
enum hf_err hf_holder_cache_decode(struct hf_field_cache *cache,
                                   struct hf_bytes value,
                                   struct hf_holder *holder,
                                   struct hf_error *error);
enum hf_err hf_holder_cache_info(struct hf_field_cache *cache,
                                 const struct hf_record *record,
                                 struct hf_hold_info *info,
                                 struct hf_error *error);

/*
 * Return DAMAGED, with both versions in the message, if a newer program wrote
 * this record. Return OK for any other record, even an invalid one.
 */
enum hf_err hf_record_check_version(const struct hf_record *record,
                                    struct hf_error *error);

#endif
