/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The arbiter: serves locks to many machines. One process, one
 * loop (serve.c): requests arrive through arbiter/net, src/api translates them,
 * and src/service decides. Nothing that matters is in memory only.
 */
#ifndef ARBITER_ARBITER_H
#define ARBITER_ARBITER_H

#include <limits.h>
#include <pthread.h>
#include <stdbool.h>

#include "api/key.h"
#include "api/wire.h"
#include "arbiter/admission.h"
#include "arbiter/config.h"
#include "arbiter/log.h"
#include "arbiter/net/server.h"
#include "arbiter/net/tls.h"
#include "arbiter/oidc.h"
#include "arbiter/policy_document.h"
#include "base/sys.h"
#include "base/time.h"
#include "base/timers.h"
#include "service/classes.h"
#include "service/service.h"

struct arbiter;
struct arbiter_shard;
struct arbiter_trail;
struct hf_tls;

/*
 * cardinality.c: counts the different keys that each namespace locks in an
 * hour, in fixed memory, to find those that take one lock per record. Pure.
 *
 * A namespace keeps the smallest hashes of its keys. The count is exact until
 * that list is full. Then its largest hash gives an estimate with a standard
 * error of 9 % ("k minimum values": Bar-Yossef and others, 2002).
 */

/* A further namespace takes the place of the one with the fewest keys. */
enum { CARDINALITY_ROWS = 128, CARDINALITY_HASHES = 128 };

struct cardinality_row {
    int64_t hour;    /* of the steady clock, in which `hashes` were seen */
    uint64_t before; /* keys in the hour before that */
    size_t count;
    uint32_t hashes[CARDINALITY_HASHES]; /* rising */
    char name[HF_KEY_SIZE];
};

/* All zero at first. */
struct cardinality {
    uint32_t names[CARDINALITY_ROWS]; /* hashed, for a quick search */
    struct cardinality_row rows[CARDINALITY_ROWS];
};

/* `name` is the namespace, shorter than HF_KEY_SIZE. */
void cardinality_add(struct cardinality *cardinality, const char *name,
                     const char *key, struct hf_time now);
/* The keys of this hour or of the last one, whichever had more. */
uint64_t cardinality_keys(const struct cardinality_row *row,
                          struct hf_time now);

/* cert_expiry.c: warns once a day of each certificate that expires within 30
 * days. */

/* More clients than this are not named; the log would be full of them. */
enum { ARBITER_EXPIRING_MAX = 64 };

/* All times are in seconds since 1970. */
struct arbiter_expiry {
    int64_t warned; /* of the arbiter's own certificate */
    size_t count;
    struct arbiter_expiring {
        char identity[HF_IDENTITY_SIZE];
        int64_t expires;
        int64_t warned;
    } clients[ARBITER_EXPIRING_MAX];
};

/* Call this in each turn of the loop, */
void arbiter_expiry_tick(struct arbiter *arbiter);
/* and this for each request. */
void arbiter_expiry_see(struct arbiter *arbiter, const struct hf_peer *peer);

/*
 * health_probe.c: asks the lock service every few seconds how it is, as a
 * client would: is the store there, is it sealed, how much is held. /readyz and
 * /metrics show it.
 */

struct arbiter_probe {
    struct hf_request request;
    bool is_asked; /* the service has the request */
    struct hf_time asked_at;
    struct hf_time next_at;
    /* What the last answers said. */
    struct hf_error trouble;  /* code OK: none */
    struct hf_error mismatch; /* of the shard maps; code OK: none */
    bool has_map;             /* the cluster has a map record */
    bool is_settled;          /* it has our map, and no move is going on */
    struct hf_map map;        /* in its record: that before a move */
    bool has_answer;
    struct hf_store_checks checks;
    bool is_sealed;
    uint32_t epoch;
    uint64_t held;
    uint64_t waiting;
    uint64_t uncounted; /* rounds since those two were read */
    uint64_t freezes;
    struct hf_expectations expected; /* the probe owns the items */
    uint64_t unlisted;               /* rounds since they were read */
};

/* Ask if it is time to. */
void arbiter_probe_tick(struct arbiter *arbiter, struct arbiter_shard *shard);
/* Is this answer the probe's? Then it is used up. */
bool arbiter_probe_answered(struct arbiter *arbiter,
                            struct arbiter_shard *shard,
                            const struct hf_request *request);
/* Can locks be granted? If not, `why` says why. */
bool arbiter_is_ready(const struct arbiter *arbiter, struct hf_error *why);
/* The same for renewals, in at least one cluster. */
bool arbiter_can_renew(const struct arbiter *arbiter, struct hf_error *why);

/* metrics.c: counters of the arbiter, and their text for Prometheus. */

/* One row more than there are kinds, for requests that are none of them. */
enum {
    ARBITER_KINDS = HF_REQUEST_COUNT + 1,
    ARBITER_STATUSES = 21,
    ARBITER_BUCKETS = 12
};

struct arbiter_metrics {
    struct cardinality cardinality;
    uint64_t waits_granted;
    uint64_t waits_given_up;
    uint64_t answers[ARBITER_KINDS][ARBITER_STATUSES];
    /* Requests that did not wait for a key, by how long they took. */
    uint64_t took[ARBITER_KINDS][ARBITER_BUCKETS + 1];
    double took_s[ARBITER_KINDS];
    uint64_t over_quota[HF_QUOTA_KINDS];
    uint64_t full;     /* refused because of overload */
    uint64_t limited;  /* refused by the limit of an identity */
    uint64_t reloads;  /* of classes and certificates */
    uint64_t failures; /* of them: nothing was changed */
};

void arbiter_count(struct arbiter_metrics *metrics, enum hf_request_kind kind,
                   int status);
void arbiter_count_time(struct arbiter_metrics *metrics,
                        enum hf_request_kind kind, struct hf_span took);
/* Count the answer to an ACQUIRE. */
void arbiter_count_acquire(struct arbiter *arbiter,
                           const struct hf_request *request, int status);
/* Append all metrics. `caller_expires` is for lockctl doctor: in seconds since
 * 1970, or 0 without a certificate. Errors: those of the buffer. */
enum hf_err arbiter_metrics_print(const struct arbiter *arbiter,
                                  int64_t caller_expires, struct hf_buf *to);
/* "acquire", "epoch-show"; "other" for HF_REQUEST_COUNT. */
void arbiter_kind_name(enum hf_request_kind kind, char to[32]);

/*
 * policy.c: the policy that this arbiter obeys. It reads the one in the store
 * every second, keeps a copy in a state file, and writes back what the store
 * has lost. No grant or renewal waits for that. See docs/internals/policy.md.
 */

enum { POLICY_PATH_SIZE = 32 };

/* Starts zeroed. */
struct arbiter_policy {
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
 * *ttl_max_ms becomes the longest TTL that a running job may have.
 * Errors: CONFIG, DAMAGED, DENIED, NOMEM.
 */
enum hf_err arbiter_policy_open(struct arbiter *arbiter, int64_t *ttl_max_ms,
                                struct hf_error *error);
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

/*
 * trail.c: the trail of one cluster (docs/internals/trail.md). Two threads use
 * the disk, one to write and one to answer questions. The loop never waits for
 * them, and all functions here are for the loop.
 */

struct arbiter_trail_health {
    struct hf_error trouble; /* with the disk or the file; code OK: none */
    struct hf_time whole_at; /* it has all changes up to this time */
    uint64_t bytes;
    uint64_t gaps; /* since the arbiter started */
};

/* Set shard->trail. Errors: NOMEM, UNAVAILABLE (no thread); never the disk's.
 */
enum hf_err arbiter_trail_open(struct arbiter_shard *shard,
                               const struct arbiter_options *options,
                               struct hf_error *error);
/* Queue a TRAIL. It comes back through arbiter_trail_answered. */
void arbiter_trail_ask(struct arbiter *arbiter, struct arbiter_shard *shard,
                       struct hf_request *request);
/* Call it in each turn, and have one when `fd` is readable or at `wake_at`. */
void arbiter_trail_tick(struct arbiter *arbiter, struct arbiter_shard *shard);
int arbiter_trail_fd(const struct arbiter_trail *trail);
struct hf_time arbiter_trail_wake_at(const struct arbiter_trail *trail);
/* Is this answer of the service for the trail? Then it is used up. */
bool arbiter_trail_take(struct arbiter_trail *trail,
                        const struct hf_request *request);
const struct arbiter_trail_health *
arbiter_trail_health(const struct arbiter_trail *trail);
/* After the service was closed. `trail` may be NULL. A thread that hangs is
 * left behind after three seconds, so the process must exit next. */
void arbiter_trail_close(struct arbiter_trail *trail);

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
    struct arbiter_policy policy;
    struct hf_classes classes; /* borrows those of policy.current */
    struct arbiter_oidc oidc;
    struct hf_time now; /* of this turn of the loop */
    struct hf_wall wall;
    struct hf_exchange_work *works; /* all of them, newest first */
    struct hf_table acquires;       /* those that are an ACQUIRE */
    struct hf_timers timers;        /* of works */
    size_t work_count;
    struct arbiter_admission admission;
    struct arbiter_metrics metrics;
    bool has_cluster; /* the store is on etcd */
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

/* ---- permit.c ---- */

/* The texts of a request's `caller`, from malloc. The last two may be NULL. */
struct arbiter_client {
    char *identity;
    char *names;  /* if a class has rules about names */
    char *person; /* a copy, since the policy may change */
};
/* Set request->caller. Returns 0, or the HTTP status of the refusal in `error`.
 * Either way the caller frees what *client has. */
int arbiter_permit(struct arbiter *arbiter, const struct hf_exchange *exchange,
                   struct hf_request *request, struct arbiter_client *client,
                   struct hf_error *error);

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
/* The names of a user of this machine, for rules about names; free them.
 * NULL: out of memory. */
char *arbiter_names(const struct hf_exchange *exchange);
/* May it change the store as a whole? */
bool arbiter_is_operator(const struct hf_peer *peer);

/* ---- serve.c, options.c ---- */

/* Serve until a signal ends it. Returns the exit status. */
int arbiter_serve(const struct arbiter_options *options);

extern const struct hf_tool arbiter_tool;

/* The text of page.html as a string, generated by the build.
 * "NONCE" stands for the nonce of the Content-Security-Policy. */
extern const char arbiter_page[];

/* sd_notify.c: tells systemd what the arbiter is doing: the protocol of
 * sd_notify(3). */

struct arbiter_notify {
    int fd; /* -1: nobody wants to know */
    /* How often to say that the loop is turning; 0: never. */
    struct hf_span alive_every;
    struct hf_time alive_at;
};

/* Takes the variables out of the environment. Never fails: without systemd
 * there is nobody to tell. */
void arbiter_notify_open(struct arbiter_notify *notify);
void arbiter_notify_close(struct arbiter_notify *notify);
/* "READY=1", "STOPPING=1". Several lines may be sent at once. */
void arbiter_notify(const struct arbiter_notify *notify, const char *state);
/* For each turn of the loop; returns when it has to turn again at the latest.
 */
struct hf_time arbiter_notify_alive(struct arbiter_notify *notify,
                                    struct hf_time now);

/* listen.c: where the arbiter listens, and with which certificates. */

#define ARBITER_DEFAULT_LISTEN "unix:/run/holdfast-arbiter/socket"

/*
 * Read the certificates of the options, or of the arbiter's own CA, which is
 * created if it does not exist. Errors: USAGE, and those of hf_tls_new and
 * hf_tls_ca_prepare.
 */
enum hf_err arbiter_tls(const struct arbiter_options *options,
                        struct hf_tls **tls, struct hf_error *error);
/* Do the addresses include one that needs certificates? */
bool arbiter_needs_tls(const struct arbiter_options *options);

/* Check the addresses without opening them. Errors: USAGE, CONFIG. */
enum hf_err arbiter_check_listen(const struct arbiter_options *options,
                                 struct hf_error *error);

/*
 * Listen on the sockets from systemd, `handed` of them, and on all addresses of
 * the options. *tls is set if certificates are needed; free it after the server
 * was closed, also after an error. Errors: USAGE, and those of
 * hf_server_listen_* and arbiter_tls.
 */
enum hf_err arbiter_listen(struct hf_server *server, int handed,
                           const struct arbiter_options *options,
                           struct hf_tls **tls, struct hf_error *error);

#endif
