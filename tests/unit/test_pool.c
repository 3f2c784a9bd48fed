/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests sessions that share leases, in seeded runs against a model of an
 * arbiter with two clusters. Keys are acquired, abandoned and released at
 * random, while requests fail, and answers are reordered or lost.
 */
#include "client/session/pool.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/session/session.h"
#include "tests/lib/cmocka_all.h"

enum { KEYS = 6, SEEDS = 200, STEPS = 2000, TTL_MS = 6000 };

struct key {
    struct hf_session *session;
    enum { ASKING, WORKING, FENCED, DONE } stage;
    uint64_t held_by; /* the lease that has the key at the arbiter, or 0 */
    uint8_t grant[HF_GRANT_ID_SIZE];
};

struct lease {
    struct hf_time ends_at;
    long cluster;
    /* The client has forgotten a key that this lease still has. */
    bool has_orphan;
};

struct model {
    struct hf_transport transport; /* Must be the first member. */
    struct hf_pool pool;
    unsigned int random;
    struct hf_time now;
    bool is_down;
    struct hf_request *pending[4 * KEYS];
    unsigned int pending_count;
    struct key keys[KEYS];
    struct lease leases[STEPS + 1];
    uint64_t lease_count;
    unsigned int events_seen; /* a bit for each event */
};

static unsigned int draw(struct model *model, unsigned int below)
{
    return (unsigned int)rand_r(&model->random) % below;
}

/* ---- the arbiter -------------------------------------------------------- */

static long number_of(const char *key)
{
    return strtol(key, NULL, 10);
}

static bool is_alive(const struct model *model, uint64_t lease)
{
    return !hf_time_reached(model->leases[lease].ends_at, model->now);
}

static void open_lease(struct model *model, struct hf_request *request)
{
    assert_true(model->lease_count < STEPS);
    request->session =
        (struct hf_session_ref){.id = "s", .lease = ++model->lease_count};
    request->out.open.ttl_ms = TTL_MS;
    model->leases[model->lease_count] = (struct lease){
        .ends_at = hf_time_add(model->now, hf_span_ms(TTL_MS)),
        .cluster = number_of(request->key) % 2,
    };
}

static enum hf_answer acquire(struct model *model, struct hf_request *request)
{
    struct key *key = &model->keys[number_of(request->key)];
    uint64_t lease = request->session.lease;

    if (model->leases[lease].cluster != number_of(request->key) % 2) {
        request->is_misdirected = true;
        request->error.code = HF_ERR_USAGE;
        return HF_ANSWER_FAILED;
    }
    if (!is_alive(model, lease))
        return HF_ANSWER_LOST;
    if (is_alive(model, key->held_by))
        return HF_ANSWER_BUSY;
    key->held_by = lease;
    memcpy(key->grant, request->in.acquire.grant, sizeof(key->grant));
    memcpy(request->out.acquire.grant, key->grant, sizeof(key->grant));
    return HF_ANSWER_GRANTED;
}

static enum hf_answer renew(struct model *model, struct hf_request *request)
{
    uint64_t lease = request->session.lease;

    if (!is_alive(model, lease))
        return HF_ANSWER_LOST;
    assert_false(model->leases[lease].has_orphan); /* rules L5 and L7 */
    model->leases[lease].ends_at = hf_time_add(model->now, hf_span_ms(TTL_MS));
    request->out.renew.ttl_ms = TTL_MS;
    for (size_t i = 0; i < request->in.renew.hold_count; i++) {
        struct hf_hold_ref *hold = &request->in.renew.holds[i];

        hold->is_held = model->keys[number_of(hold->key)].held_by == lease;
    }
    return HF_ANSWER_DONE;
}

static void end_hold(struct model *model, const struct hf_request *request)
{
    struct hf_hold_ref hold = hf_request_hold(request);
    struct key *key = &model->keys[number_of(hold.key)];

    if (memcmp(key->grant, hold.grant, sizeof(key->grant)) == 0)
        key->held_by = 0;
    if (request->in.hold.last)
        model->leases[request->session.lease].ends_at = model->now;
}

static enum hf_answer carry_out(struct model *model, struct hf_request *request)
{
    if (request->kind == HF_REQUEST_ACQUIRE)
        return acquire(model, request);
    if (request->kind == HF_REQUEST_RENEW)
        return renew(model, request);
    if (request->kind == HF_REQUEST_SESSION_OPEN)
        open_lease(model, request);
    else if (request->kind == HF_REQUEST_SESSION_CLOSE)
        model->leases[request->session.lease].ends_at = model->now;
    else
        end_hold(model, request);
    return HF_ANSWER_DONE;
}

/* ---- the transport ------------------------------------------------------ */

static void model_submit(struct hf_transport *transport,
                         struct hf_request *request, struct hf_time now,
                         struct hf_wall wall)
{
    struct model *model = (struct model *)transport;

    (void)wall;
    assert_true(model->pending_count < 4 * KEYS);
    model->pending[model->pending_count++] = request;
    request->sent_at = now;
    if (!model->is_down)
        request->answer = carry_out(model, request);
    if (model->is_down || draw(model, 10) == 0) {
        request->answer = HF_ANSWER_FAILED;
        request->is_misdirected = false;
        request->error.code = HF_ERR_UNAVAILABLE;
    }
}

static void model_cancel(struct hf_transport *transport,
                         struct hf_request *request, struct hf_time now,
                         struct hf_wall wall)
{
    struct model *model = (struct model *)transport;
    unsigned int i = 0;

    (void)now;
    (void)wall;
    while (i < model->pending_count && model->pending[i] != request)
        i++;
    assert_true(i < model->pending_count);
    model->pending[i] = model->pending[--model->pending_count];
}

static struct hf_request *model_next(struct hf_transport *transport,
                                     struct hf_time now, struct hf_wall wall)
{
    struct model *model = (struct model *)transport;
    struct hf_request *request;

    if (!model->pending_count || draw(model, 2))
        return NULL;
    request = model->pending[draw(model, model->pending_count)];
    model_cancel(transport, request, now, wall);
    return request;
}

static struct hf_time model_wake_at(struct hf_transport *transport)
{
    (void)transport;
    return HF_TIME_NEVER;
}

static const struct hf_transport_ops model_ops = {
    .submit = model_submit,
    .cancel = model_cancel,
    .next = model_next,
    .wake_at = model_wake_at,
};

/* ---- the program -------------------------------------------------------- */

static void ask_for(struct model *model, struct key *key)
{
    struct hf_session_options options = {.grace = {-1}};
    struct hf_session_want want = {.wait_ms = 0};

    for (size_t i = 0; i < sizeof(options.random); i++)
        options.random[i] = (uint8_t)draw(model, 256);
    snprintf(want.key, sizeof(want.key), "%td/key", key - model->keys);
    key->session = hf_session_join(&model->pool, &options, &want, model->now,
                                   (struct hf_wall){0});
    key->stage = ASKING;
}

static void give_up(const struct model *model, struct key *key)
{
    if (key->stage == ASKING)
        hf_session_abandon(key->session, model->now, (struct hf_wall){0});
    else if (key->stage != DONE)
        hf_session_release(key->session, model->now, (struct hf_wall){0});
    key->stage = DONE;
}

static void take_events(struct model *model, struct key *key)
{
    enum hf_session_event event;

    while ((event = hf_session_take_event(key->session))) {
        model->events_seen |= 1U << event;
        if (event == HF_SESSION_GRANTED)
            key->stage = WORKING;
        else if (event == HF_SESSION_TERM || event == HF_SESSION_KILL)
            key->stage = FENCED;
        else if (event != HF_SESSION_DOUBT && event != HF_SESSION_RENEWED)
            key->stage = DONE;
    }
    if (!hf_session_is_over(key->session))
        return;
    assert_int_equal(key->stage, DONE);
    hf_session_free(key->session, model->now, (struct hf_wall){0});
    key->session = NULL;
    model->leases[key->held_by].has_orphan = true;
}

static void pass_time(struct model *model, int64_t ms)
{
    struct hf_wall wall = {0};

    model->now = hf_time_add(model->now, hf_span_ms(ms));
    do {
        for (struct key *key = model->keys; key < model->keys + KEYS; key++) {
            if (key->session)
                take_events(model, key);
        }
    } while (hf_sessions_step(&model->pool, &model->now, &wall));
    /* The owner may sleep now, and whoever works has its key. */
    assert_false(
        hf_time_reached(hf_sessions_wake_at(&model->pool), model->now));
    for (const struct key *key = model->keys; key < model->keys + KEYS; key++)
        assert_true(key->stage != WORKING || is_alive(model, key->held_by));
}

/* Returns the events that have occurred. */
static unsigned int run_seed(unsigned int seed)
{
    struct model model = {.transport.ops = &model_ops, .random = seed};

    model.pool.transport = &model.transport;
    for (int step = 0; step < STEPS; step++) {
        struct key *key = &model.keys[draw(&model, KEYS)];

        if (draw(&model, model.is_down ? 15 : 60) == 0)
            model.is_down = !model.is_down;
        if (!key->session)
            ask_for(&model, key);
        else if (draw(&model, 4) == 0)
            give_up(&model, key);
        pass_time(&model, draw(&model, draw(&model, 50) ? 300 : 2 * TTL_MS));
    }
    for (struct key *key = model.keys; key < model.keys + KEYS; key++)
        give_up(&model, key);
    for (int step = 0; step < STEPS && model.pool.groups; step++)
        pass_time(&model, 100);
    assert_null(model.pool.groups);
    assert_int_equal(model.pending_count, 0);
    return model.events_seen;
}

static void no_work_lacks_its_key_and_no_key_is_renewed_unowned(void **state)
{
    unsigned int seen = 0;

    (void)state;
    for (unsigned int seed = 1; seed <= SEEDS; seed++)
        seen |= run_seed(seed);
    for (int event = HF_SESSION_GRANTED; event <= HF_SESSION_FAILED; event++)
        assert_int_equal(seen >> event & 1, event != HF_SESSION_PLACE_LOST);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_work_lacks_its_key_and_no_key_is_renewed_unowned),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
