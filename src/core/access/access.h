/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authorization: who may do what, according to the lock classes and to the
 * identity that the transport has put into the request. Private to the core.
 *
 * When one of the functions hf_access_allows_* returns false, it has failed the
 * operation with an error that gives the reason. The functions that take a
 * const operation never fail it.
 */
#ifndef HF_CORE_ACCESS_H
#define HF_CORE_ACCESS_H

#include "api/request.h"

struct hf_core;
struct hf_core_classes;
struct hf_op;

/*
 * In an arbiter: make the id of a new session. The id contains the lease, the
 * approximate TTL, the epoch, and a keyed hash that proves who opened the
 * session.
 */
void hf_access_make_session_id(const struct hf_op *op, hf_lease_id lease,
                               int64_t ttl_ms, char id[HF_SESSION_ID_SIZE]);

/*
 * Compute `grant`, the grant id for the records of an ACQUIRE, from the id
 * `asked` that the client has sent. Outside an arbiter the two are the same. An
 * arbiter hashes `asked` together with the client's identity. Otherwise a
 * client could send another client's grant id, which is public, and get the
 * same paths in the store as that client.
 */
void hf_access_make_grant_id(const struct hf_op *op,
                             const uint8_t asked[HF_GRANT_ID_SIZE],
                             uint8_t grant[HF_GRANT_ID_SIZE]);

/*
 * Copy the uid and the identity that the transport has authenticated into the
 * record `who`.
 */
void hf_access_set_identity(const struct hf_op *op, struct hf_holder *who);

/*
 * In an arbiter, mark the records of an answer that belong to another identity
 * than the client's, by setting `is_of_other` and `is_foreign` (see
 * api/hold.h). Does nothing outside an arbiter.
 */
void hf_access_mark_foreign(const struct hf_op *op, struct hf_records *records);

/*
 * Return whether `session` was opened with the identity and the secret of the
 * request. Always true outside an arbiter.
 */
bool hf_access_owns(const struct hf_op *op, const char *session);

/*
 * Return whether an arbiter opened this session in an earlier epoch than the
 * current one. Always false outside an arbiter.
 */
bool hf_access_is_of_earlier_epoch(const struct hf_core *core,
                                   const char *session);

/*
 * Return whether this session has certainly ended because the epoch was raised
 * after the session was opened. Always false on SQLite, which can raise its
 * epoch without ending sessions. There the caller must check whether the
 * session record still exists.
 */
bool hf_access_has_outlived_epoch(const struct hf_core *core,
                                  const char *session);

/*
 * Check that the arbiter knows which person the client is, as a force-release
 * requires.
 */
bool hf_access_allows_person(struct hf_op *op);

/*
 * Check that this person is an operator of the hold's class and, for APPROVE,
 * is not the person who asked.
 */
bool hf_access_allows_force(struct hf_op *op, const struct hf_force *force);

/* Check that the client may set or lift a freeze for the prefix of its
 * request. */
bool hf_access_allows_freeze(struct hf_op *op);

/* Return whether the client is root, or an operator of any class. */
bool hf_access_is_any_operator(const struct hf_op *op);

/*
 * Check that the client may retire the job of its key with FORGET. It must be
 * root, an operator of a class that has a say in the key, or the identity in a
 * key below local/IDENTITY/.
 */
bool hf_access_allows_forget(struct hf_op *op);

/* Return whether the client is root, or may lock with any class. */
bool hf_access_may_use_a_class(const struct hf_op *op);

/* In an arbiter: return whether the client has the right to lock `key` with
 * this class. */
bool hf_access_may_lock(const struct hf_op *op, const char *class_name,
                        const char *key);

/* Return the first class that reserves `key`, or NULL. If `class` is not NULL
 * and reserves it too, the result is NULL. */
const struct hf_class *hf_access_reserver(const struct hf_core_classes *classes,
                                          const struct hf_class *class,
                                          const char *key);

/* Return the class with this name, or NULL. */
const struct hf_class *hf_access_find_class(const struct hf_core *core,
                                            const char *name);

/* Return whether the class exists and has "enforcement: fenced". */
bool hf_access_is_fenced(const struct hf_op *op, const char *class_name);

/*
 * Check the syntax of the request's key. If it is invalid, fails the operation
 * and returns false.
 */
bool hf_access_has_valid_key(struct hf_op *op);

/*
 * Return the class of the request. Fails the operation and returns NULL if the
 * class is unknown, or if the class has a quota and the core is not in an
 * arbiter.
 */
const struct hf_class *hf_access_class(struct hf_op *op);

/*
 * Check that the shard map allows this cluster to accept a new holder or waiter
 * for the key. For an ACQUIRE in an arbiter, this function also calls
 * hf_access_still_allows. The epoch must be known.
 */
bool hf_access_allows_here(struct hf_op *op);

/*
 * Check an ACQUIRE in an arbiter again, because the policy may have changed
 * since the request was admitted. If it is no longer allowed, fails the
 * operation and returns false.
 */
bool hf_access_still_allows(struct hf_op *op);

/*
 * Return whether the client may learn anything about `key`. If `key` is NULL,
 * return whether it may learn about every key.
 */
bool hf_access_shows(const struct hf_op *op, const char *key);

/* Return whether the client may learn the state and the runs of `key`. Readers
 * may for each job, but not what its runs have printed or noted. */
bool hf_access_shows_job(const struct hf_op *op, const char *key);

/*
 * Return whether the client may see all rules of all classes. It needs that
 * right to see policy changes, which reveal the rules.
 */
bool hf_access_shows_rules(const struct hf_op *op);

/*
 * Return whether the client may see the restricted parts of this class: its
 * lists of clients and operators, its waiver (who accepts the risk of running
 * without fencing), and the keys that it reserves.
 */
bool hf_access_shows_class(const struct hf_op *op,
                           const struct hf_class *class);

/* Check that the client may learn about the key of its request. */
bool hf_access_allows_read(struct hf_op *op);

/* Return whether the client may learn about all keys with this prefix. */
bool hf_access_shows_all(const struct hf_op *op, const char *prefix);

/*
 * The check that each request passes before it starts: the client must own the
 * session that it names, and meet the rules in the column RULES of request.def.
 * If this returns false, the operation has ended, or will be started again when
 * the epoch is known.
 */
bool hf_access_admits(struct hf_op *op);

#endif
