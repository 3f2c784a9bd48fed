/* SPDX-License-Identifier: Apache-2.0 */
/* Clients that provoke races; see erratic.h. */
#include "tests/sim/fleet/erratic.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "api/token.h"
#include "tests/sim/fleet/aim.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/task.h"

#define TTL (10 * SECOND)
/*
 * The first RIVALS clients compete for a few keys, which tests grants and
 * releases. The others nearly always find their keys free, so they spend their
 * time on renewals.
 */
enum { CLIENTS = 10, RIVALS = 4, RIVAL_KEYS = 2, OTHER_KEYS = 1000 };
enum { HOLDS_MAX = 3, ATTEMPTS_MAX = 4, TARGET_SIZE = 512 };

struct hold {
    char key[32];
    char grant[2 * HF_GRANT_ID_SIZE + 1];
    uint64_t token;
    bool is_shared;
};

struct session {
    char id[HF_SESSION_ID_SIZE]; /* Empty until the first grant. */
    /* When the request was sent that has opened or last renewed the session. */
    int64_t sent_at;
    bool is_unsure;
    /* An acquisition got no final answer, so it may still be under way. */
    bool may_be_acquiring;
    struct hold holds[HOLDS_MAX];
    size_t hold_count;
};

struct client {
    char name[16];
    bool is_rival;
    struct hf_sim_random random;
    struct hf_http_client *http;
    size_t address;
    size_t former_address;
    struct session session;
    char last_release[TARGET_SIZE];
};

static struct host host;
static struct host intruder;
static struct client clients[CLIENTS];
static int64_t ends_at;

/* ---- requests ---- */

/* Stay with the arbiter, return to the previous one, or pick any. */
static void choose_arbiter(struct client *client)
{
    size_t next = client->former_address;

    if (one_in(&client->random, 3))
        return;
    if (one_in(&client->random, 2))
        next = fleet_any_server(&client->random)->index;
    client->former_address = client->address;
    client->address = next;
}

/*
 * Send one request, and return the HTTP status, or 0 if no answer came. `body`
 * may be NULL. Unless `answer` is NULL, *answer is freed and replaced.
 */
static int ask(struct client *client, const char *method, const char *target,
               const json_t *body, json_t **answer)
{
    static const int64_t limits[] = {300 * MS, SECOND, 8 * SECOND};
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    const struct hf_http_request request = {
        .method = method, .target = target, .body = text};
    int64_t sent_at = world.now;
    struct hf_http_call call;

    choose_arbiter(client);
    http_client_ask(client->http, client->address, &request,
                    PICK(&client->random, limits), &call);
    world_log(DETAIL_STORY, client->name, "%s %.*s, to arbiter%zu at %.3f: %d",
              method, (int)strcspn(target, "?"), target, client->address + 1,
              seconds(sent_at), call.status);
    if (answer) {
        json_decref(*answer);
        *answer = json_loadb(call.answer.data, call.answer.size, 0, NULL);
    }
    hf_buf_clear(&call.answer);
    free(text);
    return task_is_killed() ? 0 : call.status;
}

static const char *text_in(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    hf_assert(text);
    return text;
}

static const char *mode_of(const struct hold *hold)
{
    return hold->is_shared ? "shared" : "exclusive";
}

static void rely_on(const struct client *client, const struct hold *hold)
{
    struct promise promise = {.client = client,
                              .token = hold->token,
                              .is_shared = hold->is_shared,
                              .sent_at = client->session.sent_at,
                              .until = client->session.sent_at + TTL};

    snprintf(promise.key, sizeof(promise.key), "%s", hold->key);
    promise_made(&promise);
}

static void take_grant(struct client *client, struct hold hold,
                       const json_t *answer)
{
    struct session *session = &client->session;

    snprintf(session->id, sizeof(session->id), "%s",
             text_in(answer, "session"));
    session->is_unsure |= json_is_true(json_object_get(answer, "unsure"));
    snprintf(hold.grant, sizeof(hold.grant), "%s", text_in(answer, "grant"));
    hold.token = strtoull(text_in(answer, "token"), NULL, 10);
    session->holds[session->hold_count++] = hold;
    world_log(DETAIL_STORY, client->name,
              "has %s, %s, with token %" PRIu32 ":%" PRIu64, hold.key,
              mode_of(&hold), hf_token_epoch(hold.token),
              hf_token_revision(hold.token));
    rely_on(client, &hold);
}

static void withdraw(struct client *client, const struct hold *hold)
{
    char target[TARGET_SIZE];
    json_t *body =
        json_pack("{s:s, s:s}", "grant", hold->grant, "mode", mode_of(hold));

    snprintf(target, sizeof(target), "/v1/withdrawn/%s", hold->key);
    hf_assert(ask(client, "PUT", target, body, NULL) != 400);
    json_decref(body);
}

static void acquire(struct client *client)
{
    struct session *session = &client->session;
    struct hold hold = {.is_shared = one_in(&client->random, 2)};
    int wait_ms = one_in(&client->random, 2) ? 4000 : 0;
    char target[TARGET_SIZE];
    json_t *body, *answer = NULL;
    int status = 0;

    snprintf(hold.key, sizeof(hold.key), "shop/erratic/%d",
             (int)between(&client->random, 1,
                          client->is_rival ? RIVAL_KEYS : OTHER_KEYS));
    snprintf(hold.grant, sizeof(hold.grant), "%032" PRIx64,
             hf_sim_random_next(&client->random));
    snprintf(target, sizeof(target), "/v1/locks/%s", hold.key);
    body = json_pack("{s:s, s:s, s:i, s:i, s:s*}", "grant", hold.grant, "mode",
                     mode_of(&hold), "ttl_ms", (int)(TTL / MS), "wait_ms",
                     wait_ms, "session", session->id[0] ? session->id : NULL);
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        status = ask(client, "POST", target, body, &answer);
        if (status && status != 202 && status != 503)
            break;
        session->may_be_acquiring = true;
    }
    if (status == 201)
        take_grant(client, hold, answer);
    else if (session->may_be_acquiring && one_in(&client->random, 2))
        withdraw(client, &hold);
    json_decref(body);
    json_decref(answer);
}

static void renew(struct client *client)
{
    struct session *session = &client->session;
    json_t *holds = json_array();
    json_t *body = json_pack("{s:o}", "holds", holds);
    json_t *answer = NULL;
    int64_t sent_at = world.now;
    char target[TARGET_SIZE];
    int status;

    for (size_t i = 0; i < session->hold_count; i++) {
        const struct hold *hold = &session->holds[i];

        (void)json_array_append_new(
            holds, json_pack("{s:s, s:o, s:s, s:s}", "key", hold->key, "token",
                             json_sprintf("%" PRIu64, hold->token), "grant",
                             hold->grant, "mode", mode_of(hold)));
    }
    snprintf(target, sizeof(target), "/v1/sessions/%s", session->id);
    status = ask(client, "PUT", target, body, &answer);
    hf_assert(status != 400);
    if (status == 200)
        session->sent_at = sent_at;
    if (status == 410)
        session->hold_count = 0;
    for (size_t i = 0; status == 200 && i < session->hold_count; i++) {
        const json_t *hold =
            json_array_get(json_object_get(answer, "holds"), i);

        if (json_is_true(json_object_get(hold, "stands")))
            rely_on(client, &session->holds[i]);
    }
    json_decref(body);
    json_decref(answer);
}

static void repeat_release(struct client *client)
{
    if (client->last_release[0])
        hf_assert(ask(client, "DELETE", client->last_release, NULL, NULL) !=
                  400);
}

static void release(struct client *client)
{
    struct session *session = &client->session;
    struct hold hold = session->holds[--session->hold_count];
    bool is_last = !session->hold_count && !session->may_be_acquiring;
    int64_t sent_at = world.now;
    int status;

    snprintf(client->last_release, sizeof(client->last_release),
             "/v1/locks/%s?token=%" PRIu64 "&grant=%s&mode=%s&session=%s%s%s",
             hold.key, hold.token, hold.grant, mode_of(&hold), session->id,
             session->is_unsure ? "&unsure=true" : "",
             is_last ? "&last=true" : "");
    promise_waived(client, hold.token);
    status = ask(client, "DELETE", client->last_release, NULL, NULL);
    hf_assert(status != 400);
    if (status == 204 && !hold.is_shared)
        promise_released(hold.key, hold.token, sent_at);
    /* The next holder may have the key by the time that the first copy commits.
     */
    if (status != 204)
        repeat_release(client);
}

/* The arbiter must not confirm a hold under a token that it never had. */
static void renew_with_wrong_token(struct client *client)
{
    client->session.holds[0].token--;
    renew(client);
    client->session.holds[0].token++;
}

/* Another identity tries to release a hold, whose promise stays in force. */
static void release_as_intruder(struct client *client)
{
    const struct hold *hold = &client->session.holds[0];
    struct hf_http_client *own = client->http;
    char target[TARGET_SIZE];

    snprintf(target, sizeof(target),
             "/v1/locks/%s?token=%" PRIu64 "&grant=%s&mode=%s", hold->key,
             hold->token, hold->grant, mode_of(hold));
    client->http = http_client_new(&intruder);
    (void)ask(client, "DELETE", target, NULL, NULL);
    client->http->ops->close(client->http);
    client->http = own;
}

/* ---- behaviour ---- */

static void pause_briefly(struct client *client)
{
    static const int64_t longest[] = {10 * MS, 500 * MS, 2 * SECOND};
    int64_t most = PICK(&client->random, longest);

    task_sleep(between(&client->random, 0, most));
}

/* Renew when an arbiter has just sent etcd the end of the lease. */
static void renew_at_expiry(struct client *client)
{
    task_sleep(MAX(0, client->session.sent_at + TTL - world.now));
    (void)aim_await_step(STEP_EXPIRY, world.now + 5 * SECOND);
    if (one_in(&client->random, 2))
        pause_briefly(client);
    renew(client);
}

/* Use a session until it has no hold left, or abandon it at some point. */
static void run_session(struct client *client)
{
    struct session *session = &client->session;

    *session = (struct session){.sent_at = world.now};
    acquire(client);
    while (session->hold_count &&
           !one_in(&client->random, client->is_rival ? 20 : 4) &&
           !task_is_killed()) {
        pause_briefly(client);
        if (!client->is_rival && one_in(&client->random, 12))
            renew_at_expiry(client);
        else if (one_in(&client->random, client->is_rival ? 2 : 12))
            release(client);
        else if (one_in(&client->random, 50))
            release_as_intruder(client);
        else if (one_in(&client->random, 50))
            renew_with_wrong_token(client);
        else if (one_in(&client->random, 10))
            repeat_release(client);
        else if (one_in(&client->random, 8) && session->hold_count < HOLDS_MAX)
            acquire(client);
        else
            renew(client);
    }
}

static void run_client(void *argument)
{
    struct client *client = argument;

    client->http = http_client_new(&host);
    while (world.now < ends_at && !task_is_killed()) {
        run_session(client);
        pause_briefly(client);
    }
    client->http->ops->close(client->http);
}

void erratic_clients(struct fault *fault)
{
    host.machine = machine_new("erratic");
    intruder.machine = machine_new("intruder");
    ends_at = world.now + fault->duration;
    for (size_t i = 0; i < CLIENTS; i++) {
        snprintf(clients[i].name, sizeof(clients[i].name), "erratic%zu", i + 1);
        clients[i].is_rival = i < RIVALS;
        clients[i].random.state = hf_sim_random_next(&fault->random);
        (void)task_start(host.machine, run_client, &clients[i]);
    }
}
