/* SPDX-License-Identifier: Apache-2.0 */
/* Many new clients at slow arbiters; see crowd.h. */
#include "tests/sim/fleet/crowd.h"

#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/verdict.h"

#define HANDSHAKE (200 * MS)

/*
 * The clients for each arbiter. Those of the burst are 7 s of work. The later
 * ones arrive during 32 s, and need a quarter of the arbiter's time.
 */
enum { BURST_CLIENTS = 35, LATER_CLIENTS = 40 };
#define LATER_INTERVAL (4 * HANDSHAKE)

static struct machine *machine;
static size_t started, answered;

static void run_client(void *argument)
{
    const struct server *first = argument;
    const struct host host = {.machine = machine, .first_server = first->index};
    struct hf_transport *transport =
        transport_new(machine, http_client_new(&host));
    struct hf_request request = {.kind = HF_REQUEST_DESCRIBE,
                                 .class_name = "batch"};

    if (!transport_call(machine, transport, &request) && !task_is_killed())
        verdict_fail(
            "collapse",
            "a new client fails after %zu answers on %zu connections: %s",
            answered, machine->connections_opened, request.error.text);
    answered++;
    hf_request_clear(&request);
    transport->ops->close(transport);
}

/* Start `count` clients for each arbiter, with this pause between them. */
static void start_clients(int count, int64_t pause)
{
    for (int round = 0; round < count && !task_is_killed(); round++) {
        for (size_t i = 0; i < fleet.plan.server_count; i++)
            (void)task_start(machine, run_client, &fleet.servers[i]);
        started += fleet.plan.server_count;
        task_sleep(pause);
    }
}

void crowd_connect(struct fault *fault)
{
    size_t most_each = fleet.plan.server_count > 1 ? 2 : 3;

    (void)fault;
    machine = machine_new("crowd");
    world_log(DETAIL_STORY, "FAULT",
              "handshakes are slow, and a crowd connects");
    paths_begin_allowance(MAY_REFUSE);
    for (size_t i = 0; i < fleet.plan.server_count; i++)
        network_link(machine, fleet.servers[i].machine)->handshake_time =
            HANDSHAKE;

    start_clients(BURST_CLIENTS, MS);
    start_clients(LATER_CLIENTS, LATER_INTERVAL);
    while (answered < started && !task_is_killed())
        task_sleep(SECOND);
    if (task_is_killed())
        return;

    paths_end_allowance(MAY_REFUSE);
    world_log(DETAIL_STORY, "FAULT",
              "the crowd of %zu has opened %zu connections", started,
              machine->connections_opened);
    if (machine->connections_opened > most_each * started)
        verdict_fail("connections",
                     "%zu new clients have opened %zu connections", started,
                     machine->connections_opened);
}
