/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes a hold or a waiter for lockctl's commands: its state, age and
 * owner, as text and as JSON. All data comes from the store's answer, except
 * that user names are looked up.
 */
#ifndef LOCKCTL_PRINT_HOLD_H
#define LOCKCTL_PRINT_HOLD_H

#include "api/request.h"
#include "base/json.h"
#include "base/sys.h"
#include "base/utc.h"
#include "cli/phrase.h"
#include "cli/table.h"

enum hold_state {
    HOLD_LIVE, /* The kernel reports that a process of the job is alive. */
    /* The command has exited, but other processes of the job are alive. */
    HOLD_LEFT,
    /* The kernel reports that all processes of the job are dead. */
    HOLD_DEAD,
    HOLD_LEASE, /* Only the lease is known, and it has not expired. */
    /* The lease has expired; the next request for the key deletes the
     * record. */
    HOLD_LAPSED,
    HOLD_FREE /* Nobody holds the key. This is never the state of a record. */
};

/* Whether a hold or waiter in this state is still in force, as far as we
 * know. */
bool hold_is_valid(enum hold_state state);
/* Derives the state of a record from its lease and from what is known about its
 * processes. */
enum hold_state hold_state_of(const struct hf_hold_info *info);
/* Returns the name of a state, as tables and JSON show it. */
const char *hold_state_name(enum hold_state state);

/* Appends a line of the form "name      text". The formatted text is
 * escaped. */
void line_add(struct hf_buf *to, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Formats a duration for people, such as "41s", "3m12s", "5h07m" or "3d04h". */
struct phrase age_print(int64_t ms);

/* Formats a user as "1000 (alice)", or as "1000" if the system does not know
 * the user. `host` is as for hf_user_name_on. */
struct phrase user_print(uint32_t uid, const char *host);

/*
 * Describes a lease, as in "1m, renewed 19s ago, expires in 41s", "1m, renewed
 * 1m12s ago, expired 12s ago" or "unknown". The grant counts as the first
 * renewal.
 */
struct phrase lease_print(const struct hf_hold_info *info);
/* Formats the time until the lease expires, such as "12s". If the lease is
 * renewed at another arbiter, only an upper bound is known: "at most 15s". */
struct phrase lease_left(const struct hf_hold_info *info);

/* Adds all members that describe a hold or waiter to the open JSON object. For
 * a waiter, `position` is its place in the queue, counted from 1. */
void hold_json(struct hf_json *json, const struct hf_hold_info *info,
               uint64_t position);
/*
 * Describes a force-release as "alice and bob: REASON", or as "alice: REASON"
 * if nobody has approved it. The text is not escaped, and is "" if nobody has
 * asked for a force-release.
 */
struct phrase hold_force_text(const struct hf_force_summary *force);
/* Returns the readable name of a kind of event, such as "released" or "gave up
 * waiting". */
const char *hold_event_text(enum hf_event_kind kind);

/* Formats a time for people, as local time with its offset (RFC 3339). Returns
 * "" for 0. */
struct hf_utc_text time_print(int64_t wall_ms);

/* Adds a cell with the holder's user, as hf_user_name_on names it. */
void holder_add_user_cell(struct table *table, const struct hf_holder *who);

/* Adds three cells for a holder or waiter: where it runs, its pid and its
 * user. */
void holder_add_cells(struct table *table, const struct hf_holder *who);

#endif
