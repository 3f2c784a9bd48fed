/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The locks of one holdfast_session. Each lock owns a client session
 * (client/session/session.h), which does all the work with the arbiter. This
 * module turns the session's events into a state that the program can ask for,
 * and decides whether to begin a failed acquisition again.
 *
 * Only one thread may use this module. That thread calls hf_locks_run after
 * each acquire or release, when the descriptor of the transport is readable,
 * and at the time that hf_locks_wake_at returns. Then it reads the state of its
 * locks. Any call may block for as long as the transport does.
 */
#ifndef HF_LIB_LOCKS_H
#define HF_LIB_LOCKS_H

#include "base/sys.h"
#include "client/transport.h"

struct hf_locks_options {
    char class_name[HF_CLASS_NAME_SIZE];
    int64_t ttl_ms;          /* 0 means the default of the class */
    struct hf_holder holder; /* host, pid, uid, program and note */
};

struct hf_lock_state {
    /* The key has been granted. This stays set after a loss or a release. */
    bool is_granted;
    /*
     * The key was lost after the grant; `error` says why. This is never undone.
     */
    bool is_lost;
    bool in_doubt; /* the last renewal has failed, or is overdue */
    /* The lock was refused, given up or released; `error` has the result. */
    bool is_finished;
    uint64_t token;
    char session[HF_SESSION_ID_SIZE];
    struct hf_time fence_at; /* when the program must be told to stop */
    struct hf_time deadline; /* when the program must have stopped */
    struct hf_error error;
};

struct hf_locks;
struct hf_lock;

/*
 * Create an empty set of locks. `sys` and the transport must outlive it.
 * Returns NULL if memory runs out.
 */
struct hf_locks *hf_locks_new(struct hf_sys *sys,
                              struct hf_transport *transport,
                              const struct hf_locks_options *options);
/* Free `locks`, which must be idle (see below) or NULL. */
void hf_locks_free(struct hf_locks *locks);
/*
 * Return whether all locks have been freed (see hf_lock_forget) and all
 * sessions have been closed.
 */
bool hf_locks_is_idle(const struct hf_locks *locks);

/* Process the answers that have arrived, and send the requests that are due. */
void hf_locks_run(struct hf_locks *locks);
/* Return the latest time at which hf_locks_run must be called again. */
struct hf_time hf_locks_wake_at(const struct hf_locks *locks);

/*
 * Start to acquire `key`, which must be valid; while others hold it, the lock
 * waits for up to `wait_ms`. Returns NULL if memory runs out.
 */
struct hf_lock *hf_locks_acquire(struct hf_locks *locks, const char *key,
                                 enum hf_mode mode, int64_t wait_ms);
/* Release the key, or stop waiting for it. May be called repeatedly. */
void hf_lock_release(struct hf_lock *lock);
/* Return the lock's state. The pointer is valid until hf_lock_forget. */
const struct hf_lock_state *hf_lock_state(const struct hf_lock *lock);
/*
 * Declare that the caller no longer uses a finished lock. The lock is freed
 * by the next hf_locks_run.
 */
void hf_lock_forget(struct hf_lock *lock);

#endif
