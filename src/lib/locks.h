/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Many locks that share sessions at an arbiter, by the rules of
 * docs/protocol.md. A session is opened with the first lock that needs it, and
 * closed after its last one. client/session.h is the counterpart for the one
 * lock of lockrun, on any store.
 *
 * For one thread. The owner calls hf_locks_run after any command, when the
 * descriptor of the transport is readable, and at hf_locks_wake_at. Then it
 * reads the state of its locks. Any call may block for as long as the transport
 * does.
 */
#ifndef HF_LIB_LOCKS_H
#define HF_LIB_LOCKS_H

#include "base/sys.h"
#include "client/transport.h"

struct hf_locks_options {
    char class_name[HF_CLASS_NAME_SIZE];
    int64_t ttl_ms;          /* 0: the default of the class */
    struct hf_holder holder; /* host, pid, uid, program and note */
};

struct hf_lock_state {
    bool is_granted; /* work may begin, or has; stays set */
    bool is_lost;    /* after the grant; final. `error` says why. */
    bool in_doubt;
    /* It was refused, given up or released, with the result in `error`. */
    bool is_finished;
    uint64_t token;
    char session[HF_SESSION_ID_SIZE];
    struct hf_time fence_at; /* when the program must be told to stop */
    struct hf_time deadline; /* when it must have stopped */
    struct hf_error error;
};

struct hf_locks;
struct hf_lock;

/* `sys` and the transport must outlive the result. NULL: out of memory. */
struct hf_locks *hf_locks_new(struct hf_sys *sys,
                              struct hf_transport *transport,
                              const struct hf_locks_options *options);
/* Only if hf_locks_is_idle. Takes NULL. */
void hf_locks_free(struct hf_locks *locks);
/* Are all locks forgotten, and all sessions closed? */
bool hf_locks_is_idle(const struct hf_locks *locks);

void hf_locks_run(struct hf_locks *locks);
struct hf_time hf_locks_wake_at(const struct hf_locks *locks);

/* Ask for a valid key, and wait for up to `wait_ms`. NULL: out of memory. */
struct hf_lock *hf_locks_acquire(struct hf_locks *locks, const char *key,
                                 enum hf_mode mode, int64_t wait_ms);
/* Release the key, or stop waiting for it. May be called repeatedly. */
void hf_lock_release(struct hf_lock *lock);
/* Valid until hf_lock_forget. */
const struct hf_lock_state *hf_lock_state(const struct hf_lock *lock);
/* Give a finished lock back. It is freed when the arbiter has been told. */
void hf_lock_forget(struct hf_lock *lock);

#endif
