/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A story is a test script for the lock service. This file executes those lines
 * of a story that begin with a client's name, and compares each answer with the
 * one that the line expects. story.c describes the language.
 */
#include "tests/story/story.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void compare(struct story *story, const char *got)
{
    char want[LINE_MAX_];

    story_expected(story, want);
    if (strcmp(want, got) != 0)
        story_wrong(story, want, got);
}

static const char *plain_answer(const struct hf_request *request,
                                char to[LINE_MAX_])
{
    switch (request->answer) {
    case HF_ANSWER_DONE:
        return "done";
    case HF_ANSWER_GRANTED:
        return "granted";
    case HF_ANSWER_BUSY:
        return "busy";
    case HF_ANSWER_LOST:
        return "lost";
    case HF_ANSWER_NOT_HELD:
        return "not-held";
    case HF_ANSWER_FAILED:
        snprintf(to, LINE_MAX_, "failed %s", hf_err_name(request->error.code));
        return to;
    }
    return "?";
}

void story_start_request(struct client *client, struct hf_request *request,
                         enum hf_request_kind kind)
{
    memset(request, 0, sizeof(*request));
    request->kind = kind;
    memcpy(request->class_name, "default", sizeof("default"));
    request->session = client->session;
    request->caller.identity = client->identity;
}

static void do_open(struct story *story, struct client *client)
{
    struct hf_request request;
    char text[LINE_MAX_];

    story_start_request(client, &request, HF_REQUEST_SESSION_OPEN);
    request.in.open.random[0] = ++story->grants;
    request.in.open.ttl_ms =
        strcmp(story_word(story, 2), "->") != 0
            ? story_duration_ms(story, story_word(story, 2))
            : 6000;
    if (!story_ask(story, client, &request)) {
        compare(story, "silence");
        return;
    }
    client->session = request.session;
    compare(story, plain_answer(&request, text));
    hf_request_clear(&request);
}

/*
 * Compare the answer to an acquire with the line's expectation, in a form such
 * as "busy c2 place 3". Each client uses its own number as its pid, so the pid
 * in the answer shows which client holds the key.
 */
static void acquired(struct story *story, struct client *client)
{
    struct hf_request *request = &client->acquire;
    char want[LINE_MAX_];
    char text[LINE_MAX_];
    char got[LINE_MAX_];
    int name;

    client->waiting = false;
    client->answered = false;
    story_expected(story, want);
    snprintf(got, sizeof(got), "%s", plain_answer(request, text));
    if (request->answer == HF_ANSWER_GRANTED) {
        client->session = request->session;
        client->hold.token = request->out.acquire.token;
        memcpy(client->hold.key, request->key, sizeof(request->key));
        client->hold.mode = request->in.acquire.mode;
        memcpy(client->hold.grant, request->out.acquire.grant,
               sizeof(request->out.acquire.grant));
        if (sscanf(want, "granted T%d", &name) == 1 && name < TOKENS_MAX) {
            story->tokens[name] = request->out.acquire.token;
            snprintf(got, sizeof(got), "granted T%d", name);
        }
    }
    if (request->answer == HF_ANSWER_BUSY) {
        client->session = request->session;
        if (request->out.acquire.blockers.info_count)
            snprintf(got, sizeof(got), "busy c%u",
                     (unsigned)request->out.acquire.blockers.infos[0].who.pid);
        if (request->out.acquire.is_duplicate)
            snprintf(got, sizeof(got), "duplicate");
        if (strstr(want, "place"))
            snprintf(got + strlen(got), sizeof(got) - strlen(got), " place %u",
                     (unsigned)request->out.acquire.position);
    }
    if (strcmp(want, got) != 0)
        story_wrong(story, want, got);
    hf_request_clear(request);
}

static void describe_run(struct story *story, struct client *client,
                         struct hf_acquire_in *in)
{
    struct hf_job_run *run = &in->run;

    in->clock_ms = story_wall.ns / 1000000;
    run->started_ms = in->clock_ms - 12 * HF_PERIOD_HOUR +
                      story_duration_ms(story, story_word(story, 4));
    if (story_has(story, "per")) {
        run->period_ms = story_duration_ms(story, story_word(story, 6));
        run->period_start_ms =
            run->started_ms - run->started_ms % run->period_ms;
    }
    run->until_success = story_has(story, "until-success");
    run->may_repeat = story_has(story, "may-repeat");
    if (!story_has(story, "same-run"))
        client->run = ++story->grants;
    run->id[0] = client->run;
}

static struct hf_result result_of(const struct story *story)
{
    if (story_has(story, "unstarted"))
        return (struct hf_result){.ending = HF_ENDING_NOT_STARTED};
    if (story_has(story, "succeeded") || story_has(story, "failing"))
        return (struct hf_result){.ending = HF_ENDING_EXIT,
                                  .status = story_has(story, "failing")};
    return (struct hf_result){.ending = HF_ENDING_UNKNOWN};
}

static void do_acquire(struct story *story, struct client *client, int number)
{
    struct hf_request *request = &client->acquire;
    char want[LINE_MAX_];
    size_t i;

    story_start_request(client, request, HF_REQUEST_ACQUIRE);
    snprintf(request->key, sizeof(request->key), "t/n/%s",
             story_word(story, 2));
    request->in.acquire.mode =
        story_has(story, "shared") ? HF_SHARED : HF_EXCLUSIVE;
    for (i = 3; i < story->count; i++) {
        if (strcmp(story->words[i], "wait") == 0)
            request->in.acquire.wait_ms =
                story_duration_ms(story, story_word(story, i + 1));
    }
    request->in.acquire.owner_id[0] = client->machine;
    if (story_has(story, "started"))
        describe_run(story, client, &request->in.acquire);
    if (story_has(story, "two-slots"))
        memcpy(request->class_name, "two-slots", sizeof("two-slots"));
    if (story_has(story, "again"))
        memcpy(request->in.acquire.grant, client->grant, sizeof(client->grant));
    else
        request->in.acquire.grant[0] = ++story->grants;
    request->in.acquire.grant[1] = 1;
    memcpy(client->grant, request->in.acquire.grant, sizeof(client->grant));
    request->in.acquire.holder.pid = (uint32_t)number;
    hf_service_submit(client->service, request, story->now, story_wall);
    client->waiting = true;
    client->answered = false;
    story_expected(story, want);
    if (strcmp(want, "waiting") == 0) {
        story_run_services(story);
        if (client->answered)
            story_wrong(story, want, "an answer");
        return;
    }
    story_run_services(story);
    for (i = 0; i < 6000 && !client->answered; i++)
        story_pass(story, 10);
    if (client->answered)
        acquired(story, client);
    else
        story_wrong(story, want, "silence");
}

static void do_hears(struct story *story, struct client *client)
{
    story_run_services(story);
    if (client->answered)
        acquired(story, client);
    else
        compare(story, "silence");
}

static void do_renew(struct story *story, struct client *client)
{
    struct hf_request request;
    char text[LINE_MAX_];

    story_start_request(client, &request, HF_REQUEST_RENEW);
    request.in.renew.holds = &client->hold;
    request.in.renew.hold_count = client->hold.token ? 1 : 0;
    if (!story_ask(story, client, &request)) {
        compare(story, "silence");
        return;
    }
    if (request.answer == HF_ANSWER_DONE && request.in.renew.hold_count)
        compare(story, client->hold.is_held ? "stands" : "gone");
    else
        compare(story, plain_answer(&request, text));
    hf_request_clear(&request);
}

static void do_release(struct story *story, struct client *client)
{
    struct hf_request request;
    struct hf_hold_ref hold = client->hold;
    char text[LINE_MAX_];
    int name;

    story_start_request(client, &request, HF_REQUEST_RELEASE);
    if (sscanf(story_word(story, 2), "T%d", &name) == 1)
        hold.token = story->tokens[name];
    hf_request_set_hold(&request, &hold);
    request.in.hold.result = result_of(story);
    request.in.hold.last = story_has(story, "last");
    if (!story_ask(story, client, &request)) {
        compare(story, "silence");
        return;
    }
    if (request.in.hold.last)
        client->session.revision = 0;
    compare(story, plain_answer(&request, text));
    hf_request_clear(&request);
}

static void do_force(struct story *story, struct client *client,
                     enum hf_request_kind kind)
{
    const struct client *other = story_client_of(story, story_word(story, 2));
    struct hf_request request;
    char text[LINE_MAX_];

    story_start_request(client, &request, kind);
    request.caller.person = client->identity;
    request.caller.names = "unix:0";
    memcpy(request.key,
           kind == HF_REQUEST_FORCE ? other->hold.key : other->asked.hold.key,
           HF_KEY_SIZE);
    request.in.force =
        (struct hf_force_in){.token = other->hold.token, .reason = "stuck"};
    if (story_has(story, "by-session"))
        memcpy(request.in.force.session, other->session.id, HF_SESSION_ID_SIZE);
    memcpy(request.in.force.id, other->asked.approval.id, HF_FORCE_ID_SIZE);
    snprintf(request.in.force.digits, HF_FORCE_DIGITS_SIZE, "%06u",
             (unsigned)(other->asked.hold.token % 1000000));
    if (!story_ask(story, client, &request)) {
        compare(story, "silence");
        return;
    }
    if (kind == HF_REQUEST_FORCE && request.out.forces.count)
        client->asked = request.out.forces.items[0];
    compare(story, plain_answer(&request, text));
    hf_request_clear(&request);
}

static void do_plain(struct story *story, struct client *client,
                     enum hf_request_kind kind)
{
    struct hf_request request;
    char text[LINE_MAX_];

    story_start_request(client, &request, kind);
    if (kind == HF_REQUEST_JOB)
        request.in.process.phase =
            story_has(story, "gone") ? HF_PHASE_GONE : HF_PHASE_STARTED;
    if (!story_ask(story, client, &request)) {
        compare(story, "silence");
        return;
    }
    compare(story, plain_answer(&request, text));
    hf_request_clear(&request);
}

static void do_advance(struct story *story, struct client *client)
{
    struct hf_request request;
    char text[LINE_MAX_];

    story_start_request(client, &request, HF_REQUEST_EPOCH_SHOW);
    if (!story_ask(story, client, &request)) {
        compare(story, "silence");
        return;
    }
    request.in.advance.revision = request.out.epoch.revision;
    hf_request_clear(&request);
    request.kind = HF_REQUEST_EPOCH_ADVANCE;
    request.in.advance.now = story_has(story, "now");
    if (!story_ask(story, client, &request)) {
        compare(story, "silence");
        return;
    }
    if (request.answer == HF_ANSWER_DONE) {
        snprintf(text, sizeof(text), "epoch %u",
                 (unsigned)request.out.epoch.epoch);
        compare(story, text);
    } else {
        compare(story, plain_answer(&request, text));
    }
    hf_request_clear(&request);
}

static void do_watches(struct story *story, struct client *client)
{
    struct hf_request request;

    story_start_request(client, &request, HF_REQUEST_EPOCH_SHOW);
    if (client->watching)
        hf_service_cancel(client->service, &client->watch, story->now,
                          story_wall);
    if (!story_ask(story, client, &request) || request.answer != HF_ANSWER_DONE)
        story_wrong(story, "EPOCH_SHOW", "no answer");
    story_start_request(client, &client->watch, HF_REQUEST_WATCH);
    client->watch.in.watch.after = request.out.epoch.store_revision;
    hf_request_clear(&request);
    client->watch.exact_key = story->count > 2;
    if (client->watch.exact_key)
        snprintf(client->watch.key, sizeof(client->watch.key), "t/n/%s",
                 story_word(story, 2));
    client->watching = true;
    client->events[0] = '\0';
    hf_service_submit(client->service, &client->watch, story->now, story_wall);
}

static void do_sees(struct story *story, struct client *client)
{
    char want[LINE_MAX_] = "";
    size_t i;

    story_run_services(story);
    for (i = 2; i < story->count; i++)
        snprintf(want + strlen(want), sizeof(want) - strlen(want), "%s%s",
                 want[0] ? " " : "", story->words[i]);
    if (strcmp(want, client->events[0] ? client->events : "nothing") != 0)
        story_wrong(story, want, client->events);
    client->events[0] = '\0';
}

static void do_freeze(struct story *story, struct client *client,
                      enum hf_request_kind kind)
{
    struct hf_request request;
    char text[LINE_MAX_];

    story_start_request(client, &request, kind);
    memcpy(request.key, "t/n/", sizeof("t/n/"));
    request.caller.sees_all = true;
    request.in.freeze = (struct hf_freeze_in){
        .until_wall_ms = story_wall.ns / 1000000 + 60000, .why = "repair"};
    compare(story, story_ask(story, client, &request)
                       ? plain_answer(&request, text)
                       : "silence");
    hf_request_clear(&request);
}

static void do_steal(struct story *story, struct client *client)
{
    const struct client *from = story_client_of(story, story_word(story, 2));

    if (!story_has(story, "steals-hold"))
        client->session = from->session;
    client->hold = from->hold;
    memcpy(client->grant, from->hold.grant, sizeof(client->grant));
}

static void do_act_as(struct story *story, struct client *client)
{
    const struct client *from = story_client_of(story, story_word(story, 2));

    memcpy(client->identity, from->identity, sizeof(client->identity));
    memcpy(client->grant, from->grant, sizeof(client->grant));
}

/*
 * Replace the client's service with a new one, as if its arbiter had been
 * killed and restarted. The client keeps its session and its hold.
 */
static void do_forget(struct story *story, struct client *client)
{
    struct client kept = *client;

    story_close_client(story, client);
    (void)story_client_of(story, kept.identity);
    client->session = kept.session;
    client->hold = kept.hold;
    memcpy(client->grant, kept.grant, sizeof(kept.grant));
}

void story_do_client(struct story *story, struct client *client, int number)
{
    const char *verb = story_word(story, 1);

    if (strcmp(verb, "open") == 0) {
        do_open(story, client);
    } else if (strcmp(verb, "acquire") == 0) {
        do_acquire(story, client, number);
    } else if (strcmp(verb, "hears") == 0) {
        do_hears(story, client);
    } else if (strcmp(verb, "renew") == 0) {
        do_renew(story, client);
    } else if (strcmp(verb, "release") == 0) {
        do_release(story, client);
    } else if (strncmp(verb, "steals", 6) == 0) {
        do_steal(story, client);
    } else if (strcmp(verb, "acts-as") == 0) {
        do_act_as(story, client);
    } else if (strcmp(verb, "forgets") == 0) {
        do_forget(story, client);
    } else if (strcmp(verb, "invents-session") == 0) {
        client->session.id[HF_SESSION_ID_SIZE - 2] ^= 1;
    } else if (strcmp(verb, "leaves") == 0) {
        hf_service_cancel(client->service, &client->acquire, story->now,
                          story_wall);
        client->waiting = false;
        story_run_services(story);
    } else if (strcmp(verb, "on-machine") == 0) {
        client->machine = (uint8_t)strtol(story_word(story, 2), NULL, 10);
    } else if (strcmp(verb, "forces") == 0) {
        do_force(story, client, HF_REQUEST_FORCE);
    } else if (strcmp(verb, "approves") == 0) {
        do_force(story, client, HF_REQUEST_APPROVE);
    } else if (strcmp(verb, "freezes") == 0) {
        do_freeze(story, client, HF_REQUEST_FREEZE);
    } else if (strcmp(verb, "thaws") == 0) {
        do_freeze(story, client, HF_REQUEST_THAW);
    } else if (strcmp(verb, "close") == 0) {
        do_plain(story, client, HF_REQUEST_SESSION_CLOSE);
    } else if (strcmp(verb, "job") == 0) {
        do_plain(story, client, HF_REQUEST_JOB);
    } else if (strcmp(verb, "dies") == 0) {
        hf_sim_kill(client->store, !story_has(story, "alone"));
        story_close_client(story, client);
    } else if (strcmp(verb, "watches") == 0) {
        do_watches(story, client);
    } else if (strcmp(verb, "sees") == 0) {
        do_sees(story, client);
    } else if (strcmp(verb, "advance") == 0) {
        do_advance(story, client);
    } else {
        story_wrong(story, "a verb", verb);
    }
}
