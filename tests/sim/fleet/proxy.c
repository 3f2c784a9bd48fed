/* SPDX-License-Identifier: Apache-2.0 */
/* The proxy that duplicates requests; see proxy.h. */
#include "tests/sim/fleet/proxy.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/fleet/paths.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/workload.h"

#define ANSWER_LIMIT (15 * SECOND)
/* How long it may take until all arbiters know that a job has ended. */
#define RESULT_DELAY_MAX (3 * SECOND)

struct copy {
    TAILQ_ENTRY(copy) entry;
    /*
     * Compare this pointer, but never dereference it: the run may already have
     * been freed.
     */
    const struct run *run;
    const struct host *host;
    struct line *line;
    int64_t asked_at;
    /* When the run reported its result, or NEVER if it has not done so. */
    int64_t finished_at;
    struct packet *request;
    struct hf_sim_random random;
};

static TAILQ_HEAD(, copy) copies = TAILQ_HEAD_INITIALIZER(copies);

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

/*
 * Return whether the arbiters are sure to recognize this duplicate as stale.
 * Arbiters remember the jobs that they have seen end, and so recognize a
 * duplicate of such a job's request. They are sure to have seen the end if the
 * job's result was reported more than RESULT_DELAY_MAX ago, and there has been
 * no fault since the run requested its key.
 */
static bool is_known_to_be_late(const struct copy *copy)
{
    return copy->finished_at < world.now - RESULT_DELAY_MAX &&
           paths_fault_free_since() <= copy->asked_at;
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
    world_log(DETAIL_STORY, "proxy", "repeats a request of %s to %s: %.*s",
              copy->host->machine->name, server->machine->name,
              (int)strcspn(copy->request->data, "?\r"), copy->request->data);
    if (strncmp(copy->request->data, "POST", strlen("POST")) == 0)
        checker_stray_request(copy->line, !is_known_to_be_late(copy));
    socket = socket_connect(copy->host->machine, server->machine, wake_owner,
                            task_current());
    socket_send(socket, copy->request);
    await_answer(socket);
    socket_close(socket);
    TAILQ_REMOVE(&copies, copy, entry);
    free(copy);
}

/*
 * Return whether the arbiters could recognize a copy of this request as a
 * duplicate; the proxy copies only such requests. The only requests that they
 * cannot recognize are POSTs without a grant id, the id that a client chooses
 * for its attempt to acquire a key. A copy of such a POST looks like a new
 * request.
 */
static bool can_be_recognized(const struct hf_buf *request)
{
    return strncmp(request->data, "POST", strlen("POST")) != 0 ||
           strstr(request->data, "\"grant\"");
}

void proxy_observe(const struct hf_buf *request)
{
    struct run *run = fleet.replays ? workload_current() : NULL;
    struct copy *copy;

    if (!run || !can_be_recognized(request) || !one_in(&run->random, 4))
        return;
    copy = world_alloc(sizeof(*copy));
    *copy = (struct copy){
        .run = run,
        .host = run->host,
        .line = run->line,
        .asked_at = run->asked_at,
        .finished_at = NEVER,
        .request = packet_new(PACKET_DATA, 0, request->data, request->size),
        .random = {hf_sim_random_next(&run->random)}};
    TAILQ_INSERT_TAIL(&copies, copy, entry);
    (void)task_start(fleet.stranger.machine, repeat, copy);
}

void proxy_note_finished(const struct run *run)
{
    struct copy *copy;

    TAILQ_FOREACH(copy, &copies, entry)
    {
        if (copy->run == run && copy->asked_at == run->asked_at)
            copy->finished_at = world.now;
    }
}
