/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client session with one hold: opens a session, acquires, renews and
 * releases a key, and computes the local deadline. Pure: the caller passes the
 * time, and requests go through a transport. lockrun and the simulator use the
 * same code.
 *
 * The owner calls hf_session_next, each time with the current time, until it
 * returns HF_NEWS_NONE: after any command, when hf_session_fd is readable, and
 * at hf_session_wake_at. The news say what to do with the job.
 */
#ifndef HF_CLIENT_SESSION_H
#define HF_CLIENT_SESSION_H

#include <stdbool.h>

#include "api/request.h"
#include "base/err.h"
#include "base/time.h"
#include "client/deadline.h"
#include "client/transport.h"

enum hf_news {
    HF_NEWS_NONE,
    /* hf_session_rules now has the rules of the class. The owner chooses the
     * key and calls hf_session_acquire. */
    HF_NEWS_READY,
    HF_NEWS_GRANTED, /* hf_session_token; start the job */
    HF_NEWS_BUSY,    /* hf_session_busy has the holders; the session is over */
    /* The session expired while it waited (after a stop, a suspend or a restore
     * of the store). It lost its place, and waits at the end of the queue. */
    HF_NEWS_PLACE_LOST,
    HF_NEWS_DOUBT,   /* a renewal failed or is overdue; hf_session_error */
    HF_NEWS_RENEWED, /* renewed after HF_NEWS_DOUBT, or after a late wake-up */
    /* The grace begins: send the job SIGTERM. Renewal continues, so that the
     * key stays locked until the job is gone, but the job must end even if a
     * renewal succeeds. */
    HF_NEWS_TERM,
    HF_NEWS_KILL,     /* deadline reached, or hold gone: kill the job now */
    HF_NEWS_RELEASED, /* hf_session_release is done; the session is over */
    HF_NEWS_ENDED,    /* hf_session_abandon is done; the session is over */
    HF_NEWS_FAILED    /* hf_session_error; over, and nothing is held */
};

struct hf_session_options {
    char class_name[HF_CLASS_NAME_SIZE];
    int64_t ttl_ms;       /* 0: the class's default */
    struct hf_span grace; /* negative: the default */
    /* Nobody gets the key again for this long after the grant, unless the job
     * is not started: 1 s to 24 h; 0: no minimum. The class may raise it. */
    struct hf_span hold_min;
    struct hf_holder holder; /* host, pid, program, note ... */
    uint32_t uid;
    /* Random bytes, set by the owner. Each session takes 8 for its id and 16
     * for the grant id; a new session after a loss takes the next ones. */
    uint8_t random[64];
};

struct hf_session_want {
    char key[HF_KEY_SIZE];
    enum hf_mode mode;
    int64_t wait_ms; /* 0: try once; negative: the default of the class */
    /* Unless 0: replaces the TTL of the options, and so their grace period. */
    int64_t ttl_ms;
    /* Unless 0: `digest` of the rules that have led to this request. If they
     * have changed, it fails with OUTDATED. */
    uint32_t digest;
};

struct hf_session;

/* The transport must outlive the session. Returns NULL if out of memory. */
struct hf_session *hf_session_new(struct hf_transport *transport,
                                  const struct hf_session_options *options);
/* Cancels all requests. Does not release the key: call hf_session_release or
 * hf_session_abandon first. */
void hf_session_free(struct hf_session *session, struct hf_time now,
                     struct hf_wall wall);

enum hf_news hf_session_next(struct hf_session *session, struct hf_time now,
                             struct hf_wall wall);
int hf_session_fd(const struct hf_session *session);
struct hf_time hf_session_wake_at(const struct hf_session *session);

/* Call this after HF_NEWS_READY. */
void hf_session_acquire(struct hf_session *session,
                        const struct hf_session_want *want, struct hf_time now,
                        struct hf_wall wall);
/*
 * After HF_NEWS_GRANTED: tell the store the phase of the job (HF_PHASE_*), that
 * is STARTED before the job is spawned, and GONE when the kernel reports that
 * all its processes are gone. The job may be started only if STARTED returned
 * HF_ERR_OK; otherwise the store would take our death for that of the job. With
 * a remote store it returns HF_ERR_OK immediately.
 */
enum hf_err hf_session_job(struct hf_session *session,
                           enum hf_lease_phase phase, const char *cgroup,
                           struct hf_time now, struct hf_wall wall)
    __attribute__((warn_unused_result));
/* The same for the phase LEFT: the command has just ended with that exit
 * status, but other processes of the job are still running. */
enum hf_err hf_session_left(struct hf_session *session, int status,
                            struct hf_time now, struct hf_wall wall)
    __attribute__((warn_unused_result));
/* Before hf_session_release: have it record how the job ended. */
void hf_session_set_result(struct hf_session *session,
                           const struct hf_result *result);
/* The job is gone: release the key. Leads to HF_NEWS_RELEASED even if the store
 * cannot be reached; hf_session_error then has the reason. */
void hf_session_release(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall);
/* Leave the queue and close the session. Leads to HF_NEWS_ENDED. */
void hf_session_abandon(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall);

const struct hf_class *hf_session_rules(const struct hf_session *session);
uint64_t hf_session_token(const struct hf_session *session);
const char *hf_session_id(const struct hf_session *session);
/* NULL if the store has no state files; valid while the session is open. */
const char *hf_session_state_path(const struct hf_session *session);
int hf_session_state_fd(const struct hf_session *session);
/* Are the store and its files on this machine? Known after hf_session_acquire
 * has opened the session. */
bool hf_session_is_local(const struct hf_session *session);
/* The current deadline; each renewal changes sent_at. */
const struct hf_deadline *hf_session_deadline(const struct hf_session *session);
/* After HF_NEWS_RENEWED: how late that renewal was, if it came past the time to
 * end the job; otherwise 0. */
struct hf_span hf_session_stood(const struct hf_session *session);
bool hf_session_in_doubt(const struct hf_session *session);
/* True after HF_NEWS_TERM or HF_NEWS_KILL: the lease is lost, or will be. */
bool hf_session_is_lost(const struct hf_session *session);
const struct hf_error *hf_session_error(const struct hf_session *session);
/* The holders that block us (infos, place, waiting): after HF_NEWS_BUSY; and
 * while waiting, as of when we joined the queue. */
const struct hf_request *hf_session_busy(const struct hf_session *session);

#endif
