/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The arbiter: serves locks to many machines. One process, one
 * loop (serve.c): requests arrive through arbiter/net, src/api translates them,
 * and src/service decides. Nothing that matters is in memory only.
 */
#ifndef ARBITER_ARBITER_H
#define ARBITER_ARBITER_H

#include "api/wire.h"
#include "arbiter/admission.h"
#include "arbiter/cert_expiry.h"
#include "arbiter/config.h"
#include "arbiter/health_probe.h"
#include "arbiter/log.h"
#include "arbiter/metrics.h"
#include "arbiter/net/server.h"
#include "arbiter/oidc.h"
#include "arbiter/policy.h"
#include "arbiter/trail.h"
#include "base/sys.h"
#include "base/timers.h"
#include "service/classes.h"
#include "service/service.h"

struct hf_tls;

/* A store, and the lock service on it. */
struct arbiter_shard {
    struct hf_service *service;
    struct hf_map_config config;
    struct arbiter_probe probe;
    struct arbiter_trail *trail;
    char label[HF_CLUSTER_NAME_SIZE +
               16]; /* for messages: "cluster NAME: " or "" */
};

struct arbiter {
    struct hf_sys *sys;
    const struct arbiter_options *options;
    struct hf_server *server;
    struct arbiter_shard *shards; /* one, unless "clusters" names more */
    size_t shard_count;
    struct hf_tls *tls; /* NULL: nothing listens with TLS */
    struct arbiter_expiry expiry;
    const char *proxies; /* names, separated by commas; or NULL */
    struct arbiter_policy policy;
    struct hf_classes classes; /* borrows those of policy.current */
    struct arbiter_oidc oidc;
    struct hf_time now; /* of this turn of the loop */
    struct hf_wall wall;
    struct hf_exchange_work *works; /* all of them, newest first */
    void *acquires;          /* those that are an ACQUIRE, for tsearch(3) */
    struct hf_timers timers; /* of works */
    size_t work_count;
    struct arbiter_admission admission;
    struct arbiter_metrics metrics;
    bool has_cluster; /* the store is on etcd */
    bool is_trial;    /* --allow-unsafe-etcd */
    bool is_verbose;
    bool is_draining;
};

/* ---- dispatch.c: from a request to its answer ---- */

/* Serve a request whose turn has come. Takes over the ticket. */
void arbiter_take(struct arbiter *arbiter, struct hf_exchange *exchange,
                  struct hf_exchange_ticket *ticket);
/* The client of an exchange has gone. */
void arbiter_gone(struct arbiter *arbiter, struct hf_exchange *exchange);
/* Answer with an error. A `status` of 0 is that of the error. */
void arbiter_refuse(struct arbiter *arbiter, struct hf_exchange *exchange,
                    int status, const struct hf_error *error);
/* The service has answered a request. */
void arbiter_answered(struct arbiter *arbiter, struct hf_request *request);
/* The policy is done with a request: answer it, or pass it to its service. */
void arbiter_resume(struct arbiter *arbiter, struct hf_request *request,
                    bool goes_on);
/* End the waits and watches of clients whose certificates are revoked. */
void arbiter_dismiss_revoked(struct arbiter *arbiter);
/* The trail has read the answer of a TRAIL, or has failed. */
void arbiter_trail_answered(struct arbiter *arbiter,
                            struct hf_request *request);
/* Do what is due according to arbiter->timers. */
void arbiter_tick(struct arbiter *arbiter);
/* The arbiter is about to stop: tell everybody who waits to ask again. */
void arbiter_dismiss(struct arbiter *arbiter);
void arbiter_forget_all(struct arbiter *arbiter);

/* ---- route.c: several clusters ---- */

/* The shard for a request whose identity is set. NULL: `error` says why (USAGE,
 * UNAVAILABLE). */
struct arbiter_shard *arbiter_route(const struct arbiter *arbiter,
                                    const struct hf_request *request,
                                    struct hf_error *error);
/* Until a move has finished, the holder of a key is in the cluster that had it
 * before. Returns that one if `asked` has answered that it has no holder. */
struct arbiter_shard *arbiter_former_owner(const struct arbiter *arbiter,
                                           const struct arbiter_shard *asked,
                                           const struct hf_request *request);
/* Does it go to one cluster after the other, as a LIST does? */
bool arbiter_is_joined(const struct hf_request *request);
/* `shard` has answered one. Returns the next shard to ask, or NULL if the
 * request now has the whole answer. *sum starts as NULL; the caller clears and
 * frees it. */
struct arbiter_shard *arbiter_list_on(const struct arbiter *arbiter,
                                      struct arbiter_shard *shard,
                                      struct hf_request *request,
                                      struct hf_request **sum);

/* ---- status_endpoints.c: what needs no lock service ---- */

/* Answer a page, or refuse a request that may not come this far. False: it is
 * for arbiter_take. */
bool arbiter_serve_status(struct arbiter *arbiter,
                          struct hf_exchange *exchange);

/* ---- request_log.c: what is remembered of an answer ---- */

/* Count and log it. Call this before the exchange is answered. `request` is
 * what was answered, NULL if it did not come that far; `why` says why not, or
 * NULL. */
void arbiter_log_request(struct arbiter *arbiter,
                         const struct hf_exchange *exchange, int status,
                         const struct hf_request *request, const char *why);

/* ---- identity.c ---- */

/* The identity of all clients of an http: address. */
#define ARBITER_ANONYMOUS "anonymous"

/*
 * Who is this? "unix:1000", "spiffe://...", "cert:NAME". Behind a listed proxy
 * it is the proxy's client. Returns 0, or the HTTP status of the refusal in
 * `error`: 403 if its certificate is revoked.
 */
int arbiter_authenticate(const struct arbiter *arbiter,
                         const struct hf_exchange *exchange,
                         char to[HF_IDENTITY_SIZE], struct hf_error *error);
/* The name of the peer itself. False: it has none. */
bool arbiter_identify(const struct hf_peer *peer, char to[HF_IDENTITY_SIZE]);
/* Errors: DENIED if this client may only look, and the request does more. */
enum hf_err arbiter_check_reader(const struct arbiter *arbiter,
                                 const char *identity,
                                 const struct hf_request *request,
                                 struct hf_error *error);
/* Are these `size` bytes "cert:NAME" or "spiffe://ID", and no pattern? */
bool arbiter_is_certificate_name(const char *name, size_t size);
/* Check the setting "proxies", which may be NULL. Errors: CONFIG. */
enum hf_err arbiter_check_proxies(const char *list, struct hf_error *error);
/* Does a class say who may use it? */
bool arbiter_has_rules(const struct hf_classes *classes);
/* The names of a user of this machine, for such rules; free them. NULL: out of
 * memory. */
char *arbiter_names(const struct hf_exchange *exchange);
/* May it change the store as a whole? */
bool arbiter_is_operator(const struct hf_peer *peer);

/* ---- serve.c, options.c ---- */

/* Serve until a signal ends it. Returns the exit status. */
int arbiter_serve(const struct arbiter_options *options);

extern const struct hf_tool arbiter_tool;

#endif
