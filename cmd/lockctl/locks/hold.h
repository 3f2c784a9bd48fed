/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes a hold or waiter for lockctl's commands: its state, age and owner,
 * as text and as JSON. The data comes from the service; only user names are
 * read from /etc/passwd.
 */
#ifndef LOCKCTL_LOCKS_HOLD_H
#define LOCKCTL_LOCKS_HOLD_H

#include "api/request.h"
#include "base/json.h"
#include "base/sys.h"
#include "base/utc.h"
#include "cli/table.h"
#include "client/hold_json.h"

enum hold_state {
    HOLD_LIVE,   /* the kernel reports that one of its processes is alive */
    HOLD_LEFT,   /* the same, but its command has ended */
    HOLD_DEAD,   /* the kernel reports that all its processes are dead */
    HOLD_LEASE,  /* only the lease is known, and it has not expired */
    HOLD_LAPSED, /* its lease has expired; it is deleted on the next request */
    HOLD_KEPT,   /* the job has ended, but --hold-min keeps the key locked */
    HOLD_FREE    /* nobody holds the key; never the state of a record */
};

/* Does the hold or wait still count, as far as is known? */
bool hold_is_valid(enum hold_state state);
enum hold_state hold_state_of(const struct hf_hold_info *info);
const char *hold_state_name(enum hold_state state);

/* Append the line "name      text", with the text escaped. */
void line_add(struct hf_buf *to, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* A duration for people: "41s", "3m12s", "5h07m", "3d04h". */
struct phrase age_print(int64_t ms);

/* "1000 (alice)", or "1000" if /etc/passwd does not list the user. */
struct phrase user_print(uint32_t uid);

/* When --hold-min stops keeping the key locked, as in RFC 3339. */
struct hf_utc_text hold_kept_until(const struct hf_hold_info *info,
                                   struct hf_wall now);

/* "1m, renewed 19s ago, expires in 41s", "1m, renewed 1m12s ago, expired 12s
 * ago", or "unknown". The grant counts as a renewal. */
struct phrase lease_print(const struct hf_hold_info *info);
/* "12s"; or "at most 15s" if another arbiter keeps the time. */
struct phrase lease_left(const struct hf_hold_info *info);

/*
 * Add all fields to the open JSON object. `position` is that of a waiter in the
 * queue, counted from 1.
 */
void hold_json(struct hf_json *json, const struct hf_hold_info *info,
               uint64_t position);
/* The same for a change: its kind, key and revision, and the hold or wait that
 * it concerns. */
void hold_event_json(struct hf_json *json, const struct hf_event *event);
/* Add what the record of a hold or wait says: mode, token, holder and ids. */
void hold_record_json(struct hf_json *json, const struct hf_hold_info *info);
/* Who has forced a hold, and why: as members of the open JSON object, and as
 * "alice and bob: REASON" (not escaped). Nothing if nobody has. */
void hold_force_json(struct hf_json *json, const struct hf_force_words *force);
struct phrase hold_force_text(const struct hf_force_words *force);
/* The kind of a change, for people: "released", "ended: expired or died". */
const char *hold_event_text(enum hf_event_kind kind);

/* For people: local time with its offset, as in RFC 3339; "" for 0. JSON has
 * UTC. */
struct hf_utc_text time_print(int64_t wall_ms);

/* Add three cells: where a holder or waiter runs, its pid and its user. */
void holder_add_cells(struct table *table, const struct hf_holder *who);

#endif
