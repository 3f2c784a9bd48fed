/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface through which the arbiter's logic reaches the outside world:
 * connections, threads, files and the log. arbiter/daemon implements it with
 * system calls, and tests/sim/fleet with a simulated machine.
 *
 * Unless its comment says otherwise, a function must be called on the thread of
 * the event loop, and does not block.
 *
 * An exchange is an HTTP request that is waiting for its answer.
 */
#ifndef ARBITER_PLATFORM_PLATFORM_H
#define ARBITER_PLATFORM_PLATFORM_H

#include <stdbool.h>

#include "api/health.h"
#include "api/request.h"
#include "arbiter/platform/exchange.h"
#include "base/buf.h"
#include "base/sys.h"

struct arbiter_platform;
struct hf_policy_in;
struct policy_document;

/* The priority of a log line. The values are those of syslog(3). */
enum arbiter_priority {
    ARBITER_ERROR = 3, /* an operator has to act */
    ARBITER_WARNING = 4,
    ARBITER_NOTICE = 5, /* start-up, shutdown and reloads */
    ARBITER_INFO = 6    /* one line for each request, with --verbose */
};

/*
 * A worker thread that alternates with the event loop. A worker is "parked"
 * while it blocks in `park`. The memory that the two threads share needs no
 * mutex: while the worker is parked, only the loop may use that memory. At all
 * other times, only the worker may use it.
 */
struct arbiter_worker {
    const struct arbiter_worker_ops *ops;
    struct hf_sys *sys; /* for use on the worker's thread */
};

struct arbiter_worker_ops {
    /* Called on the worker's thread: wake the event loop, and block until the
     * loop calls `resume`. Returns false if the worker is being stopped; its
     * function must then return. */
    bool (*park)(struct arbiter_worker *worker);
    /* Is the worker blocked in `park`, so that the loop may use the shared
     * memory? */
    bool (*is_parked)(const struct arbiter_worker *worker);
    /* Let a parked worker continue. */
    void (*resume)(struct arbiter_worker *worker);
    /*
     * Wait until the worker's function has returned, and free the worker.
     * Returns false if the worker does not end in time. It may then still use
     * the shared memory, so the caller must not free that memory, and should
     * exit soon.
     */
    bool (*stop)(struct arbiter_worker *worker);
};

/* The main function of a worker thread. */
typedef void arbiter_worker_function(struct arbiter_worker *worker,
                                     void *argument);

/* The operations of the arbiter's built-in certificate authority (CA). */
struct arbiter_ca_ops {
    /* Compute a SHA-256 hash. Returns false if out of memory. */
    bool (*hash)(const void *bytes, size_t size, uint8_t to[HF_SHA256_SIZE]);
    /* Is this a point on the curve P-256, which `sign` accepts? */
    bool (*is_public_key)(const uint8_t key[HF_PUBLIC_KEY_SIZE]);
    /* Write the join token for `secret` to `to`. Errors: CONFIG (the arbiter
     * has no address that other hosts can reach), NOMEM. */
    enum hf_err (*print_join_token)(struct arbiter_platform *platform,
                                    const uint8_t secret[HF_JOIN_SECRET_SIZE],
                                    char to[HF_JOIN_LINE_SIZE],
                                    struct hf_error *error);
    /* Issue a certificate for out->host, and store it with the CA's
     * certificates in out->certificates. Errors: USAGE (the host's public key
     * is invalid), CONFIG, NOMEM. */
    enum hf_err (*sign)(struct arbiter_platform *platform,
                        struct hf_enrollment_out *out, struct hf_error *error);
    /* Read the name, public key and dates of the certificate in the value of an
     * X-Forwarded-Client-Cert header. Errors: NOT_HELD (this CA has not issued
     * it to a host), CONFIG, DENIED. */
    enum hf_err (*read_forwarded_host)(struct arbiter_platform *platform,
                                       const char *header, struct hf_host *host,
                                       struct hf_error *error);
};

struct arbiter_platform_ops {
    /* Send the answer to an exchange. The exchange must not be used afterwards.
     * `headers` may be NULL. */
    void (*answer)(struct arbiter_platform *platform,
                   struct hf_exchange *exchange, int status,
                   const struct hf_http_header *headers,
                   const struct hf_buf *body, struct hf_time now);
    /* Declare that the exchange is a long poll. The server may then free the
     * body of the request, and may close the connection to make room for other
     * clients. */
    void (*mark_long_poll)(struct arbiter_platform *platform,
                           struct hf_exchange *exchange, struct hf_time now);
    /* Increment *counter now, and decrement it when the exchange's connection
     * closes. A connection is counted only once; later calls return true and
     * add nothing. If *counter has already reached `most`, this adds nothing
     * and returns false, and the connection is closed after the answer. */
    bool (*count_connection)(struct arbiter_platform *platform,
                             struct hf_exchange *exchange,
                             unsigned int *counter, unsigned int most);
    /* Is this connection, on which a long poll was made earlier, still open? */
    bool (*is_connection_open)(struct arbiter_platform *platform,
                               uint64_t connection);

    /* Return the names of the user and the groups of a client on a Unix socket,
     * in the format of hf_names_of. The caller frees the string. Returns NULL
     * if out of memory. */
    char *(*unix_names)(struct arbiter_platform *platform,
                        const struct hf_exchange *exchange);
    /*
     * Parse the certificate in the value of an X-Forwarded-Client-Cert header.
     * Sets `identity` to the name in the certificate, and describes the rest in
     * *client, whose strings are NULL. Errors: DENIED (the certificate
     * is invalid or has no name), USAGE (the header is malformed), NOMEM.
     */
    enum hf_err (*read_forwarded)(struct arbiter_platform *platform,
                                  const char *header,
                                  char identity[HF_IDENTITY_SIZE],
                                  struct hf_peer *client);
    /*
     * Verify the OpenID Connect token in the value of an Authorization header.
     * Sets `identity`, and appends that identity and the user's groups to
     * `names`. Errors: DENIED (the token is invalid), SUSPENDED (the provider's
     * signing key has not been fetched yet), UNAVAILABLE (fetching the keys has
     * failed).
     */
    enum hf_err (*verify_login)(struct arbiter_platform *platform,
                                const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error);
    /*
     * Verify the token of a Kubernetes pod in the value of an Authorization
     * header, and set `identity`. This is called only if the settings name a
     * Kubernetes cluster. Errors: DENIED (the token is invalid); SUSPENDED (the
     * signing key is not known). After SUSPENDED, `identity` is normally empty.
     * But if the cluster's keys cannot be fetched, it is the unverified
     * identity that the token claims.
     */
    enum hf_err (*verify_pod)(struct arbiter_platform *platform,
                              const char *header,
                              char identity[HF_IDENTITY_SIZE],
                              struct hf_error *error);

    /* Read the folder and the webhooks that were `sent` into the empty document
     * `to`; without a folder it gets no classes. If `sent` is NULL, read the
     * class files and the configuration file, which blocks. The caller clears
     * `to`. Errors: CONFIG (with file, line and column), DENIED, NOMEM. */
    enum hf_err (*read_policy_files)(struct arbiter_platform *platform,
                                     const struct hf_policy_in *sent,
                                     struct policy_document *to,
                                     struct hf_error *error);
    /* Run `function` on a new worker thread. Returns NULL if out of memory or
     * threads. */
    struct arbiter_worker *(*start_worker)(struct arbiter_platform *platform,
                                           arbiter_worker_function *function,
                                           void *argument);

    /* Write one line to the log. `line` must not contain a newline. */
    void (*log)(struct arbiter_platform *platform,
                enum arbiter_priority priority, const char *line);
    /* Append the Prometheus metrics that only the platform knows. When this is
     * called, the text in `to` ends with samples of holdfast_refused_total, so
     * the platform's output may begin with more samples of that metric. */
    void (*print_metrics)(struct arbiter_platform *platform, struct hf_buf *to);
    /* Add the results of the checks that only the platform can make, and the
     * servers that run arbiters. */
    void (*run_checks)(struct arbiter_platform *platform,
                       struct hf_health *health);
};

/* Every implementation has this struct as its first member. */
struct arbiter_platform {
    const struct arbiter_platform_ops *ops;
    struct hf_sys *sys; /* only its clocks and random bytes are used */
    uid_t uid;          /* the user that the arbiter runs as */
    /* NULL if the built-in CA is not in use, because the arbiter does not
     * listen on https or has its certificates from an external CA. */
    const struct arbiter_ca_ops *ca;
    /* The names of the servers, separated by commas; NULL or "" if unknown. */
    const char *servers;
};

#endif
