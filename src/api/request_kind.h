/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of request, and the properties that request.def gives them. */
#ifndef HF_API_REQUEST_KIND_H
#define HF_API_REQUEST_KIND_H

#include <stdbool.h>

enum hf_request_kind {
#define HF_REQUEST(name, ...) HF_REQUEST_##name,
#include "api/request.def"
#undef HF_REQUEST
    HF_REQUEST_COUNT
};

/* The properties of one kind of request, from its row in request.def. */
struct hf_request_row {
    const char *name;
    const char *meaning;
    /* Who may send the request to an arbiter. A class may restrict this
     * further. */
    enum hf_sender {
        HF_SENDER_ANYONE, /* any authenticated client */
        HF_SENDER_OWNER,  /* the owner of the session that the request names */
        /* A client without an identity, which presents a join token. */
        HF_SENDER_UNKNOWN,
        HF_SENDER_READER, /* a client in the setting "readers", or root */
        /* An operator, who may also be authenticated by `lockctl login`. */
        HF_SENDER_PERSON,
        HF_SENDER_ROOT /* root, on the arbiter's Unix socket */
    } sender;
    enum hf_effect {
        HF_EFFECT_READS,
        HF_EFFECT_SCANS, /* reads the records of many keys */
        HF_EFFECT_WRITES
    } effect;
    /* Which of its etcd clusters an arbiter sends the request to. This applies
     * only if the request names neither a cluster nor a session. */
    enum hf_route {
        HF_ROUTE_ANY,
        HF_ROUTE_KEY,    /* the cluster that has the key */
        HF_ROUTE_PREFIX, /* the cluster that has all keys with the prefix */
        HF_ROUTE_MERGE,  /* Every cluster that may have keys with the prefix. */
        /* Every cluster. A read that names a key goes to only one cluster. */
        HF_ROUTE_ALL
    } route;
    /* Under load, an arbiter serves requests in this order of priority. */
    enum hf_priority {
        HF_PRIORITY_URGENT,
        HF_PRIORITY_GRANT,
        HF_PRIORITY_QUERY,
        HF_PRIORITIES
    } priority;
    /* Which rules hf_access_admits checks before the request starts. A request
     * whose effect is WRITES must not have HF_RULES_NO_CLASS or HF_RULES_CLASS.
     * A request with HF_RULES_OWN or HF_RULES_OPERATOR names no class. */
    enum hf_rules {
        HF_RULES_NO_CLASS,
        HF_RULES_CLASS,   /* The request only reads, and names a class. */
        HF_RULES_SESSION, /* Check who may use the class, and the TTL. */
        /*
         * Check all rules of the class and the key, but not the state of the
         * store, because that state can change while an ACQUIRE waits. The
         * operation checks the state itself. Both ACQUIRE and EXPECT check that
         * the store is not sealed. ACQUIRE also checks that the key belongs to
         * this cluster, that no operator has frozen it, and that the quotas
         * allow the request.
         */
        HF_RULES_LOCK,
        /*
         * Check all rules of the class and the key. Also check, once before the
         * request starts, the state of the store: it must not be sealed (see
         * HF_RULES_LOCK), the key must belong to this cluster and not be
         * frozen, and the rate limit must allow the request.
         */
        HF_RULES_RECORD,
        /* The request only ends or describes something that its sender owns. */
        HF_RULES_OWN,
        HF_RULES_OPERATOR /* Only operators may send the request. */
    } rules;
    /* The request names a class. This is true if `rules` is HF_RULES_CLASS,
     * HF_RULES_SESSION, HF_RULES_LOCK or HF_RULES_RECORD. */
    bool names_class;
    /* How a client retries if it gets no answer; the times are in
     * client/remote/remote.c. The first four values are for requests that do no
     * harm if they arrive twice. */
    enum hf_retries {
        HF_RETRIES_BRIEF, /* Give up soon, because a person is waiting. */
        /* Retry long enough to outlast a restart of the arbiter, because a job
         * needs the answer. */
        HF_RETRIES_PATIENT,
        HF_RETRIES_LEASE, /* Retry until the request's `needed_by`. */
        /* The request is a long poll, so a long time without an answer is no
         * sign of a failure. It only means that nothing has happened. */
        HF_RETRIES_POLL,
        /* Never resend a request that may have been carried out. */
        HF_RETRIES_ONCE,
        /* Like ONCE, but the answer may take as long as the longest lease. */
        HF_RETRIES_ONCE_LONG
    } retries;
};
extern const struct hf_request_row hf_request_rows[HF_REQUEST_COUNT];

#endif
