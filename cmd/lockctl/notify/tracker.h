/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what `lockctl notify` posts, and when; NOTIFICATIONS in
 * holdfast-cron(7) has the rules. This module does no I/O and reads no clock.
 *
 * The caller works in rounds. It calls tracker_begin, reports what it can read
 * with tracker_observe, and then asks tracker_compose for a message. There is
 * no queue of messages: each is composed from what has not been delivered yet.
 */
#ifndef LOCKCTL_NOTIFY_TRACKER_H
#define LOCKCTL_NOTIFY_TRACKER_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/lockctl/notify/message.h"

/* Where a finding comes from, in the order in which a message lists them. The
 * numbers are in the notification log. */
enum notify_source {
    SOURCE_SERVICE, /* This server cannot do its work. */
    SOURCE_SERVER,  /* a check of this server, which no other can see */
    /* Only the poster has the others. */
    SOURCE_OUTAGE,
    SOURCE_CLUSTER, /* a check that all arbiters make alike */
    SOURCE_HOSTS,
    SOURCE_JOBS,
    SOURCE_SKIPS, /* what a pause has skipped; always with a `recovery_id` */
    /* Only a summary lists these. */
    SOURCE_PAUSES,
    SOURCE_NOTES,
    SOURCES
};

/* One problem. The texts are not escaped, and the tracker copies them. */
struct finding {
    enum notify_source source;
    const char *subject; /* identifies the finding within its source */
    const char *state;   /* such as "failed"; another state is a new problem */
    const char *text;
    const char *command; /* what to type next, or "" */
    /* If not 0, the problem is already over. The number tells it from other
     * such problems of the subject. */
    int64_t recovery_id;
    /* The next run will soon show whether it is really over. Until then, a
     * problem that is open stays so. */
    bool is_unconfirmed;
    bool is_new_if_text_changes;
    const char *meaning; /* what happens to jobs, or NULL */
    const char *key;     /* tells equal subjects apart, or NULL */
};

/* A tracker of zeros is new. The members from `is_posting` on are for the
 * caller. */
struct tracker {
    struct tracked **entries; /* ordered by source and subject */
    size_t count;
    size_t capacity;
    uint64_t round;
    int day;
    int64_t now_ms;
    int64_t previous_ms;   /* when the round before this one began */
    int64_t news_since_ms; /* 0 while there is nothing to tell */
    int64_t attempt_ms;    /* the last attempt to post, or 0 */
    int64_t postponed_ms;  /* no attempt before this */
    unsigned int repeats;  /* attempts in a row that the chat may have shown */
    /* The log lacked room for some subjects. So all that was over until then,
     * by the clock of the `recovery_id`s, counts as told. The caller sets the
     * time. */
    bool is_log_cut;
    int64_t loaded_ms;
    int64_t told_ms;
    bool is_posting; /* In this round, we speak for all servers. */
    int summary_day; /* A summary is due unless this is `day`. */
    bool has_failed; /* Memory ran out, so a finding is lost. */
};

/* Begins a round. `now_ms` is positive, and from a steady clock. A summary
 * becomes due whenever `day` changes. */
void tracker_begin(struct tracker *tracker, int64_t now_ms, int day);
/* Returns whether the findings of this source matter in this round. */
bool tracker_needs(const struct tracker *tracker, enum notify_source source);
/* Records a finding. Returns whether the next message will have it as news. */
bool tracker_observe(struct tracker *tracker, const struct finding *finding);
/* Adds a copy of a job's output to a finding that has been recorded. */
void tracker_add_output(struct tracker *tracker, const struct finding *finding,
                        const char *output);
/* Drops all that is known about the subject, without a message. */
void tracker_forget(struct tracker *tracker, const struct finding *finding);
/* Records that the subject has no problem. */
void tracker_observe_healthy(struct tracker *tracker,
                             const struct finding *finding);
/* Records that this round has seen all findings of the source, so that its
 * other problems are over. Otherwise they stay open. */
void tracker_complete(struct tracker *tracker, enum notify_source source);
/* If a message is due, initializes *to with it and returns true. */
bool tracker_compose(struct tracker *tracker, const char *server,
                     struct message *to);
/* Returns whether tracker_compose has found something that waits to be told. */
bool tracker_has_news(const struct tracker *tracker);
/* Records that the message of this round has been delivered. */
void tracker_delivered(struct tracker *tracker);
/* Records that it has reached the chat, which has not confirmed it. The next
 * attempt then waits twice as long as the last, unless there is more news. */
void tracker_unconfirmed(struct tracker *tracker);
/* Records that the chat wants no attempt for so long, of which at most an hour
 * counts. */
void tracker_postpone(struct tracker *tracker, int64_t seconds);
/* Appends lines that say what the poster has delivered or held back, the open
 * problems first, until *to has almost `most` bytes. */
void tracker_save(const struct tracker *tracker, size_t most,
                  struct hf_buf *to);
/* Replaces all that only the poster has by such lines. Malformed ones are left
 * out. */
void tracker_load(struct tracker *tracker, const char *lines);
/* Reads `count` decimal numbers from -1 to 2^48, each followed by a space.
 * Returns the rest of the text, or NULL. */
const char *tracker_read_numbers(const char *text, int64_t *to, size_t count);
/* Frees everything, and leaves the tracker new. */
void tracker_clear(struct tracker *tracker);

#endif
