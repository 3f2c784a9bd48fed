/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests of the lock service and their answers, as C structs. Clients,
 * transports and the service all use them. request.def lists the kinds of
 * request; a comment that begins with such a name in capitals applies only to
 * that kind.
 *
 * The submitter owns the request, including its answer. It must not move or
 * free the request from submitting it until the transport's `next` returns it
 * or the transport's `cancel` has returned. hf_request_clear frees the memory
 * of the answer. All texts are NUL-terminated.
 *
 * A member that is "not on the wire" is never sent over HTTP.
 */
#ifndef HF_API_REQUEST_H
#define HF_API_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/class.h"
#include "api/enrollment.h"
#include "api/key.h"
#include "api/period.h"
#include "api/schedule.h"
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

enum hf_mode { HF_EXCLUSIVE, HF_SHARED };
extern const char *const hf_mode_names[]; /* "exclusive", "shared", NULL */

enum {
    HF_GRANT_ID_SIZE = 16,
    /* 32 hex digits, of which the first 16 are the lease, and a NUL */
    HF_SESSION_ID_SIZE = 33,
    HF_HOST_SIZE = 65,
    HF_PROGRAM_SIZE = 129,
    HF_NOTE_SIZE = 201,
    HF_IDENTITY_SIZE = 256,
    HF_SECRET_SIZE = 16,
    HF_OWNER_ID_SIZE = 16, /* see client/identity/owner_id.h */
    HF_PERSON_SIZE = 65,
    HF_FORCE_ID_SIZE = 9, /* 8 hex digits and a NUL */
    HF_FORCE_DIGITS_SIZE = 7,
    /* A client sends WITHDRAW when it needs no more answers to an ACQUIRE. For
     * this long afterwards, a delayed copy of that ACQUIRE cannot take the key.
     * This is longer than TCP keeps retransmitting a packet. */
    HF_WITHDRAWN_MS = 1200000,
    HF_FORCE_OPEN_MS = 600000, /* How long a force request can be approved. */
    /* For the cursor of a page; see api/page.h. */
    HF_CURSOR_SIZE = HF_KEY_SIZE + 2 + 2 * HF_GRANT_ID_SIZE,
    HF_AUDIT_LINEAGE_SIZE = 33,
    HF_TRAIL_LAST_MAX = 50,
    HF_SESSION_HOLDS_MAX = 500
};

/*
 * A session, as its client knows it. `revision` is the last-change revision of
 * the session's record in the store, or 0 if it has no record yet. Answers
 * update the revision.
 */
struct hf_session_ref {
    char id[HF_SESSION_ID_SIZE];
    hf_lease_id lease;
    uint64_t revision;
    /*
     * A write in this session has had an unknown outcome, and may still be on
     * its way to the store. That write may have the condition that the
     * session's record does not exist. So the record must not be deleted
     * together with the session's last hold, as it normally is: the delayed
     * write could then commit.
     */
    bool was_unsure;
};

/*
 * One run of a job, as its client describes it. It is all zeros for a lock that
 * is not a job. Times are in ms since 1970, by the client's wall clock.
 */
struct hf_job_run {
    /* When the run was started, before any delay, retry or wait. */
    int64_t started_ms;
    /* Random bytes that are the same in all requests of this run, also in
     * different sessions. If they are all zeros, the grant id is used. */
    uint8_t id[HF_GRANT_ID_SIZE];
    /* The period in which the job runs only once (api/period.h), or 0; and the
     * beginning of the period that contains `started_ms`. With `may_repeat`,
     * that may instead be the job's last scheduled time, within
     * HF_CRON_CATCH_UP_MS. */
    int64_t period_ms;
    int64_t period_start_ms;
    /* Only a run that has succeeded uses up the period. Without a period: a
     * success of this run counts for the runs that have one. */
    bool until_success;
    /* The same user on the same machine may run the job again in its period. */
    bool may_repeat;
    /* Without effect, since any success counts. Version 0.10.0 has sent and
     * stored it. */
    bool is_expected;
    /* The run need not end to succeed; see HF_SERVICE_HEALTHY_MS. */
    bool is_service;
    /* Set by the service if `may_repeat` is: a keyed hash of the client's
     * identity and owner id (client/identity/owner_id.h). 0 matches no owner.
     */
    uint64_t owner;
};

/* A run that was granted its key, and who ran it, as in struct hf_holder. */
struct hf_job_start {
    struct hf_job_run run;
    char identity[HF_IDENTITY_SIZE];
    char host[HF_HOST_SIZE];
    uint32_t pid;
    uint32_t uid;
    char program[HF_PROGRAM_SIZE];
};

/*
 * The content of the store's record of a hold, a share or a waiter.
 */
struct hf_holder {
    uint32_t version; /* the version of the record format, 1 */
    uint8_t grant[HF_GRANT_ID_SIZE];
    /* The epoch in which the key was granted, or the waiter joined the
     * queue. */
    uint32_t epoch;
    char session[HF_SESSION_ID_SIZE];
    int mode; /* enum hf_mode */
    char class_name[HF_CLASS_NAME_SIZE];
    /* The client's identity as an arbiter has authenticated it (struct
     * hf_caller); "" without an arbiter. The members from `host` to `note` are
     * only what the client claims. */
    char identity[HF_IDENTITY_SIZE];
    char host[HF_HOST_SIZE];
    uint32_t pid;
    /* the inode of /proc/self/ns/pid, or 0 if unknown */
    uint64_t pid_namespace;
    uint32_t uid;
    char program[HF_PROGRAM_SIZE]; /* without its arguments */
    char note[HF_NOTE_SIZE];
    /* When the key was granted, or the waiter joined the queue, in ms since
     * 1970. This is for display; programs use age_ms in struct hf_hold_info. */
    int64_t since_wall_ms;
    /* The moment of since_wall_ms on the steady (monotonic) clock. For a store
     * on this machine, core/age.c computes the age of the record from this
     * time. */
    int64_t since_steady_ms;
    struct hf_job_run run;
};

/* Return the holder that a recorded start describes. */
struct hf_holder hf_holder_of_start(const struct hf_job_start *start);

/*
 * Return where the holder runs, for display. For a client on the network this
 * is its identity, such as "cert:web1", and otherwise its host name. The result
 * points into `who`.
 */
const char *hf_holder_where(const struct hf_holder *who);

/*
 * Return whether the holder is a Kubernetes pod or a SPIFFE workload. Several
 * of those can have the same identity, so only `host` tells them apart, and
 * `uid` is not a user of any host.
 */
bool hf_holder_is_workload(const struct hf_holder *who);

/* The kinds of record that a session can have for a key. */
enum hf_hold_kind { HF_HOLD, HF_SHARE, HF_WAITER };
enum { HF_HOLD_KINDS = HF_WAITER + 1 };

/* How a job ended, as its client reports when it releases the key. */
enum hf_ending {
    HF_ENDING_UNKNOWN,
    HF_ENDING_EXIT,
    HF_ENDING_SIGNAL, /* The status is 128 plus the number of the signal. */
    HF_ENDING_MAX_RUN,
    /* The job was stopped because its lease could not be renewed. */
    HF_ENDING_LOST,
    HF_ENDING_NOT_STARTED
};
extern const char *const hf_ending_names[]; /* "unknown", ..., NULL */

struct hf_result {
    int ending;      /* enum hf_ending */
    uint32_t status; /* 0 to 255 */
    /* The time from the grant to the release, and the time spent waiting for
     * the grant. Each is from 0 to 2^40. */
    int64_t ran_ms;
    int64_t waited_ms;
};

/* Return whether all members are within their ranges. */
bool hf_result_is_valid(const struct hf_result *result);

/*
 * Return whether the job is known to have ended other than by an exit with
 * status 0.
 */
static inline bool hf_result_has_failed(const struct hf_result *result)
{
    return result->ending > HF_ENDING_EXIT ||
           (result->ending == HF_ENDING_EXIT && result->status);
}

/* The words for a run that has ended without reporting how. */
#define HF_CAUSE_LOST "died or lost its lease"

struct hf_cause {
    char text[32];
};
/*
 * Return the words in which people are told of a valid result, such as "ok",
 * "exit 3", "SIGKILL" or "ran too long". They are "" if the ending is UNKNOWN.
 */
struct hf_cause hf_result_cause(const struct hf_result *result);

/* A record of a key, as LIST, SHOW and the answer BUSY return it. */
struct hf_hold_info {
    enum hf_hold_kind kind;
    char key[HF_KEY_SIZE];
    struct hf_holder who;
    uint64_t token; /* The fencing token of a hold or share; otherwise 0. */
    /* The revision that created the record, which orders the waiters. */
    uint64_t created;
    /* How long the client has held or waited, at the time of the answer. */
    int64_t age_ms;
    hf_lease_id lease;
    /* At an arbiter: the record belongs to another identity than the client
     * that asks. */
    bool is_of_other;
    /*
     * The record's owner may run on a different machine than the client that
     * asks, whatever host name the record claims, so the record's pid is of no
     * use to that client. The flag equals `is_of_other`, with one exception: it
     * is false if both clients use an arbiter's Unix socket.
     */
    bool is_foreign;
    /* LIST, SHOW: operators have revoked the session, so it is not renewed any
     * more. */
    bool revoked;
    bool lease_known; /* The six members below are valid. */
    int64_t lease_ttl_ms;
    int64_t lease_remaining_ms;
    /* lease_remaining_ms is only an upper bound, because another arbiter tracks
     * the expiry of this lease. */
    bool is_upper_bound;
    enum hf_lease_proof proof;
    enum hf_lease_phase phase;
    struct hf_lease_left left;
    struct hf_result result; /* Set only by a LIST with `ended`. */
    /* The number of refusals; set only by a LIST with `refused_ms`. */
    uint32_t refused;
};

/*
 * Return whether the record is an exclusive or a shared hold. Only these have a
 * token.
 */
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
    bool is_held; /* Set by the answer to RENEW: the hold still exists. */
};

/* The summary of a force-release: its id, the two people, and the reason. */
struct hf_force_summary {
    char id[HF_FORCE_ID_SIZE];
    char asked_by[HF_PERSON_SIZE];
    char approved_by[HF_PERSON_SIZE]; /* "" until it is approved */
    char reason[HF_NOTE_SIZE];
};

/*
 * A force-release, by which two operators end somebody else's hold: one asks
 * for it, and the other approves it. This struct is used both before and after
 * the approval.
 */
struct hf_force {
    struct hf_force_summary approval;
    struct hf_hold_info hold; /* the hold to end, without age and lease data */
    /* The guarded resource refuses outdated tokens, so the approval deletes the
     * hold at once. If this is false, the approval only revokes the holder's
     * session, so that it cannot be renewed, and the hold ends later. */
    bool fenced;
    char asked_as[HF_IDENTITY_SIZE];
    char approved_as[HF_IDENTITY_SIZE];
    int64_t asked_wall_ms;
    int64_t approved_wall_ms;
    /* How much longer the force-release can be approved, at the time of the
     * answer. */
    int64_t remaining_ms;
};

/*
 * A freeze: until the given time, no key below `prefix` (hf_key_is_below) is
 * granted.
 */
struct hf_freeze {
    char prefix[HF_KEY_SIZE];
    char by[HF_IDENTITY_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t since_wall_ms;
    int64_t until_wall_ms;
    /* How many of the arbiter's clusters lack this freeze. */
    uint32_t clusters_without;
};

/* The size of "tenant/namespace/" with its NUL. */
enum { HF_NAMESPACE_SIZE = 2 * HF_KEY_SEGMENT_MAX + 3 };

struct hf_quota_info {
    /* The namespace. It is "" if this entry stands for a class that has a quota
     * but is not in use. */
    char name[HF_NAMESPACE_SIZE];
    char class_name[HF_CLASS_NAME_SIZE];
    char cluster[HF_CLUSTER_NAME_SIZE];
    int64_t limits[HF_QUOTA_KINDS];
    uint64_t used[2]; /* the numbers of holds and of waiters */
    /* How many requests this arbiter has refused for the quota. */
    uint64_t refused;
};

/* The kinds of change that WATCH reports. */
enum hf_event_kind {
    HF_EVENT_QUEUED,      /* A client has joined the queue. */
    HF_EVENT_LEFT,        /* A waiter has left the queue. */
    HF_EVENT_WAIT_ENDED,  /* A waiter has died, or its lease expired. */
    HF_EVENT_GRANTED,     /* A free key was granted. */
    HF_EVENT_HANDED_OVER, /* A release has passed the key to a waiter. */
    /*
     * The holder has released the key. But if the release passes the key from
     * an exclusive holder to an exclusive waiter, only HANDED_OVER is reported,
     * unless the WATCH has the option `not_started`. With that option, both
     * events are reported.
     */
    HF_EVENT_RELEASED,
    HF_EVENT_ENDED, /* The holder has died, or its lease expired. */
    /* An advance of the epoch has ended the hold or the wait. */
    HF_EVENT_OUTDATED,
    HF_EVENT_FORCE_ASKED, /* An operator has asked for a force-release. */
    /* A force-release was approved, and the holder must stop. The end of the
     * hold is a later event. */
    HF_EVENT_REVOKED,
    /* A force-release was approved, and has deleted the hold. */
    HF_EVENT_FORCED,
    HF_EVENT_NOT_STARTED, /* A job has failed before it asked for the key. */
    /* The remaining kinds are actions of operators (core/admin/action.h). The
     * event's `force` says who acted and why. FROZEN and THAWED mean that
     * grants below a key prefix were blocked and allowed again; the event's key
     * is that prefix. */
    HF_EVENT_FROZEN,
    HF_EVENT_THAWED,
    /* The policy was changed, or a host was enrolled or revoked. The event has
     * no key. */
    HF_EVENT_POLICY,
    /*
     * FORGOTTEN and EXPECTED are about a job that runs with --expect-every, and
     * so must succeed at regular intervals. Both changes can keep such a job
     * from being reported as overdue although it has not run. FORGOTTEN means
     * that the job is no longer expected to run (the request FORGET).
     */
    HF_EVENT_FORGOTTEN,
    /* The interval in which the job must succeed was changed, or a client
     * reported a success that no recorded run confirms. */
    HF_EVENT_EXPECTED
};
extern const char *const hf_event_names[]; /* "queued", ..., NULL */

struct hf_event {
    enum hf_event_kind kind;
    uint64_t revision;
    /* The time of the commit in ms since 1970, or 0 if it is unknown. */
    int64_t wall_ms;
    /* The record, without lease data. For a delete it is the last state. */
    struct hf_hold_info info;
    /* Set for FORCE_ASKED, REVOKED, FORCED, FREED and operators' actions. */
    struct hf_force_summary force;
    /* For RELEASED and HANDED_OVER: the result of the job that has given up the
     * key. */
    struct hf_result result;
    /* The last two members are for audit trails, and are not on the wire. */
    /* For HF_EVENT_RELEASED: a waiter got the key in the same transaction. */
    bool is_handed_on;
    /* For HF_EVENT_ENDED: the arbiter ended the hold because it could not tell
     * the client of the grant. */
    bool is_taken_back;
};

/*
 * The advice in every message about an empty etcd cluster. It names both
 * `restore` and `init`, because a new cluster looks the same as one that has
 * lost all its data. Append the name of the cluster, or "NAME".
 */
#define HF_EMPTY_CLUSTER_ADVICE                                                \
    "after a loss of data, run lockctl cluster restore; only if the cluster "  \
    "is new or has no snapshot, run lockctl cluster init "

struct hf_epoch_info {
    bool exists;
    uint32_t epoch;
    bool sealed; /* The store grants nothing until the epoch is advanced. */
    char store_id[33];
    char by[HF_HOST_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t at_wall_ms;
    uint64_t revision; /* the revision of the epoch record */
    uint64_t store_revision;
    /* The last epoch that began after a loss of data, or 0; and the revision
     * after which that epoch began. */
    uint32_t restored_epoch;
    uint64_t restored_after;
    /* How long an advance of the epoch would wait for the existing leases to
     * end. */
    int64_t longest_lease_ms;
    char name[HF_HOST_SIZE]; /* the name of the cluster */
    uint32_t next;           /* the epoch that an advance would choose */
    /* All zero unless the store is an etcd cluster. */
    struct hf_store_checks checks;
};

/* The outcome of a request. */
enum hf_answer {
    HF_ANSWER_DONE,
    HF_ANSWER_GRANTED, /* ACQUIRE: the key is granted, with a token. */
    /* ACQUIRE: the key was still taken at the end of the wait. */
    HF_ANSWER_BUSY,
    HF_ANSWER_LOST, /* The session has ended. */
    /* RELEASE and others: there is no such hold, and nothing was changed. */
    HF_ANSWER_NOT_HELD,
    /* See `error`. Nothing that the caller owns was changed, unless `unsettled`
     * is set. */
    HF_ANSWER_FAILED
};

/* ---- the input and the answer of each request --------------------------- */

/*
 * The input of SESSION_OPEN. The request's `key` may say which key the session
 * is for, so that it is opened in the right cluster. The answer sets the
 * request's `session`.
 */
struct hf_open_in {
    int64_t ttl_ms; /* 0 means the default TTL of the class */
    /* Random bytes that become the second half of the session id. An arbiter
     * does not use them. */
    uint8_t random[8];
};
struct hf_open_out {
    int64_t ttl_ms;
    bool local; /* the store is on this machine */
    /* The path of the lease's state file, from which the job can read its
     * deadline, or NULL. A local store creates the file (store/store.h); with
     * an arbiter, the client does (client/remote/remote.c). The request owns
     * the string. */
    const char *state_path;
    /* A descriptor of that file, or -1. The store owns it. */
    int state_fd;
};

struct hf_close_in {
    /* These options of SESSION_CLOSE are not on the wire. An arbiter sets them
     * when it closes a session for a client that has gone. */
    /* The arbiter is undoing a grant of which it has not told the client, so no
     * job has started. The history then does not report the end of the hold as
     * the death of a job. */
    bool is_take_back;
    /* The client may meanwhile have repeated its ACQUIRE at another arbiter,
     * which then "adopts" the session: it gives the session and its grant to
     * the client. With this option, an adopted session is not closed. See
     * core/lock/op_session.c. */
    bool unless_adopted;
};

struct hf_process_report {
    enum hf_lease_phase phase;
    struct hf_lease_left left; /* used only with the phase LEFT */
    const char *cgroup;
};

/*
 * The answer to LIST and SHOW. The answer NOT_HELD to a RELEASE also uses this
 * struct. It then contains the key's exclusive holder, provided that there is
 * one and that the client may see the key.
 */
struct hf_records {
    struct hf_hold_info *infos;
    size_t info_count;
    /* The numbers of holds and of waiters. On a first page they are the totals
     * of all pages. */
    uint64_t held;
    uint64_t waiting;
    bool more; /* There are more records than were returned. */
    /* LIST with `more`: pass this as `after` to get the next page. */
    char next[HF_CURSOR_SIZE];
};

/*
 * The input of ACQUIRE. Two other requests use it too, to describe the lock
 * that their job would ask for: NOT_STARTED, which reports that a job failed
 * before it could ask, and EXPECT, which records how often a job must succeed.
 */
struct hf_acquire_in {
    enum hf_mode mode;
    int64_t wait_ms; /* 0 means try once, without waiting */
    /* The TTL of the session, if the arbiter has to open one. */
    int64_t ttl_ms;
    /* The grant id: 128 random bits. A repeated request has the same id, and so
     * finds its earlier place in the queue, or its hold. */
    uint8_t grant[HF_GRANT_ID_SIZE];
    /* The client sets host, pid, pid_namespace, program and note. */
    struct hf_holder holder;
    struct hf_job_run run;
    /* For a run with a period: the client's wall clock when it sent this copy
     * of the request, in ms since 1970. */
    int64_t clock_ms;
    /* For a run with `may_repeat`: a random id of this user on this machine
     * (client/identity/owner_id.h). If it is all zeros, nobody can repeat the
     * run. */
    uint8_t owner_id[HF_OWNER_ID_SIZE];
    /* If not 0, the `digest` of the class as the client has read it. If the
     * class has changed since, the request fails with OUTDATED. */
    uint32_t digest;
    /* Fill in `blockers` and `position` as soon as the wait begins, and not
     * only in the answer BUSY. */
    bool report_when_queued;
    bool has_succeeded; /* EXPECT: a run has just succeeded. */
    bool was_refused;   /* EXPECT: a run did not get the key. */
    uint32_t status;    /* NOT_STARTED: the exit status */
    /* EXPECT: how often the job must succeed, from 1 s to HF_EXPECT_MAX_MS, or
     * HF_EXPECT_OFF. */
    int64_t every_ms;
};
struct hf_acquire_out {
    /* BUSY: infos[0] is the record that blocks the request. */
    struct hf_records blockers;
    /* BUSY: the request's position in the queue; 1 is next. */
    uint64_t position;
    uint64_t token;
    /* The store that has granted the key; all zero unless it is on etcd. */
    uint8_t store_id[16];
    /* The grant id in the hold's record. An arbiter derives it from the id in
     * the input, so the two differ. */
    uint8_t grant[HF_GRANT_ID_SIZE];
    /* The TTL of the session, if the arbiter has opened it. */
    int64_t ttl_ms;
    /* BUSY: the job has already had its run in this period, which is `earlier`.
     * `blockers` is then empty. */
    bool is_duplicate;
    struct hf_job_start earlier;
    /* That run had another program, user or length of period. So two jobs
     * probably share a key by mistake, and a person should be told. */
    bool is_other_job;
    bool waited; /* The key was granted after a wait in the queue. */
    /* An earlier copy of the request had already got the key. Not on the
     * wire. */
    bool is_repeat;
    /* The attempts to write a hold or a place in the queue, less those that
     * are known to have changed nothing. Unless this is 0, the session may have
     * got the key, whatever the answer is. Not on the wire. */
    uint64_t possible_writes;
};

/*
 * The input of two requests.
 *
 * RELEASE names one hold of `key`; see hf_request_set_hold.
 *
 * WITHDRAW keeps delayed copies of an ACQUIRE from taking the key. It has the
 * grant id and the mode of that ACQUIRE, and the token that the client has got,
 * or 0.
 */
struct hf_hold_in {
    enum hf_mode mode;
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint64_t token;
    /* RELEASE: the hold is a run of a job. Not on the wire, because an arbiter
     * finds that in the record of the hold. */
    bool is_job;
    bool last; /* RELEASE: this is the session's last hold. */
    /* RELEASE: how the job ended. It is recorded unless its ending is
     * UNKNOWN. */
    struct hf_result result;
};

struct hf_renew_in {
    /* The holds to check, in the caller's memory. The answer sets is_held in
     * each. */
    struct hf_hold_ref *holds;
    size_t hold_count;
    /* How long to wait for a busy local store; see struct hf_store_request. */
    struct hf_time block_until;
    /* For a remote transport: the TTL of the lease, or 0 if it is not known.
     * Not on the wire. */
    struct hf_duration ttl;
};
struct hf_renew_out {
    int64_t ttl_ms;
};

/*
 * The input of LIST, whose `key` is a prefix. Without an arbiter, SHOW uses
 * `limit` too.
 */
struct hf_list_in {
    /* The most records of each kind on a page, from 1 to 1024. */
    uint32_t limit;
    /* The cursor where the previous page ended; "" for the first page. */
    char after[HF_CURSOR_SIZE];
    bool all;   /* Ask client/call.h to fetch all pages. Not on the wire. */
    bool ended; /* List the last runs (core/job/job.h) instead of the holds. */
    /* If not 0, list the keys that were refused within this many ms
     * (api/refusals.h) instead of the holds. Each entry has the count in
     * `refused`, and the time of the last refusal in who.since_wall_ms. */
    uint64_t refused_ms;
};

/* The input of WATCH, whose `key` is a prefix. */
struct hf_watch_in {
    uint64_t after; /* report the changes after this revision */
    /* If not 0, answer when this revision is reached, even without an event. */
    uint64_t until;
    /* Skip the first `skip` events of the revision `after` + 1, and return at
     * most `most` events. If `most` is 0 there is no limit, except for the size
     * of an arbiter's answer. */
    uint32_t skip;
    uint32_t most;
    /*
     * This option adds all the events that an audit trail needs, not only
     * HF_EVENT_NOT_STARTED. The others are the actions of operators, and a
     * separate RELEASED event, with the job's result, when a holder hands its
     * key directly to a waiter.
     */
    bool not_started;
    /* This watch feeds the arbiter's own audit trail, so its changes are
     * decoded at once. Other watches may be delayed, because together they get
     * only a fraction of the arbiter's time. Not on the wire. */
    bool is_for_trail;
};
struct hf_watch_out {
    /* The changes after the input's `after`, up to and including `revision`, in
     * order. To continue, ask again with `after` set to `revision`. */
    struct hf_event *events;
    size_t event_count;
    uint64_t revision;
    /* The answer was cut short, so it may lack some events of the last revision
     * in `events`. `revision` is then the revision before that incomplete
     * one. */
    bool more;
    /* The answer has no events, because the store has kept only the changes
     * after `compacted`. To recover, get the store's revision with EPOCH_SHOW,
     * read the state again, and watch from that revision. */
    bool missed;
    uint64_t compacted;
};

/*
 * The position that identifies a row of an audit trail (api/row.h). Rows are
 * ordered by these members, from the first to the last. The epoch comes first,
 * because a key that moves to another cluster gets a higher epoch there.
 */
struct hf_audit_position {
    /* The store's epoch; 0 is before all rows. */
    uint32_t epoch;
    char lineage[HF_AUDIT_LINEAGE_SIZE]; /* the id of the store, in hex */
    uint64_t revision;
    /* The order of the rows within one revision. A row that ends a hold or a
     * wait comes before a row that begins one. */
    uint32_t index;
};

/*
 * The position at which a page of runs (api/run.h) ends. Only the arbiter that
 * returned this cursor can interpret it.
 */
struct hf_trail_cursor {
    uint64_t id;
    uint32_t hash;
};

/*
 * The input of TRAIL, which queries the trail; see docs/internals/trail.md. The
 * answer has either single changes, or runs.
 *
 * The request's `key` is a prefix. If the request's `exact_key` is set, `key`
 * is one whole key instead. Only that key and the keys derived from it, such as
 * KEY/slot-1, then match (hf_key_matches).
 */
struct hf_trail_in {
    /* Where the previous page ended. For the first page, `after` and
     * `after_run` are zero. */
    struct hf_audit_position after;
    struct hf_trail_cursor after_run;
    /* Do not return changes. Return all gaps of the trail, followed by the runs
     * that show what was held between `from_ms` and `until_ms`. Both times are
     * in ms since 1970; 0 means no limit. */
    bool wants_runs;
    int64_t from_ms;
    int64_t until_ms;
    /* First wait, for up to 5 s, until the trail has reached this epoch and
     * revision. With 0, do not wait. */
    uint32_t epoch;
    uint64_t revision;
    /* If not 0, do not return changes. Return a summary of each key in the
     * answer's `jobs`, and this many of the key's latest runs. At most
     * HF_TRAIL_LAST_MAX. */
    uint32_t last;
    bool skip_runs; /* with `last`: return only the summaries */
};
struct hf_job_totals {
    char key[HF_KEY_SIZE];
    /* The three counts leave out the runs that ended before the `from_ms` of
     * the request. */
    uint64_t runs;
    uint64_t failures;
    uint64_t gave_up;
};
struct hf_trail_out {
    struct hf_audit_row *rows;
    size_t row_count;
    struct hf_run *runs; /* see api/run.h */
    size_t run_count;
    struct hf_job_totals *jobs; /* ordered by key */
    size_t job_count;
    bool more;
    /* pass this as `after` for the next page */
    struct hf_audit_position next;
    struct hf_trail_cursor next_run; /* pass this as `after_run` */
    /* The trail has reached the epoch and revision of the input. */
    bool is_current;
    bool hides; /* The client may not see all keys with this prefix. */
    /* The time of the answer, on the same clock as the times in the rows. */
    int64_t now_ms;
    /* The trail has recorded the store's changes up to this time; 0 if that is
     * not known. */
    int64_t watermark_ms;
    /* How much of the requested period lies in gaps. */
    int64_t missing_ms;
    /* When the trail's last gap ended; 0 if it has no gap. */
    int64_t gap_ms;
    /* The epoch and revision at which the last gap ended, combined as in a
     * fencing token. */
    uint64_t gap_token;
    int64_t began_ms; /* the time of the trail's first row */
    /* `clock_steps` is how often the wall clock has jumped since the `from_ms`
     * of the input. A row that was written while the clock was behind has a
     * timestamp that is too early, and so may seem to lie before the requested
     * period. */
    uint32_t clock_steps;
    int64_t from_ms; /* as in the input */
    /* The names of all clusters of the arbiter. Each cluster has its own
     * trail. */
    char clusters[HF_MAP_LIST_SIZE];
};

#define HF_EXPECT_OFF INT64_C(-1)
#define HF_EXPECT_MAX_MS (INT64_C(400) * 86400000)

/*
 * The state of an expected job, which is a job that must succeed at least once
 * in every interval, and is overdue otherwise (docs/internals/jobs.md).
 * Points in time are in ms since 1970, by the service's clock.
 */
struct hf_due {
    /* The interval in which the job must succeed. It is 0 if the job is
     * *forgotten* (retired by a FORGET request) or its record is damaged. */
    int64_t every_ms;
    /* When the job was first expected, or when it was forgotten. */
    int64_t since_ms;
    int64_t ok_ms; /* When the job last succeeded; 0 if it never has. */
    /* The time from ok_ms, or else from since_ms, to the answer. */
    int64_t age_ms;
    /* The time at which a run was refused its key; 0 if no refusal since the
     * last success is known. */
    int64_t tried_ms;
    bool is_overdue;
    /* An operator has said that the job is no longer expected. */
    bool is_forgotten;
};
struct hf_expectation {
    char key[HF_KEY_SIZE];
    /* A hash of the identity that first expected the job. */
    char by[HF_KEY_HASH_SIZE];
    struct hf_due due;
};

/* The answer to EXPECT and FORGET: what was expected of the job before the
 * request, as one item, or none. */
struct hf_expectations {
    struct hf_expectation *items;
    size_t count;
};
struct hf_forget_in {
    bool dry_run;
    /* Delete the job's record to make room for another, if hf_job_may_evict
     * allows that. If not, the answer is BUSY. Not on the wire. */
    bool evicts;
};

enum {
    HF_USER_SIZE = 33,
    /* A user's jobs on one host are sent in up to HF_CRON_PARTS_MAX lists. */
    HF_CRON_PARTS_MAX = 15,
    HF_CRON_LIST_JOBS_MAX = 100
};

/* What the crontabs of one user on one host say about a job. */
struct hf_cron_job {
    char key[HF_KEY_SIZE];
    char class_name[HF_CLASS_NAME_SIZE];
    char schedule[HF_SCHEDULE_SIZE]; /* "" if the job is not watched */
    int64_t delay_ms;  /* how long a run may sleep and wait before it starts */
    int64_t period_ms; /* of --once-per, or 0 */
    bool until_success;
    bool has_interval; /* The line has --expect-every. */
    /* Set by an arbiter: since when hosts have listed the job like this, in ms
     * since 1970. It is 0 if the sender may not lock the key. */
    int64_t since_ms;
};

/* The input of CRON_SYNC. A list is deleted if it has neither jobs nor a
 * problem. */
struct hf_cron_list {
    char host[HF_HOST_SIZE];
    char machine[HF_KEY_HASH_SIZE];
    char user[HF_USER_SIZE];
    uint32_t uid;
    uint32_t part; /* from 0 */
    uint32_t parts;
    char zone[HF_ZONE_TEXT_SIZE];
    char problem[HF_NOTE_SIZE]; /* why one of the lines cannot run, or "" */
    uint32_t more_problems;     /* how many it has besides that */
    struct hf_cron_job *jobs;   /* in the caller's memory */
    size_t job_count;
};

/* One host in the answer to CRON_HOSTS. */
struct hf_cron_host {
    char id[HF_KEY_HASH_SIZE];
    char identity[HF_IDENTITY_SIZE];
    char host[HF_HOST_SIZE];
    int64_t seen_ms; /* its last CRON_SYNC, in ms since 1970 */
    bool is_silent;  /* It has sent none for 15 minutes in which the store
                        served. */
    /* The first of its lists, and how many more they have; not escaped. */
    char problem[HF_NOTE_SIZE];
};
struct hf_cron_hosts_in {
    char after[HF_KEY_HASH_SIZE]; /* the last id of the previous page */
    bool only_troubled; /* List only hosts that are silent or have a problem. */
};
struct hf_cron_hosts_out {
    struct hf_cron_host *items; /* ordered by id */
    size_t count;
    bool more;
};

/* How a job is doing, the worst first; hf_job_status_of in
 * core/job/job_status.h decides. */
enum hf_job_state {
    HF_JOB_FAILED,
    HF_JOB_LOST,
    HF_JOB_OVERDUE,
    HF_JOB_REMOVED,  /* No crontab has its line any more. */
    HF_JOB_CONFLICT, /* Crontabs disagree about it. */
    HF_JOB_RUNNING,
    HF_JOB_PAUSED,
    HF_JOB_NEW, /* It is in a crontab, and has not run yet. */
    HF_JOB_OK,
    HF_JOB_RETIRED /* There is nothing to report; see FORGET. */
};
enum { HF_JOB_STATES = HF_JOB_RETIRED + 1 };
extern const char *const hf_job_state_names[]; /* "failed", ..., NULL */
/* The states that need a person, in the form of hf_job_query.states. */
#define HF_JOB_PROBLEMS "failed,lost,overdue,removed,conflict"
#define HF_JOB_ALL_STATES HF_JOB_PROBLEMS ",running,paused,new,ok,retired"

static inline bool hf_job_is_problem(int state)
{
    return state < HF_JOB_RUNNING;
}

enum {
    HF_JOBS_PAGE = 100, /* So many jobs always fit into an arbiter's answer. */
    /* Clocks that differ by more than this cannot tell what is overdue. */
    HF_DUE_SKEW_MS = 3000,
    HF_OUTPUT_SIZE = 4096 + 1
};

/* The failure that a success has ended. It is kept until the next failure, so
 * that a reader who polls misses none. All zeros if there is none. */
struct hf_recovery {
    int64_t at_ms; /* the success, by the service's clock, in ms since 1970 */
    struct hf_cause cause;
    char host[64]; /* as from hf_holder_where, but escaped and cut */
};

/* One job in the answer to JOB_LIST. */
struct hf_job_info {
    /* The key, and the last run that has ended. If there is none, then
     * last.who.since_wall_ms is 0. A lost run has neither token nor result. */
    struct hf_hold_info last;
    /* The run that is in progress; run.started_ms is 0 if there is none. */
    struct hf_job_start running;
    int state;             /* enum hf_job_state */
    uint32_t failures;     /* how many runs in a row have failed or were lost */
    struct hf_cause cause; /* how the last run ended, or "" */
    char why[384];         /* about a problem or a pause; not escaped */
    bool has_output;       /* OUTPUT_SHOW has the output of the last run. */
    struct hf_due due;
    char schedule[HF_SCHEDULE_SIZE]; /* "" unless it is watched */
    /* The next scheduled time that no period or freeze skips, or 0. */
    int64_t next_ms;
    char cluster[HF_CLUSTER_NAME_SIZE];
    struct hf_recovery recovery;
    bool is_reserved; /* A class reserves the key. Set only with `alias`. */
    /* A keyed hash that stands for the key without revealing it. It is ""
     * unless the caller sees all keys. */
    char alias[16 + 1]; /* hex digits */
};

/*
 * The input of JOB_LIST, whose `key` is a prefix or, with `exact_key`, the name
 * of a job (hf_key_matches). A filter that is "" matches all jobs.
 */
struct hf_job_query {
    /* Any part of the key, the host or the program, in any case. */
    char search[HF_KEY_SIZE];
    /* The host name or the identity of the last or the current run. */
    char host[HF_IDENTITY_SIZE];
    /* The states to list, separated by commas; "" means all but "retired". */
    char states[96];
    /* If not 0, also list the jobs of other states whose recovery.at_ms is at
     * least this. */
    int64_t recovered_since_ms;
    char after[HF_KEY_SIZE]; /* the last key of the previous page */
    /* The most jobs in the answer; 0 means HF_JOBS_PAGE. Not on the wire. */
    uint32_t limit;
    /* Set by an arbiter's own poll: how long the store has served without an
     * outage; see core/cron/cron_expiry.h. Not on the wire. */
    struct hf_duration served_for;
    /* Without an arbiter: the jobs of this machine's crontabs, of any number
     * and with their since_ms, or NULL. Not on the wire. */
    const struct hf_cron_list *crontabs;
};
struct hf_jobs_out {
    struct hf_job_info *items; /* ordered by key */
    size_t count;
    bool more; /* Another page follows. */
    /* On a first page: how many jobs in each state pass all filters except
     * `states`. */
    uint64_t totals[HF_JOB_STATES];
    int64_t now_ms; /* the service's clock, in ms since 1970 */
    /* The cluster is sealed, so it may have lost records. */
    bool is_sealed;
    /* Keys are moving between clusters, so a job may be missing or doubled. */
    bool is_moving;
    /* Within the last day, a job ran without getting a record, because its
     * identity had too many. */
    bool has_unrecorded;
    /* For an arbiter's own poll: how many hosts are silent, and how many others
     * have a problem. Not on the wire. */
    uint64_t silent_hosts;
    uint64_t failing_hosts;
};

/* The input of OUTPUT_PUT, and the answer to OUTPUT_SHOW. */
struct hf_job_output {
    uint64_t token;            /* of the run that has printed it */
    char text[HF_OUTPUT_SIZE]; /* in the form of hf_escape_tail */
};

/*
 * The records of jobs on their way to another cluster (core/job/op_job_move.c).
 * A list has at most HF_JOB_COPIES_MAX, and fits into one request.
 */
enum { HF_JOB_RECORD_SIZE = HF_STORE_VALUE_BYTES_MAX, HF_JOB_COPIES_MAX = 15 };
struct hf_job_copy {
    char key[HF_KEY_SIZE];
    /* The record as it is stored. For JOB_IMPORT, "" deletes the record. */
    char record[HF_JOB_RECORD_SIZE];
};
struct hf_job_copies {
    struct hf_job_copy *items;
    size_t count;
};

/*
 * The input of the requests about force-releases (struct hf_force). FORCE asks
 * for one, and APPROVE approves it. FORCE_LIST lists them; its `key` is a
 * prefix.
 */
struct hf_force_in {
    /* FORCE: the token of the hold to end. */
    uint64_t token;
    /* FORCE: the session of that hold, or "". */
    char session[HF_SESSION_ID_SIZE];
    char reason[HF_NOTE_SIZE]; /* FORCE: why the hold must be ended. */
    /* APPROVE: the id of the force request. */
    char id[HF_FORCE_ID_SIZE];
    /* APPROVE: the last six digits of the token, as a confirmation. */
    char digits[HF_FORCE_DIGITS_SIZE];
    /* FORCE, APPROVE: only check the request. `digits` may then be empty. */
    bool dry_run;
    bool all; /* FORCE_LIST: list the approved requests too. */
};

/*
 * FORCE and APPROVE return one item. FORCE_LIST returns the approved requests
 * and then the requests that still await approval, each oldest first.
 */
struct hf_force_out {
    struct hf_force *items;
    size_t count;
    bool more;
};

/* The input of FREEZE, which blocks all grants below a key prefix, and of THAW,
 * which lifts that block. The request's `key` is the prefix. */
struct hf_freeze_in {
    int64_t until_wall_ms;  /* FREEZE: the end, within the next 365 days. */
    char why[HF_NOTE_SIZE]; /* FREEZE: the reason for the freeze. */
    /* FREEZE: the name of the operator. It is used only if the transport has
     * not identified the sender. */
    char by[HF_PERSON_SIZE];
    bool dry_run; /* check, and change nothing */
};

/*
 * FREEZE returns the new freeze, and THAW the freeze that it has lifted, if
 * any. FREEZE_LIST returns all freezes, or those that cover `key` if that is
 * set.
 */
struct hf_freeze_out {
    struct hf_freeze *items;
    size_t count;
};

struct hf_epoch_show_in {
    bool skip_leases; /* do not compute longest_lease_ms */
};

struct hf_advance_in {
    /* The revision of the store's epoch record as the operator has last seen
     * it. The request to raise the epoch fails if the record has changed
     * since. */
    uint64_t revision;
    char by[HF_HOST_SIZE];
    char why[HF_NOTE_SIZE];
    /* The name of the cluster; used only for its first epoch. */
    char name[HF_HOST_SIZE];
    uint32_t above; /* choose a higher epoch than this */
    /* Raise the epoch even if the store has lost data, and there is no record
     * elsewhere of the epochs that it had used. The new epoch may then repeat
     * an earlier one. */
    bool unwitnessed;
    bool now; /* do not wait for leases */
};

/* The lock that chooses which server posts notifications. The key names an
 * identity that no client has, so only an exception for root admits anybody. */
#define HF_NOTIFY_KEY "local/holdfast:servers/notify"
enum { HF_WEBHOOK_SIZE = 1024 };

/* The output of COPIER: the policy's settings of these names, or "". */
enum { HF_SINK_URL_SIZE = 512 };
struct hf_audit_sinks {
    char audit[HF_SINK_URL_SIZE];
    char archive[HF_SINK_URL_SIZE];
};

/* The input of COPIER. If `sink` is "", it reports nothing. */
struct hf_copier_in {
    char sink[HF_SINK_URL_SIZE]; /* one of struct hf_audit_sinks */
    bool was_complete;           /* The sink had all changes `behind_ms` ago. */
    uint32_t behind_ms;
    char trouble[HF_ERROR_TEXT_MAX]; /* why the last attempt failed, or "" */
};

/* The input of NOTIFIER. */
struct hf_notifier_in {
    bool is_test; /* The sender is not the service, so record nothing. */
    /* Why the last message was not delivered, or "". Any client can read it. */
    char undelivered[HF_NOTE_SIZE];
};

/* The input of POLICY_APPLY and REVOKE. */
struct hf_policy_in {
    bool force;   /* POLICY_APPLY: even from outdated files */
    bool dry_run; /* check, and change nothing */
    char identity[HF_IDENTITY_SIZE]; /* REVOKE: "cert:NAME" or "spiffe://ID" */
};
struct hf_policy_change {
    char kind[16]; /* "class" or "identity" */
    char name[HF_IDENTITY_SIZE];
    char field[32]; /* "" if the whole class is new or removed */
    char before[HF_CLASS_TEMPLATE_SIZE];
    char after[HF_CLASS_TEMPLATE_SIZE];
};
struct hf_policy_out {
    struct hf_policy_change *items;
    size_t count;
    uint64_t version; /* the policy's version with these changes */
};

/*
 * A revocation: the arbiter refuses all certificates of `identity` whose
 * validity began at `at_ms` or before.
 */
struct hf_revocation {
    char identity[HF_IDENTITY_SIZE];
    char by[HF_IDENTITY_SIZE];
    int64_t at_ms; /* in ms since 1970 */
    /* The cause is a new enrollment, whose certificate begins 1 ms later. */
    bool is_replacement;
    /* Only certificates of the built-in CA are concerned, so the revocation can
     * be forgotten once all of them have expired. */
    bool is_own_ca;
};

/*
 * The head record, which describes the last change of the policy. Each write of
 * the policy also writes this record; see docs/internals/policy.md.
 */
#define HF_POLICY_PATH "holdfast/policy/"
#define HF_POLICY_HEAD_PATH HF_POLICY_PATH "head"
struct hf_policy_head {
    /* The version of the rules. A revocation does not change it. */
    uint64_t version;
    /* Who wrote the policy: an identity, or "arbiter" for a reload or a repair
     * of the store's copy. */
    char by[HF_IDENTITY_SIZE];
    int64_t at_ms;
    /* A description of the changes; it ends with "..." if it was cut. */
    char what[2048];
};

/* The answer to RISK and CLASS_LIST. */
struct hf_risk_out {
    struct hf_class *items;
    size_t count;
    bool more; /* some classes are hidden from the client */
};

struct hf_map_out {
    struct hf_map_info *items; /* exactly one item */
    size_t count;
};

struct hf_quota_out {
    struct hf_quota_info *items;
    size_t count;
    bool more;
};

/*
 * Who sends the request. The transport sets this, never the client, and the
 * transport owns the strings.
 */
struct hf_caller {
    uint32_t uid;
    /* The caller is root or the arbiter itself, and so also sees the keys that
     * classes reserve for certain clients. */
    bool sees_all;
    /* At an arbiter: the authenticated identity, such as "unix:1000" or
     * "cert:web1". */
    const char *identity;
    /* All names of the caller that class rules can match (hf_names_match),
     * separated by blanks; or NULL. */
    const char *names;
    /* The person behind `identity`, or NULL if none is known. */
    const char *person;
};

struct hf_request {
    enum hf_request_kind kind; /* change it only after hf_request_clear */
    struct hf_caller caller;

    /* What the request is about. `cluster` names one of an arbiter's clusters.
     * If it is "", the session or the key determines the cluster. */
    char cluster[HF_CLUSTER_NAME_SIZE];
    char class_name[HF_CLASS_NAME_SIZE];
    char key[HF_KEY_SIZE];
    /* For JOB_LIST and requests with HF_ROUTE_PREFIX: `key` is one whole key,
     * not a prefix. */
    bool exact_key;
    /* For a list from several clusters: with `is_partial`, the arbiter leaves
     * out those that it cannot reach, and names them in `missing`. */
    bool is_partial;
    char missing[HF_MAP_LIST_SIZE];
    struct hf_session_ref session;
    /* A session that was opened with a secret can be used only with that
     * secret. This keeps out other processes that have the same identity. All
     * zeros means no secret. */
    uint8_t secret[HF_SECRET_SIZE];
    /* For a remote transport: an answer after this time is useless. 0 means no
     * such time. */
    struct hf_time needed_by;
    /* For a remote transport: if the sender cancels this ACQUIRE, it will close
     * the session, which withdraws it. So the transport need not tell an
     * arbiter of the cancellation and wait for the answer. */
    bool sender_withdraws;
    /* Set by an arbiter: the caller has as many records of jobs as it may, so
     * this request must not create another. */
    bool is_at_job_limit;
    /* Set by an arbiter: the limit of withdrawals, if the caller has reached
     * it. Otherwise 0. */
    uint32_t reached_withdrawals;
    struct hf_request_box *box; /* the box that owns the request, or NULL */

    /* The input; use only the member that belongs to `kind`. A request can be
     * submitted again, because the service does not change the values that the
     * client has set. In the input, the service sets only a renewal's `is_held`
     * flags, and the members of `holder` that the client does not fill in. */
    union {
        /* The largest member is first, so that an initializer zeroes the whole
         * union. */
        struct hf_job_output output;
        struct hf_acquire_in acquire;
        struct hf_open_in open;
        struct hf_close_in close;
        struct hf_process_report process;
        struct hf_hold_in hold;
        struct hf_renew_in renew;
        struct hf_list_in list;
        struct hf_watch_in watch;
        struct hf_trail_in trail;
        struct hf_forget_in forget;
        struct hf_job_query jobs;
        struct hf_cron_list cron;
        struct hf_cron_hosts_in cron_hosts;
        struct hf_job_copies copies; /* JOB_IMPORT; in the caller's memory */
        struct hf_force_in force;
        struct hf_freeze_in freeze;
        struct hf_epoch_show_in epoch_show;
        struct hf_advance_in advance;
        struct hf_policy_in policy;
        struct hf_notifier_in notifier;
        struct hf_copier_in copier;
        struct hf_enrollment_in enrollment;
        /* The input of MAP_MOVE, which begins or finishes a change of the shard
         * map. The answer is NOT_HELD if the step no longer fits the cluster's
         * state. */
        struct hf_map_step step;
    } in;

    struct hf_error error; /* set if the answer is FAILED */
    enum hf_answer answer;
    /* With FAILED: the request may have taken effect all the same. If it was an
     * ACQUIRE, the caller should close the session, which may hold the key.
     * With NOT_HELD: an unanswered attempt may have released the hold. */
    bool unsettled;
    /* With FAILED: operators have revoked the session. Stop the job, and then
     * release its key. */
    bool revoked;
    /* With FAILED: the key and the session are in different clusters. */
    bool is_misdirected;
    /* With FAILED, LOST or NOT_HELD, in an arbiter: its store may not be the
     * one that the client uses. See rule L11 in docs/protocol.md. */
    bool is_foreign;
    /* The request is still unanswered, and half of the time until `needed_by`
     * has passed. `error` says what has gone wrong so far. */
    bool is_slow;
    /* With the error QUOTA: the enum hf_quota_kind that was reached. Not on the
     * wire. */
    uint8_t over;
    /* A large namespace is near its quota, so this request made the store count
     * all records of the namespace, which is expensive. Not on the wire. */
    bool is_near_quota;
    /* The lease that the request has created for the record that blocks delayed
     * copies of an ACQUIRE (WITHDRAW). Not on the wire. */
    hf_lease_id fixed_lease;
    /* When the attempt that got this answer was sent. The client counts the
     * deadline of its lease from this time. */
    struct hf_time sent_at;
    /* When the answer arrived; set by transports whose calls may block, and
     * otherwise 0. Use it as the current time when handling the answer, because
     * a time read before the call may be long past. */
    struct hf_time answered_at;
    union {
        struct hf_class rules; /* the answer to DESCRIBE */
        struct hf_open_out open;
        struct hf_acquire_out acquire;
        struct hf_renew_out renew;
        struct hf_records records;
        struct hf_watch_out watch;
        struct hf_trail_out trail;
        struct hf_expectations expected;
        struct hf_jobs_out jobs;
        struct hf_cron_hosts_out cron_hosts;
        struct hf_job_output output;
        struct hf_job_copies copies;
        struct hf_force_out forces;
        struct hf_freeze_out freezes;
        /* The answer to EPOCH_SHOW and EPOCH_ADVANCE. */
        struct hf_epoch_info epoch;
        struct hf_risk_out risks;
        struct hf_map_out maps;
        struct hf_quota_out quotas;
        struct hf_policy_out policy;
        struct hf_audit_sinks sinks;
        char webhook[HF_WEBHOOK_SIZE]; /* NOTIFIER: a URL, or "" */
        struct hf_revocation revocation;
        struct hf_enrollment_out enrollment;
    } out;

    /* The remaining members are for the service, and must be zero before the
     * request is submitted. */
    struct hf_op *op;         /* the operation that handles the request */
    struct hf_waiter *waiter; /* takes the place of `op` while it waits */
    struct hf_request *link;
};

/* Return the row of request.def for the request's kind. */
static inline const struct hf_request_row *
hf_request_row(const struct hf_request *request)
{
    return &hf_request_rows[request->kind];
}

/* Store `hold` in the input of a RELEASE or WITHDRAW, or get it from there. */
void hf_request_set_hold(struct hf_request *request,
                         const struct hf_hold_ref *hold);
struct hf_hold_ref hf_request_hold(const struct hf_request *request);

/* Free the memory of the answer, and zero its fields. The input stays. */
void hf_request_clear(struct hf_request *request);

/*
 * Add the answer of `part` to the answer of `sum`, a request of the same kind.
 * Lists are appended, and a flag is set if either answer has it. Returns false
 * if out of memory.
 */
bool hf_request_merge(struct hf_request *sum, const struct hf_request *part);

/*
 * Return the name of a kind of request, such as "ACQUIRE", as a static string.
 */
const char *hf_request_name(enum hf_request_kind kind);

/*
 * A box holds a request either as it is or "packed" (compressed). This saves
 * memory for an ACQUIRE that waits, perhaps for hours, because such a request
 * is mostly zeros. While the request's member `waiter` is set, the owner of the
 * box may pack the request into a tenth of the space. The owner or the service
 * unpacks the request when it is needed again. The unpacked request has a new
 * address.
 */
struct hf_request_box {
    struct hf_request *request; /* from malloc; NULL while it is packed */
    uint8_t *packed;            /* from malloc, or NULL */
};

/*
 * Compress the request and free the original. Does nothing if it is packed
 * already, or if out of memory.
 */
void hf_request_pack(struct hf_request_box *box);

/*
 * Unpack the request if necessary, and return box->request. Returns NULL if out
 * of memory; the request then stays packed.
 */
struct hf_request *hf_request_unpack(struct hf_request_box *box);

/*
 * A first-in, first-out list of requests, chained by their `link`. A queue of
 * zeros is empty.
 */
struct hf_request_queue {
    struct hf_request *first;
    struct hf_request **end;
};

/* Append a request, which must not be in any queue. */
void hf_request_push(struct hf_request_queue *queue,
                     struct hf_request *request);

/*
 * Remove `request` from the queue and return it. Returns NULL if `request` is
 * NULL or not in the queue.
 */
struct hf_request *hf_request_remove(struct hf_request_queue *queue,
                                     struct hf_request *request);

#endif
