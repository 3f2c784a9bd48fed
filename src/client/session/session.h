/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client session that holds one key. It opens the session in the lock
 * service, acquires, renews and releases the key, and computes the deadline by
 * which the job must have stopped. It does no I/O itself: the caller passes the
 * time, and requests go through a transport. lockrun, libholdfast and the
 * simulator use the same code.
 *
 * The owner of the session (the code that has created it) calls
 * hf_session_next, each time with the current time, until it returns
 * HF_SESSION_NO_EVENT. It must do so after each command such as
 * hf_session_acquire, when hf_session_fd is readable, and at
 * hf_session_wake_at. The returned events tell the owner what to do with the
 * job.
 */
#ifndef HF_CLIENT_SESSION_H
#define HF_CLIENT_SESSION_H

#include <stdbool.h>

#include "api/request.h"
#include "base/err.h"
#include "base/time.h"
#include "client/session/deadline.h"
#include "client/transport.h"

enum hf_session_event {
    HF_SESSION_NO_EVENT,
    /* The rules of the class are available from hf_session_rules. The owner now
     * chooses the key and calls hf_session_acquire. */
    HF_SESSION_READY,
    /* The key is granted: start the job. hf_session_token has the fencing
     * token. */
    HF_SESSION_GRANTED,
    /* Another client has the key, and the session is over. hf_session_busy
     * lists the holders, or says that the run is a duplicate. */
    HF_SESSION_BUSY,
    /* The session expired while it was waiting, for example because the process
     * was stopped, the machine was suspended, or the store was restored. A new
     * session now waits at the end of the queue. */
    HF_SESSION_PLACE_LOST,
    /* The lease is in doubt: a renewal has failed or is overdue. The job may
     * continue until the deadline. hf_session_error has the reason. */
    HF_SESSION_DOUBT,
    /* A renewal has succeeded after HF_SESSION_DOUBT, or after the process woke
     * up late. */
    HF_SESSION_RENEWED,
    /* Send SIGTERM to the job; its grace period begins. Unless an operator has
     * revoked the hold, renewals continue, so that the key stays locked until
     * the job has exited. The job must end even if a renewal succeeds. */
    HF_SESSION_TERM,
    /* The deadline has passed or the hold is gone: kill the job now. */
    HF_SESSION_KILL,
    /* hf_session_release has finished, and the session is over. */
    HF_SESSION_RELEASED,
    /* hf_session_abandon has finished, and the session is over. */
    HF_SESSION_ENDED,
    /* The session has failed and is over, and it holds nothing.
     * hf_session_error has the reason. */
    HF_SESSION_FAILED
};

struct hf_session_options {
    char class_name[HF_CLASS_NAME_SIZE];
    int64_t ttl_ms; /* 0 selects the default of the class */
    /* The time from SIGTERM to SIGKILL. A negative value selects the default.
     */
    struct hf_duration grace;
    /* If positive, the longest time between renewals while the key is held at
     * an arbiter. Otherwise, renewals are a third of the TTL apart. */
    struct hf_duration renew_within;
    /* The description of the client: its host, pid, program and note. */
    struct hf_holder holder;
    uint32_t uid;
    /* Random bytes that the owner provides. A session uses 8 of them for its
     * own id, and 16 for the grant id, which identifies its request for the
     * key. A session that replaces a lost session uses the next 24, wrapping
     * around at the end. */
    uint8_t random[64];
};

struct hf_session_want {
    char key[HF_KEY_SIZE];
    enum hf_mode mode;
    int64_t wait_ms; /* 0 tries once; negative selects the class's default */
    /* If not 0, the hash (hf_class.digest) of the class rules from which the
     * key was derived. The request fails with OUTDATED if the rules have
     * changed since. */
    uint32_t digest;
    /* All zeros unless the lock is the run of a job. */
    struct hf_job_run run;
};

struct hf_session;

/* Create a session; nothing is sent until hf_session_next. The transport must
 * outlive the session. Returns NULL if out of memory. */
struct hf_session *hf_session_new(struct hf_transport *transport,
                                  const struct hf_session_options *options);
/* Cancel all requests and free the session, which may be NULL. This does not
 * release the key, so call hf_session_release or hf_session_abandon first. */
void hf_session_free(struct hf_session *session, struct hf_time now,
                     struct hf_wall wall);

/* Handle answers, send a renewal if one is due, check the deadline, and return
 * the next event. With a local store this can block while other processes use
 * the database. */
enum hf_session_event hf_session_next(struct hf_session *session,
                                      struct hf_time now, struct hf_wall wall);
/* Return the descriptor to poll for reading. */
int hf_session_fd(const struct hf_session *session);
/* Return when hf_session_next must be called at the latest. */
struct hf_time hf_session_wake_at(const struct hf_session *session);

/* Ask for the key. Call this once, after HF_SESSION_READY. */
void hf_session_acquire(struct hf_session *session,
                        const struct hf_session_want *want, struct hf_time now,
                        struct hf_wall wall);
/*
 * After HF_SESSION_GRANTED, record the phase of the job (HF_PHASE_*) in the
 * store: STARTED before the job is spawned, and GONE when the kernel reports
 * that all its processes have exited. Start the job only if recording STARTED
 * has succeeded. Without that record, the store would take the death of this
 * process as proof that no job is running. With an arbiter this returns
 * HF_ERR_OK immediately.
 */
enum hf_err hf_session_job(struct hf_session *session,
                           enum hf_lease_phase phase, const char *cgroup,
                           struct hf_time now, struct hf_wall wall)
    __attribute__((warn_unused_result));
/* Like hf_session_job, for the phase LEFT: the command has just exited with
 * `status`, but other processes of the job are still running. */
enum hf_err hf_session_left(struct hf_session *session, int status,
                            struct hf_time now, struct hf_wall wall)
    __attribute__((warn_unused_result));
/* Make the next renewal of a held key due at once. If one is in flight, another
 * follows its answer, which may be out of date. */
void hf_session_renew_now(struct hf_session *session);
/* Set the outcome of the job, which a later hf_session_release records. */
void hf_session_set_result(struct hf_session *session,
                           const struct hf_result *result);
/* Release the key after the job has ended. This leads to HF_SESSION_RELEASED
 * even if the store is unreachable; hf_session_error then has the reason. */
void hf_session_release(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall);
/* Cancel the wait, if any, and close the session. This leads to
 * HF_SESSION_ENDED. */
void hf_session_abandon(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall);

/* Return the rules of the class. They are valid after HF_SESSION_READY. */
const struct hf_class *hf_session_rules(const struct hf_session *session);
/* Return the fencing token. It is valid after HF_SESSION_GRANTED. */
uint64_t hf_session_token(const struct hf_session *session);
/* Return the id of the session in the lock service, or "" if it has none
 * yet. */
const char *hf_session_id(const struct hf_session *session);
/* Return the path and the descriptor of the session's state file (see
 * client/session/state_file.h), or NULL and -1 if it has none. They are valid
 * while the session is open. */
const char *hf_session_state_path(const struct hf_session *session);
int hf_session_state_fd(const struct hf_session *session);
/* Return whether the store is on this machine. The result is valid once the
 * session has been opened, which happens after the call of
 * hf_session_acquire. */
bool hf_session_is_local(const struct hf_session *session);
/* Return the current deadline. Each successful renewal updates its sent_at. */
const struct hf_deadline *hf_session_deadline(const struct hf_session *session);
/*
 * After HF_SESSION_RENEWED: if that renewal succeeded only after SIGTERM was
 * due, return the time from when the renewal was due until it succeeded.
 * Otherwise return 0.
 */
struct hf_duration hf_session_stall(const struct hf_session *session);
/* Return whether the last renewal has failed or is overdue. */
bool hf_session_in_doubt(const struct hf_session *session);
/* Return whether HF_SESSION_TERM or HF_SESSION_KILL has occurred. The lease is
 * then lost, or is about to be. */
bool hf_session_is_lost(const struct hf_session *session);
/* Return the reason for the most recent failure, doubt or loss. */
const struct hf_error *hf_session_error(const struct hf_session *session);
/* Return the ACQUIRE request, whose answer lists the holders that block us and
 * our place in the queue. It is valid after HF_SESSION_BUSY. During a wait it
 * shows the state when we joined the queue. */
const struct hf_request *hf_session_busy(const struct hf_session *session);

/* After HF_SESSION_FAILED, return whether the TTL is too short for the time
 * that renewals take. Another session would then fail too. */
bool hf_session_is_too_slow(const struct hf_session *session);
/* After HF_SESSION_RELEASED, return whether the release has found no hold,
 * although no other attempt of it can have ended the hold. Somebody else may
 * then have held the key during the job. */
bool hf_session_was_not_held(const struct hf_session *session);

/* ---- for libholdfast ---------------------------------------------------- */

/*
 * Create a session that shares its transport with others, and ask for its key
 * at once. Returns NULL if out of memory. The transport must lead to an
 * arbiter, and all its sessions need the same class and TTL. `want->wait_ms`
 * must not be negative, and `want->run` must be all zeros.
 *
 * Such a session differs from one that hf_session_new has made:
 * - It gets its answers from the owner, through hf_session_take_answer.
 * - It has no HF_SESSION_READY, no rules, no state file and no job phases.
 * - It fails with LOST instead of reporting HF_SESSION_PLACE_LOST.
 * - Its lease is not renewed after HF_SESSION_TERM.
 */
struct hf_session *
hf_session_new_in_library(struct hf_transport *transport,
                          const struct hf_session_options *options,
                          const struct hf_session_want *want,
                          struct hf_time now, struct hf_wall wall);
/* Handle an answered request if it is one of this session's, and return whether
 * it is. If so, call hf_session_next before you pass on the next answer. */
bool hf_session_take_answer(struct hf_session *session,
                            const struct hf_request *request,
                            struct hf_time now, struct hf_wall wall);
/* Return whether the session has nothing left to do. */
bool hf_session_is_over(const struct hf_session *session);

#endif
