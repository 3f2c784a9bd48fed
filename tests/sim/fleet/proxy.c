/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/proxy.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/fleet/judge.h"
#include "tests/sim/fleet/task.h"

#define ANSWER_LIMIT (15 * SECOND)

struct copy {
    struct machine *client;
    struct packet *request;
    struct hf_sim_random random;
};

static void wake_owner(struct socket *socket)
{
    task_wake(socket->owner);
}

static void await_answer(struct socket *socket)
{
    int64_t until = world.now + ANSWER_LIMIT;
    bool is_over = false;

    while (!is_over && world.now < until && !task_is_killed()) {
        struct packet *packet = socket_receive(socket);

        if (!packet)
            task_wait(until);
        is_over = packet && packet->kind != PACKET_ACCEPTED;
        free(packet);
    }
}

static void repeat(void *argument)
{
    static const int64_t longest[] = {10 * MS, SECOND, 10 * SECOND,
                                      60 * SECOND};
    struct copy *copy = argument;
    int64_t delay = PICK(&copy->random, longest);
    const struct server *server = fleet_any_server(&copy->random);
    struct socket *socket;

    task_sleep(between(&copy->random, 0, delay));
    tell(DETAIL_STORY, "proxy", "repeats a request of %s to %s: %.*s",
         copy->client->name, server->machine->name,
         (int)strcspn(copy->request->data, "?\r"), copy->request->data);
    /* The client knows of no copy, so it has not barred any. */
    if (strncmp(copy->request->data, "POST", strlen("POST")) == 0)
        judge_stray_request();
    socket = socket_connect(copy->client, server->machine, wake_owner,
                            task_current());
    socket_send(socket, copy->request);
    await_answer(socket);
    socket_close(socket);
    free(copy);
}

static bool is_host(const struct machine *machine)
{
    for (size_t i = 0; i < fleet.plan.host_count; i++) {
        if (fleet.hosts[i].machine == machine)
            return true;
    }
    return false;
}

/* Without a grant id, nobody could tell the copy of an ACQUIRE from a new
 * request. */
static bool can_be_recognized(const struct hf_buf *request)
{
    return strncmp(request->data, "POST", strlen("POST")) != 0 ||
           strstr(request->data, "\"grant\"");
}

void proxy_see(struct machine *client, const struct hf_buf *request)
{
    struct copy *copy;

    if (!fleet.replays || !is_host(client) || !can_be_recognized(request) ||
        !one_in(&client->random, 4))
        return;
    copy = world_alloc(sizeof(*copy));
    copy->client = client;
    copy->request = packet_new(PACKET_DATA, 0, request->data, request->size);
    copy->random.state = hf_sim_random_next(&client->random);
    (void)task_start(fleet.stranger.machine, repeat, copy);
}
