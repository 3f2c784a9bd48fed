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

#include "api/class.h"
#include "api/enrollment.h"
#include "api/key.h"
#include "api/shard_map.h"
#include "api/token.h"
#include "base/err.h"
#include "base/time.h"
#include "store/store.h"

enum hf_request_kind {
#define HF_REQUEST(name, ...) HF_REQUEST_##name,
#include "api/request.def"
#undef HF_REQUEST
    HF_REQUEST_COUNT
};

/* What request.def says about a kind of request. */
struct hf_request_row {
    const char *name;
    const char *meaning;
    /* Who may send it to an arbiter. Classes may ask for more. */
    enum hf_sender {
        HF_SENDER_ANYONE,  /* with an identity */
        HF_SENDER_OWNER,   /* of the session that it names */
        HF_SENDER_UNKNOWN, /* it needs no identity, but has a join token */
        HF_SENDER_PERSON,  /* an operator; a login counts */
        HF_SENDER_ROOT     /* on the arbiter's socket */
    } sender;
    enum hf_effect {
        HF_EFFECT_READS,
        HF_EFFECT_SCANS, /* reads the records of many keys */
        HF_EFFECT_WRITES
    } effect;
    /* Which of several clusters gets it, unless it names one or a session. */
    enum hf_route {
        HF_ROUTE_ANY,
        HF_ROUTE_KEY,    /* the one that has the key */
        HF_ROUTE_PREFIX, /* the one that has all keys with the prefix */
        HF_ROUTE_MERGE,  /* each that may have keys with the prefix */
        HF_ROUTE_ALL     /* each; but one is enough to read about a key */
    } route;
    /* Under load, an arbiter serves them in this order. */
    enum hf_priority {
        HF_PRIORITY_URGENT,
        HF_PRIORITY_GRANT,
        HF_PRIORITY_LOOK,
        HF_PRIORITIES
    } priority;
    /* What hf_policy_admits checks. A request that writes has one of the last
     * five; only the last two exempt it from the rules of a class. */
    enum hf_rules {
        HF_RULES_NO_CLASS,
        HF_RULES_CLASS,   /* it only reads, and names a class */
        HF_RULES_SESSION, /* who may use the class, and its TTL */
        /* All rules of the class and the key. It can wait, so its own
         * transactions look at seal, shard map, freeze and quota. */
        HF_RULES_LOCK,
        HF_RULES_RECORD,  /* all of them, before it starts */
        HF_RULES_OWN,     /* it ends or describes what its sender has */
        HF_RULES_OPERATOR /* only operators may send it */
    } rules;
    bool names_class; /* follows from `rules` */
    /* What a client does without an answer; the times are in client/remote.c.
     * The first four are for requests that do no harm if they arrive twice. */
    enum hf_retries {
        HF_RETRIES_BRIEF,    /* somebody wants to know soon */
        HF_RETRIES_PATIENT,  /* a job needs it: outlast a restart */
        HF_RETRIES_LEASE,    /* use all the time until `needed_by` */
        HF_RETRIES_POLL,     /* silence means that there is no news */
        HF_RETRIES_ONCE,     /* not again if it may have been carried out */
        HF_RETRIES_ONCE_LONG /* the same; it may wait for the longest lease */
    } retries;
};
extern const struct hf_request_row hf_request_rows[HF_REQUEST_COUNT];

enum hf_mode { HF_EXCLUSIVE, HF_SHARED };
extern const char *const hf_mode_names[]; /* "exclusive", "shared", NULL */

enum {
    HF_GRANT_ID_SIZE = 16,
    HF_SESSION_ID_SIZE = 33, /* 16 hex of the lease, 16 more hex, NUL */
    HF_HOST_SIZE = 65,
    HF_PROGRAM_SIZE = 129,
    HF_NOTE_SIZE = 201,
    HF_IDENTITY_SIZE = 256,
    HF_SECRET_SIZE = 16,
    HF_OWNER_ID_SIZE = 16, /* client/owner_id.h */
    HF_PERSON_SIZE = 65,
    HF_FORCE_ID_SIZE = 9, /* 8 hex, NUL */
    HF_FORCE_DIGITS_SIZE = 7,
    HF_WITHDRAWN_MS = 1200000, /* longer than TCP sends a packet again */
    HF_FORCE_OPEN_MS = 600000, /* how long a request waits for its approval */
    HF_CURSOR_SIZE = HF_KEY_SIZE + 2 + 2 * HF_GRANT_ID_SIZE, /* api/page.h */
    HF_AUDIT_LINEAGE_SIZE = 33,
    HF_TRAIL_LAST_MAX = 50,
    HF_SESSION_HOLDS_MAX = 500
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

/* The minimum hold that comes with a grant (core/min_hold.h). The service sets
 * all members. */
struct hf_min_hold {
    int64_t ms;     /* 0: there is none */
    uint64_t owner; /* a keyed hash of identity and owner id; 0: nobody */
    bool is_window; /* a duplicate window, which binds only other owners */
    /* It has replaced the window of an earlier run of the owner. That run
     * relies on it, so it stays even if its own job does not start. */
    bool replaces_window;
};

/* The record of a hold, a share, a waiter or a minimum hold. */
struct hf_holder {
    uint32_t version; /* 1 */
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint32_t epoch; /* when it was granted, or when the waiter joined */
    char session[HF_SESSION_ID_SIZE];
    int mode; /* enum hf_mode */
    char class_name[HF_CLASS_NAME_SIZE];
    /* As an arbiter has authenticated it (struct hf_caller); "" on one machine.
     * The members from `host` to `note` are only what that client claims. */
    char identity[HF_IDENTITY_SIZE];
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
    struct hf_min_hold min_hold;
    uint64_t kept_token; /* of a minimum hold: the token of its grant */
};

/* Where it runs, for people: the identity of a client on the network, such as
 * "cert:web1"; otherwise the name of its host. Points into `who`. */
const char *hf_holder_where(const struct hf_holder *who);
/* Is it a pod, or another workload of which several can have one identity? Only
 * `host` then tells them apart, and `uid` is no user of any machine. */
bool hf_holder_is_workload(const struct hf_holder *who);

/* HF_MIN_HOLD: the key stays taken until the lease of this record expires. */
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
/* Is it known, and anything but an exit with status 0? */
static inline bool hf_result_has_failed(const struct hf_result *result)
{
    return result->ending > HF_ENDING_EXIT ||
           (result->ending == HF_ENDING_EXIT && result->status);
}

/* A record, as LIST, SHOW and the answer BUSY return it. */
struct hf_hold_info {
    enum hf_hold_kind kind;
    char key[HF_KEY_SIZE];
    struct hf_holder who;
    uint64_t token;   /* of holds and shares; otherwise 0 */
    uint64_t created; /* revision; gives the order of waiters */
    int64_t age_ms;   /* how long it has held or waited, as of the answer */
    hf_lease_id lease;
    /* An arbiter knows it by another identity than the client that asks. */
    bool is_of_other;
    /* And not both are on its socket: whatever host the record claims, its pid
     * means nothing here. */
    bool is_foreign;
    bool revoked;     /* LIST, SHOW: its session is not renewed any more */
    bool lease_known; /* the six members below are valid */
    int64_t lease_ttl_ms;
    int64_t lease_remaining_ms;
    bool is_upper_bound; /* of that: another arbiter keeps the time */
    enum hf_lease_proof proof;
    enum hf_lease_phase phase;
    struct hf_lease_left left;
    struct hf_result result; /* only from a LIST with `ended` */
    uint32_t refused;        /* only from a LIST with `refused_ms` */
};

/* Is it an exclusive or shared hold? Only these have a token. */
static inline bool hf_is_hold(const struct hf_hold_info *info)
{
    return info->kind == HF_HOLD || info->kind == HF_SHARE;
}

/* Identifies a hold. */
struct hf_hold_ref {
    char key[HF_KEY_SIZE];
    enum hf_mode mode;
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint64_t token;
    bool is_held; /* answer of RENEW: the hold still exists */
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

/* Nothing is granted below `prefix` (hf_key_is_below) for a while. */
struct hf_freeze {
    char prefix[HF_KEY_SIZE];
    char by[HF_IDENTITY_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t since_wall_ms;
    int64_t until_wall_ms;
    uint32_t clusters_without; /* how many of an arbiter's clusters lack it */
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
    HF_EVENT_FREED,       /* that time is over, or two operators ended it */
    /* From here on: what an operator did (core/op.h). The key is a prefix,
     * and `force` has who did it and why. */
    HF_EVENT_FROZEN,
    HF_EVENT_THAWED,
    HF_EVENT_POLICY, /* it was changed, or a host was revoked; no key */
    /* These two can end the alarm about a job. The key is that of the job. */
    HF_EVENT_FORGOTTEN,
    HF_EVENT_EXPECTED /* a new period, or a success that no run confirms */
};
extern const char *const hf_event_names[]; /* "queued", ..., NULL */

struct hf_event {
    enum hf_event_kind kind;
    uint64_t revision;
    int64_t wall_ms;             /* when it was committed; 0: unknown */
    struct hf_hold_info info;    /* the last state, if deleted; no lease data */
    struct hf_force_words force; /* FORCE_ASKED, REVOKED, FORCED, FREED */
    struct hf_result result; /* RELEASED, HANDED_OVER: of the job that ended */
    /* These two are for histories, and not on the wire. */
    bool is_handed_on;  /* RELEASED: a waiter has got the key in this step */
    bool is_taken_back; /* ENDED: its client never learned of the grant */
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
    char name[HF_HOST_SIZE];  /* of the cluster */
    uint32_t next;            /* the epoch that an advance would choose */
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

/* ---- the input and the answer of each request ---------------------------- */

/* SESSION_OPEN. `key` may say for which key it is. The answer sets `session`.
 */
struct hf_open_in {
    int64_t ttl_ms;    /* 0: the class's default */
    uint8_t random[8]; /* for the session id */
};
struct hf_open_out {
    int64_t ttl_ms;
    bool local;             /* the store is on this machine */
    const char *state_path; /* NULL if there is none; owned by the request */
    int state_fd;           /* -1 if there is none; owned by the store */
};

struct hf_close_in {
    /* None of these is on the wire. */
    bool is_take_back;   /* its client has not learned of any grant */
    bool unless_adopted; /* see core/op_session.c */
    bool ends_min_hold;  /* the arbiter then ends that of `key` */
};
struct hf_close_out {
    bool was_adopted; /* or may have been; with `unless_adopted` only */
};

struct hf_job_in {
    enum hf_lease_phase phase;
    struct hf_lease_left left; /* with the phase LEFT */
    const char *cgroup;
};

/* The answer of LIST and SHOW, and of a RELEASE that is NOT_HELD. */
struct hf_records {
    struct hf_hold_info *infos;
    size_t info_count;
    uint64_t held; /* on a first page, these two count all pages */
    uint64_t waiting;
    bool more;                 /* there are more records than returned */
    char next[HF_CURSOR_SIZE]; /* LIST, with `more`: `after` of the next page */
};

/* ACQUIRE. NOT_STARTED and EXPECT say what would have been asked for. */
struct hf_acquire_in {
    enum hf_mode mode;
    int64_t wait_ms; /* 0: try once */
    int64_t ttl_ms;  /* of the session, if the arbiter has to open one */
    /* 128 random bits. A request that is repeated has the same, and finds its
     * position in the queue, or its hold. */
    uint8_t grant[HF_GRANT_ID_SIZE];
    /* The client sets host, pid, pid_namespace, program and note. */
    struct hf_holder holder;
    /* The minimum hold of an exclusive hold: 0, or 1 s to 24 h. The class may
     * raise it. */
    int64_t hold_min_ms;
    uint8_t owner_id[HF_OWNER_ID_SIZE]; /* all zeros: none */
    /* Unless 0: `digest` of the rules that the client has read. If they have
     * changed, the request fails with OUTDATED. */
    uint32_t digest;
    /* Set `blockers` and `position` also when the wait begins. */
    bool tell_early;
    bool has_succeeded; /* EXPECT: a run has just done so */
    bool was_refused;   /* EXPECT: a run did not get the key */
    uint32_t status;    /* NOT_STARTED: the exit status */
    int64_t every_ms;   /* EXPECT: 1 s to HF_EXPECT_MAX_MS */
};
struct hf_acquire_out {
    /* BUSY: infos[0] is the holder that is in the way. */
    struct hf_records blockers;
    uint64_t position; /* BUSY: ours in the queue; 1 is next */
    uint64_t token;
    /* The id in the record. A shared service does not use that of the input. */
    uint8_t grant[HF_GRANT_ID_SIZE];
    int64_t ttl_ms;      /* of the session, if the arbiter has opened it */
    int64_t hold_min_ms; /* of the minimum hold of the grant, or 0 */
    bool is_duplicate;   /* BUSY: another owner has just run the same job */
    bool waited;         /* it was granted after a wait in the queue */
    bool is_repeat;      /* it was granted before; only known to the service */
};

/* RELEASE: one hold of `key`; see hf_request_set_hold. WITHDRAW: the grant id
 * and mode of an ACQUIRE, and the token that it has got, or 0. END_MIN_HOLD:
 * `token` and `owner_id`, unless the request names a session. */
struct hf_hold_in {
    enum hf_mode mode;
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint64_t token;
    struct hf_holder holder; /* as for ACQUIRE */
    uint8_t owner_id[HF_OWNER_ID_SIZE];
    bool last;               /* RELEASE: the session has no other hold */
    struct hf_result result; /* RELEASE: recorded unless UNKNOWN */
};

struct hf_renew_in {
    /* The holds to check, in the caller's memory. The answer sets is_held. */
    struct hf_hold_ref *holds;
    size_t hold_count;
    struct hf_time stand_until; /* see struct hf_store_request */
    bool tries_next; /* begin with the next arbiter; not on the wire */
};
struct hf_renew_out {
    int64_t ttl_ms;
};

/* LIST, with a prefix in `key`. A SHOW on this machine obeys `limit`. */
struct hf_list_in {
    uint32_t limit;             /* most records of each kind, 1 to 1024 */
    char after[HF_CURSOR_SIZE]; /* "": the first page */
    bool all;   /* client/call.h follows the pages; not on the wire */
    bool ended; /* the last runs (core/last_run.h) instead of holds */
    /* Unless 0: instead of holds, the keys that were refused in this time
     * (api/refusals.h): how often, and in who.since_wall_ms when last. */
    uint64_t refused_ms;
};

/* WATCH, with a prefix in `key`. */
struct hf_watch_in {
    uint64_t after; /* report the changes after this revision */
    /* Having read up to this revision, answer even without an event. 0: never.
     */
    uint64_t until;
    /* Leave out the first `skip` events of the revision `after` + 1, and return
     * up to `most` (0: any number; at an arbiter, as many as fit). */
    uint32_t skip;
    uint32_t most;
    /* For a history: also HF_EVENT_NOT_STARTED and operators' actions, and the
     * outcome of a holder that hands its key over as a RELEASED of its own. */
    bool not_started;
    bool is_for_trail; /* it need not wait for its turn; not on the wire */
};
struct hf_watch_out {
    /* The changes in (after, revision], in order. To continue, ask again with
     * `after` = revision. */
    struct hf_event *events;
    size_t event_count;
    uint64_t revision;
    /* The revision of the last event may be incomplete, and `revision` is the
     * one before. */
    bool more;
    /* There are no events, because the store knows only the changes after
     * `compacted`. Read the state again, and continue from the revision of an
     * EPOCH_SHOW that was made before. */
    bool missed;
    uint64_t compacted;
};

/*
 * The identity of a row of a trail (api/row.h). Rows are ordered by these
 * members, from the first to the last. The epoch comes first, because a key
 * that moves to another cluster gets a higher epoch there.
 */
struct hf_audit_position {
    uint32_t epoch;                      /* of the store; 0: before all rows */
    char lineage[HF_AUDIT_LINEAGE_SIZE]; /* the id of the store, in hex */
    uint64_t revision;
    uint32_t index; /* within the revision; ends come before beginnings */
};

/* Where a page of runs ends; only the arbiter that made it understands it. */
struct hf_trail_cursor {
    uint64_t id;
    uint32_t hash;
};

/* TRAIL, with a prefix in `key`; see docs/internals/trail.md. A `whole` key
 * also finds its slots, and the lines of a command. */
struct hf_trail_in {
    struct hf_audit_position after; /* both zero: the first page */
    struct hf_trail_cursor after_run;
    /* Instead of changes: all gaps, and then the runs that are needed to tell
     * what was held between the two times, in ms since 1970. 0: no limit. */
    bool wants_runs;
    int64_t from_ms;
    int64_t until_ms;
    /* First wait, for up to 5 s, until the trail has come this far. 0: do not.
     */
    uint32_t epoch;
    uint64_t revision;
    /* Unless 0: instead of changes, `jobs` and the last so many runs of each
     * key. Up to HF_TRAIL_LAST_MAX. */
    uint32_t last;
};
struct hf_job_sum {
    char key[HF_KEY_SIZE];
    uint64_t runs; /* these three: of those that lasted until `from_ms` */
    uint64_t failures;
    uint64_t gave_up;
};
struct hf_trail_out {
    struct hf_audit_row *rows;
    size_t row_count;
    struct hf_run *runs; /* api/run.h */
    size_t run_count;
    struct hf_job_sum *jobs; /* ordered by key */
    size_t job_count;
    bool more;
    struct hf_audit_position next;   /* `after` of the next page */
    struct hf_trail_cursor next_run; /* and its `after_run` */
    bool is_current;                 /* it has come as far as was asked */
    bool hides;         /* the client may not see all keys with this prefix */
    int64_t now_ms;     /* the arbiter's clock, which is that of the rows */
    int64_t whole_ms;   /* the trail has got to this time; 0: not known */
    int64_t missing_ms; /* how much of the time that was asked for is in gaps */
    int64_t gap_ms;     /* when the last of all gaps ended; 0: there is none */
    uint64_t gap_token; /* the epoch and revision at which it did, as a token */
    int64_t began_ms;   /* the time of the trail's first row */
    /* How often the clock has stepped since the `from_ms` that was asked for;
     * and that time, lowered as far as the clock may have been behind. */
    uint32_t clock_steps;
    int64_t from_ms;
    char clusters[HF_MAP_LIST_SIZE]; /* of the arbiter; each has a trail */
};

#define HF_EXPECT_MAX_MS (INT64_C(400) * 86400000)

/* When a job must succeed. Times are ms since 1970, by the service's clock. */
struct hf_due {
    int64_t every_ms; /* 0: it is forgotten, or its record is damaged */
    int64_t since_ms; /* when it was first expected, or forgotten */
    int64_t ok_ms;    /* its last success; 0: none */
    int64_t age_ms;   /* since that, or else since_ms; as of the answer */
    int64_t tried_ms; /* a refusal since its last success; 0: none is known */
    bool is_overdue;
    bool is_forgotten;
    uint64_t token; /* of the failed run that was forgotten with it; or 0 */
};
struct hf_expectation {
    char key[HF_KEY_SIZE];
    char by[HF_KEY_HASH_SIZE]; /* of the identity that it counts against */
    uint64_t alias;            /* stands for the key, and does not reveal it */
    struct hf_due due;
};
/* EXPECT_LIST, with a prefix in `key`. EXPECT and FORGET: what was there. */
struct hf_expectations {
    struct hf_expectation *items;
    size_t count;
    bool more; /* some may be missing */
};
struct hf_forget_in {
    uint64_t token; /* as in struct hf_due */
    bool dry_run;
};

/* FORCE and APPROVE; FORCE_LIST, with a prefix in `key`. */
struct hf_force_in {
    uint64_t token;                    /* FORCE */
    char session[HF_SESSION_ID_SIZE];  /* FORCE: of the hold; may be "" */
    char reason[HF_NOTE_SIZE];         /* FORCE */
    char id[HF_FORCE_ID_SIZE];         /* APPROVE */
    char digits[HF_FORCE_DIGITS_SIZE]; /* APPROVE: the last of the token */
    bool dry_run; /* both: check, and change nothing; needs no digits */
    bool all;     /* FORCE_LIST: also the approved ones */
};
/* One; or for FORCE_LIST the approved ones, then the open ones, oldest first.
 */
struct hf_force_out {
    struct hf_force *items;
    size_t count;
    bool more;
};

/* FREEZE and THAW, with a prefix in `key`. */
struct hf_freeze_in {
    int64_t until_wall_ms;   /* FREEZE: within the next 365 days */
    char why[HF_NOTE_SIZE];  /* FREEZE */
    char by[HF_PERSON_SIZE]; /* FREEZE: unless the transport knows who asks */
    bool dry_run;            /* check, and change nothing */
};
/* FREEZE: the new one. THAW: the one that was lifted, if any. FREEZE_LIST: all,
 * or those that cover `key`. */
struct hf_freeze_out {
    struct hf_freeze *items;
    size_t count;
};

struct hf_epoch_show_in {
    bool skip_leases; /* leave out longest_lease_ms */
};

struct hf_advance_in {
    uint64_t revision; /* of the epoch record that the operator saw */
    char by[HF_HOST_SIZE];
    char why[HF_NOTE_SIZE];
    char name[HF_HOST_SIZE]; /* of the cluster; only for its first epoch */
    uint32_t above;          /* choose a higher epoch than this */
    bool unwitnessed;        /* advance although no witness knows an epoch */
    bool now;                /* do not wait for leases */
};

/* POLICY_APPLY and REVOKE. */
struct hf_policy_in {
    bool dry_run;                    /* check, and change nothing */
    char identity[HF_IDENTITY_SIZE]; /* REVOKE: "cert:NAME" or "spiffe://ID" */
};
struct hf_policy_change {
    char kind[16]; /* "class" or "identity" */
    char name[HF_IDENTITY_SIZE];
    char field[32]; /* "": the class is new, or gone */
    char before[HF_CLASS_TEMPLATE_SIZE];
    char after[HF_CLASS_TEMPLATE_SIZE];
};
struct hf_policy_out {
    struct hf_policy_change *items;
    size_t count;
    uint64_t version; /* with these changes */
};
/* Certificates of `identity` that are valid from `at_ms` or before are dead. */
struct hf_revocation {
    char identity[HF_IDENTITY_SIZE];
    char by[HF_IDENTITY_SIZE];
    int64_t at_ms; /* since 1970 */
};

/* Each write of the policy puts this record; see docs/internals/policy.md. */
#define HF_POLICY_PATH "holdfast/policy/"
#define HF_POLICY_HEAD_PATH HF_POLICY_PATH "head"
struct hf_policy_head {
    uint64_t version;          /* of the rules; a revocation leaves it */
    char by[HF_IDENTITY_SIZE]; /* "arbiter": a reload, or a write-back */
    int64_t at_ms;
    char what[2048]; /* the changes, for people; ends with "..." if cut */
};

/* RISK and CLASS_LIST. */
struct hf_risk_out {
    struct hf_class *items;
    size_t count;
    bool more; /* the client may not see all */
};

struct hf_map_out {
    struct hf_map_info *items; /* one */
    size_t count;
};

struct hf_quota_out {
    struct hf_quota_info *items;
    size_t count;
    bool more;
};

/* Who asks. The transport sets it, never the client, and owns the texts. */
struct hf_caller {
    uint32_t uid;
    bool sees_all; /* also the keys that classes reserve */
    /* If several identities share the service: "unix:1000", or the name in a
     * certificate. */
    const char *identity;
    /* All names that class rules may use for it (hf_class_names), or NULL. */
    const char *names;
    const char *person; /* the human being behind `identity`, or NULL */
};

struct hf_request {
    enum hf_request_kind kind; /* change it only after hf_request_clear */
    struct hf_caller caller;

    /* What it is about. `cluster` is one of an arbiter's; if it is "", the
     * session or the key decides. */
    char cluster[HF_CLUSTER_NAME_SIZE];
    char class_name[HF_CLASS_NAME_SIZE];
    char key[HF_KEY_SIZE];
    bool whole; /* for HF_ROUTE_PREFIX: `key` is one key, not a prefix */
    struct hf_session_ref session;
    /* A session that was opened with a secret can be used only with it, so not
     * by other processes that have the same identity. All zero: none. */
    uint8_t secret[HF_SECRET_SIZE];
    /* For a remote transport: a later answer is of no use. 0: not set. */
    struct hf_time needed_by;
    /* For a remote transport: the sender of this ACQUIRE sends a WITHDRAW after
     * cancelling it, so the cancellation need not wait for an arbiter. */
    bool sender_withdraws;
    struct hf_request_box *box; /* that owns it, or NULL */

    /* No answer changes the input, so a request can be submitted again. */
    union {
        struct hf_acquire_in acquire; /* the largest first, for initializers */
        struct hf_open_in open;
        struct hf_close_in close;
        struct hf_job_in job;
        struct hf_hold_in hold;
        struct hf_renew_in renew;
        struct hf_list_in list;
        struct hf_watch_in watch;
        struct hf_trail_in trail;
        struct hf_forget_in forget;
        struct hf_force_in force;
        struct hf_freeze_in freeze;
        struct hf_epoch_show_in epoch_show;
        struct hf_advance_in advance;
        struct hf_policy_in policy;
        struct hf_enrollment_in enrollment;
        struct hf_map_step step; /* MAP_MOVE; NOT_HELD if it is outdated */
    } in;

    struct hf_error error; /* FAILED */
    enum hf_answer answer;
    bool unsettled;      /* FAILED: perhaps it was granted; close the session */
    bool revoked;        /* FAILED: stop the job, then release its key */
    bool is_misdirected; /* FAILED: key and session are in different clusters */
    /* Not answered yet, with half the time until `needed_by` gone; see `error`.
     */
    bool is_overdue;
    uint8_t over; /* FAILED with QUOTA: enum hf_quota_kind; not on the wire */
    bool is_near_quota; /* so a large namespace was counted; not on the wire */
    /* The lease of the minimum hold of an ACQUIRE, or of the record of a
     * WITHDRAW; not on the wire. */
    hf_lease_id fixed_lease;
    /* When the request behind this answer was sent. A local deadline is counted
     * from then. */
    struct hf_time sent_at;
    /* When the answer arrived, from a transport whose calls may block. Use this
     * time, not an earlier one, to handle the answer. 0: not set. */
    struct hf_time answered_at;
    union {
        struct hf_class rules; /* DESCRIBE */
        struct hf_open_out open;
        struct hf_close_out close;
        struct hf_acquire_out acquire;
        struct hf_renew_out renew;
        struct hf_records records;
        struct hf_watch_out watch;
        struct hf_trail_out trail;
        struct hf_expectations expected;
        struct hf_force_out forces;
        struct hf_freeze_out freezes;
        struct hf_epoch_info epoch; /* EPOCH_SHOW, EPOCH_ADVANCE */
        struct hf_risk_out risks;
        struct hf_map_out maps;
        struct hf_quota_out quotas;
        struct hf_policy_out policy;
        struct hf_revocation revocation;
        struct hf_enrollment_out enrollment;
    } out;

    /* Used by the service; zero before submit. */
    struct hf_op *op;         /* what handles it, */
    struct hf_waiter *waiter; /* or what remains of that while it waits */
    struct hf_request *link;
};

static inline const struct hf_request_row *
hf_request_row(const struct hf_request *request)
{
    return &hf_request_rows[request->kind];
}

/* Set or get the hold of a RELEASE or WITHDRAW. */
void hf_request_set_hold(struct hf_request *request,
                         const struct hf_hold_ref *hold);
struct hf_hold_ref hf_request_hold(const struct hf_request *request);
/* Free the memory of the answer, and zero its fields. The input stays. */
void hf_request_clear(struct hf_request *request);
/* Add the answer of `part` to that of `sum`, which has the same kind: lists are
 * appended, and a flag is set if either has it. False: out of memory. */
bool hf_request_merge(struct hf_request *sum, const struct hf_request *part);
const char *hf_request_name(enum hf_request_kind kind);

/*
 * An ACQUIRE is mostly zeros, and may wait for hours. While it has a `waiter`,
 * its owner may pack it into a tenth of the space. Whoever needs it next, owner
 * or service, unpacks it. It then has another address.
 */
struct hf_request_box {
    struct hf_request *request; /* from malloc; NULL while it is packed */
    uint8_t *packed;            /* from malloc, or NULL */
};
/* Does nothing if it is packed already, or memory has run out. */
void hf_request_pack(struct hf_request_box *box);
/* Returns `request`. NULL: out of memory, and it is still packed. */
struct hf_request *hf_request_unpack(struct hf_request_box *box);

/* Requests in the order of their arrival, chained by `link`. Zero is empty. */
struct hf_request_queue {
    struct hf_request *first;
    struct hf_request **end;
};

void hf_request_push(struct hf_request_queue *queue,
                     struct hf_request *request);
/* Returns the request, or NULL if that is NULL or not in the queue. */
struct hf_request *hf_request_remove(struct hf_request_queue *queue,
                                     struct hf_request *request);

#endif
