/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A lock class is the configuration for one kind of lock: its TTLs, who may use
 * it, and so on. service/classes.h reads classes from YAML files, which
 * holdfast-class(5) describes. The built-in classes are defined here. This
 * module does no I/O, and clients may use it.
 */
#ifndef HF_API_CLASS_H
#define HF_API_CLASS_H

#include <stdbool.h>
#include <stdint.h>

#include "api/key.h"
#include "base/err.h"

enum {
    HF_CLASS_NAME_SIZE = 65,
    HF_CLASS_TEMPLATE_SIZE = 257,
    HF_CLASS_WHO_SIZE = 192
};

enum hf_quota_kind { HF_QUOTA_HOLDS, HF_QUOTA_WAITERS, HF_QUOTA_RATE };
enum { HF_QUOTA_KINDS = 3 };
extern const char *const hf_quota_names[HF_QUOTA_KINDS]; /* "holds", ... */

/* Limits for all classes, in milliseconds. */
#define HF_TTL_LEAST_MS INT64_C(1000)
#define HF_TTL_MOST_MS INT64_C(86400000)
#define HF_WAIT_MOST_MS INT64_C(31536000000)
#define HF_WARN_OFF INT64_C(-1)

/*
 * If the resource that a class guards does not refuse outdated fencing tokens,
 * a holder that has lost its lock can still do damage. A waiver says who
 * accepts that risk, until when, and why.
 */
struct hf_waiver {
    char owner[49];
    char expires[11]; /* the last valid day, as in "2027-03-31" */
    char why[121];
};

/*
 * Return the end of the waiver's last day in UTC, in seconds since 1970.
 * Returns 0 if `expires` is not a date of the years 2000 to 2099.
 */
int64_t hf_waiver_end(const struct hf_waiver *waiver);

struct hf_class {
    char name[HF_CLASS_NAME_SIZE];
    int64_t ttl_min_ms;
    int64_t ttl_default_ms;
    int64_t ttl_max_ms;
    int64_t wait_default_ms;
    int64_t wait_max_ms;
    /* How long a job may hold a key; 0 means no limit. */
    int64_t hold_max_ms;
    int64_t warn_after_ms; /* as in struct hf_job_run */
    /* The period in which lockrun runs a job once (api/period.h),
     * HF_PERIOD_OFF, or 0 if it is not set; see hf_class_has_default_period. */
    int64_t once_per_ms;
    /* How many jobs may run at once under one key, or 0 if the class has no
     * slots. If the class has slots, a job does not lock KEY itself, but one of
     * KEY/slot-1, KEY/slot-2 and so on (api/key.h). */
    int64_t slots;
    /* A stored policy of version 0.10.0 may set this. It has no effect. */
    bool one_per_host;
    /* The job's record keeps the end of a failed run's output. */
    bool keep_output;
    /* It keeps that of each run, and of the last failure, without an option. */
    bool keep_all_output;
    /* "tier: entity": the class may lock only keys that the shard map assigns
     * to the entity tier, which is a separate group of etcd clusters
     * (api/shard_map.h). This has no effect if there is no such tier. */
    bool entity;
    bool shared; /* Shared holds are allowed. */
    bool fenced; /* The guarded resource refuses outdated tokens. */
    /* "scope: fleet": the arbiter does not insert the identity, machine and
     * user into the template `key`. So jobs without --key can share a lock
     * across hosts and users. */
    bool fleet;
    /* "quorum_loss: open": jobs run without a lock if no arbiter answers. */
    bool fails_open;
    /* "purpose: correctness": two holders at once would do damage. */
    bool correctness;
    /* A class has a waiver if and only if `correctness` is true and `fenced` is
     * false (hf_class_is_risk). */
    struct hf_waiver waiver;
    /* The template for the key of a job without --key; see hf_key_expand. */
    char key[HF_CLASS_TEMPLATE_SIZE];
    /* The limits for each namespace; 0 means no limit. */
    int64_t quota[HF_QUOTA_KINDS];
    /* Who may acquire locks, and who may force a release. Each is a list of
     * patterns separated by blanks; see hf_names_match. An empty `allow` admits
     * all hosts and HF_LOCK_GROUP, and an empty `operators` only root. */
    char allow[HF_CLASS_WHO_SIZE];
    char operators[HF_CLASS_WHO_SIZE];
    /* Patterns, in the same form, for the keys that this class reserves. An
     * arbiter grants a reserved key only if the request names a class that
     * reserves the key. */
    char reserves[HF_CLASS_WHO_SIZE];
    /* The hf_class_digest of the class. It is set only in an arbiter's answer
     * to DESCRIBE. */
    uint32_t digest;
};

/*
 * The built-in classes. `default` applies if no class is named. `batch` is the
 * same, except that it sets `fleet`.
 */
extern const struct hf_class hf_class_default;
extern const struct hf_class hf_class_batch;

/* Both classes, sorted by name and followed by NULL. */
extern const struct hf_class *const hf_classes_built_in[];

/* Return the built-in class with this name, or NULL. */
const struct hf_class *hf_class_built_in(const char *name);

/*
 * Return whether a job of this class that names no period runs once in each
 * minute, except that the owner of that run may repeat it. That is so for each
 * class with "scope: fleet", unless it sets once_per.
 */
bool hf_class_has_default_period(const struct hf_class *class);

/*
 * Return a hash of the rules that determine which keys a job of the class
 * takes. It is never 0.
 */
uint32_t hf_class_key_digest(const struct hf_class *class);

/*
 * Return a hash of the rules that hf_class_key_digest covers, and of the
 * settings quorum_loss and once_per. A client sends it with an ACQUIRE, so that
 * the arbiter notices if these rules have changed since the client read them.
 * It is never 0.
 */
uint32_t hf_class_digest(const struct hf_class *class);

/* Return whether the class sets any quota. */
bool hf_class_has_quota(const struct hf_class *class);

/* What a client gets in place of the texts of a class that does not name it. */
#define HF_CLASS_HIDDEN "(hidden)"

/* The Unix group whose members may read a host's credentials, and lock through
 * an arbiter's socket. */
#define HF_LOCK_GROUP "holdfast"

/*
 * The identity of a Kubernetes pod is this prefix followed by
 * "CLUSTER/NAMESPACE/ACCOUNT".
 */
#define HF_POD_PREFIX "kubernetes:"

/*
 * Return whether any pattern in `list` matches any name in `names`. In both
 * strings, the items are separated by blanks. A pattern that ends with '*'
 * matches every name that begins with the text before the '*'. Names look like
 * "unix:alice", "unix:1000", "group:ops", "group:27", "cert:web1" or
 * "spiffe://...".
 */
bool hf_names_match(const char *list, const char *names);

/*
 * Return whether two holders at once would do damage (`correctness` is true)
 * and yet the guarded resource accepts outdated tokens (`fenced` is false).
 * Such a class needs a struct hf_waiver, and `lockctl report risk` lists it.
 */
static inline bool hf_class_is_risk(const struct hf_class *class)
{
    return class->correctness && !class->fenced;
}

/*
 * Check a class name: 1 to 64 characters of [a-z0-9-], starting with a letter.
 * That makes it safe as a file name. Errors: USAGE.
 */
enum hf_err hf_class_check_name(const char *name, struct hf_error *error);

/* A class as it was read from its file. */
struct hf_class_reading {
    struct hf_class class;
    bool is_built_in; /* The class is `default` or `batch`, and has no file. */
    /* Why the file's owner or permissions are not trusted. The code is OK if
     * they are trusted. */
    struct hf_error distrust;
    /* Which of enforcement and quorum_loss the file should state, but omits.
     * The code is OK if it omits neither. */
    struct hf_error omission;
};

/* Return whether a file of this name is read as a class, or else reported as a
 * mistake. Hidden files, which editors leave, are neither. */
bool hf_class_file_is_meant(const char *file);

#endif
