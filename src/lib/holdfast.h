/* SPDX-License-Identifier: Apache-2.0 */
/*
 * libholdfast: take the locks of an arbiter from a program. See holdfast(3).
 *
 * A session holds one key at a time; open one for each key. While it waits or
 * holds, a thread of the library renews its lease, so the program may block.
 *
 * Threads. holdfast_status and holdfast_left_ms may be called from any thread.
 * The other calls on one session must not overlap. Sessions are independent.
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
 * The fence callback: stop using what the key guards within `left_ms`
 * milliseconds, then release. It is called with time left when the lease could
 * not be renewed, and with 0 when that time is over or the key is gone. With 0
 * somebody else may hold the key: if in doubt, call _exit(2).
 *
 * It runs in a thread of the library, with all signals blocked. It must not
 * block, and must not acquire, release or close.
 */
typedef void holdfast_fence(void *context, int64_t left_ms);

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
/* Release, and free the session. Takes NULL. */
void holdfast_close(struct holdfast_session *session);

/* Acquire `key`, and wait for at most `wait_ms` (0 to the limit of the class)
 * while others hold it. OK: it is held. Otherwise it is not. */
enum holdfast_status holdfast_wait(struct holdfast_session *session,
                                   const char *key, enum holdfast_mode mode,
                                   int64_t wait_ms);
/* The same without a wait. */
enum holdfast_status holdfast_try(struct holdfast_session *session,
                                  const char *key, enum holdfast_mode mode);
/*
 * Release the key, or stop waiting for it. Returns OK (also if there was
 * neither), LOST (the lease did not last until now) or UNAVAILABLE (the key
 * stays taken until its lease runs out). The fence callback is not called after
 * it has returned, and the session can acquire again.
 */
enum holdfast_status holdfast_release(struct holdfast_session *session);

/*
 * For a poll loop: the same, without blocking. They return PENDING, or the
 * result if it is known at once. The descriptor is readable when the status may
 * have changed, until holdfast_status is called. It belongs to the session.
 */
enum holdfast_status holdfast_begin_wait(struct holdfast_session *session,
                                         const char *key,
                                         enum holdfast_mode mode,
                                         int64_t wait_ms);
enum holdfast_status holdfast_begin_release(struct holdfast_session *session);
int holdfast_fd(const struct holdfast_session *session);
enum holdfast_status holdfast_status(struct holdfast_session *session);

/* Milliseconds until the local deadline: for so long the lease cannot expire.
 * 0: the key is not held. Reads the clock, so it is right after a pause too. */
int64_t holdfast_left_ms(struct holdfast_session *session);
/* What a fence wants to see (LOCK_TOKEN and LOCK_SESSION of lockrun). Valid
 * from the grant until the session acquires again or is closed. */
int64_t holdfast_token(const struct holdfast_session *session);
const char *holdfast_grant(const struct holdfast_session *session);
/* A sentence about the last status that was not OK or PENDING. Takes NULL.
 * Valid until the next call of this function, or holdfast_close. */
const char *holdfast_error(struct holdfast_session *session);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif
