/* SPDX-License-Identifier: Apache-2.0 */
/* Drives a core with very many clients; see load.h. */
#include "tests/lib/load.h"

#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

static const struct hf_class *const class_list[] = {&hf_class_batch};
static const struct hf_wall wall = {INT64_C(1000000000)};

static void open_core(struct load *load, bool in_arbiter)
{
    static const struct hf_sim_options world = {
        .seed = 1,
        .traits = {.cheap_conflict = true, .local = true, .keeps_epoch = true},
    };
    const struct hf_core_options options = {
        .in_arbiter = in_arbiter,
        .traits = {.cheap_conflict = true, .local = true, .keeps_epoch = true},
        .answer_limit = {INT64_C(5000000000)},
        .ops_max = SIZE_MAX,
    };

    *load = (struct load){.now = {1}, .wall = wall, .wake_at = HF_TIME_NEVER};
    load->world = hf_sim_world_new(&world);
    hf_sim_world_advance(load->world, load->now);
    load->store = hf_sim_open(load->world);
    load->classes = (struct hf_core_classes){.list = class_list, .count = 1};
    load->core = hf_core_new(&options, &load->classes);
    hf_assert(load->store && load->core);
}

void load_open(struct load *load)
{
    open_core(load, false);
}

void load_open_arbiter(struct load *load)
{
    open_core(load, true);
}

size_t load_weigh(struct load *load)
{
    size_t before;

    load->store->ops->close(load->store);
    before = mallinfo2().uordblks + mallinfo2().hblkhd;
    hf_core_free(load->core);
    load->core = NULL;
    return before - mallinfo2().uordblks - mallinfo2().hblkhd;
}

void load_close(struct load *load)
{
    if (load->core)
        (void)load_weigh(load);
    while (hf_sim_world_committed(load->world))
        continue;
    hf_sim_world_free(load->world);
}

static int64_t clock_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

static void step(struct load *load, struct hf_input *event)
{
    const struct hf_store_ops *ops = load->store->ops;
    struct hf_output output;
    int64_t start = clock_ns();
    size_t i;

    event->now = load->now;
    event->wall = load->wall;
    hf_assert(!hf_core_step(load->core, event, &output));
    load->counts.ns += clock_ns() - start;
    load->counts.steps++;
    load->counts.requests += output.send_count;
    load->answers += output.reply_count;
    load->wake_at = output.wake_at;
    for (i = 0; i < output.cancel_count; i++)
        ops->cancel(load->store, output.cancels[i]);
    for (i = 0; i < output.send_count; i++)
        ops->submit(load->store, output.sends[i], load->now);
    while (hf_sim_world_committed(load->world))
        continue;
}

/* Feed the core all store answers and timer events that are due now. */
static void settle(struct load *load)
{
    struct hf_input event = {.kind = HF_INPUT_ANSWER};

    for (;;) {
        event.answer = hf_store_next(load->store, load->now);
        if (event.answer)
            event.kind = HF_INPUT_ANSWER;
        else if (hf_time_reached(load->wake_at, load->now))
            event.kind = HF_INPUT_TIMER;
        else
            return;
        step(load, &event);
    }
}

void load_pass(struct load *load, struct hf_duration duration)
{
    struct hf_time end = hf_time_add(load->now, duration);

    while (load->now.ns < end.ns) {
        load->now = hf_time_min(load->wake_at, end);
        hf_sim_world_advance(load->world, load->now);
        settle(load);
    }
}

void load_ask(struct load *load, struct hf_request *request)
{
    struct hf_input event = {.kind = HF_INPUT_REQUEST, .request = request};

    step(load, &event);
    settle(load);
}

void load_acquire(struct load *load, struct load_client *client,
                  const char *key, int64_t wait_ms)
{
    struct hf_request *acquire = &client->acquire;

    memset(client, 0, sizeof(*client));
    client->open =
        (struct hf_request){.kind = HF_REQUEST_SESSION_OPEN,
                            .class_name = "batch",
                            .in.open.ttl_ms = hf_class_batch.ttl_max_ms};
    load_ask(load, &client->open);
    hf_assert(client->open.answer == HF_ANSWER_DONE);
    *acquire =
        (struct hf_request){.kind = HF_REQUEST_ACQUIRE,
                            .class_name = "batch",
                            .session = client->open.session,
                            .in.acquire.wait_ms = wait_ms,
                            .in.acquire.holder = {.host = "host.example",
                                                  .pid = 1234,
                                                  .program = "/usr/bin/job",
                                                  .note = "nightly"}};
    snprintf(acquire->key, sizeof(acquire->key), "%s", key);
    load->grants++;
    memcpy(acquire->in.acquire.grant, &load->grants, sizeof(load->grants));
    load_ask(load, acquire);
}

bool load_has_key(const struct load_client *client)
{
    return client->acquire.answer == HF_ANSWER_GRANTED;
}

void load_release(struct load *load, struct load_client *client)
{
    struct hf_request release = {.kind = HF_REQUEST_RELEASE,
                                 .session = client->acquire.session,
                                 .in.hold.last = true};

    hf_assert(load_has_key(client));
    client->hold.token = client->acquire.out.acquire.token;
    memcpy(client->hold.key, client->acquire.key, sizeof(client->hold.key));
    memcpy(client->hold.grant, client->acquire.out.acquire.grant,
           sizeof(client->hold.grant));
    hf_request_set_hold(&release, &client->hold);
    load_ask(load, &release);
    hf_assert(release.answer == HF_ANSWER_DONE);
    hf_request_clear(&release);
}

void load_leave(struct load *load, struct load_client *client)
{
    struct hf_input event = {.kind = HF_INPUT_GONE,
                             .request = &client->acquire};

    step(load, &event);
}

void load_clear(struct load_client *client)
{
    hf_request_clear(&client->open);
    hf_request_clear(&client->acquire);
}
