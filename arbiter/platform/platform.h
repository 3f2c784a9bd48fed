/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Everything that the arbiter's decisions need from the world outside:
 * connections, threads, files and the log. arbiter/daemon implements it with
 * the kernel, and tests/sim/fleet with a simulated machine.
 *
 * Unless noted otherwise, a function is for the thread of the event loop and
 * does not block.
 */
#ifndef ARBITER_PLATFORM_PLATFORM_H
#define ARBITER_PLATFORM_PLATFORM_H

#include <stdbool.h>

#include "api/request.h"
#include "arbiter/platform/exchange.h"
#include "base/buf.h"
#include "base/sys.h"

struct arbiter_platform;
struct policy_document;

/* The priority of a line of the log, with the numbers of syslog(3). */
enum arbiter_priority {
    ARBITER_ERROR = 3, /* somebody has to do something */
    ARBITER_WARNING = 4,
    ARBITER_NOTICE = 5, /* starts, stops, reloads */
    ARBITER_INFO = 6    /* each request, with --verbose */
};

/*
 * A thread that takes turns with the event loop. The memory that the two share
 * belongs to the loop while the worker is parked, and to the worker otherwise.
 */
struct arbiter_worker {
    const struct arbiter_worker_ops *ops;
    struct hf_sys *sys; /* for use on the worker's thread */
};

struct arbiter_worker_ops {
    /* On the worker's thread: wake the loop, and block until `resume`. False:
     * the worker is being stopped, and its function must return. */
    bool (*park)(struct arbiter_worker *worker);
    bool (*is_parked)(const struct arbiter_worker *worker);
    /* Let a parked worker go on. */
    void (*resume)(struct arbiter_worker *worker);
    /* Wait until the function of the worker has returned, and free the worker.
     * False: it hangs, and may still use the shared memory; exit soon. */
    bool (*stop)(struct arbiter_worker *worker);
};

typedef void arbiter_worker_function(struct arbiter_worker *worker,
                                     void *argument);

/* The arbiter's own certificate authority. */
struct arbiter_ca_ops {
    /* SHA-256. False: out of memory. */
    bool (*hash)(const void *bytes, size_t size, uint8_t to[HF_SHA256_SIZE]);
    /* The join token with this secret, as a host is given it. Errors: CONFIG
     * (other hosts cannot reach the arbiter), NOMEM. */
    enum hf_err (*print_join_token)(struct arbiter_platform *platform,
                                    const uint8_t secret[HF_JOIN_SECRET_SIZE],
                                    char to[HF_JOIN_LINE_SIZE],
                                    struct hf_error *error);
    /* Set out->certificates for out->host. Errors: USAGE (its key is invalid),
     * CONFIG, NOMEM. */
    enum hf_err (*sign)(struct arbiter_platform *platform,
                        struct hf_enrollment_out *out, struct hf_error *error);
};

struct arbiter_platform_ops {
    /* Answer an exchange, which must not be used afterwards. `headers` may be
     * NULL. */
    void (*answer)(struct arbiter_platform *platform,
                   struct hf_exchange *exchange, int status,
                   const struct hf_http_header *headers,
                   const struct hf_buf *body, struct hf_time now);
    /* The exchange is a long poll. Its body may be freed, and the server may
     * close its connection to make room for other clients. */
    void (*mark_long_poll)(struct arbiter_platform *platform,
                           struct hf_exchange *exchange, struct hf_time now);
    /* Count the connection of the exchange in *counter while it is open. False:
     * *counter has reached `most`, and the connection closes after the answer.
     */
    bool (*count_connection)(struct arbiter_platform *platform,
                             struct hf_exchange *exchange,
                             unsigned int *counter, unsigned int most);
    /* Is the connection of an earlier long poll still open? */
    bool (*is_connection_open)(struct arbiter_platform *platform,
                               uint64_t connection);

    /* The names of the user and the groups of a client on a Unix socket, as
     * hf_names_of gives them. The caller frees the text. NULL: out of memory.
     */
    char *(*unix_names)(struct arbiter_platform *platform,
                        const struct hf_exchange *exchange);
    /* Read the certificate in the header X-Forwarded-Client-Cert: the identity
     * that it names, and since when it is valid. Errors: DENIED (it is invalid
     * or has no name), USAGE (the header has another form), NOMEM. */
    enum hf_err (*read_forwarded)(struct arbiter_platform *platform,
                                  const char *header,
                                  char identity[HF_IDENTITY_SIZE],
                                  time_t *issued);
    /* Verify the value of an Authorization header. Sets `identity`, and appends
     * it and the person's groups to `names`. Errors: DENIED, SUSPENDED (the
     * key of the provider is not known yet), UNAVAILABLE (nor can it be had).
     */
    enum hf_err (*verify_login)(struct arbiter_platform *platform,
                                const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *error);
    /* The same for the token of a pod; only called if the settings name a
     * cluster of Kubernetes. Errors: DENIED; SUSPENDED if the key is not known,
     * and `identity` is then what the token claims if the cluster's keys cannot
     * be fetched, and otherwise empty. */
    enum hf_err (*verify_pod)(struct arbiter_platform *platform,
                              const char *header,
                              char identity[HF_IDENTITY_SIZE],
                              struct hf_error *error);

    /* Read the class files and the settings into an empty document. Blocks.
     * Errors: CONFIG with file, line and column; DENIED, NOMEM. */
    enum hf_err (*read_policy_files)(struct arbiter_platform *platform,
                                     struct policy_document *to,
                                     struct hf_error *error);
    /* Run `function` on a new worker. NULL: out of memory or threads. */
    struct arbiter_worker *(*start_worker)(struct arbiter_platform *platform,
                                           arbiter_worker_function *function,
                                           void *argument);

    /* Write one line, which has no newline. */
    void (*log)(struct arbiter_platform *platform,
                enum arbiter_priority priority, const char *line);
    /* Append the metrics that only the platform knows, for Prometheus. The text
     * so far ends with values of holdfast_refused_total, so more may follow. */
    void (*print_metrics)(struct arbiter_platform *platform, struct hf_buf *to);
};

/* The first member of every implementation. */
struct arbiter_platform {
    const struct arbiter_platform_ops *ops;
    struct hf_sys *sys; /* only its clocks and random bytes are used */
    uid_t uid;          /* as which the arbiter runs */
    /* NULL: the arbiter has no https, or the certificates of another CA. */
    const struct arbiter_ca_ops *ca;
};

#endif
