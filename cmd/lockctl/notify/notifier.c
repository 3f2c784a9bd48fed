/* SPDX-License-Identifier: Apache-2.0 */
/* One round of `lockctl notify`; see notifier.h. */
#include "cmd/lockctl/notify/notifier.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/notify/deliver.h"

enum { SUMMARY_HOUR = 9, FAILURES_TO_RESIGN = 3 };
/* The poster writes its log at least this often, which dates an outage. */
enum { SAVE_EVERY_MS = 30 * 1000 };
#define ABSTAIN hf_duration_ms(10000)
/* A server that has left its message to another still warns for this long. By
 * then the other warns, unless it has delivered the message. */
enum { HANDOVER_MS = 90 * 1000 };

void notifier_init(struct notifier *notifier, struct lockctl *ctl)
{
    *notifier = (struct notifier){
        .ctl = ctl,
        .election = {.ctl = ctl, .server = notifier->server},
        .poller = {.ctl = ctl,
                   .server = notifier->server,
                   .tracker = &notifier->tracker},
    };
}

void notifier_clear(struct notifier *notifier)
{
    election_resign(&notifier->election);
    tracker_clear(&notifier->tracker);
}

/* Without the saved address, we could not report an arbiter that has not come
 * up after a reboot. */
void notifier_keep_state(struct notifier *notifier, const char *folder)
{
    struct hf_buf text = HF_BUF_INIT(HF_WEBHOOK_SIZE);

    snprintf(notifier->webhook_file, sizeof(notifier->webhook_file),
             "%s/webhook", folder);
    if (hf_file_read(AT_FDCWD, notifier->webhook_file, &text) == 0 && text.size)
        snprintf(notifier->webhook, sizeof(notifier->webhook), "%s", text.data);
    hf_buf_clear(&text);
}

static void save_webhook(const struct notifier *notifier)
{
    struct hf_buf text = HF_BUF_INIT(HF_WEBHOOK_SIZE);
    int errnum;

    if (!notifier->webhook_file[0])
        return;
    (void)hf_buf_add_str(&text, notifier->webhook);
    errnum = hf_file_write(AT_FDCWD, notifier->webhook_file, &text, 0600,
                           HF_FILE_DURABLE);
    hf_buf_clear(&text);
    if (!errnum)
        return;
    /* The old address may have been given up because it has leaked. */
    (void)unlink(notifier->webhook_file);
    lockctl_note("cannot write %s: %s; after a restart, nothing is posted "
                 "until the arbiter answers",
                 notifier->webhook_file, strerror(errnum));
}

/* Sends our report to the arbiter, and gets the webhook. */
static enum hf_err ask_arbiter(struct notifier *notifier,
                               struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_NOTIFIER,
                                 .in.notifier = notifier->report};
    enum hf_err err;

    request.in.notifier.has_command = notifier->command != NULL;
    err = lockctl_call(notifier->ctl, &request, error);
    if (!err && strcmp(notifier->webhook, request.out.webhook) != 0) {
        memcpy(notifier->webhook, request.out.webhook, HF_WEBHOOK_SIZE);
        save_webhook(notifier);
    }
    hf_request_clear(&request);
    return err;
}

static bool has_destination(const struct notifier *notifier)
{
    return notifier->command || notifier->webhook[0];
}

/* Delivers the message, and frees it. */
static enum hf_err deliver(struct notifier *notifier, struct message *message,
                           struct hf_error *error)
{
    const char *command = notifier->command;
    enum hf_err err;

    if (message->text.failed)
        err =
            hf_error_set(error, HF_ERR_NOMEM, "out of memory for the message");
    else if (command)
        err = deliver_to_command(command, message->text.data, error);
    else
        err = deliver_to_webhook(notifier->webhook, message->text.data,
                                 &notifier->is_unreachable, error);
    hf_buf_clear(&message->text);
    return err;
}

enum hf_err notifier_test(struct notifier *notifier, struct hf_error *error)
{
    struct message message;

    notifier->report.is_test = true;
    if (ask_arbiter(notifier, error))
        return error->code;
    if (!has_destination(notifier))
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "the policy names no webhook; add \"notify: URL\" to "
            "arbiter.yaml, and run lockctl policy apply");
    message_begin(&message, "", notifier->server,
                  "this is a test; problems will be posted here");
    return deliver(notifier, &message, error);
}

/* Returns a number that changes each day at SUMMARY_HOUR, local time. */
static int summary_day(struct hf_sys *sys)
{
    time_t seconds = (time_t)(sys->wall(sys).ns / 1000000000);
    struct tm date = {.tm_wday = 0};

    (void)localtime_r(&seconds, &date);
    return (date.tm_wday + (date.tm_hour >= SUMMARY_HOUR)) % 7;
}

static void post_news(struct notifier *notifier)
{
    char *undelivered = notifier->report.undelivered;
    struct tracker *tracker = &notifier->tracker;
    bool was_unreachable = notifier->is_unreachable;
    struct message message;
    struct hf_error error;

    if (!tracker_compose(tracker, notifier->server, &message)) {
        if (!tracker_has_news(tracker) &&
            (tracker->is_posting ||
             tracker->now_ms - notifier->failed_ms > HANDOVER_MS))
            undelivered[0] = '\0';
    } else if (deliver(notifier, &message, &error)) {
        lockctl_note("%s; the message will be retried", error.text);
        notifier->failures++;
        if (!notifier->is_unreachable && !was_unreachable)
            tracker_unconfirmed(tracker);
        notifier->failed_ms = tracker->now_ms;
        snprintf(undelivered, HF_NOTE_SIZE, "%.*s", HF_NOTE_SIZE - 1,
                 error.text);
    } else {
        lockctl_note("a message was delivered");
        undelivered[0] = '\0';
        tracker_delivered(tracker);
        notifier->is_log_outdated = true;
    }
}

/* A server that cannot deliver leaves the lock to another, which may reach the
 * chat. */
static enum notify_holder elect(struct notifier *notifier)
{
    struct hf_sys *sys = &notifier->ctl->sys;

    if (!notifier->report.undelivered[0])
        notifier->failures = 0;
    if (notifier->failures >= FAILURES_TO_RESIGN ||
        notifier->poller.must_yield) {
        notifier->failures = 0;
        notifier->poller.must_yield = false;
        election_resign(&notifier->election);
        notifier->election.abstains_until =
            hf_time_add(sys->steady(sys), ABSTAIN);
    }
    return election_run(&notifier->election);
}

static void save_log(struct notifier *notifier)
{
    struct poller *poller = &notifier->poller;

    if (!poller->log.told_ms || !tracker_has_news(&notifier->tracker))
        poller->log.told_ms = poller->jobs_read_ms;
    if (notifier->is_log_outdated ||
        llabs(poller->now_ms - poller->log.saved_ms) >= SAVE_EVERY_MS)
        notifier->is_log_outdated = !notify_log_save(
            notifier->ctl, &poller->log, &notifier->tracker, poller->now_ms);
}

/* If notifications are switched on again, they begin anew. */
static void switch_off(struct notifier *notifier)
{
    if (notifier->election.token)
        notify_log_delete(notifier->ctl);
    election_resign(&notifier->election);
    tracker_clear(&notifier->tracker);
    notifier->report.undelivered[0] = '\0';
    notifier->poller.log = (struct notify_log){.saved_ms = 0};
    notifier->poller.log_token = 0;
}

enum hf_err notifier_round(struct notifier *notifier, struct hf_error *error)
{
    struct hf_sys *sys = &notifier->ctl->sys;
    enum notify_holder holder = HOLDER_UNKNOWN;
    enum hf_err err = ask_arbiter(notifier, error);

    if (err == HF_ERR_DENIED)
        return err;
    if (!has_destination(notifier)) {
        switch_off(notifier);
        return HF_ERR_OK;
    }
    /* A move between clusters waits for the locks of the moving keys. */
    if (notifier->poller.is_moving)
        election_resign(&notifier->election);
    if (!err)
        holder = elect(notifier);
    tracker_begin(&notifier->tracker, sys->steady(sys).ns / 1000000,
                  summary_day(sys));
    poller_run(&notifier->poller, holder, notifier->election.token);
    if (notifier->tracker.has_failed)
        return hf_error_set(error, HF_ERR_NOMEM,
                            "out of memory for the problems");
    post_news(notifier);
    if (holder == HOLDER_SELF && notifier->tracker.is_posting &&
        notifier->poller.log_token == notifier->election.token)
        save_log(notifier);
    return HF_ERR_OK;
}
