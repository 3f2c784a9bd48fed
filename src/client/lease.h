/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A lease as its holder sees it: when to renew it, when it is in doubt, and
 * when the job gets SIGTERM and SIGKILL. Pure, and knows no requests: session.c
 * sends them, and reports here what came of them.
 */
#ifndef HF_CLIENT_LEASE_H
#define HF_CLIENT_LEASE_H

#include <stdbool.h>

#include "client/deadline.h"

/* What must happen to the job. It only ever moves down this list. */
enum hf_verdict { HF_VERDICT_RUN, HF_VERDICT_TERM, HF_VERDICT_KILL };

/* Others may read the members; only the functions below change them. */
struct hf_lease {
    struct hf_deadline deadline;
    struct hf_time renew_at; /* NEVER: one is under way, or the hold is gone */
    struct hf_time was_due;  /* when the last renewal was due */
    struct hf_span stood;    /* see hf_session_stood */
    struct hf_time kill_due; /* fixed with the verdict TERM */
    enum hf_verdict verdict;
    unsigned slow_renewals; /* before the job */
    bool in_doubt;          /* the last renewal failed, or is overdue */
    bool is_gone;           /* the store has said so */
};

/* A new lease, asked for at `sent_at`. A negative grace means the default. */
void hf_lease_begin(struct hf_lease *lease, struct hf_time sent_at,
                    struct hf_span ttl, struct hf_span grace);
/* Is it too old to start a job without renewing it first? */
bool hf_lease_is_old(const struct hf_lease *lease, struct hf_time now);
/* Call this for each such renewal that is answered. True: so many answers were
 * old at once that the job would never start, and the key never be free. */
bool hf_lease_is_too_short(struct hf_lease *lease, struct hf_time sent_at,
                           struct hf_time now);
/* A renewal that is still open takes long. True: the doubt begins with it. */
bool hf_lease_overdue(struct hf_lease *lease);

/* A renewal is sent. One of the next five functions follows. */
void hf_lease_sent(struct hf_lease *lease);
/* It was cancelled, so it is due again. */
void hf_lease_unsent(struct hf_lease *lease);
/* It succeeded. True: that ends a doubt or a stall, and the job may go on. */
bool hf_lease_renewed(struct hf_lease *lease, struct hf_time sent_at,
                      struct hf_span ttl, struct hf_time now);
/* It failed. True: the doubt begins with this one. */
bool hf_lease_failed(struct hf_lease *lease, struct hf_time now);
/* The hold is gone. True: that has changed the verdict, to KILL. */
bool hf_lease_lose(struct hf_lease *lease);
/* The hold is revoked, but ours until the deadline, so the job gets its grace.
 * True: that has changed the verdict, to TERM. */
bool hf_lease_revoke(struct hf_lease *lease, struct hf_time now);

/* While a job runs: check the deadline. True: the verdict has changed. */
bool hf_lease_judge(struct hf_lease *lease, struct hf_time now);
/* When it will change unless a renewal succeeds; NEVER after KILL. */
struct hf_time hf_lease_judge_at(const struct hf_lease *lease);
/* Until when a renewal that is sent now may block its caller. */
struct hf_time hf_lease_block_until(const struct hf_lease *lease, bool has_job,
                                    struct hf_time now);

#endif
