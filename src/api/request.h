/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests of the lock service, used by clients, transports and the
 * service. Pure data. The submitter owns the request, including its answer. It
 * must not move or free it between submit and the moment when `next` returns
 * it, or cancel returns. hf_request_clear frees the memory of the answer. All
 * texts are NUL-terminated.
 */
#ifndef HF_API_REQUEST_H
#define HF_API_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"
#include "api/class.h"
#include "api/key.h"
#include "api/shard_map.h"
#include "api/token.h"
#include "store/store.h"

enum hf_request_kind {
#define HF_REQUEST(name, method, path, text) HF_REQUEST_##name,
#include "api/request.def"
#undef HF_REQUEST
    HF_REQUEST_COUNT
};

enum hf_mode { HF_EXCLUSIVE, HF_SHARED };
extern const char *const hf_mode_names[]; /* "exclusive", "shared", NULL */

enum {
    HF_GRANT_ID_SIZE = 16,
    HF_SESSION_ID_SIZE = 33, /* 16 hex of the lease, 16 random hex, NUL */
    HF_HOST_SIZE = 65,
    HF_PROGRAM_SIZE = 129,
    HF_NOTE_SIZE = 201,
    HF_IDENTITY_SIZE = 256,
    HF_SECRET_SIZE = 16,
    HF_BOOKMARK_NAME_MAX = 64,
    HF_PERSON_SIZE = 65,
    HF_FORCE_ID_SIZE = 9, /* 8 hex, NUL */
    HF_FORCE_DIGITS_SIZE = 7,
    HF_FORCE_OPEN_MS = 600000, /* how long a request waits for its approval */
    HF_RENEW_HOLDS_MAX = 500
};

/*
 * A session, as its client knows it. `revision` is the last-change revision of
 * the session record, or 0 if there is none yet; answers update it.
 */
struct hf_session_ref {
    char id[HF_SESSION_ID_SIZE];
    hf_lease_id lease;
    uint64_t revision;
    /* The outcome of one of its requests was once unknown. The session record
     * must then outlive its holds, because it makes a late commit of that
     * request fail. */
    bool was_unsure;
};

/* The record of a hold, a share or a waiter. */
struct hf_holder {
    uint32_t version; /* 1 */
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint32_t epoch; /* when it was granted, or when the waiter joined */
    char session[HF_SESSION_ID_SIZE];
    int mode; /* enum hf_mode */
    char class_name[HF_CLASS_NAME_SIZE];
    char host[HF_HOST_SIZE];
    uint32_t pid;
    uint64_t pid_namespace; /* inode of /proc/self/ns/pid; 0: unknown */
    uint32_t uid;
    char program[HF_PROGRAM_SIZE]; /* without its arguments */
    char note[HF_NOTE_SIZE];
    /* When it was granted, or joined the queue: for people. Programs use the
     * age in struct hf_hold_info. */
    int64_t since_wall_ms;
    int64_t since_steady_ms; /* private to core/age.c */
};

/* HF_MIN_HOLD: nobody else may get the key until this record's lease expires
 * (--hold-min). */
enum hf_hold_kind { HF_HOLD, HF_SHARE, HF_WAITER, HF_MIN_HOLD };

/* How a job ended, as its client says when it releases the key. */
enum hf_ending {
    HF_ENDING_UNKNOWN,
    HF_ENDING_EXIT,
    HF_ENDING_SIGNAL, /* the status is 128 plus its number */
    HF_ENDING_MAX_RUN,
    HF_ENDING_LOST, /* stopped because the lease could not be renewed */
    HF_ENDING_NOT_STARTED
};
extern const char *const hf_ending_names[]; /* "unknown", ..., NULL */

struct hf_result {
    int ending;      /* enum hf_ending */
    uint32_t status; /* 0 to 255 */
    /* From the grant to the release, and before the grant: 0 to 2^40. */
    int64_t ran_ms;
    int64_t waited_ms;
};
/* Are all members in their ranges? */
bool hf_result_is_valid(const struct hf_result *result);

/* A record, as LIST, SHOW and the answer BUSY return it. */
struct hf_hold_info {
    enum hf_hold_kind kind;
    char key[HF_KEY_SIZE];
    struct hf_holder who;
    uint64_t token;   /* of holds and shares; otherwise 0 */
    uint64_t created; /* revision; gives the order of waiters */
    int64_t age_ms;   /* how long it has held or waited, as of the answer */
    hf_lease_id lease;
    bool revoked;     /* LIST, SHOW: its session is not renewed any more */
    bool lease_known; /* the five members below are valid */
    int64_t lease_ttl_ms;
    int64_t lease_remaining_ms;
    enum hf_lease_proof proof;
    enum hf_lease_phase phase;
    struct hf_lease_left left;
    struct hf_result result; /* only from a LIST with `ended` */
    uint32_t refused;        /* only from a LIST with `refused_ms` */
};

/* Identifies a hold in MIN_HOLD, RENEW and RELEASE. */
struct hf_hold_ref {
    char key[HF_KEY_SIZE];
    enum hf_mode mode;
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint64_t token;
    bool stands; /* answer of RENEW: the hold still exists */
};

/* Who wants a hold ended, and why. */
struct hf_force_words {
    char id[HF_FORCE_ID_SIZE];
    char asked_by[HF_PERSON_SIZE];
    char approved_by[HF_PERSON_SIZE]; /* "": the request is open */
    char reason[HF_NOTE_SIZE];
};

/* A force-release, open or approved. */
struct hf_force {
    struct hf_force_words words;
    struct hf_hold_info hold; /* without age and lease data */
    bool fenced; /* the hold ends at once; otherwise it is revoked */
    char asked_as[HF_IDENTITY_SIZE];
    char approved_as[HF_IDENTITY_SIZE];
    int64_t asked_wall_ms;
    int64_t approved_wall_ms;
    int64_t remaining_ms; /* how long it stays open, as of the answer */
};

struct hf_force_input {
    uint64_t token;                    /* FORCE */
    char session[HF_SESSION_ID_SIZE];  /* FORCE: of the hold; may be "" */
    char reason[HF_NOTE_SIZE];         /* FORCE */
    char id[HF_FORCE_ID_SIZE];         /* APPROVE */
    char digits[HF_FORCE_DIGITS_SIZE]; /* APPROVE: the last of the token */
    bool dry_run; /* both: check, and change nothing; needs no digits */
    bool all;     /* FORCE_LIST: also the approved ones */
};

/* Nothing is granted below `prefix` (hf_key_is_below) for a while. */
struct hf_freeze {
    char prefix[HF_KEY_SIZE];
    char by[HF_IDENTITY_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t since_wall_ms;
    int64_t until_wall_ms;
    uint32_t clusters_without; /* how many of an arbiter's clusters lack it */
};

struct hf_freeze_input {
    int64_t until_wall_ms;   /* FREEZE: within the next 365 days */
    char why[HF_NOTE_SIZE];  /* FREEZE */
    char by[HF_PERSON_SIZE]; /* FREEZE: unless the transport knows who asks */
    bool dry_run;            /* check, and change nothing */
};

/* "tenant/namespace/" with its NUL. */
enum { HF_NAMESPACE_SIZE = 2 * HF_KEY_SEGMENT_MAX + 3 };

struct hf_quota_info {
    char name[HF_NAMESPACE_SIZE]; /* "": the class is not in use */
    char class_name[HF_CLASS_NAME_SIZE];
    char cluster[HF_CLUSTER_NAME_SIZE];
    int64_t limits[HF_QUOTA_KINDS];
    uint64_t used[2]; /* holds and waiters */
    uint64_t refused; /* by this service */
};

/* A change to a key or to its queue. */
enum hf_event_kind {
    HF_EVENT_QUEUED,      /* a client waits for the key */
    HF_EVENT_LEFT,        /* a waiter left the queue */
    HF_EVENT_WAIT_ENDED,  /* a waiter died, or its lease expired */
    HF_EVENT_GRANTED,     /* a free key was granted */
    HF_EVENT_HANDED_OVER, /* the holder's release passed it to a waiter */
    HF_EVENT_RELEASED, /* released; not reported if an exclusive holder handed
                           the key over */
    HF_EVENT_ENDED,    /* the holder died, or its lease expired */
    HF_EVENT_OUTDATED, /* an advance of the epoch ended the hold or wait */
    HF_EVENT_FORCE_ASKED, /* an operator wants the hold ended */
    HF_EVENT_REVOKED,     /* approved: the holder must stop; its end follows */
    HF_EVENT_FORCED,      /* approved: the hold has ended */
    HF_EVENT_NOT_STARTED, /* a job failed before it asked for the key */
    HF_EVENT_KEPT,        /* nobody else gets the key for a while */
    HF_EVENT_FREED        /* that time is over */
};
extern const char *const hf_event_names[]; /* "queued", ..., NULL */

struct hf_event {
    enum hf_event_kind kind;
    uint64_t revision;
    int64_t wall_ms;             /* when it was committed; 0: unknown */
    struct hf_hold_info info;    /* the last state, if deleted; no lease data */
    struct hf_force_words force; /* FORCE_ASKED, REVOKED, FORCED */
    struct hf_result result; /* RELEASED, HANDED_OVER: of the job that ended */
};

struct hf_epoch_info {
    bool exists;
    uint32_t epoch;
    bool sealed; /* an advance has started but not finished */
    char store_id[33];
    char by[HF_HOST_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t at_wall_ms;
    uint64_t revision; /* of the record */
    uint64_t store_revision;
    /* The last epoch that began after a loss of data, or 0; and the revision
     * after which it began. */
    uint32_t restored_epoch;
    uint64_t restored_after;
    int64_t longest_lease_ms; /* how long an advance would wait for leases */
    /* Of the cluster. An advance takes it only for the first epoch. */
    char name[HF_HOST_SIZE];
    uint32_t next;    /* the epoch that an advance would choose */
    uint32_t above;   /* input of an advance: choose a higher epoch than this */
    bool unwitnessed; /* input: advance although no witness knows an epoch */
    struct hf_store_checks checks; /* all zero unless the store is a cluster */
};

/* The outcome of a request. */
enum hf_answer {
    HF_ANSWER_DONE,
    HF_ANSWER_GRANTED, /* ACQUIRE: token */
    HF_ANSWER_BUSY, /* ACQUIRE: still held by others at the end of the wait */
    HF_ANSWER_LOST, /* ACQUIRE, RENEW: the session is gone */
    HF_ANSWER_NOT_HELD, /* RELEASE: no such hold; nothing was changed */
    HF_ANSWER_FAILED /* see `error`; nothing that the caller owns was changed,
                        unless `unsettled` is set */
};

struct hf_request {
    enum hf_request_kind kind;

    /* Set by the transport, never by the client. `identity` says who asks, if
     * several identities share the service: "unix:1000", the name in a
     * certificate. It belongs to the transport. */
    uint32_t uid;
    bool sees_all; /* also the keys that classes reserve */
    const char *identity;
    /* All names that class rules may use for the client (hf_class_names). NULL:
     * none. Belongs to the transport. */
    const char *names;
    /* The human being behind `identity`, or NULL. Belongs to the transport. */
    const char *person;
    /* A session that was opened with a secret can be used only with it, so not
     * by other processes that have the same identity. All zero: none. */
    uint8_t secret[HF_SECRET_SIZE];

    /* ---- input ---- */
    /* Which cluster of an arbiter that has several. "": the session decides, or
     * `key` (also for SESSION_OPEN and EPOCH_SHOW). */
    char cluster[HF_CLUSTER_NAME_SIZE];
    char class_name[HF_CLASS_NAME_SIZE]; /* DESCRIBE, SESSION_OPEN, ACQUIRE */
    struct hf_session_ref
        session;           /* all but DESCRIBE, LIST, SHOW, WATCH, EPOCH */
    int64_t ttl_ms;        /* SESSION_OPEN; 0: the class's default */
    char key[HF_KEY_SIZE]; /* ACQUIRE, SHOW; LIST, WATCH: a prefix */
    bool whole;            /* WATCH: `key` is one key, not a prefix */
    /* LIST: the last runs (core/last_run.h) instead of holds. WATCH: also report
     * NOT_STARTED. */
    bool ended;
    bool last; /* RELEASE: this is the last hold of the session */
    bool now; /* EPOCH_ADVANCE: do not wait for leases; EPOCH_SHOW: read none */
    /* ACQUIRE: set infos, place and waiting as for BUSY also when the wait
     * begins, for whoever reads them then. */
    bool tell_early;
    /* WATCH: report changes after it. BOOKMARK: keep them; `key` is the name of
     * the bookmark, and `last` removes it. */
    uint64_t after;
    /* WATCH, in pages: leave out the first `skip` events of the revision
     * `after` + 1, and return up to `most` (0: any number). With `more` in the
     * answer, the revision of the last event may be incomplete, and `revision`
     * is the one before. */
    uint32_t skip;
    uint32_t most;
    /* WATCH: having read up to this revision, answer even without an event.
     * 0: never. */
    uint64_t until;
    /* LIST, unless 0: instead of holds, the keys that were refused in this time
     * (core/refusals.h): how often, and in who.since_wall_ms when last. */
    uint64_t refused_ms;
    enum hf_mode mode; /* ACQUIRE */
    uint32_t limit;    /* LIST: most records, 1 to 1024; local SHOW: waiters */
    int64_t wait_ms;   /* ACQUIRE: 0 means try once */
    /* ACQUIRE: 128 random bits. A request that is repeated has the same, and
     * finds its place in the queue, or its hold. After GRANTED: the id in the
     * record; a shared service has changed it. */
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint8_t random[8]; /* SESSION_OPEN: random bytes for the session id */
    /* RENEW: the holds to check; MIN_HOLD, RELEASE: one hold. Caller's memory. */
    struct hf_hold_ref *holds;
    size_t hold_count;
    struct hf_time stand_until; /* RENEW: see struct hf_store_request */
    int64_t keep_ms; /* MIN_HOLD: how long to keep holds[0], 1 s to 24 h */
    enum hf_lease_phase phase; /* JOB */
    struct hf_lease_left left; /* JOB, with the phase LEFT */
    const char *cgroup;        /* JOB */
    /* RELEASE: recorded unless its ending is UNKNOWN. Set `holder` with it.
     * NOT_STARTED: only the status; class_name, key, mode, grant and holder are
     * as for ACQUIRE. */
    struct hf_result result;

    /* ---- input or answer ----
     * One place for the texts of all kinds, because a service may keep ten
     * thousand requests that wait. The answer FAILED always puts `error` here,
     * so set the input again before you submit the request again. */
    union {
        /* ACQUIRE, MIN_HOLD: the client sets host, pid, pid_namespace, program and
         * note; the service sets the rest. */
        struct hf_holder holder;
        /* EPOCH_SHOW: the answer. EPOCH_ADVANCE: the revision of the record
         * that the operator saw, and who advances it and why; then the answer.
         */
        struct hf_epoch_info epoch;
        /* FREEZE, THAW: with the prefix in `key`. */
        struct hf_freeze_input freeze;
        struct hf_map_step step;     /* MAP_MOVE; NOT_HELD if it is outdated */
        struct hf_force_input force; /* with `key`, or a prefix there */
        struct hf_class rules;       /* DESCRIBE: the answer */
        struct hf_error error;       /* FAILED */
    };

    /* ---- answer ---- */
    enum hf_answer answer;
    bool unsettled; /* FAILED: perhaps it was granted; close the session */
    bool revoked;   /* FAILED, RENEW: stop the job, then release its key */
    uint8_t over;   /* FAILED with QUOTA: enum hf_quota_kind; not on the wire */
    uint64_t token;
    bool waited; /* GRANTED after waiting in the queue */
    /* SESSION_OPEN: `session` and `ttl_ms` as granted, and these: */
    bool local;             /* the store is on this machine */
    const char *state_path; /* NULL if there is none; owned by the request */
    int state_fd;           /* -1 if there is none; owned by the store */
    /* SESSION_OPEN, RENEW: when the store request behind this answer was sent.
     * The local deadline is counted from then. */
    struct hf_time sent_at;
    /* When the answer arrived, from a transport whose calls may block. Use this
     * time, not an earlier one, to handle the answer. 0: not set. */
    struct hf_time answered_at;
    /* BUSY: infos[0] is the holder that blocks us, `place` is ours in the queue
     * (1 is next), `waiting` the number of waiters; see also `tell_early`.
     * LIST, SHOW: all records; `held` and `waiting` count also those that are
     * beyond the limit. */
    struct hf_hold_info *infos;
    size_t info_count;
    uint64_t place;
    uint64_t waiting;
    uint64_t held;
    bool more; /* LIST, SHOW: there are more records than returned */
    /* WATCH: the changes in (after, revision], in order, at least one. To
     * continue, ask again with `after` = revision. `missed`: there are no
     * events, because the store no longer knows all changes, only those after
     * `compacted`. Then read the state again, and continue from the revision of
     * an EPOCH_SHOW that was made before. */
    struct hf_event *events;
    size_t event_count;
    uint64_t revision;
    bool missed;
    uint64_t compacted;
    /* FORCE, APPROVE: one. FORCE_LIST: the approved ones, then the open ones,
     * oldest first; see `more`. */
    struct hf_force *forces;
    size_t force_count;
    struct hf_class *risks; /* RISK; `more`: the client may not see all */
    size_t risk_count;
    struct hf_map_info *maps; /* MAP_SHOW: one */
    size_t map_count;
    /* FREEZE: the new one. THAW: the one that was lifted, if any. FREEZE_LIST:
     * all, or those that cover `key`. */
    struct hf_freeze *freezes;
    size_t freeze_count;
    struct hf_quota_info *quotas; /* QUOTA_LIST; see `more` */
    size_t quota_count;

    /* ---- used by the service; zero before submit ---- */
    struct hf_op *op;         /* what handles it, */
    struct hf_waiter *waiter; /* or what remains of that while it waits */
    struct hf_request *link;
};

/* Is this a valid name of a bookmark? Error: USAGE. */
enum hf_err hf_bookmark_check(const char *name, struct hf_error *error);
/* Free the memory of the answer, and zero its fields. The input stays. */
void hf_request_clear(struct hf_request *request);
/* Does it matter which person asks? Only then does a login count. */
bool hf_request_is_personal(enum hf_request_kind kind);
const char *hf_request_name(enum hf_request_kind kind);

#endif
