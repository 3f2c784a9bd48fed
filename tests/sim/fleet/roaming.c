/* SPDX-License-Identifier: Apache-2.0 */
/* Clients that change their arbiter while they wait; see roaming.h. */
#include "tests/sim/fleet/roaming.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/verdict.h"

#define KEY "shop/roaming/key"
/* A long poll lasts a sixth of the TTL, which must exceed NOTICE_MAX. */
#define TTL (30 * SECOND)
#define WAIT (30 * SECOND)
#define JOB_MAX (4 * SECOND)
#define ANSWER_MAX (8 * SECOND)
/* How long an arbiter may take to notice the hold of another copy. */
#define NOTICE_MAX (3 * SECOND)
/* How long after the start of a request the simulator looks for that hold. */
#define LOOK_AFTER (1500 * MS)

enum { CLIENTS = 2 };

struct client {
    struct event look; /* Sets `own_hold`. Must be the first member. */
    int64_t own_hold;  /* What find_own_hold returned during this request. */
    char name[16];
    struct hf_sim_random random;
    struct hf_http_client *http;
    char grant[2 * HF_GRANT_ID_SIZE + 1];
    /* Before this time no copy of the request gives up, and no session of it
     * expires. */
    int64_t waits_until;
    /* The session that must be abandoned before it is closed, or "". */
    char spare[HF_KEY_SIZE];
};

static struct host host;
static struct client clients[CLIENTS];
static int64_t ends_at;

/*
 * Return the revision of the hold that a copy of the client's request has got,
 * or 0. The grant id of a hold differs from the one that was sent, so the
 * client sends that id as its note too.
 */
static int64_t find_own_hold(const struct client *client)
{
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        const struct etcd_data *data = fleet.clusters[i].data;
        const Hf__KeyValue *hold =
            etcd_data_get(data, RECORD_HOLD KEY, etcd_data_revision(data));

        if (hold && memmem(hold->value.data, hold->value.len, client->grant,
                           strlen(client->grant)))
            return hold->mod_revision;
    }
    return 0;
}

static void look(struct event *event)
{
    struct client *client = (struct client *)event;

    client->own_hold = find_own_hold(client);
}

static void check_waiting(const struct client *client, int64_t sent_at)
{
    if (world.now > sent_at + LOOK_AFTER + NOTICE_MAX &&
        paths_fault_free_since() <= sent_at && client->own_hold &&
        client->own_hold == find_own_hold(client))
        verdict_fail("self", "%s keeps waiting for its own hold of " KEY,
                     client->name);
}

void roaming_note_spare(const Hf__KeyValue *row, const char *session)
{
    for (struct client *each = clients; each < clients + CLIENTS; each++) {
        if (each->grant[0] && memmem(row->value.data, row->value.len,
                                     each->grant, strlen(each->grant)))
            snprintf(each->spare, sizeof(each->spare), "%s", session);
    }
}

static const Hf__KeyValue *record_of(const struct etcd_data *data,
                                     const char *prefix, const char *session,
                                     int64_t revision)
{
    char path[2 * HF_KEY_SIZE];

    snprintf(path, sizeof(path), "%s%s", prefix, session);
    return etcd_data_get(data, path, revision);
}

static void check_spare(const struct etcd_data *data, const char *spare)
{
    int64_t now = etcd_data_revision(data);
    const Hf__KeyValue *epoch = etcd_data_get(data, RECORD_EPOCH, now);
    const Hf__KeyValue *session =
        record_of(data, RECORD_SESSION, spare, now - 1);

    /* An act of an operator may end a session, and rewrites the epoch record.
     */
    if (!session || !epoch || epoch->mod_revision > session->create_revision)
        return;
    if (!record_of(data, RECORD_SESSION, spare, now) &&
        !record_of(data, RECORD_ABANDONED, spare, now - 1))
        verdict_fail(
            "spare",
            "a session that has waited is closed without being abandoned: %s",
            spare);
}

void roaming_check_commit(const struct etcd_data *data)
{
    for (struct client *each = clients; each < clients + CLIENTS; each++) {
        if (each->spare[0] && world.now < each->waits_until)
            check_spare(data, each->spare);
    }
}

/*
 * Send one request to a random arbiter, and return the HTTP status, or 0 if no
 * answer came. After a 201, *token is the token of the grant.
 */
static int ask(struct client *client, const struct hf_http_request *request,
               uint64_t *token)
{
    size_t address = fleet_any_server(&client->random)->index;
    struct hf_http_call call;

    http_client_ask(client->http, address, request, ANSWER_MAX, &call);
    world_log(DETAIL_STORY, client->name, "%s %s, to arbiter%zu: %d",
              request->method, request->target, address + 1, call.status);
    if (call.status == 201) {
        json_t *answer =
            json_loadb(call.answer.data, call.answer.size, 0, NULL);
        const char *text = json_string_value(json_object_get(answer, "token"));

        hf_assert(text);
        *token = strtoull(text, NULL, 10);
        json_decref(answer);
    }
    hf_buf_clear(&call.answer);
    return task_is_killed() ? 0 : call.status;
}

/* Wait for the key. Returns false if the client has not got it. */
static bool acquire(struct client *client, uint64_t *token)
{
    int64_t until = world.now + WAIT;
    char body[200];
    const struct hf_http_request request = {
        .method = "POST", .target = "/v1/locks/" KEY, .body = body};

    snprintf(client->grant, sizeof(client->grant), "%032" PRIx64,
             hf_sim_random_next(&client->random));
    client->waits_until = until - SECOND;
    client->spare[0] = '\0';
    while (world.now < until && !task_is_killed()) {
        int64_t sent_at = world.now;
        int status;

        snprintf(body, sizeof(body),
                 "{\"grant\":\"%s\",\"note\":\"%s\",\"ttl_ms\":%d,"
                 "\"wait_ms\":%d}",
                 client->grant, client->grant, (int)(TTL / MS),
                 (int)((until - sent_at) / MS));
        event_set(&client->look, sent_at + LOOK_AFTER);
        status = ask(client, &request, token);
        event_set(&client->look, NEVER);
        if (status == 202)
            check_waiting(client, sent_at);
        else if (status == 0 || status == 503)
            task_sleep(SECOND / 2);
        else
            return status == 201;
    }
    return false;
}

static void run_job(struct client *client)
{
    /* The session may be that of the first attempt. */
    struct promise promise = {.client = client,
                              .key = KEY,
                              .sent_at = world.now,
                              .until = world.now + TTL * 99 / 100};
    char target[100];
    const struct hf_http_request release = {.method = "DELETE",
                                            .target = target};

    if (!acquire(client, &promise.token))
        return;
    promise_made(&promise);
    task_sleep(between(&client->random, 0, JOB_MAX));
    promise_waived(client, promise.token);
    snprintf(target, sizeof(target), "/v1/locks/" KEY "?token=%" PRIu64,
             promise.token);
    hf_assert(ask(client, &release, &promise.token) != 400);
}

static void run_client(void *argument)
{
    struct client *client = argument;

    while (world.now < ends_at && !task_is_killed()) {
        client->http = http_client_new(&host);
        run_job(client);
        client->http->ops->close(client->http);
        task_sleep(between(&client->random, 0, SECOND));
    }
}

void roaming_clients(struct fault *fault)
{
    host.machine = machine_new("roaming");
    ends_at = world.now + fault->duration;
    for (size_t i = 0; i < CLIENTS; i++) {
        snprintf(clients[i].name, sizeof(clients[i].name), "roaming%zu", i + 1);
        clients[i].look.run = look;
        clients[i].random.state = hf_sim_random_next(&fault->random);
        (void)task_start(host.machine, run_client, &clients[i]);
    }
}
