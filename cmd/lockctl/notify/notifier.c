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
#include "cli/phrase.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"

enum { SUMMARY_HOUR = 9, FAILURES_TO_RESIGN = 3 };
/* The poster writes its log at least this often, which dates an outage. */
enum { SAVE_EVERY_MS = 30 * 1000 };
/* A round waits this long for a delivery, and leaves a slower one to the next.
 */
enum { DELIVERY_WAIT_MS = 1000 };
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
                   .channels = &notifier->first},
    };
}

void notifier_clear(struct notifier *notifier)
{
    election_resign(&notifier->election);
    channels_clear(&notifier->first);
}

/* Without the saved address, we could not report an arbiter that has not come
 * up after a reboot. */
void notifier_keep_state(struct notifier *notifier, const char *folder)
{
    struct hf_buf text = HF_BUF_INIT(HF_WEBHOOK_SIZE);

    snprintf(notifier->webhook_file, sizeof(notifier->webhook_file),
             "%s/webhook", folder);
    if (hf_file_read(AT_FDCWD, notifier->webhook_file, &text) == 0 && text.size)
        snprintf(notifier->first.address.webhook, HF_WEBHOOK_SIZE, "%s",
                 text.data);
    hf_buf_clear(&text);
}

static void save_webhook(const struct notifier *notifier)
{
    struct hf_buf text = HF_BUF_INIT(HF_WEBHOOK_SIZE);
    int errnum;

    if (!notifier->webhook_file[0])
        return;
    (void)hf_buf_add_str(&text, notifier->first.address.webhook);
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

static void describe_failure(const struct notifier *notifier,
                             char to[HF_NOTE_SIZE])
{
    const struct channel *at = &notifier->first;

    while (at && !at->undelivered[0])
        at = at->next;
    if (at == &notifier->first)
        memcpy(to, at->undelivered, HF_NOTE_SIZE);
    else if (at)
        snprintf(to, HF_NOTE_SIZE, "for class %.64s, %.120s",
                 at->address.class_name, at->undelivered);
}

/* Sends our report to the arbiter, and gets the webhooks. */
static enum hf_err ask_arbiter(struct notifier *notifier,
                               struct hf_error *error)
{
    struct hf_request request = {
        .kind = HF_REQUEST_NOTIFIER,
        .in.notifier = {.is_test = notifier->is_test,
                        .has_command = notifier->command != NULL}};
    const struct hf_webhooks *webhooks = &request.out.webhooks;
    enum hf_err err;
    bool is_new;

    describe_failure(notifier, request.in.notifier.undelivered);
    err = lockctl_call(notifier->ctl, &request, error);
    is_new =
        strcmp(notifier->first.address.webhook, webhooks->everything_else) != 0;
    if (!err && !channels_update(&notifier->first, webhooks))
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory for a channel");
    if (!err && is_new)
        save_webhook(notifier);
    hf_request_clear(&request);
    return err;
}

bool notifier_serves(const struct notifier *notifier,
                     const struct channel *channel)
{
    return channel->address.webhook[0] ||
           (channel == &notifier->first && notifier->command);
}

static bool has_destination(const struct notifier *notifier)
{
    return notifier_serves(notifier, &notifier->first) || notifier->first.next;
}

static void take_receipt(struct notifier *notifier, struct channel *channel,
                         const struct receipt *receipt)
{
    struct tracker *tracker = &channel->tracker;
    const char *class_name = channel->address.class_name;
    bool was_connected = !receipt->is_unreachable && !channel->is_unreachable;

    channel->is_unreachable = receipt->is_unreachable;
    snprintf(channel->undelivered, HF_NOTE_SIZE, "%.*s", HF_NOTE_SIZE - 1,
             receipt->error.text);
    if (notifier->is_test)
        return;
    if (!receipt->error.code) {
        lockctl_note("a message was delivered%s%s", *class_name ? " for " : "",
                     class_name);
        tracker_delivered(tracker);
        notifier->is_log_outdated = true;
        return;
    }
    lockctl_note("%s; the message%s%s will be retried", receipt->error.text,
                 *class_name ? " for " : "", class_name);
    channel->failures++;
    channel->failed_ms = tracker->now_ms;
    if (receipt->retry_after_s)
        tracker_postpone(tracker, receipt->retry_after_s);
    else if (was_connected && !receipt->is_refused)
        tracker_unconfirmed(tracker);
}

/* Begins to deliver the message, and frees it. */
static void deliver(struct notifier *notifier, struct channel *channel,
                    struct message *message)
{
    const struct destination to = {
        .command = channel == &notifier->first ? notifier->command : NULL,
        .webhook = channel->address.webhook,
        .was_unreachable = channel->is_unreachable};
    struct receipt receipt = {.retry_after_s = 0};

    if (message->text.failed)
        (void)hf_error_set(&receipt.error, HF_ERR_NOMEM,
                           "out of memory for the message");
    else
        (void)delivery_start(&channel->delivery, to, message->text.data,
                             &receipt.error);
    if (receipt.error.code)
        take_receipt(notifier, channel, &receipt);
    hf_buf_clear(&message->text);
}

/* Takes the receipts of the deliveries that end within `wait_ms`. */
static void collect(struct notifier *notifier, int wait_ms)
{
    for (struct channel *at = &notifier->first; at; at = at->next) {
        struct receipt receipt;

        if (!channel_is_busy(at))
            continue;
        if (delivery_finish(&at->delivery, wait_ms, &receipt))
            take_receipt(notifier, at, &receipt);
        else
            wait_ms = 0;
    }
}

enum hf_err notifier_test(struct notifier *notifier, struct hf_error *error)
{
    notifier->is_test = true;
    if (ask_arbiter(notifier, error))
        return error->code;
    if (!has_destination(notifier))
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "the policy names no webhook; write \"notify: URL\" into a file, "
            "and run lockctl policy apply --webhooks=FILE");
    for (struct channel *at = &notifier->first; at; at = at->next) {
        const char *class_name = at->address.class_name;
        struct phrase text =
            phrase_of("this is a test; problems%s%s will be posted here",
                      *class_name ? " of class " : "", class_name);
        struct message message;

        if (!notifier_serves(notifier, at))
            continue;
        message_begin(&message, "", notifier->server, text.text);
        deliver(notifier, at, &message);
    }
    collect(notifier, -1);
    return HF_ERR_OK;
}

/* Returns a number that changes each day at SUMMARY_HOUR, local time. */
static int summary_day(struct hf_sys *sys)
{
    time_t seconds = (time_t)(sys->wall(sys).ns / 1000000000);
    struct tm date = {.tm_wday = 0};

    (void)localtime_r(&seconds, &date);
    return (date.tm_wday + (date.tm_hour >= SUMMARY_HOUR)) % 7;
}

/* Returns whether a delivery has begun. */
static bool post_news(struct notifier *notifier, struct channel *channel)
{
    struct tracker *tracker = &channel->tracker;
    struct message message;

    if (!tracker_compose(tracker, notifier->server, &message)) {
        if (!tracker_has_news(tracker) &&
            (tracker->is_posting ||
             tracker->now_ms - channel->failed_ms > HANDOVER_MS))
            channel->undelivered[0] = '\0';
    } else if (notifier_serves(notifier, channel)) {
        deliver(notifier, channel, &message);
    } else {
        hf_buf_clear(&message.text);
        tracker_delivered(tracker);
    }
    return channel_is_busy(channel);
}

/*
 * A server that cannot deliver leaves the lock to another, which may reach the
 * chat. That delays all channels a little, so if there are several, it is done
 * only for a chat that this server cannot reach at all.
 */
static bool should_resign(struct notifier *notifier)
{
    bool is_alone = !notifier->first.next;
    bool should = false;

    for (struct channel *at = &notifier->first; at; at = at->next) {
        if (at->undelivered[0] && at->failures < FAILURES_TO_RESIGN)
            continue;
        should |=
            at->undelivered[0] &&
            (is_alone || (at->is_unreachable && notifier->poller.has_peers));
        at->failures = 0;
    }
    return should;
}

static enum notify_holder elect(struct notifier *notifier)
{
    struct hf_sys *sys = &notifier->ctl->sys;

    if (should_resign(notifier) || notifier->poller.must_yield) {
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

    for (struct channel *at = &notifier->first; at; at = at->next) {
        if (!at->told_ms || !tracker_has_news(&at->tracker))
            at->told_ms = at->read_ms;
    }
    if (notifier->is_log_outdated ||
        llabs(poller->now_ms - poller->log.saved_ms) >= SAVE_EVERY_MS)
        notifier->is_log_outdated = !notify_log_save(
            notifier->ctl, &poller->log, &notifier->first, poller->now_ms);
}

/* If notifications are switched on again, they begin anew. */
static void switch_off(struct notifier *notifier)
{
    if (notifier->election.token)
        notify_log_delete(notifier->ctl);
    election_resign(&notifier->election);
    channels_clear(&notifier->first);
    notifier->poller.log = (struct notify_log){.saved_ms = 0};
    notifier->poller.log_token = 0;
}

enum hf_err notifier_round(struct notifier *notifier, struct hf_error *error)
{
    struct hf_sys *sys = &notifier->ctl->sys;
    enum notify_holder holder = HOLDER_UNKNOWN;
    enum hf_err err;
    bool has_begun = false;

    collect(notifier, 0);
    err = ask_arbiter(notifier, error);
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
    for (struct channel *at = &notifier->first; at; at = at->next) {
        if (!channel_is_busy(at))
            tracker_begin(&at->tracker, sys->steady(sys).ns / 1000000,
                          summary_day(sys));
    }
    poller_run(&notifier->poller, holder, notifier->election.token);
    for (struct channel *at = &notifier->first; at; at = at->next) {
        if (at->tracker.has_failed)
            return hf_error_set(error, HF_ERR_NOMEM,
                                "out of memory for the problems");
        has_begun |= !channel_is_busy(at) && post_news(notifier, at);
    }
    collect(notifier, has_begun ? DELIVERY_WAIT_MS : 0);
    if (holder == HOLDER_SELF && notifier->poller.is_posting &&
        notifier->poller.log_token == notifier->election.token)
        save_log(notifier);
    return HF_ERR_OK;
}
