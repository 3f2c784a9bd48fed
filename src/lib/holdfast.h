/* SPDX-License-Identifier: Apache-2.0 */
/*
 * libholdfast: take the locks of an arbiter from a program. See holdfast(3).
 *
 * A session holds any number of keys. A thread of the library renews them all
 * with one request, so the program may block. The library cannot stop the
 * program: send the token with each write, so that a late one is refused.
 *
 * Threads. All calls may be made from any thread, but none may overlap with
 * holdfast_close, and holdfast_error not with itself.
 * A child of fork(2) holds nothing: with a session of its parent, calls fail
 * with HOLDFAST_INVALID, no time is left, and holdfast_close does nothing.
 */
#ifndef HOLDFAST_H
#define HOLDFAST_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

struct holdfast_session;

/* From 64 on these are the exit statuses of lockrun(1), and holdfast_error says
 * more. */
enum holdfast_status {
    HOLDFAST_OK = 0,           /* what was asked last has been done */
    HOLDFAST_PENDING = 1,      /* it is in progress */
    HOLDFAST_INVALID = 64,     /* a wrong argument, or a call out of turn */
    HOLDFAST_UNAVAILABLE = 69, /* no arbiter, a sealed store, or no memory */
    HOLDFAST_BUSY = 75,        /* somebody else holds the key */
    HOLDFAST_DENIED = 77,      /* the class does not allow it */
    HOLDFAST_CONFIG = 78,      /* a wrong holdfast.yaml, or an unknown class */
    HOLDFAST_LOST = 79,        /* the lease is lost, or about to be */
    HOLDFAST_FROZEN = 87,      /* an operator has frozen the key */
    HOLDFAST_QUOTA = 88        /* its namespace has reached its quota */
};

enum holdfast_mode { HOLDFAST_EXCLUSIVE, HOLDFAST_SHARED };

/*
 * The fence callback: stop using what `key` guards within `left_ms`
 * milliseconds, then release. It is called with time left when the lease could
 * not be renewed, and with 0 when that time is over or the key is gone. With 0
 * somebody else may hold the key: if in doubt, call _exit(2).
 *
 * It runs in a thread of the library, with all signals blocked. It must not
 * block, and must not acquire, release or close. `key` is written as it was for
 * the acquisition, and valid during the call.
 */
typedef void holdfast_fence(void *context, const char *key, int64_t left_ms);

/* Members that are zero have their default. The texts are copied. */
struct holdfast_options {
    /* "unix:PATH" or "https://HOST:PORT,..."; by default HOLDFAST_STORE, or
     * else what holdfast.yaml says. */
    const char *store;
    const char *class_name; /* NULL means "default" */
    const char *note;       /* for lockctl(1); cut after 200 bytes */
    int64_t ttl_ms;         /* by default that of the class */
    holdfast_fence *fence;  /* required */
    void *context;          /* for `fence` */
};

/*
 * Make a session; nothing is sent yet. Returns OK, INVALID, CONFIG or
 * UNAVAILABLE. After an error *session is only good for holdfast_error, and
 * must be closed too; it is NULL if memory ran out.
 */
enum holdfast_status holdfast_open(const struct holdfast_options *options,
                                   struct holdfast_session **session);
/* Release all keys, and free the session. Takes NULL. */
void holdfast_close(struct holdfast_session *session);

/* Acquire `key`, and wait for at most `wait_ms` (0 to the limit of the class)
 * while others hold it. OK: it is held. Otherwise it is not. A session can
 * ask for a key only once until it is released. */
enum holdfast_status holdfast_wait(struct holdfast_session *session,
                                   const char *key, enum holdfast_mode mode,
                                   int64_t wait_ms);
/* The same without a wait. */
enum holdfast_status holdfast_try(struct holdfast_session *session,
                                  const char *key, enum holdfast_mode mode);
/*
 * Release the key, or stop waiting for it; a holdfast_wait in another thread
 * then returns BUSY. Returns OK (also if there was neither), LOST (the lease
 * did not last until now) or UNAVAILABLE (the key may stay taken for a while).
 * The fence callback is not called for the key after this has returned.
 */
enum holdfast_status holdfast_release(struct holdfast_session *session,
                                      const char *key);

/*
 * For a poll loop: the same, without blocking. They return PENDING, or the
 * result if it is known at once. The descriptor, which belongs to the session,
 * is readable when the status or the doubt of a key may have changed. Read 8
 * bytes from it, and then ask about your keys.
 */
enum holdfast_status holdfast_begin_wait(struct holdfast_session *session,
                                         const char *key,
                                         enum holdfast_mode mode,
                                         int64_t wait_ms);
enum holdfast_status holdfast_begin_release(struct holdfast_session *session,
                                            const char *key);
int holdfast_fd(const struct holdfast_session *session);
/* OK while the key is held, and LOST from its fence until its release. The
 * result of a refusal or a release is returned once; after that the session
 * does not know the key, and the status is INVALID. */
enum holdfast_status holdfast_status(struct holdfast_session *session,
                                     const char *key);

/* Not 0 while renewals fail, and after the fence: start no new work. Unlike the
 * fence, doubt ends if a renewal succeeds in time. */
int holdfast_in_doubt(struct holdfast_session *session, const char *key);
/* Milliseconds until the local deadline: for so long the lease cannot expire.
 * 0: the key is not held. Reads the clock, so it is right after a pause too. */
int64_t holdfast_left_ms(struct holdfast_session *session, const char *key);
/* What a fence wants to see (LOCK_TOKEN and LOCK_SESSION of lockrun), from the
 * grant until the release; otherwise 0 and "". The text is valid for as long.
 */
int64_t holdfast_token(struct holdfast_session *session, const char *key);
const char *holdfast_grant(struct holdfast_session *session, const char *key);
/* A sentence about the last status that was not OK or PENDING. Takes NULL.
 * Valid until the next call of this function, or holdfast_close. */
const char *holdfast_error(struct holdfast_session *session);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif
