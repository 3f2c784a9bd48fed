/* SPDX-License-Identifier: Apache-2.0 */
/* Holds and waiters: who has a key, for which run, and how that run ended. */
#ifndef HF_API_HOLD_H
#define HF_API_HOLD_H

#include "api/class.h"
#include "api/key.h"
#include "store/store.h"

enum hf_mode { HF_EXCLUSIVE, HF_SHARED };
extern const char *const hf_mode_names[]; /* "exclusive", "shared", NULL */

enum {
    HF_GRANT_ID_SIZE = 16,
    /* 32 hex digits, of which the first 16 are the lease, and a NUL */
    HF_SESSION_ID_SIZE = 33,
    HF_HOST_SIZE = 65,
    HF_PROGRAM_SIZE = 129,
    HF_FAILED_PROGRAM_SIZE = 20,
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
    /* For a run that an outage has delayed: the time for which cron started it.
     * It is a duplicate if any run has started since. Otherwise 0. */
    int64_t scheduled_ms;
    /* The run is slow after this long, up to HF_WAIT_MOST_MS, or never with
     * HF_WARN_OFF. With 0 its class decides, or else the job's earlier runs. */
    int64_t warn_after_ms;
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
    /* Cron only keeps the run alive, as with --expect-every=off. */
    bool is_worker;
    /* No scheduler has started the run, and it is no listed line. If the key is
     * that of a listed job, the run takes only the lock and the period. */
    bool is_bystander;
    /* Set by the service if `may_repeat` is: a keyed hash of the client's
     * identity and owner id (client/identity/owner_id.h). 0 matches no owner.
     */
    uint64_t owner;
};

/* Return whether the run is not meant to end. */
static inline bool hf_job_run_is_endless(const struct hf_job_run *run)
{
    return run->is_service || run->is_worker;
}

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
 * Return what people call the host of a client: "web1" for "cert:web1". The
 * name that the client has `claimed` counts only without an identity, or on the
 * arbiter's socket, where only root can choose it (base/host_name.h). Any other
 * identity is returned whole, so it has a colon, which no bare name has. The
 * result points into an argument.
 */
const char *hf_host_name(const char *identity, const char *claimed);

static inline const char *hf_holder_host(const struct hf_holder *who)
{
    return hf_host_name(who->identity, who->host);
}

/*
 * Return where the holder runs, for the history. For a client on the network
 * this is its identity, such as "cert:web1", and otherwise its host name. The
 * result points into `who`.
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
    /* The program of a pipeline whose status `status` is, or "". It has only
     * letters, digits and _ . + - */
    char failed_program[HF_FAILED_PROGRAM_SIZE];
    /* The job's shell has failed although `status` is 0, or the reverse. A run
     * with `until_success` goes by the shell. */
    bool shell_disagrees;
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
 * "exit 3", "exit 1 of pg_dump", "SIGKILL" or "ran too long". They are "" if
 * the ending is UNKNOWN.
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
     * is false if both clients use an arbiter's Unix socket. It is always true
     * for a user in a container on another server (base/host_name.h).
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

#endif
