/* SPDX-License-Identifier: Apache-2.0 */
/* The request WATCH, and the changes that it reports. */
#ifndef HF_API_WATCH_H
#define HF_API_WATCH_H

#include "api/admin.h"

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

#endif
