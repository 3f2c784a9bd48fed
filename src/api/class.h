/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A lock class: the configuration for a kind of lock. service/classes reads it
 * from YAML; the built-in classes are defined here. Pure. Clients may use
 * this header.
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

/* Who accepts that a class has no fence, until when, and why. */
struct hf_waiver {
    char owner[49];
    char expires[11]; /* its last day: "2027-03-31" */
    char why[121];
};

/* When that day ends in UTC, in seconds since 1970. 0 if `expires` is not a
 * date of the years 2000 to 2099. */
int64_t hf_waiver_end(const struct hf_waiver *waiver);

struct hf_class {
    char name[HF_CLASS_NAME_SIZE];
    int64_t ttl_min_ms;
    int64_t ttl_default_ms;
    int64_t ttl_max_ms;
    int64_t wait_default_ms;
    int64_t wait_max_ms;
    int64_t hold_max_ms;         /* 0: no limit */
    int64_t hold_min_ms;         /* of exclusive holds; 0: none */
    int64_t duplicate_window_ms; /* see core/min_hold.h; 0: none */
    int64_t slots;     /* 0: none; otherwise it locks only slots (api/key.h) */
    bool one_per_host; /* a host gets only one slot of a key */
    bool entity;       /* tier: it may lock only keys of the entity tier */
    bool shared;       /* shared holds are allowed */
    bool fenced;       /* the resource refuses outdated tokens */
    bool fleet; /* jobs without --key share locks with other hosts and users */
    bool fails_open;  /* quorum_loss: jobs run even if no arbiter answers */
    bool correctness; /* purpose: two holders at once would do damage */
    struct hf_waiver waiver; /* set exactly if hf_class_is_risk */
    char key[HF_CLASS_TEMPLATE_SIZE];
    int64_t quota[HF_QUOTA_KINDS]; /* for each namespace; 0: no limit */
    /* Who may acquire, and who may force a release: names with a blank
     * in between, see hf_class_names. "": everybody, and nobody but root. */
    char allow[HF_CLASS_WHO_SIZE];
    char operators[HF_CLASS_WHO_SIZE];
    char reserves[HF_CLASS_WHO_SIZE]; /* patterns of keys, in the same form */
    /* Only in an arbiter's answer to DESCRIBE: hf_class_digest of the class. */
    uint32_t digest;
};

/* The built-in classes. `default` applies if no class is named. `batch` differs
 * from it in that it has the scope fleet and a duplicate window. */
extern const struct hf_class hf_class_default;
extern const struct hf_class hf_class_batch;
extern const struct hf_class *const hf_classes_built_in[]; /* by name; NULL */
/* NULL if no built-in class has this name. */
const struct hf_class *hf_class_built_in(const char *name);

/* The longest minimum hold: hold_max, but at least hold_min and at most 24 h.
 */
int64_t hf_class_keep_max_ms(const struct hf_class *class);

/* A digest of the rules that say which keys a job of the class takes. Never 0.
 */
uint32_t hf_class_naming(const struct hf_class *class);
/* The same for all rules that a client applies by itself. */
uint32_t hf_class_digest(const struct hf_class *class);

bool hf_class_has_quota(const struct hf_class *class);

/* The identity of a pod continues with "CLUSTER/NAMESPACE/ACCOUNT". */
#define HF_POD_PREFIX "kubernetes:"

/*
 * Does one of the patterns in `list` fit one of the names in `names`? Both have
 * blanks in between. A pattern may end with '*'. Names are "unix:alice",
 * "unix:1000", "group:ops", "group:27", "cert:web1" and "spiffe://...".
 */
bool hf_class_names(const char *list, const char *names);

/* Is it on the risk register? */
static inline bool hf_class_is_risk(const struct hf_class *class)
{
    return class->correctness && !class->fenced;
}

/* A name is 1 to 64 of [a-z0-9-] and starts with a letter. It is also a file
 * name. */
enum hf_err hf_class_check_name(const char *name, struct hf_error *error);

/* A class as it was read from its file. */
struct hf_class_reading {
    struct hf_class class;
    bool is_built_in; /* `default` or `batch`, without a file */
    /* Why the file is not trusted; code OK if it is. */
    struct hf_error distrust;
};

#endif
