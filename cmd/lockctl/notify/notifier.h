/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One round of `lockctl notify`: it asks the arbiter for the webhooks, takes
 * part in the election, polls, and posts the news. The simulator runs it too.
 */
#ifndef LOCKCTL_NOTIFY_NOTIFIER_H
#define LOCKCTL_NOTIFY_NOTIFIER_H

#include <limits.h>

#include "cmd/lockctl/notify/poller.h"

enum { NOTIFIER_ROUND_PAUSE_MS = 2000 };

struct notifier {
    struct lockctl *ctl;
    char server[HF_HOST_SIZE];
    /* The setting notify_command, or NULL. It takes the place of the first
     * channel's webhook. */
    const char *command;
    char webhook_file[PATH_MAX]; /* keeps that across our restarts; or "" */
    bool is_test;
    bool is_log_outdated;
    struct election election;
    struct channel first; /* They stay while the arbiter does not answer. */
    struct poller poller;
};

/* Initializes *notifier, which must not move. The caller then sets `server`,
 * `command` and `poller.http`, and keeps the ownership of all pointers. */
void notifier_init(struct notifier *notifier, struct lockctl *ctl);
/* Recalls the webhook that the last process has saved in `folder`, and saves it
 * there from now on. */
void notifier_keep_state(struct notifier *notifier, const char *folder);
/* Makes a round. Returns an error only if another round would not help: DENIED,
 * NOMEM. */
enum hf_err notifier_round(struct notifier *notifier, struct hf_error *error);
/* Posts a test message to each channel, and leaves the reason for a failure in
 * its `undelivered`. Errors: CONFIG (there is no destination), and those of
 * lockctl_call. */
enum hf_err notifier_test(struct notifier *notifier, struct hf_error *error);
/* Returns whether the channel has a destination. */
bool notifier_serves(const struct notifier *notifier,
                     const struct channel *channel);
/* Releases the lock, and frees the memory. */
void notifier_clear(struct notifier *notifier);

#endif
