/* SPDX-License-Identifier: Apache-2.0 */
/*
 * --slots: tells get_key.c which key to ask for next. Each slot is an ordinary
 * exclusive key (api/key.h), so nothing here can cause one holder too many.
 *
 * A job that finds no slot free queues for a *turn*, which is a key as well.
 * Only the job whose turn it is polls the slots, and it passes the turn on when
 * it has one. See docs/internals/slots.md.
 */
#ifndef LOCKRUN_SLOTS_H
#define LOCKRUN_SLOTS_H

#include "base/sys.h"
#include "client/session.h"
#include "cmd/lockrun/options.h"

struct run;

/* Leaves room for the segment of a slot or a turn. */
enum { SLOTS_KEY_SIZE = 401 };
/* In the order in which they are taken. */
enum turn_kind { TURN_OF_HOST, TURN_OF_ALL, TURN_COUNT };

/* Both NULL unless it is our turn. */
struct turn {
    struct hf_transport *transport;
    struct hf_session *session;
};

/* Start with all zero. */
struct slots {
    unsigned count; /* 0: this run uses no slots */
    bool is_one_per_host;
    char key[SLOTS_KEY_SIZE];
    char host[HF_HOST_SIZE];
    struct hf_time until; /* the end of the wait; set by the caller */
    bool is_choosing;     /* the session waits for a key; set by the caller */
    struct hf_time look_at;
    struct turn turns[TURN_COUNT];
    struct turn *asked_turn; /* NULL: we asked for a slot */
    /* If the key that we asked for is busy, give up for this reason. NULL: ask
     * for another. */
    const char *why_busy;
    bool was_refused;             /* then only the first in line keeps trying */
    bool tried[HF_SLOTS_MAX + 1]; /* since the last pause */
};

/* Errors: USAGE (the key is too long). */
enum hf_err slots_init(struct slots *slots,
                       const struct lockrun_options *options,
                       const struct hf_class *rules, const char *key,
                       struct hf_error *error);
/* Read the records of all slots. The caller clears `list`, also after an error.
 * Errors: those of hf_call. */
enum hf_err slots_list(const struct slots *slots, struct hf_sys *sys,
                       struct hf_transport *transport, struct hf_request *list,
                       struct hf_error *error);
/* The record in that list which blocks the slot, or NULL. */
const struct hf_hold_info *slots_holder(const struct hf_request *list,
                                        unsigned slot);

/* Call it whenever the session has no news. It renews our turns, and may ask
 * for a key. Returns 0, or an exit status; the error was reported. */
int slots_tick(struct run *run);
/* When slots_tick is due, and the descriptors (or -1) that make it so. */
struct hf_time slots_wake_at(const struct slots *slots);
int slots_fd(const struct slots *slots, enum turn_kind kind);
/* After HF_NEWS_GRANTED. Unless *is_held, the run goes on with a new session.
 * Returns as slots_tick does. */
int slots_granted(struct run *run, bool *is_held);
/* After HF_NEWS_FAILED: should the run go on with a new session? */
bool slots_may_retry(struct run *run);
/* Pass on the turns that we have, and wait until that is done. */
void slots_end_turns(struct run *run);

#endif
