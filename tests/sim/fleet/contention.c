/* SPDX-License-Identifier: Apache-2.0 */
/* Threads that race for a key; see contention.h. */
#include "tests/sim/fleet/contention.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "api/token.h"
#include "tests/sim/fleet/aim.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/intervention.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/records.h"
#include "tests/sim/fleet/tap.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/verdict.h"

enum { THREADS = 13, REQUESTS = 1300, TARGET_SIZE = 512 };
/* The threads share at most this many acquisitions at a time. */
enum { CURRENT = 6 };
/* The key changes often, because a forgotten hold blocks it for a whole TTL. */
enum { ACQUISITIONS_PER_KEY = 8 };

struct session {
    char id[HF_SESSION_ID_SIZE]; /* Empty until an arbiter has told it. */
    size_t arbiter;              /* Most of its requests go there. */
    int64_t ttl;
    /* When the request was sent that has opened or last renewed the session. */
    int64_t sent_at;
    bool is_unsure;
    bool is_closed;
};

/* What names a hold in a renewal or a release. */
struct claim {
    uint64_t token;
    char grant[2 * HF_GRANT_ID_SIZE + 1];
};

struct acquisition {
    char key[32];
    struct session *session;
    bool names_session; /* Otherwise the arbiter opens one. */
    bool is_shared;
    int wait_ms;
    int64_t started_ms; /* 0 unless this is the run of a job. */
    int copies;         /* How often it was sent. */
    int under_way;      /* How many of the copies wait for an answer. */
    bool is_answered;   /* It was granted, or the key was busy. */
    bool is_given_up;   /* A release or a withdrawal was sent. */
    bool is_over;
    /* Its session was closed before its answer, against rule S12. */
    bool may_be_late;
    struct claim claim; /* Zero until it is granted. */
};

struct thread {
    char name[16];
    struct hf_sim_random random;
    struct hf_http_client *http;
    json_t *answer; /* The body of the latest answer, or NULL. */
};

static struct host host;
static struct thread threads[THREADS];
/* Each new acquisition is followed by a request, so these cannot overflow. */
static struct session sessions[REQUESTS];
static struct acquisition acquisitions[REQUESTS];
static struct acquisition *current[CURRENT];
static struct acquisition *last_released;
static int current_count, acquisition_count, request_count;
static int64_t last_sealed_at;
static const char *method_of_third; /* See choose_arbiter. */
static bool is_over;

/* How many in a hundred. Each seed has its own mix. */
static struct {
    int shared;
    int waiting;
    int named_sessions;
    int copied;
    int roaming;  /* Of the requests that follow the first one. */
    int releases; /* Of the releases and renewals of a holder. */
} mix;

static bool chance(struct thread *thread, int percent)
{
    return between(&thread->random, 1, 100) <= percent;
}

/* ---- requests ---- */

static const char *text_in(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? text : "";
}

/* A request may share a read of the epoch that began shortly before it. */
static bool may_see_seal(int64_t sent_at)
{
    const struct etcd_data *data = fleet.clusters[0].data;

    return !records_open_epoch(data, etcd_data_revision(data)) ||
           sent_at < last_sealed_at + TAP_DELAY_MAX;
}

/*
 * A third arbiter gets requests of one method only. So what it has cached is
 * often outdated when they arrive.
 */
static size_t choose_arbiter(struct thread *thread,
                             const struct acquisition *acquisition,
                             const char *method)
{
    bool is_new = acquisition->copies <= 1 && !acquisition->claim.token;

    if (fleet.plan.server_count > 2 && strcmp(method, method_of_third) == 0 &&
        chance(thread, 30))
        return 2;
    if (chance(thread, is_new ? 12 : mix.roaming))
        return 1 - acquisition->session->arbiter;
    return acquisition->session->arbiter;
}

/*
 * Send one request, and return the HTTP status, or 0 if no answer came. This
 * frees `body`, which may be NULL.
 */
static int ask(struct thread *thread, const struct acquisition *acquisition,
               const char *method, const char *target, json_t *body)
{
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    const struct hf_http_request request = {
        .method = method, .target = target, .body = text};
    size_t arbiter = choose_arbiter(thread, acquisition, method);
    int64_t sent_at = world.now;
    struct hf_http_call call;

    request_count++;
    http_client_ask(thread->http, arbiter, &request,
                    chance(thread, 8) ? 50 * MS : 8 * SECOND, &call);
    json_decref(thread->answer);
    thread->answer = json_loadb(call.answer.data, call.answer.size, 0, NULL);
    world_log(DETAIL_STORY, thread->name,
              "#%td: %s %s, to arbiter%zu at %.3f: %d %s%s",
              acquisition - acquisitions, method, target, arbiter + 1,
              seconds(sent_at), call.status, text_in(thread->answer, "session"),
              text_in(thread->answer, "detail"));
    hf_buf_clear(&call.answer);
    json_decref(body);
    free(text);
    if (task_is_killed())
        return 0;
    if (call.status == 500 ||
        (call.status == 400 && !acquisition->is_given_up) ||
        (strcmp(text_in(thread->answer, "code"), "sealed") == 0 &&
         !may_see_seal(sent_at)))
        verdict_fail("rejected", "%s %s gets %d: %s", method, target,
                     call.status, text_in(thread->answer, "detail"));
    return call.status;
}

static const char *mode_of(const struct acquisition *acquisition)
{
    return acquisition->is_shared ? "shared" : "exclusive";
}

static json_t *grant_id_of(const struct acquisition *acquisition)
{
    return json_sprintf("%032td", acquisition - acquisitions + 1);
}

static void rely_on(const struct acquisition *acquisition)
{
    const struct session *session = acquisition->session;
    struct promise promise = {.client = acquisition,
                              .token = acquisition->claim.token,
                              .is_shared = acquisition->is_shared,
                              .sent_at = session->sent_at,
                              .until = session->sent_at + session->ttl};

    snprintf(promise.key, sizeof(promise.key), "%s", acquisition->key);
    if (!acquisition->is_given_up && !session->is_closed)
        promise_made(&promise);
}

static void give_up(struct acquisition *acquisition)
{
    acquisition->is_given_up = true;
    promise_waived(acquisition, acquisition->claim.token);
}

static void give_up_session(struct session *session)
{
    session->is_closed = true;
    for (int i = 0; i < acquisition_count; i++) {
        if (acquisitions[i].session != session)
            continue;
        give_up(&acquisitions[i]);
        acquisitions[i].may_be_late |= !acquisitions[i].is_answered;
    }
}

static void take_session(struct session *session, const json_t *answer)
{
    if (!session->id[0])
        snprintf(session->id, sizeof(session->id), "%s",
                 text_in(answer, "session"));
}

static void open_session(struct thread *thread, struct acquisition *acquisition)
{
    struct session *session = acquisition->session;

    if (ask(thread, acquisition, "POST", "/v1/sessions",
            json_pack("{s:i, s:s}", "ttl_ms", (int)(session->ttl / MS),
                      "for_key", acquisition->key)) == 200)
        take_session(session, thread->answer);
}

static void close_session(struct thread *thread,
                          struct acquisition *acquisition)
{
    char target[TARGET_SIZE];

    snprintf(target, sizeof(target), "/v1/sessions/%s",
             acquisition->session->id);
    give_up_session(acquisition->session);
    (void)ask(thread, acquisition, "DELETE", target, NULL);
    acquisition->is_over = true;
}

/* The note tells contention_check_commit whose record it sees. */
static json_t *body_of(const struct acquisition *acquisition)
{
    const struct session *session = acquisition->session;

    return json_pack(
        "{s:o, s:s, s:i, s:i, s:o, s:s*, s:o*}", "grant",
        grant_id_of(acquisition), "mode", mode_of(acquisition), "ttl_ms",
        (int)(session->ttl / MS), "wait_ms", acquisition->wait_ms, "note",
        json_sprintf("%td", acquisition - acquisitions), "session",
        acquisition->names_session ? session->id : NULL, "started_ms",
        acquisition->started_ms ? json_integer(acquisition->started_ms) : NULL);
}

static void acquire(struct thread *thread, struct acquisition *acquisition)
{
    struct claim *claim = &acquisition->claim;
    char target[TARGET_SIZE];
    int status;

    snprintf(target, sizeof(target), "/v1/locks/%s", acquisition->key);
    acquisition->may_be_late |= acquisition->session->is_closed;
    acquisition->copies++;
    acquisition->under_way++;
    status = ask(thread, acquisition, "POST", target, body_of(acquisition));
    acquisition->under_way--;
    acquisition->session->is_unsure |=
        json_is_true(json_object_get(thread->answer, "unsure"));
    acquisition->is_answered |= status == 201 || status == 409;
    if (claim->token)
        return;
    acquisition->is_over |= status == 409 || status == 410;
    if (status != 201)
        return;
    take_session(acquisition->session, thread->answer);
    claim->token = strtoull(text_in(thread->answer, "token"), NULL, 10);
    snprintf(claim->grant, sizeof(claim->grant), "%s",
             text_in(thread->answer, "grant"));
    rely_on(acquisition);
}

static void withdraw(struct thread *thread, struct acquisition *acquisition)
{
    char target[TARGET_SIZE];

    snprintf(target, sizeof(target), "/v1/withdrawn/%s", acquisition->key);
    give_up(acquisition);
    /* The withdrawal may close a session that the acquisition has opened. */
    if (!acquisition->names_session)
        give_up_session(acquisition->session);
    (void)ask(thread, acquisition, "PUT", target,
              json_pack("{s:o, s:s}", "grant", grant_id_of(acquisition), "mode",
                        mode_of(acquisition)));
    acquisition->is_over = true;
}

static void renew(struct thread *thread, struct acquisition *acquisition,
                  struct claim claim)
{
    struct session *session = acquisition->session;
    json_t *holds = json_array();
    int64_t sent_at = world.now;
    char target[TARGET_SIZE];
    int status;

    if (claim.token)
        (void)json_array_append_new(
            holds,
            json_pack("{s:s, s:o, s:s, s:s}", "key", acquisition->key, "token",
                      json_sprintf("%" PRIu64, claim.token), "grant",
                      claim.grant, "mode", mode_of(acquisition)));
    snprintf(target, sizeof(target), "/v1/sessions/%s", session->id);
    status = ask(thread, acquisition, "PUT", target,
                 json_pack("{s:o}", "holds", holds));
    acquisition->is_over |= status == 410;
    if (status == 200)
        session->sent_at = MAX(session->sent_at, sent_at);
    holds = json_object_get(thread->answer, "holds");
    if (status == 200 &&
        json_is_true(json_object_get(json_array_get(holds, 0), "stands")))
        rely_on(acquisition);
}

/* `more` has further members of the query, each with its "&". */
static int send_release(struct thread *thread,
                        const struct acquisition *acquisition,
                        struct claim claim, const char *more)
{
    char target[TARGET_SIZE];

    snprintf(target, sizeof(target),
             "/v1/locks/%s?token=%" PRIu64 "&grant=%s&mode=%s%s%s",
             acquisition->key, claim.token, claim.grant, mode_of(acquisition),
             acquisition->started_ms || !acquisition->is_given_up
                 ? "&outcome=exit"
                 : "",
             more);
    return ask(thread, acquisition, "DELETE", target, NULL);
}

static void release(struct thread *thread, struct acquisition *acquisition)
{
    struct session *session = acquisition->session;
    bool is_last = chance(thread, 40);
    int64_t sent_at = world.now;
    char more[HF_SESSION_ID_SIZE + 64];

    snprintf(more, sizeof(more), "&session=%s%s%s", session->id,
             session->is_unsure ? "&unsure=true" : "",
             is_last ? "&last=true" : "");
    give_up(acquisition);
    last_released = acquisition;
    if (is_last)
        give_up_session(session);
    if (send_release(thread, acquisition, acquisition->claim, more) == 204 &&
        !acquisition->is_shared)
        promise_released(acquisition->key, acquisition->claim.token, sent_at);
    acquisition->is_over = true;
}

/* Send a request that must neither confirm the hold nor end it. */
static void make_false_claim(struct thread *thread,
                             struct acquisition *acquisition)
{
    struct claim claim = acquisition->claim;
    struct hf_http_client *own = thread->http;

    switch (between(&thread->random, 0, 4)) {
    case 0:
        claim.grant[0] = claim.grant[0] == '0' ? '1' : '0';
        renew(thread, acquisition, claim);
        break;
    case 1:
        claim.token += 500000;
        renew(thread, acquisition, claim);
        break;
    case 2:
        claim.token += 500000;
        (void)send_release(thread, acquisition, claim, "");
        acquire(thread, acquisition);
        break;
    case 3:
        hf_assert(hf_token_make(hf_token_epoch(claim.token) + 500,
                                hf_token_revision(claim.token), &claim.token));
        (void)send_release(thread, acquisition, claim, "");
        break;
    default:
        thread->http = http_client_new(&fleet.hosts[0]);
        (void)send_release(thread, acquisition, claim, "");
        thread->http->ops->close(thread->http);
        thread->http = own;
    }
}

/* ---- behaviour ---- */

static struct acquisition *new_acquisition(struct thread *thread)
{
    int number = acquisition_count++;
    struct acquisition *acquisition = &acquisitions[number];
    struct session *session = &sessions[number];

    session->arbiter = (size_t)between(&thread->random, 0, 1);
    session->ttl =
        (chance(thread, 80) ? 10 : between(&thread->random, 11, 30)) * SECOND;
    session->sent_at = world.now;
    snprintf(acquisition->key, sizeof(acquisition->key), "shop/race/%04d",
             number / ACQUISITIONS_PER_KEY);
    acquisition->names_session = chance(thread, mix.named_sessions);
    acquisition->session = session;
    acquisition->is_shared = chance(thread, mix.shared);
    if (chance(thread, mix.waiting))
        acquisition->wait_ms =
            chance(thread, 50) ? (int)between(&thread->random, 50, 450) : 2000;
    if (chance(thread, 30))
        acquisition->started_ms = machine_wall(host.machine).ns / MS;
    return acquisition;
}

/* Let the acquisition use a recent session, if there is one. */
static void share_session(struct thread *thread,
                          struct acquisition *acquisition)
{
    for (int i = MAX(0, acquisition_count - 2 * CURRENT); i < acquisition_count;
         i++) {
        if (acquisitions[i].session->id[0] &&
            !acquisitions[i].session->is_closed && chance(thread, 20))
            acquisition->session = acquisitions[i].session;
    }
}

static struct acquisition *pick_acquisition(struct thread *thread)
{
    struct acquisition **place =
        &current[between(&thread->random, 0, current_count - 1)];

    if (!*place || chance(thread, (*place)->is_over ? 70 : 1)) {
        *place = new_acquisition(thread);
        if ((*place)->names_session)
            share_session(thread, *place);
    }
    return *place;
}

static void act_as_holder(struct thread *thread,
                          struct acquisition *acquisition)
{
    if (chance(thread, acquisition->is_given_up ? 5 : mix.copied / 2))
        acquire(thread, acquisition);
    else if (!acquisition->is_given_up && chance(thread, 10))
        make_false_claim(thread, acquisition);
    else if (chance(thread, acquisition->is_given_up ? 20 : mix.releases))
        release(thread, acquisition);
    else
        renew(thread, acquisition, acquisition->claim);
}

static void act(struct thread *thread, struct acquisition *acquisition)
{
    bool has_session = acquisition->session->id[0];

    if (acquisition->claim.token)
        act_as_holder(thread, acquisition);
    else if (acquisition->names_session && !has_session)
        open_session(thread, acquisition);
    else if (!acquisition->copies)
        acquire(thread, acquisition);
    else if (chance(thread, 4))
        withdraw(thread, acquisition);
    else if (has_session && chance(thread, 3))
        close_session(thread, acquisition);
    else if (has_session && chance(thread, 15))
        renew(thread, acquisition, acquisition->claim);
    else if (!acquisition->is_over &&
             (!acquisition->under_way || chance(thread, mix.copied)))
        acquire(thread, acquisition);
}

static void renew_repeatedly(struct thread *thread,
                             struct acquisition *acquisition)
{
    do {
        renew(thread, acquisition, acquisition->claim);
        task_sleep(between(&thread->random, 0, 40 * MS));
    } while (chance(thread, 65) && !taps_are_suspended());
}

/* Ask about a hold while its release is under way. */
static void renew_at_release(struct thread *thread)
{
    if (aim_await_step(STEP_RELEASE, world.now + SECOND) &&
        !taps_are_suspended() && last_released &&
        !last_released->session->is_closed)
        renew_repeatedly(thread, last_released);
}

/* Renew a session when an arbiter has just sent etcd the end of its lease. */
static void renew_at_expiry(struct thread *thread)
{
    if (!aim_await_step(STEP_EXPIRY, world.now + SECOND) ||
        taps_are_suspended())
        return;
    for (int i = acquisition_count; i-- > 0;) {
        const struct session *session = acquisitions[i].session;
        int64_t overdue = world.now - session->sent_at - session->ttl;

        if (session->id[0] && !session->is_closed &&
            overdue > session->ttl / 100 && overdue < 2 * TAP_DELAY_MAX) {
            renew_repeatedly(thread, &acquisitions[i]);
            return;
        }
    }
}

/* Open a session, and use it for the first time just as it expires. */
static void acquire_at_expiry(struct thread *thread)
{
    struct acquisition *acquisition = new_acquisition(thread);
    const struct session *session = acquisition->session;
    const struct machine *arbiter = fleet.servers[session->arbiter].machine;
    int64_t ends_at;

    acquisition->names_session = true;
    open_session(thread, acquisition);
    ends_at = machine_when(
        arbiter, hf_time_add(machine_steady(arbiter),
                             (struct hf_duration){session->ttl * 101 / 100}));
    task_sleep(ends_at - world.now - between(&thread->random, 0, 6 * MS));
    if (session->id[0] && !taps_are_suspended())
        acquire(thread, acquisition);
}

static void take_turn(struct thread *thread)
{
    if (thread == &threads[0])
        renew_at_expiry(thread);
    else if (thread == &threads[1])
        acquire_at_expiry(thread);
    else if (thread == &threads[2])
        renew_at_release(thread);
    else
        act(thread, pick_acquisition(thread));
}

static bool has_requests_left(void)
{
    return request_count < REQUESTS && !task_is_killed();
}

static void run_thread(void *argument)
{
    struct thread *thread = argument;

    thread->http = http_client_new(&host);
    while (has_requests_left()) {
        if (!taps_are_suspended())
            take_turn(thread);
        task_sleep(between(&thread->random, 0, 200 * MS));
    }
    json_decref(thread->answer);
    thread->http->ops->close(thread->http);
}

void contention_run(struct fault *fault)
{
    mix.shared = (int)between(&fault->random, 10, 70);
    mix.waiting = (int)between(&fault->random, 40, 90);
    mix.named_sessions = (int)between(&fault->random, 10, 90);
    mix.copied = (int)between(&fault->random, 5, 40);
    mix.roaming = (int)between(&fault->random, 10, 50);
    mix.releases = (int)between(&fault->random, 20, 70);
    current_count = (int)between(&fault->random, 3, CURRENT);
    method_of_third = one_in(&fault->random, 3) ? "PUT" : "DELETE";
    host.machine = machine_new("contender");
    for (size_t i = 0; i < THREADS; i++) {
        snprintf(threads[i].name, sizeof(threads[i].name), "thread%zu", i + 1);
        threads[i].random.state = hf_sim_random_next(&fault->random);
        (void)task_start(host.machine, run_thread, &threads[i]);
    }
    aim_begin_brief_mishaps(&fault->random);
    interventions_run(&fault->random, has_requests_left);
    is_over = true;
}

bool contention_is_over(void)
{
    return is_over;
}

static void check_waiters(const struct etcd_data *data)
{
    const Hf__KeyValue *row;
    size_t at = 0;

    while ((row = etcd_data_next(data, RECORD_WAIT "shop/race/", &at))) {
        const struct acquisition *acquisition =
            &acquisitions[strtol(record_text(row, "note"), NULL, 10)];
        const struct session *session = acquisition->session;

        if (!acquisition->names_session && !acquisition->is_given_up &&
            !acquisition->claim.token &&
            world.now < session->sent_at + session->ttl)
            promise_check_waiter(data, row, session->sent_at);
    }
}

void contention_check_commit(const struct etcd_data *data)
{
    const Hf__KeyValue *put;
    size_t at = 0;

    if (!records_open_epoch(data, etcd_data_revision(data) - 1))
        last_sealed_at = world.now;
    check_waiters(data);
    while ((put = etcd_data_next_put(data, &at))) {
        long number;

        if (!(has_prefix(put->key, RECORD_HOLD) ||
              has_prefix(put->key, RECORD_SHARE) ||
              has_prefix(put->key, RECORD_WAIT)) ||
            !record_find(put, "note"))
            continue;
        number = strtol(record_text(put, "note"), NULL, 10);
        if (acquisitions[number].copies == 1 &&
            acquisitions[number].is_answered &&
            !acquisitions[number].may_be_late)
            verdict_fail("late", "%.*s is written for #%ld after its answer",
                         (int)put->key.len, (const char *)put->key.data,
                         number);
    }
}
