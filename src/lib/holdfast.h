/* SPDX-License-Identifier: Apache-2.0 */
/*
 * libholdfast lets a program take locks from an arbiter, the server of
 * Holdfast. See holdfast(3).
 *
 * A lock is named by a key, and belongs to a class: a named set of rules, such
 * as the TTL and the longest wait.
 *
 * A session can hold many keys, each under its own lease. A thread of the
 * library renews the leases in the background, so the program may block. If a
 * lease is lost, the library calls the program's fence callback, but it cannot
 * stop the program. So send the fencing token with each write, and let the
 * resource refuse late writes.
 *
 * All functions may be called from any thread. But no call may overlap with
 * holdfast_close, and two calls of holdfast_error may not overlap.
 *
 * A child of fork(2) holds none of its parent's keys. With a session of the
 * parent, its calls fail with HOLDFAST_INVALID, holdfast_left_ms returns 0, and
 * holdfast_close does nothing.
 */
#ifndef HOLDFAST_H
#define HOLDFAST_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

struct holdfast_session;

/*
 * The values from 64 on are errors, and equal the exit statuses of lockrun(1).
 * holdfast_error returns a message for them.
 */
enum holdfast_status {
    HOLDFAST_OK = 0,           /* the last request has succeeded */
    HOLDFAST_PENDING = 1,      /* the last request is still in progress */
    HOLDFAST_INVALID = 64,     /* a wrong argument, or a wrong order of calls */
    HOLDFAST_UNAVAILABLE = 69, /* no arbiter can serve us, or no memory */
    HOLDFAST_BUSY = 75,        /* somebody else holds the key */
    HOLDFAST_DENIED = 77,      /* the lock's class does not allow the request */
    HOLDFAST_CONFIG = 78,      /* a wrong holdfast.yaml, or an unknown class */
    HOLDFAST_LOST = 79,        /* the lease is lost, or about to be */
    HOLDFAST_FROZEN = 87,      /* an operator has frozen the key */
    HOLDFAST_QUOTA = 88        /* the key's namespace has reached its quota */
};

enum holdfast_mode { HOLDFAST_EXCLUSIVE, HOLDFAST_SHARED };

/*
 * The fence callback tells the program to stop using what `key` guards within
 * `left_ms` milliseconds, and then to release the key. It is called with some
 * time left when the lease could not be renewed, or when operators have revoked
 * the lock. It is called with a `left_ms` of 0 when that time is over, or when
 * the arbiter reports that the program no longer holds the key. In that case
 * somebody else may already hold the key; if the program cannot be sure to stop
 * at once, call _exit(2).
 *
 * The callback runs in a thread of the library, with all signals blocked. It
 * must not block, and must not acquire, release or close. `key` is spelled as
 * the program spelled it when it acquired the key, and is valid during the
 * call.
 */
typedef void holdfast_fence(void *context, const char *key, int64_t left_ms);

/* Members that are zero get their default. The strings are copied. */
struct holdfast_options {
    /* "unix:PATH" or "https://HOST:PORT,..."; by default HOLDFAST_STORE, or
     * else what holdfast.yaml says. */
    const char *store;
    const char *class_name; /* NULL means "default" */
    const char *note;       /* shown by lockctl(1); cut after 200 bytes */
    int64_t ttl_ms;         /* of the lease; by default the class's TTL */
    holdfast_fence *fence;  /* required */
    void *context;          /* passed to `fence` */
};

/*
 * Create a session; nothing is sent yet. Returns OK, INVALID, CONFIG or
 * UNAVAILABLE. After an error, *session can only be passed to holdfast_error,
 * and must still be closed. *session is NULL if there was no memory for the
 * session itself.
 */
enum holdfast_status holdfast_open(const struct holdfast_options *options,
                                   struct holdfast_session **session);
/* Release all keys, and free the session. `session` may be NULL. */
void holdfast_close(struct holdfast_session *session);

/*
 * Acquire `key`. While others hold it, wait for at most `wait_ms`, which may be
 * from 0 to the longest wait that the lock's class allows. The key is held if,
 * and only if, this returns OK. A session cannot ask for a key again until it
 * has released it.
 */
enum holdfast_status holdfast_wait(struct holdfast_session *session,
                                   const char *key, enum holdfast_mode mode,
                                   int64_t wait_ms);
/* Like holdfast_wait with a `wait_ms` of 0. */
enum holdfast_status holdfast_try(struct holdfast_session *session,
                                  const char *key, enum holdfast_mode mode);
/*
 * Release the key, or stop waiting for it; a holdfast_wait in another thread
 * then returns BUSY. Returns OK (also if the session neither held nor awaited
 * the key), LOST (the lease was lost before the release) or UNAVAILABLE (the
 * key may stay taken for a while). The fence callback is not called for the key
 * after this has returned.
 */
enum holdfast_status holdfast_release(struct holdfast_session *session,
                                      const char *key);

/*
 * Non-blocking forms of holdfast_wait and holdfast_release, for a poll loop.
 * They return PENDING, or the result if it is known at once.
 *
 * holdfast_fd returns a descriptor that belongs to the session. It becomes
 * readable when the result of holdfast_status or holdfast_in_doubt may have
 * changed for a key. Read 8 bytes from it, and then call those functions for
 * your keys.
 */
enum holdfast_status holdfast_begin_wait(struct holdfast_session *session,
                                         const char *key,
                                         enum holdfast_mode mode,
                                         int64_t wait_ms);
enum holdfast_status holdfast_begin_release(struct holdfast_session *session,
                                            const char *key);
int holdfast_fd(const struct holdfast_session *session);
/*
 * Returns PENDING while a request is in progress, OK while the key is held, and
 * LOST from the time at which the fence callback is due until the key is
 * released. The result of a refused acquisition or of a release is returned
 * only once. After that the session has forgotten the key, and the status is
 * INVALID.
 */
enum holdfast_status holdfast_status(struct holdfast_session *session,
                                     const char *key);

/*
 * Returns nonzero while renewals of the lease fail, and after the fence
 * callback has been called. The program should then start no new work. If a
 * renewal succeeds before the fence callback is called, the result becomes 0
 * again.
 */
int holdfast_in_doubt(struct holdfast_session *session, const char *key);
/*
 * Returns the milliseconds for which the lease is certain to last, or 0 if the
 * key is not held. It reads the clock, so the result is right even if the
 * process has just been paused.
 */
int64_t holdfast_left_ms(struct holdfast_session *session, const char *key);
/*
 * Returns the key's fencing token, the number that lockrun(1) passes to its
 * command in the variable LOCK_TOKEN. The token is available from when the key
 * is granted until its release begins; at other times the result is 0.
 */
int64_t holdfast_token(struct holdfast_session *session, const char *key);
/*
 * Returns the id under which the arbiter knows the lease that holds the key.
 * lockrun(1) passes the same id to its command in the variable LOCK_SESSION. A
 * resource that refuses late writes checks this id together with the fencing
 * token. The string is valid from when the key is granted until its release
 * begins; at other times the result is "".
 */
const char *holdfast_session_id(struct holdfast_session *session,
                                const char *key);
/*
 * Returns a message for the last status that was not OK or PENDING. `session`
 * may be NULL. The string is valid until the next call of this function, or
 * holdfast_close.
 */
const char *holdfast_error(struct holdfast_session *session);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif
