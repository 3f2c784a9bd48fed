/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The policy that this arbiter obeys. It reads the one in the store every
 * second, keeps a copy in a state file, and writes back what the store has
 * lost. No grant or renewal waits for that. See docs/internals/policy.md.
 */
#ifndef ARBITER_POLICY_H
#define ARBITER_POLICY_H

#include <limits.h>
#include <pthread.h>

#include "arbiter/policy_document.h"

struct arbiter;
struct hf_exchange;
struct hf_service;

enum { POLICY_PATH_SIZE = 32 };

/* Starts zeroed. */
struct arbiter_policy {
    const struct arbiter_options *options;
    struct policy_document current; /* in force, unless its version is 0 */
    struct policy_document stored;  /* what the last read has found */
    struct policy_document next;    /* of an apply that is being written */
    struct hf_request_queue asked;  /* see arbiter_policy_take */

    /* A round reads the head, then all parts if it is new, and may write. */
    enum { POLICY_IDLE, POLICY_HEAD, POLICY_PARTS, POLICY_WRITE } stage;
    struct hf_request *serving; /* the request of this round, or NULL */
    bool is_wanted;             /* begin the next one at once */
    struct hf_time began_at;
    struct hf_time checked_at; /* `began_at` of the last round that has ended */
    struct hf_error trouble;   /* of that round; code OK: none */
    uint64_t head_revision;    /* of `stored`; 0: there is none */
    uint64_t head_hash;        /* since a restore repeats revisions */
    struct hf_store_identity identity;
    struct hf_store_request request;
    struct hf_branch branch;
    struct hf_condition condition;
    struct hf_action actions[1 + POLICY_PARTS_MAX];
    char paths[POLICY_PARTS_MAX][POLICY_PATH_SIZE];
    struct hf_buf text;
    struct hf_buf head;

    char path[PATH_MAX]; /* of the state file; "": there is none */
    int64_t ttl_max_ms;  /* see struct policy_document */
    bool is_unsaved;
    /* While there is a writer, `saving` and `errnum` belong to it. */
    bool has_writer;
    pthread_t writer;
    struct hf_buf saving;
    int errnum;
};

/*
 * Read the state file and the files of the policy, before the store is opened.
 * *ttl_max_ms becomes the longest TTL that a running job may have. `options`
 * must outlive the arbiter. Errors: CONFIG, DAMAGED, DENIED, NOMEM.
 */
enum hf_err arbiter_policy_open(struct arbiter *arbiter,
                                const struct arbiter_options *options,
                                int64_t *ttl_max_ms, struct hf_error *error);
/* For an arbiter with its own database: the files are in force from now on.
 * Errors: those of policy_document_read; then nothing has changed. */
enum hf_err arbiter_policy_reload(struct arbiter *arbiter,
                                  struct hf_error *error);
/* Call this in each turn of the loop. Returns when to call it again. */
struct hf_time arbiter_policy_tick(struct arbiter *arbiter);
/* After the service was closed. */
void arbiter_policy_close(struct arbiter *arbiter);

/*
 * Take over POLICY_APPLY, REVOKE, and an EPOCH_ADVANCE that must find the
 * policy in the store; see arbiter_resume. False: it is none of these. The
 * request is for `service`.
 */
bool arbiter_policy_take(struct arbiter *arbiter, struct hf_request *request,
                         const struct hf_service *service);
/* Should a request stay in its queue, because the store may have a policy that
 * this arbiter has yet to read? For 4 s at most, and never a renewal. */
bool arbiter_policy_await(struct arbiter *arbiter,
                          const struct hf_exchange *exchange);
/* Is there a policy? Errors: SEALED, and those of the store. */
enum hf_err arbiter_policy_need(const struct arbiter *arbiter,
                                struct hf_error *error);

#endif
