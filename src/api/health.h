/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The document of GET /health: the results of an arbiter's checks of the
 * service, and the state of each server. arbiter/node/checks.c fills it in.
 */
#ifndef HF_API_HEALTH_H
#define HF_API_HEALTH_H

#include "api/shard_map.h"
#include "base/field.h"

/* The numbers are the values of the metric holdfast_check. */
enum hf_check_level { HF_CHECK_OK, HF_CHECK_WARNING, HF_CHECK_CRITICAL };

/* A certificate gets a warning this many seconds before it expires. */
enum { HF_EXPIRES_SOON_S = 30 * 86400 };

/* Is `used` so near to the limit `most` that operators should be warned? */
static inline bool hf_health_is_near(uint64_t used, uint64_t most)
{
    return used * 100 >= most * 80;
}

struct hf_check {
    char name[32];
    char cluster[HF_CLUSTER_NAME_SIZE]; /* "" unless it is a named cluster's */
    enum hf_check_level level;
    char found[HF_ERROR_TEXT_MAX];
    char remedy[HF_ERROR_TEXT_MAX]; /* the next step; "" if the level is OK */
    char text[2 * HF_ERROR_TEXT_MAX + 2]; /* `found` and `remedy` in one line */
};

/* The clauses about etcd in the text of a server that is not healthy. */
#define HF_SERVER_NO_MAJORITY "etcd has no majority"
#define HF_SERVER_NO_ETCD "etcd does not answer"

/* A machine that runs an arbiter, a member of etcd, or both. */
struct hf_server_health {
    char name[256];
    char cluster[HF_CLUSTER_NAME_SIZE];
    bool healthy;
    char text[128];
};

/* To initialize this struct, set `now_ms` and zero the rest. */
struct hf_health {
    int64_t now_ms; /* the arbiter's clock, since 1970 */
    struct hf_check *checks;
    size_t check_count;
    size_t check_capacity;
    struct hf_server_health *servers;
    size_t server_count;
    size_t server_capacity;
    bool is_incomplete; /* memory ran out, so results are missing */
};

/* The JSON of struct hf_health. */
extern const struct hf_field hf_health_fields[];

/*
 * Add a result of the check `name`; `format` says what was found. Each check
 * has one entry for each cluster, which lists the findings of the worst level
 * with the remedy of the first. Texts are copied, and cut if they are too long.
 */
void hf_health_add(struct hf_health *health, const char *name,
                   const char *cluster, enum hf_check_level level,
                   const char *remedy, const char *format, ...)
    __attribute__((format(printf, 6, 7)));
/* Add a result for the certificate `what`, which expires at `expires`, in
 * seconds since 1970. If that is not positive, nothing is added. */
void hf_health_add_expiry(struct hf_health *health, const char *name,
                          const char *cluster, const char *what,
                          int64_t expires, const char *remedy);
/*
 * Record the state of the program at `address`, which is HOST or HOST:PORT, in
 * the entry of its host. `trouble` is NULL if the program works. If `cluster`
 * is
 * "", the state applies to the host's entries in all clusters.
 */
void hf_health_add_server(struct hf_health *health, const char *address,
                          const char *cluster, const char *trouble);
/* Free both lists. */
void hf_health_clear(struct hf_health *health);

#endif
