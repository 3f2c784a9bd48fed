/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The core has the rules of the lock service. It takes events, each with the
 * current time, and returns what to send to the store and what to answer to
 * clients. It has no I/O, clock, threads or random numbers of its own. Only
 * src/service drives it, from one thread.
 *
 * Each request becomes an operation (struct hf_op, core/op.h): a small state
 * machine that contains its own store request. When the store has answered, the
 * service passes a pointer to that same store request back to the core as an
 * event.
 *
 * The core runs either inside a tool such as lockrun, for that one client, or
 * inside an arbiter.
 */
#ifndef HF_CORE_CORE_H
#define HF_CORE_CORE_H

#include <stdbool.h>
#include <stddef.h>

#include "api/class.h"
#include "api/request.h"
#include "base/err.h"
#include "base/siphash.h"
#include "base/time.h"
#include "core/epoch/policy_barrier.h"
#include "store/store.h"

struct hf_core;

struct hf_core_options {
    struct hf_store_traits traits;
    /* If set, the core never raises the epoch by itself, and never creates the
     * record that stores the epoch. */
    bool read_only;
    /* If the store has not answered a request after this time, the core cancels
     * it and treats its outcome as unknown. */
    struct hf_duration answer_limit;
    /* The time limit for the store requests of a renewal is the longer of this
     * value and answer_limit. A long limit does no harm for a renewal, because
     * the client has its own deadline, and asks another arbiter meanwhile. */
    struct hf_duration renew_limit;
    /* The maximum number of requests that may be in progress or waiting at one
     * time. Further requests are refused. */
    size_t ops_max;
    /* Set if the core runs in an arbiter. The core then serves clients with
     * different identities (hf_caller.identity). A client must not use another
     * identity's session or release its hold. To enforce this, each session id
     * contains a keyed hash that proves who opened the session. The hash uses
     * `session_key`, a secret that all arbiters of one store must share. */
    bool in_arbiter;
    uint8_t session_key[HF_SIPHASH_KEY_SIZE];
    /* If not NULL, this points to the secret, and `session_key` is ignored. The
     * secret may change between steps. */
    const uint8_t *session_key_at;
    /* The arbiter's configuration of this etcd cluster; NULL for other stores.
     * Must outlive the core. */
    const struct hf_map_config *map;
};

/*
 * The lock classes that the core knows. The caller supplies them, because the
 * core reads no files. The struct must outlive the core, and may be changed
 * between steps.
 */
struct hf_core_classes {
    const struct hf_class *const *list;
    size_t count;
    /* The other members are set only in an arbiter. */
    /* The timestamp that identifies the version of the policy from which these
     * classes come; see core/epoch/policy_barrier.h. */
    int64_t at_ms;
    /* The longest TTL that this policy or an earlier one has allowed. */
    int64_t ttl_max_ms;
    /* Copy the revocation of `identity` from `revocations` to `to`. Returns
     * false if there is none. */
    bool (*find_revocation)(const void *revocations, const char *identity,
                            struct hf_revocation *to);
    const void *revocations;
};

enum hf_input_kind {
    HF_INPUT_REQUEST, /* a client's request */
    HF_INPUT_ANSWER,  /* the store has answered a request of the core */
    HF_INPUT_GONE,    /* the client cancelled the request */
    HF_INPUT_TIMER    /* hf_output.wake_at was reached */
};

/* One event for hf_core_step, with the current steady and wall-clock time. */
struct hf_input {
    enum hf_input_kind kind;
    struct hf_time now;
    struct hf_wall wall;
    struct hf_request *request;      /* for HF_INPUT_REQUEST and _GONE */
    struct hf_store_request *answer; /* for HF_INPUT_ANSWER */
};

/*
 * What the caller must do after a step, in this order: cancel store requests,
 * send store requests, and deliver replies to clients. At `wake_at` it must
 * call the core with HF_INPUT_TIMER. The arrays belong to the core and are
 * valid until the next step.
 */
struct hf_output {
    struct hf_store_request *const *cancels;
    size_t cancel_count;
    struct hf_store_request *const *sends;
    size_t send_count;
    struct hf_request *const *replies;
    size_t reply_count;
    struct hf_time wake_at;
};

/* Create a core with a copy of `options`. Returns NULL if out of memory. */
struct hf_core *hf_core_new(const struct hf_core_options *options,
                            const struct hf_core_classes *classes);

/*
 * Free the core, which may be NULL, and drop its operations without answering
 * them. Close the store first, because the store may still have pointers into
 * those operations.
 */
void hf_core_free(struct hf_core *core);

/*
 * Handle one event and fill `output`. The only error is NOMEM, for a REQUEST
 * that was not accepted. After GONE the core no longer uses the request. If the
 * store still grants the key to that request, the core releases the key, except
 * in an arbiter, where the hold stays with its session.
 */
enum hf_err hf_core_step(struct hf_core *core, const struct hf_input *input,
                         struct hf_output *output);

/*
 * Return the decisions since the last call, one line each, such as "RELEASE
 * t/n/k: nothing was changed: the token is older than the hold". Returns NULL
 * if there are none. The first call turns tracing on, and at most 64 KB are
 * kept between calls. The text is valid until the next step. It is for people;
 * do not parse it.
 */
const char *hf_core_trace(struct hf_core *core);

/*
 * Return the policy barrier that the core last read from the store. The barrier
 * names the newest version of the lock classes; see
 * core/epoch/policy_barrier.h.
 */
struct hf_policy_barrier hf_core_barrier(const struct hf_core *core);

/* Return the class with this name, or NULL. */
const struct hf_class *hf_core_find_class(const struct hf_core_classes *classes,
                                          const char *name);

/*
 * In an arbiter: add to `to` what speaks against the classes `next`. That is
 * each listed job whose line they would newly refuse, and each class that would
 * newly open its own keys, or another's, to other clients. Errors: NOMEM;
 * UNAVAILABLE while the lists of the hosts are being loaded.
 */
enum hf_err hf_core_object(const struct hf_core *core,
                           const struct hf_core_classes *next,
                           struct hf_policy_out *to, struct hf_error *error);

/* Return the key of the first listed or expected job from position *at on, set
 * *times, and move *at behind it. Returns NULL at the end. Begin with 0. The
 * key and the position are valid until the core's next step. */
const char *hf_core_next_watched_job(const struct hf_core *core, size_t *at,
                                     struct hf_job_times *times);

/* Return whether the key is hidden from a client that no class names. */
bool hf_core_is_hidden(const struct hf_core_classes *classes, const char *key);

/*
 * Return whether an arbiter of this store issued the request's session id to
 * the request's identity. This checks only the id, not whether the session
 * still exists.
 */
bool hf_core_has_session(const struct hf_core *core,
                         const struct hf_request *request);

#endif
