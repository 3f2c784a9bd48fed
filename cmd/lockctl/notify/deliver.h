/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delivers one notification in a child process, so that a slow webhook holds up
 * nothing else. A delivery ends within about 15 s.
 */
#ifndef LOCKCTL_NOTIFY_DELIVER_H
#define LOCKCTL_NOTIFY_DELIVER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"

struct destination {
    /* A shell command that gets the text as its input, or NULL. What it prints
     * goes to our standard error. */
    const char *command;
    /* Otherwise {"text": TEXT} is posted here. Only a status from 200 to 299 is
     * a success. */
    const char *webhook;
    /* Only connect, and fail. A text from the time in which our own network was
     * down would otherwise be posted just as it stops being true. */
    bool was_unreachable;
};

struct receipt {
    /* OK or UNAVAILABLE. It quotes the answer, in which Slack and Mattermost
     * give the reason, but no part of the address or the command. */
    struct hf_error error;
    bool is_unreachable;   /* No connection could be made. */
    bool is_refused;       /* It was answered, and so is not in the chat. */
    int64_t retry_after_s; /* as a rate limit has asked, or 0 */
};

/* It is all zeros unless it is under way. */
struct delivery {
    pid_t pid;
    int fd;
};

/* Starts a delivery. Error: UNAVAILABLE. */
enum hf_err delivery_start(struct delivery *delivery, struct destination to,
                           const char *text, struct hf_error *error);
/* Waits for at most `wait_ms`, or without a limit if that is -1. If the
 * delivery has ended by then, sets *receipt and returns true. */
bool delivery_finish(struct delivery *delivery, int wait_ms,
                     struct receipt *receipt);
/* Ends a delivery, if it is under way. The message may have arrived. */
void delivery_abort(struct delivery *delivery);

#endif
