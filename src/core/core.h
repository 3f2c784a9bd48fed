/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules of the lock service. It takes events, each with the time, and
 * returns what to send to the store and what to answer. It has no I/O, clock,
 * threads or random numbers of its own. Only src/service uses this file.
 *
 * A request becomes an operation (struct hf_op, core/op.h): a small state
 * machine that contains its own store request. The service returns the store's
 * answer as an event with the same pointer.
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
#include "core/stamp.h"
#include "store/store.h"

struct hf_core;

struct hf_core_options {
    struct hf_store_traits traits;
    /* Never create an epoch record. */
    bool read_only;
    /* After this time without an answer, a store request counts as unknown. */
    struct hf_span answer_limit;
    /* The same for a renewal, if it is longer. Its client has a deadline of its
     * own, and asks elsewhere meanwhile. */
    struct hf_span renew_limit;
    /* Most operations that may run at the same time; more are refused. */
    size_t ops_max;
    /*
     * Clients with different identities (hf_request.identity) use this service,
     * and none may use the session or release the hold of another. The random
     * part of a session's id then proves who opened it: it is made with this
     * secret key, which all services on one store must share.
     */
    bool is_shared;
    uint8_t session_key[HF_SIPHASH_KEY_SIZE];
    /* Unless NULL, the key is here instead, and may change between steps. */
    const uint8_t *session_key_at;
    /* NULL unless the store is a cluster. Must outlive the core. */
    const struct hf_map_config *map;
};

/*
 * The classes that the core knows; it reads no files. This must stay valid as
 * long as the core, and may be changed between steps.
 */
struct hf_core_classes {
    const struct hf_class *const *list;
    size_t count;
    /* Only in a shared service: */
    int64_t at_ms; /* of the policy that they are from; see core/stamp.h */
    int64_t
        ttl_max_ms; /* the longest that this or an earlier policy has allowed */
};

enum hf_input_kind {
    HF_INPUT_REQUEST, /* a client's request */
    HF_INPUT_ANSWER,  /* the store's answer to one of our sends */
    HF_INPUT_GONE,    /* the client cancelled the request */
    HF_INPUT_TIMER    /* wake_at was reached */
};

struct hf_input {
    enum hf_input_kind kind;
    struct hf_time now;
    struct hf_wall wall;
    struct hf_request *request;      /* REQUEST, GONE */
    struct hf_store_request *answer; /* ANSWER */
};

/*
 * What to do next, in this order: cancel, then send, then deliver the replies.
 * The arrays belong to the core and are valid until the next step.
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

struct hf_core *hf_core_new(const struct hf_core_options *options,
                            const struct hf_core_classes *classes);
/* Drops all operations. Close the store first. */
void hf_core_free(struct hf_core *core);
/*
 * Handle one event. The only error is NOMEM, for a REQUEST that was not
 * accepted. After GONE the core no longer uses the request; if it is granted
 * later, the hold is released.
 */
enum hf_err hf_core_step(struct hf_core *core, const struct hf_input *input,
                         struct hf_output *output);
/*
 * What was decided since the last call, and why: one line for each decision,
 * such as "RELEASE t/n/k: nothing was changed: the token is older than the
 * hold". NULL if there is nothing new. Nothing is kept before the first call,
 * and then at most 64 KB. Valid until the next step. For people; do not parse
 * it.
 */
const char *hf_core_trace(struct hf_core *core);
/* As of the last read of the epoch record. */
struct hf_stamp hf_core_stamp(const struct hf_core *core);
/* Did a shared service on this store open the session of the request, for its
 * identity? */
bool hf_core_has_session(const struct hf_core *core,
                         const struct hf_request *request);

#endif
