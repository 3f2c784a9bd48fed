/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests by which operators end holds and block grants: force-releases
 * and freezes.
 */
#ifndef HF_API_ADMIN_H
#define HF_API_ADMIN_H

#include <string.h>

#include "api/hold.h"

/* The summary of a force-release: its id, the two people, and the reason. */
struct hf_force_summary {
    char id[HF_FORCE_ID_SIZE];
    char asked_by[HF_PERSON_SIZE];
    char approved_by[HF_PERSON_SIZE]; /* "" until it is approved */
    char reason[HF_NOTE_SIZE];
};

/*
 * A force-release, by which two operators end somebody else's hold: one asks
 * for it, and the other approves it. This struct is used both before and after
 * the approval.
 */
struct hf_force {
    struct hf_force_summary approval;
    struct hf_hold_info hold; /* the hold to end, without age and lease data */
    /* The guarded resource refuses outdated tokens, so the approval deletes the
     * hold at once. If this is false, the approval only revokes the holder's
     * session, so that it cannot be renewed, and the hold ends later. */
    bool fenced;
    char asked_as[HF_IDENTITY_SIZE];
    char approved_as[HF_IDENTITY_SIZE];
    int64_t asked_wall_ms;
    int64_t approved_wall_ms;
    /* How much longer the force-release can be approved, at the time of the
     * answer. */
    int64_t remaining_ms;
};

/*
 * A freeze: until the given time, no key below `prefix` (hf_key_is_below) is
 * granted. A freeze is known by its prefix, its author and its reason, so
 * several can cover the same keys.
 */
struct hf_freeze {
    char prefix[HF_KEY_SIZE];
    char by[HF_IDENTITY_SIZE];
    char why[HF_NOTE_SIZE];
    int64_t since_wall_ms;
    int64_t until_wall_ms;
    bool delays; /* Cron's lines wait for its end, instead of being skipped. */
    /* How many of the arbiter's clusters lack this freeze. */
    uint32_t clusters_without;
};

static inline bool hf_freeze_is_same(const struct hf_freeze *a,
                                     const struct hf_freeze *b)
{
    return strcmp(a->prefix, b->prefix) == 0 && strcmp(a->by, b->by) == 0 &&
           strcmp(a->why, b->why) == 0;
}

/* Return who has set the freeze, for people. */
static inline const char *hf_freeze_author(const struct hf_freeze *freeze)
{
    return strcmp(freeze->by, "unix:0") == 0 ? "root" : freeze->by;
}

/*
 * The input of the requests about force-releases (struct hf_force). FORCE asks
 * for one, and APPROVE approves it. FORCE_LIST lists them; its `key` is a
 * prefix.
 */
struct hf_force_in {
    /* FORCE: the token of the hold to end. */
    uint64_t token;
    /* FORCE: the session of that hold, or "". */
    char session[HF_SESSION_ID_SIZE];
    char reason[HF_NOTE_SIZE]; /* FORCE: why the hold must be ended. */
    /* APPROVE: the id of the force request. */
    char id[HF_FORCE_ID_SIZE];
    /* APPROVE: the last six digits of the token, as a confirmation. */
    char digits[HF_FORCE_DIGITS_SIZE];
    /* FORCE, APPROVE: only check the request. `digits` may then be empty. */
    bool dry_run;
    bool all; /* FORCE_LIST: list the approved requests too. */
};

/*
 * FORCE and APPROVE return one item. FORCE_LIST returns the approved requests
 * and then the requests that still await approval, each oldest first.
 */
struct hf_force_out {
    struct hf_force *items;
    size_t count;
    bool more;
};

/* The input of FREEZE, which blocks all grants below a key prefix, and of THAW,
 * which lifts that block. The request's `key` is the prefix. */
struct hf_freeze_in {
    int64_t until_wall_ms; /* FREEZE: the end, within the next 365 days. */
    bool delays;           /* FREEZE: as in struct hf_freeze */
    /* The reason for the freeze. THAW with "" takes any reason, and fails with
     * USAGE if the caller has several freezes of the prefix. */
    char why[HF_NOTE_SIZE];
    bool lifts_others; /* THAW: lift the freezes of every author */
    /* The name of the operator. It is used only if the transport has not
     * identified the sender. */
    char by[HF_PERSON_SIZE];
    bool dry_run; /* check, and change nothing */
};

/*
 * FREEZE returns the new freeze, and THAW those that it has lifted, if
 * any. FREEZE_LIST returns all freezes, or those that cover `key` if that is
 * set.
 */
struct hf_freeze_out {
    struct hf_freeze *items;
    size_t count;
};

#endif
