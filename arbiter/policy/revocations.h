/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The revocations that an arbiter knows. Each identity has at most one, and its
 * time says which certificates of that identity are refused. Revoking a host
 * and enrolling it anew both move that time forward, and nothing moves it back.
 * So any two sets of revocations merge without a conflict.
 *
 * The revocations are in a hash table, in a local file, and in a log of records
 * in the store. A change is appended to the file and to the log, so its cost
 * does not depend on the number of revocations. This module sends nothing to
 * the store itself; it supplies actions for the transactions of policy.c. See
 * docs/internals/policy.md.
 */
#ifndef ARBITER_POLICY_REVOCATIONS_H
#define ARBITER_POLICY_REVOCATIONS_H

#include "api/request.h"
#include "arbiter/platform/context.h"
#include "base/durable_file.h"

enum { REVOCATIONS_READ_ACTIONS = 2, REVOCATIONS_WRITE_ACTIONS_MAX = 8 };

struct revocations;

/* Create an empty set. `context` must outlive it, and already have its
 * hash_key. Returns NULL if out of memory. */
struct revocations *revocations_new(const struct arbiter_context *context);
/* Free the set, which may be NULL. */
void revocations_free(struct revocations *set);

/* Add a revocation, unless the identity has one with the same or a later time.
 * Error: NOMEM. */
enum hf_err revocations_add(struct revocations *set,
                            const struct hf_revocation *revocation,
                            struct hf_error *error);
/* Copy the revocation of `identity`, ignoring case, to `to`. Returns false if
 * there is none. */
bool revocations_find(const struct revocations *set, const char *identity,
                      struct hf_revocation *to);
/* Return the number of identities that have a revocation. */
size_t revocations_count(const struct revocations *set);
/* Return whether a revocation has been added since the last call. */
bool revocations_take_news(struct revocations *set);
/* Return whether all certificates that the revocation covers are known to have
 * expired at `now_ms`, in ms since 1970. */
bool revocation_has_ended(const struct hf_revocation *revocation,
                          int64_t now_ms);

/* ---- the file ------------------------------------------------------------ */

/* Add the revocations in `file`, which may be NULL or not exist. This blocks.
 * Errors: CONFIG, DAMAGED, NOMEM. */
enum hf_err revocations_load(struct revocations *set,
                             struct hf_durable_file *file,
                             struct hf_error *error);
/*
 * Begin or continue to save the changes to `file`, which may be NULL, and must
 * be the same in each call. This waits for the disk only if `blocks` is set. A
 * failure is logged, and a later call tries again.
 */
void revocations_save(struct revocations *set, struct hf_durable_file *file,
                      bool blocks);

/* ---- the log in the store ------------------------------------------------ */

/* Set the actions that read the next page of the log. They point into `set`. */
void revocations_prepare_read(
    struct revocations *set,
    struct hf_action actions[REVOCATIONS_READ_ACTIONS]);
/* Add the revocations that those actions have found, and set *has_more if
 * another page must be read. Errors: DAMAGED, NOMEM. */
enum hf_err revocations_handle_read(struct revocations *set,
                                    const struct hf_action_result *results,
                                    bool *has_more, struct hf_error *error);
/* Is there a revocation that has not been seen in the log? */
bool revocations_has_unstored(struct revocations *set);
/*
 * Set the actions that append some of those revocations to the log, and that
 * delete obsolete records. The caller must make them conditional on the log
 * being unchanged since it was read to its end. The revocations count as stored
 * when they have been read back. They are described in `changes`, whose items
 * the caller frees. Returns the number of actions, which point into `set`, or 0
 * if out of memory.
 */
size_t revocations_prepare_write(
    struct revocations *set,
    struct hf_action actions[REVOCATIONS_WRITE_ACTIONS_MAX],
    struct hf_policy_out *changes);

#endif
