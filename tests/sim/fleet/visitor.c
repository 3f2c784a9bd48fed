/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Visitors: simulated clients that run no jobs, but query the arbiters or flood
 * them with requests; see visitor.h.
 */
#include "tests/sim/fleet/visitor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/fleet/checker.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/task.h"

#define ANSWER_LIMIT (5 * SECOND)
enum { FLOOD_CONNECTIONS = 150, FLOOD_REQUESTS_EACH = 6 };

/*
 * The headers with which a visitor claims an identity. The arbiters trust the
 * machine "stranger" as a proxy, so it may forward the identities of others.
 */
static const struct hf_http_header identities[][2] = {
    {{"X-Forwarded-Client-Cert", "cert:reader"}},
    {{"X-Forwarded-Client-Cert", "cert:alice"}},
    {{"X-Forwarded-Client-Cert", "cert:guest"}},
    {{"X-Forwarded-Client-Cert", "nonsense"}},
    {{"Authorization", "oidc:carol"}},
    {{"Authorization", "nonsense"}},
    {{NULL}},
};

static size_t any_address(struct hf_sim_random *random,
                          const struct hf_http_client *client)
{
    return (size_t)between(random, 0, (int64_t)client->endpoints.count - 1);
}

/* ---- questions ----------------------------------------------------------- */

/* Send a raw HTTP request, like a browser, a monitor or a careless script. */
static void send_raw_request(struct hf_sim_random *random,
                             struct hf_http_client *client)
{
    static const struct hf_http_request requests[] = {
        {.method = "GET", .target = "/"},
        {.method = "GET", .target = "/health"},
        {.method = "GET", .target = "/readyz"},
        {.method = "GET", .target = "/renewz"},
        {.method = "GET", .target = "/metrics"},
        {.method = "HEAD", .target = "/healthz"},
        {.method = "POST", .target = "/metrics"},
        {.method = "GET", .target = "/v1/openapi.json"},
        {.method = "GET", .target = "/login"},
        {.method = "GET", .target = "/v1/nothing"},
        {.method = "PATCH", .target = "/v1/locks/guest/a/b"},
        {.method = "GET", .target = "/v1/locks?cluster=z"},
        {.method = "GET", .target = "/v1/locks?limit=many"},
        {.method = "GET", .target = "/v1/classes/unknown"},
        {.method = "POST", .target = "/v1/locks/guest/a/b", .body = "{"},
        {.method = "POST",
         .target = "/v1/locks/guest/a/b",
         .body = "{\"ttl_ms\":10000}"},
        {.method = "POST",
         .target = "/v1/locks/guest/a/b",
         .body = "{\"wait_ms\":2000}"},
        {.method = "POST",
         .target = "/v1/locks/guest/a/b",
         .body = "{\"class\":\"unknown\"}"},
        {.method = "POST", .target = "/v1/sessions", .body = "{}"},
        {.method = "PUT",
         .target = "/v1/sessions/00000000000000010000000000000001"},
        {.method = "POST", .target = "/v1/epoch", .body = "{}"},
        {.method = "POST",
         .target = "/v1/locks/guest/a/b",
         .body = "{\"session\":\"00000000000000010000000000000001\"}"},

    };
    struct hf_http_call call;

    http_client_ask(client, any_address(random, client),
                    &PICK(random, requests), ANSWER_LIMIT, &call);
    hf_buf_clear(&call.answer);
    client->ops->close(client);
}

static void draw_question(struct hf_sim_random *random,
                          struct hf_request *request)
{
    static const enum hf_request_kind kinds[] = {
        HF_REQUEST_LIST,       HF_REQUEST_LIST,        HF_REQUEST_SHOW,
        HF_REQUEST_WATCH,      HF_REQUEST_TRAIL,       HF_REQUEST_TRAIL,
        HF_REQUEST_CLASS_LIST, HF_REQUEST_RISK,        HF_REQUEST_EXPECT,
        HF_REQUEST_JOB_LIST,   HF_REQUEST_FORGET,      HF_REQUEST_NOT_STARTED,
        HF_REQUEST_FORCE_LIST, HF_REQUEST_FREEZE_LIST, HF_REQUEST_QUOTA_LIST,
        HF_REQUEST_EPOCH_SHOW, HF_REQUEST_MAP_SHOW};

    *request = (struct hf_request){.kind = PICK(random, kinds)};
    if (hf_request_row(request)->route == HF_ROUTE_KEY)
        snprintf(request->key, sizeof(request->key), "%s/jobs/line%d",
                 request->kind == HF_REQUEST_SHOW ? "shop" : "guest",
                 (int)between(random, 0, LINES_MAX));
    if (hf_request_row(request)->names_class)
        snprintf(request->class_name, sizeof(request->class_name), "default");
    if (hf_request_row(request)->route == HF_ROUTE_PREFIX &&
        fleet.plan.cluster_count > 1 && !one_in(random, 4))
        snprintf(request->cluster, sizeof(request->cluster), "%s",
                 one_in(random, 2) ? "a" : "b");
    if (request->kind == HF_REQUEST_LIST)
        request->in.list =
            (struct hf_list_in){.limit = (uint32_t)between(random, 1, 8),
                                .ended = one_in(random, 4),
                                .refused_ms = one_in(random, 4) ? 60000 : 0};
    else if (request->kind == HF_REQUEST_WATCH)
        request->in.watch = (struct hf_watch_in){
            .after = (uint64_t)between(random, 1, 300), .until = 1};
    else if (request->kind == HF_REQUEST_TRAIL)
        request->in.trail =
            (struct hf_trail_in){.last = one_in(random, 2) ? 3 : 0,
                                 .epoch = one_in(random, 2),
                                 .revision = (uint64_t)between(random, 0, 300)};
    else if (request->kind == HF_REQUEST_EXPECT)
        request->in.acquire = (struct hf_acquire_in){
            .every_ms = 5000, .has_succeeded = one_in(random, 2)};
    else if (request->kind == HF_REQUEST_NOT_STARTED)
        request->in.acquire.status = 127;
}

/* Send a well-formed request through the transport, as lockctl does. */
static void send_api_request(struct hf_sim_random *random,
                             struct hf_http_client *client)
{
    struct hf_transport *transport =
        transport_new(fleet.stranger.machine, client);
    struct hf_request request;

    draw_question(random, &request);
    (void)transport_call(fleet.stranger.machine, transport, &request);
    hf_request_clear(&request);
    transport->ops->close(transport);
}

void visitor_query(struct fault *fault)
{
    struct hf_sim_random *random = &fault->random;

    world_log(DETAIL_STORY, "FAULT", "somebody asks questions");
    for (int count = 0; count < 20 && !task_is_killed(); count++) {
        struct hf_http_client *client;

        fleet.stranger.first_server = (size_t)between(random, 0, SERVERS_MAX);
        client = http_client_new(&fleet.stranger);
        http_client_set_headers(client, PICK(random, identities));
        if (one_in(random, 2))
            send_raw_request(random, client);
        else
            send_api_request(random, client);
        task_sleep(between(random, 0, fault->duration / 10));
    }
}

/* ---- floods -------------------------------------------------------------- */

struct flood {
    struct hf_sim_random random;
    size_t address;
    int identity_count;
    int running;
};

static void send_flood(void *argument)
{
    static const char *const bodies[] = {"{\"ttl_ms\":10000}",
                                         "{\"ttl_ms\":10000,\"wait_ms\":3000}"};
    struct flood *flood = argument;
    struct hf_http_client *client = http_client_new(&fleet.stranger);
    char identity[32];
    const struct hf_http_header headers[2] = {
        {"X-Forwarded-Client-Cert", identity}};

    snprintf(identity, sizeof(identity), "cert:wild%d",
             (int)between(&flood->random, 1, flood->identity_count));
    http_client_set_headers(client, headers);
    for (int count = 0; count < FLOOD_REQUESTS_EACH && !task_is_killed();
         count++) {
        char target[64];
        struct hf_http_request request = {.method = "GET",
                                          .target = "/v1/locks?prefix=wild/"};
        struct hf_http_call call;

        snprintf(target, sizeof(target), "/v1/locks/wild/keys/%d",
                 (int)between(&flood->random, 0, 99));
        if (!one_in(&flood->random, 8))
            request =
                (struct hf_http_request){.method = "POST",
                                         .target = target,
                                         .body = PICK(&flood->random, bodies)};
        http_client_ask(client, flood->address, &request, ANSWER_LIMIT, &call);
        hf_buf_clear(&call.answer);
    }
    client->ops->close(client);
    if (!--flood->running)
        free(flood);
}

/*
 * During a flood the arbiter may refuse new jobs, but must still renew leases.
 */
void visitor_flood(struct fault *fault)
{
    /*
     * Limit the number of simultaneous floods, because a dozen of them would
     * exceed a simulation's limit of processor time.
     */
    enum { FLOODS_MAX = 4 };
    struct flood *flood;

    if (fleet.floods == FLOODS_MAX)
        return;
    fleet.floods++;
    flood = world_alloc(sizeof(*flood));
    *flood =
        (struct flood){.random = fault->random, .running = FLOOD_CONNECTIONS};
    flood->address = (size_t)between(&flood->random, 0,
                                     (int64_t)fleet.plan.server_count - 1);
    network_link(fleet.stranger.machine, fleet.servers[flood->address].machine)
        ->has_own_queue = true;
    flood->identity_count = one_in(&flood->random, 2) ? 1 : 20;
    world_log(DETAIL_STORY, "FAULT",
              "%d clients with %d identities flood an arbiter",
              FLOOD_CONNECTIONS, flood->identity_count);
    paths_begin_allowance(MAY_REFUSE);
    for (int i = 0; i < FLOOD_CONNECTIONS; i++)
        (void)task_start(fleet.stranger.machine, send_flood, flood);
    task_sleep(FLOOD_REQUESTS_EACH * ANSWER_LIMIT);
    fleet.floods--;
    paths_end_allowance(MAY_REFUSE);
}
