/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --json, which reports events to other programs as JSON objects,
 * one per line. Like say.h, this module never waits for a reader. A line that
 * cannot be written is dropped, and the next line that can be written has the
 * number of dropped lines in its member "missed". Use it like this:
 *
 *     struct event event;
 *
 *     if (event_begin(&event, say->events, EVENT_DOUBT)) {
 *         hf_json_text(&event.json, "reason", reason);
 *         event_end(&event);
 *     }
 */
#ifndef LOCKRUN_EVENT_H
#define LOCKRUN_EVENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/json.h"
#include "base/sys.h"

enum event_kind {
#define EVENT(name, word) EVENT_##name,
#include "cmd/lockrun/event.def"
#undef EVENT
    EVENT_COUNT
};

struct events {
    int fd;
    /* The events go to standard error, where they replace the text messages. */
    bool replaces_messages;
    uint64_t missed; /* lines dropped since the last one written */
    struct hf_sys *sys;
    const char *key; /* the lock's key, or "" while it is not known yet */
};

struct event {
    struct events *events;
    struct hf_buf line;
    struct hf_json json;
};

/* Whether `fd` is open for writing. */
bool events_fd_is_writable(int fd);
/* Sets and returns the USAGE error for a --json-fd that is not open for
 * writing. */
enum hf_err events_fd_error(int64_t fd, struct hf_error *error);
/*
 * Prepares to write events to `fd`, and keeps the job from inheriting `fd` if
 * `fd` is above 2. The string `key` is not copied, so each event shows its
 * current content. Returns false if `fd` is not open for writing.
 */
bool events_open(struct events *events, int fd, struct hf_sys *sys,
                 const char *key);

/*
 * Begins an event with the members "time", "event" and, once the key is known,
 * "key". The caller may add other members to event->json. Returns false if
 * `events` is NULL, which means that events are off; *event must not be used
 * then.
 */
bool event_begin(struct event *event, struct events *events,
                 enum event_kind kind);
/* Writes the event, or drops it if that would block, and frees its memory. */
void event_end(struct event *event);

#endif
