/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One round of `lockctl notify`: it asks the arbiter for the webhook, takes
 * part in the election, polls, and posts the news. It never sleeps, so that the
 * simulator can run it too.
 */
#ifndef LOCKCTL_NOTIFY_NOTIFIER_H
#define LOCKCTL_NOTIFY_NOTIFIER_H

#include <limits.h>

#include "cmd/lockctl/notify/poller.h"

enum { NOTIFIER_ROUND_PAUSE_MS = 2000 };

struct notifier {
    struct lockctl *ctl;
    char server[HF_HOST_SIZE];
    const char *command;           /* the setting notify_command, or NULL */
    char webhook[HF_WEBHOOK_SIZE]; /* kept while the arbiter does not answer */
    char webhook_file[PATH_MAX];   /* keeps it across our restarts; or "" */
    struct hf_notifier_in report;
    unsigned failures;   /* deliveries in a row that have failed */
    int64_t failed_ms;   /* the last of them, by the tracker's clock */
    bool is_unreachable; /* see deliver_to_webhook */
    bool is_log_outdated;
    struct election election;
    struct tracker tracker;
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
/* Posts a test message. Errors: CONFIG (there is no destination), UNAVAILABLE,
 * and those of lockctl_call. */
enum hf_err notifier_test(struct notifier *notifier, struct hf_error *error);
/* Releases the lock, and frees the memory. */
void notifier_clear(struct notifier *notifier);

#endif
