/* SPDX-License-Identifier: Apache-2.0 */
/* The dialogue with the lock service. lease.c keeps the time. */
#include "client/session.h"

#include <stdlib.h>
#include <string.h>

#include "base/duration.h"
#include "client/lease.h"

enum state {
    NEW,        /* no request sent yet */
    DESCRIBING, /* reading the rules of the class */
    CHOOSING,   /* the owner picks a key */
    OPENING,    /* opening the session, which gets a lease */
    ACQUIRING,  /* perhaps waiting; the lease is renewed meanwhile */
    VERIFYING,  /* granted after a wait: checking that the lease is valid */
    HELD,
    RELEASING,
    CLOSING, /* closing the session; `ending` is the news that follows */
    OVER
};

/* The allowed moves. Back to OPENING: the session expired while it waited. */
#define TO(state) (1U << (state))
static const unsigned int moves[] = {
    [NEW] = TO(DESCRIBING) | TO(CLOSING),
    [DESCRIBING] = TO(CHOOSING) | TO(CLOSING),
    [CHOOSING] = TO(OPENING) | TO(CLOSING) | TO(OVER),
    [OPENING] = TO(ACQUIRING) | TO(CLOSING),
    [ACQUIRING] = TO(VERIFYING) | TO(HELD) | TO(OPENING) | TO(CLOSING),
    [VERIFYING] = TO(HELD) | TO(OPENING) | TO(CLOSING),
    [HELD] = TO(RELEASING) | TO(CLOSING),
    [RELEASING] = TO(CLOSING),
    [CLOSING] = TO(OVER),
    [OVER] = 0,
};

enum { NEWS_MAX = 8 };

struct hf_session {
    struct hf_transport *transport;
    struct hf_session_options options;
    enum state state;
    struct hf_class rules;
    bool local;

    struct hf_session_want want;
    struct hf_time wait_until;
    unsigned openings; /* sessions opened so far */

    struct hf_session_ref ref;
    struct hf_hold_ref hold;
    struct hf_result result;
    struct hf_lease lease;
    bool has_min_hold; /* it came with the grant */

    /* One request for each kind of work; *_out while the transport has it. */
    struct hf_request main;
    struct hf_request renew;
    struct hf_request job; /* its phase, or that it has never started */
    struct hf_request close;
    bool main_out;
    bool renew_out;
    bool job_out;
    bool close_out;
    char *state_path;
    int state_fd;

    struct hf_error error;
    enum hf_news ending;
    enum hf_news news[NEWS_MAX];
    size_t news_count;
};

struct hf_session *hf_session_new(struct hf_transport *transport,
                                  const struct hf_session_options *options)
{
    struct hf_session *session = calloc(1, sizeof(*session));

    if (!session)
        return NULL;
    session->transport = transport;
    session->options = *options;
    session->state_fd = -1;
    return session;
}

static void move(struct hf_session *session, enum state to)
{
    hf_assert(moves[session->state] & TO(to));
    session->state = to;
}

static void tell(struct hf_session *session, enum hf_news news)
{
    hf_assert(session->news_count < NEWS_MAX);
    session->news[session->news_count++] = news;
}

/* ---- sending ------------------------------------------------------------ */

static void begin(struct hf_session *session, struct hf_request *request,
                  enum hf_request_kind kind)
{
    hf_request_clear(request);
    memset(request, 0, sizeof(*request));
    request->kind = kind;
    request->caller.uid = session->options.uid;
    request->session = session->ref;
    /* After that the lease ends by itself. */
    if (session->state == RELEASING || session->state == CLOSING)
        request->needed_by = hf_deadline_kill_at(&session->lease.deadline);
    memcpy(request->class_name, session->options.class_name,
           sizeof(request->class_name));
}

static void submit(struct hf_session *session, struct hf_request *request,
                   bool *out, struct hf_time now, struct hf_wall wall)
{
    *out = true;
    session->transport->ops->submit(session->transport, request, now, wall);
}

static void withdraw(struct hf_session *session, struct hf_request *request,
                     bool *out, struct hf_time now, struct hf_wall wall)
{
    if (!*out)
        return;
    *out = false;
    session->transport->ops->cancel(session->transport, request, now, wall);
}

/* Take random bytes that no earlier session has used. */
static void pick_random(const struct hf_session *session, size_t from,
                        uint8_t *to, size_t size)
{
    const uint8_t *random = session->options.random;

    for (size_t i = 0; i < size; i++) {
        size_t at = (from + session->openings * 24 + i) %
                    sizeof(session->options.random);

        to[i] = random[at];
    }
    /* Make them differ even after all bytes were used once. */
    to[0] ^= (uint8_t)session->openings;
    to[1] ^= (uint8_t)(session->openings >> 8);
}

static void open_session(struct hf_session *session, struct hf_time now,
                         struct hf_wall wall)
{
    memset(&session->ref, 0, sizeof(session->ref));
    begin(session, &session->main, HF_REQUEST_SESSION_OPEN);
    session->main.in.open.ttl_ms = session->options.ttl_ms;
    pick_random(session, 0, session->main.in.open.random,
                sizeof(session->main.in.open.random));
    move(session, OPENING);
    submit(session, &session->main, &session->main_out, now, wall);
}

static void acquire(struct hf_session *session, struct hf_time now,
                    struct hf_wall wall)
{
    struct hf_request *request = &session->main;
    struct hf_span left = hf_time_since(session->wait_until, now);

    begin(session, request, HF_REQUEST_ACQUIRE);
    memcpy(request->key, session->want.key, sizeof(request->key));
    request->in.acquire.mode = session->want.mode;
    request->in.acquire.digest = session->want.digest;
    request->in.acquire.wait_ms = left.ns > 0 ? hf_span_to_ms_up(left) : 0;
    if (request->in.acquire.wait_ms > session->rules.wait_max_ms)
        request->in.acquire.wait_ms = session->rules.wait_max_ms;
    request->in.acquire.hold_min_ms =
        hf_span_to_ms_up(session->options.hold_min);
    request->in.acquire.tell_early = true;
    request->in.acquire.holder = session->options.holder;
    pick_random(session, 8, request->in.acquire.grant,
                sizeof(request->in.acquire.grant));
    move(session, ACQUIRING);
    submit(session, request, &session->main_out, now, wall);
}

static void renew(struct hf_session *session, struct hf_time now,
                  struct hf_wall wall)
{
    begin(session, &session->renew, HF_REQUEST_RENEW);
    /* While verifying there is no job yet, so it may block. */
    if (session->state != VERIFYING)
        session->renew.in.renew.stand_until =
            hf_lease_block_until(&session->lease, session->state == HELD, now);
    /* If the answers are too slow to start the job, another arbiter may be
     * faster. One slow answer is no reason to give up a connection. */
    session->renew.in.renew.tries_next =
        session->state == VERIFYING && session->lease.slow_renewals > 1;
    if (session->state == HELD && session->lease.verdict != HF_VERDICT_KILL)
        session->renew.needed_by = hf_lease_judge_at(&session->lease);
    if (session->state != ACQUIRING) {
        session->renew.in.renew.holds = &session->hold;
        session->renew.in.renew.hold_count = 1;
    }
    hf_lease_sent(&session->lease);
    submit(session, &session->renew, &session->renew_out, now, wall);
}

/* The session is about to be closed. A job that has not started must not keep
 * others from running. */
static void end_unused_min_hold(struct hf_session *session, struct hf_time now,
                                struct hf_wall wall)
{
    bool is_unused = session->state == VERIFYING ||
                     session->result.ending == HF_ENDING_NOT_STARTED;

    if (!session->has_min_hold || !is_unused)
        return;
    session->has_min_hold = false;
    withdraw(session, &session->job, &session->job_out, now, wall);
    begin(session, &session->job, HF_REQUEST_END_MIN_HOLD);
    memcpy(session->job.key, session->hold.key, sizeof(session->job.key));
    submit(session, &session->job, &session->job_out, now, wall);
}

static void close_session(struct hf_session *session, enum hf_news ending,
                          struct hf_time now, struct hf_wall wall)
{
    withdraw(session, &session->renew, &session->renew_out, now, wall);
    end_unused_min_hold(session, now, wall);
    session->ending = ending;
    move(session, CLOSING);
    if (session->ref.lease == 0) {
        move(session, OVER);
        tell(session, ending);
        return;
    }
    withdraw(session, &session->close, &session->close_out, now, wall);
    begin(session, &session->close, HF_REQUEST_SESSION_CLOSE);
    submit(session, &session->close, &session->close_out, now, wall);
}

/* ---- answers ------------------------------------------------------------ */

static void fail(struct hf_session *session, const struct hf_request *request,
                 struct hf_time now, struct hf_wall wall)
{
    session->error = request->error;
    close_session(session, HF_NEWS_FAILED, now, wall);
}

/* The session is gone, but we still want the key: join the end of the queue,
 * for the rest of the wait. */
static void rejoin(struct hf_session *session, struct hf_time now,
                   struct hf_wall wall)
{
    withdraw(session, &session->main, &session->main_out, now, wall);
    withdraw(session, &session->renew, &session->renew_out, now, wall);
    withdraw(session, &session->close, &session->close_out, now, wall);
    end_unused_min_hold(session, now, wall);
    /* Close what is left of the old session, without waiting for the answer. */
    begin(session, &session->close, HF_REQUEST_SESSION_CLOSE);
    submit(session, &session->close, &session->close_out, now, wall);
    if (session->news_count == 0 ||
        session->news[session->news_count - 1] != HF_NEWS_PLACE_LOST)
        tell(session, HF_NEWS_PLACE_LOST);
    open_session(session, now, wall);
}

static void opened(struct hf_session *session, struct hf_time now,
                   struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    session->openings++;
    session->ref = request->session;
    session->local = request->out.open.local;
    free(session->state_path);
    session->state_path = (char *)(uintptr_t)request->out.open.state_path;
    request->out.open.state_path = NULL;
    session->state_fd = request->out.open.state_fd;
    hf_lease_begin(&session->lease, request->sent_at,
                   hf_span_ms(request->out.open.ttl_ms),
                   session->options.grace);
    acquire(session, now, wall);
}

static void hold(struct hf_session *session)
{
    move(session, HELD);
    tell(session, HF_NEWS_GRANTED);
}

/* An old lease may have expired while we were not running: renew it first. */
static void verify_and_hold(struct hf_session *session, struct hf_time now,
                            struct hf_wall wall)
{
    if (!hf_lease_is_old(&session->lease, now)) {
        hold(session);
        return;
    }
    move(session, VERIFYING);
    renew(session, now, wall);
}

static void granted(struct hf_session *session, struct hf_time now,
                    struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    session->ref = request->session;
    session->hold = (struct hf_hold_ref){
        .mode = request->in.acquire.mode,
        .token = request->out.acquire.token,
    };
    memcpy(session->hold.key, request->key, sizeof(session->hold.key));
    memcpy(session->hold.grant, request->out.acquire.grant,
           sizeof(session->hold.grant));
    if (session->renew_out)
        hf_lease_unsent(&session->lease);
    withdraw(session, &session->renew, &session->renew_out, now, wall);
    session->has_min_hold = request->out.acquire.hold_min_ms > 0;
    verify_and_hold(session, now, wall);
}

static void acquired(struct hf_session *session, struct hf_time now,
                     struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    switch (request->answer) {
    case HF_ANSWER_GRANTED:
        granted(session, now, wall);
        return;
    case HF_ANSWER_BUSY:
        close_session(session, HF_NEWS_BUSY, now, wall);
        return;
    case HF_ANSWER_LOST:
        rejoin(session, now, wall);
        return;
    case HF_ANSWER_FAILED:
    case HF_ANSWER_DONE:
    case HF_ANSWER_NOT_HELD:
        fail(session, request, now, wall);
        return;
    }
}

static void main_answered(struct hf_session *session, struct hf_time now,
                          struct hf_wall wall)
{
    struct hf_request *request = &session->main;

    if (session->state == ACQUIRING) {
        acquired(session, now, wall);
        return;
    }
    if (session->state == RELEASING) {
        if (request->answer == HF_ANSWER_FAILED)
            session->error = request->error;
        close_session(session, HF_NEWS_RELEASED, now, wall);
        return;
    }
    if (request->answer != HF_ANSWER_DONE) {
        fail(session, request, now, wall);
        return;
    }
    if (session->state == DESCRIBING) {
        session->rules = request->out.rules;
        move(session, CHOOSING);
        tell(session, HF_NEWS_READY);
    } else {
        hf_assert(session->state == OPENING);
        opened(session, now, wall);
    }
}

static void hold_is_gone(struct hf_session *session)
{
    if (!hf_lease_lose(&session->lease))
        return;
    (void)hf_error_set(&session->error, HF_ERR_LOST,
                       "the lock on %s is lost: its lease expired, or somebody "
                       "released it",
                       session->hold.key);
    tell(session, HF_NEWS_KILL);
}

static void renewal_failed(struct hf_session *session, struct hf_time now)
{
    session->error = session->renew.error;
    if (session->renew.revoked && session->state == HELD) {
        if (hf_lease_revoke(&session->lease, now))
            tell(session, HF_NEWS_TERM);
        return;
    }
    if (hf_lease_failed(&session->lease, now) && session->state == HELD)
        tell(session, HF_NEWS_DOUBT);
}

static void renewed(struct hf_session *session, struct hf_time now,
                    struct hf_wall wall)
{
    const struct hf_request *request = &session->renew;
    bool is_news = hf_lease_renewed(&session->lease, request->sent_at,
                                    hf_span_ms(request->out.renew.ttl_ms), now);

    session->ref = request->session;
    if (session->state == ACQUIRING)
        return;
    if (!session->hold.is_held) {
        if (session->state == VERIFYING)
            rejoin(session, now, wall);
        else
            hold_is_gone(session);
        return;
    }
    if (session->state == VERIFYING) {
        /* We may have been stalled during this renewal, too. */
        if (hf_lease_is_old(&session->lease, now))
            renew(session, now, wall);
        else
            hold(session);
    } else if (is_news) {
        tell(session, HF_NEWS_RENEWED);
    }
}

static bool is_too_slow(struct hf_session *session, struct hf_time now)
{
    if (session->state != VERIFYING || session->local ||
        !hf_lease_is_too_short(&session->lease, session->renew.sent_at, now))
        return false;
    (void)hf_error_set(&session->error, HF_ERR_OVERLOADED,
                       "answers of the arbiter take more than a third of the "
                       "TTL (%s); use a longer TTL",
                       hf_duration_print(session->lease.deadline.ttl).text);
    return true;
}

static void renew_answered(struct hf_session *session, struct hf_time now,
                           struct hf_wall wall)
{
    switch (session->renew.answer) {
    case HF_ANSWER_DONE:
        if (is_too_slow(session, now))
            close_session(session, HF_NEWS_FAILED, now, wall);
        else
            renewed(session, now, wall);
        return;
    case HF_ANSWER_LOST:
        if (session->state == HELD)
            hold_is_gone(session);
        else
            rejoin(session, now, wall);
        return;
    case HF_ANSWER_FAILED:
    case HF_ANSWER_GRANTED:
    case HF_ANSWER_BUSY:
    case HF_ANSWER_NOT_HELD:
        if (session->state == VERIFYING)
            fail(session, &session->renew, now, wall);
        else
            renewal_failed(session, now);
        return;
    }
}

static void close_answered(struct hf_session *session)
{
    /* If the release failed but the session is closed, the key is free. */
    if (session->ending == HF_NEWS_RELEASED &&
        session->close.answer == HF_ANSWER_DONE)
        session->error.code = HF_ERR_OK;
    else if (session->close.answer == HF_ANSWER_FAILED &&
             session->ending == HF_NEWS_RELEASED)
        session->error = session->close.error;
    move(session, OVER);
    tell(session, session->ending);
}

/*
 * Take one answer from the transport; false if there is none. That call may
 * block, so `now` and `wall` are moved forward to the time of the answer.
 * Everything that follows must use that time.
 */
static bool take(struct hf_session *session, struct hf_time *now,
                 struct hf_wall *wall)
{
    struct hf_request *request =
        session->transport->ops->next(session->transport, *now, *wall);

    if (!request)
        return false;
    if (!hf_time_reached(request->answered_at, *now)) {
        wall->ns += hf_time_since(request->answered_at, *now).ns;
        *now = request->answered_at;
    }
    if (request == &session->main) {
        session->main_out = false;
        main_answered(session, *now, *wall);
    } else if (request == &session->renew) {
        session->renew_out = false;
        renew_answered(session, *now, *wall);
    } else if (request == &session->job) {
        session->job_out = false;
    } else {
        hf_assert(request == &session->close);
        session->close_out = false;
    }
    if (session->state == CLOSING && !session->close_out && !session->job_out)
        close_answered(session);
    return true;
}

/* ---- time --------------------------------------------------------------- */

static struct hf_time renew_at(const struct hf_session *session)
{
    return session->state == HELD || session->state == ACQUIRING
               ? session->lease.renew_at
               : HF_TIME_NEVER;
}

/* A renewal that takes long is a reason for doubt, but it stays open. */
static bool judge_renewal(struct hf_session *session)
{
    if (!session->renew_out || !session->renew.is_slow ||
        !hf_lease_overdue(&session->lease))
        return false;
    session->error = session->renew.error;
    tell(session, HF_NEWS_DOUBT);
    return true;
}

/* Check the deadline. A local store is asked for a due renewal first, unless
 * the last one failed, because the hold may still exist. */
static bool judge_deadline(struct hf_session *session, struct hf_time now)
{
    if (session->state != HELD || !hf_lease_judge(&session->lease, now))
        return false;
    if (!session->lease.in_doubt)
        (void)hf_error_set(&session->error, HF_ERR_LOST,
                           "the lease of %s was not renewed in time",
                           session->hold.key);
    tell(session, session->lease.verdict == HF_VERDICT_KILL ? HF_NEWS_KILL
                                                            : HF_NEWS_TERM);
    return true;
}

static void start(struct hf_session *session, struct hf_time now,
                  struct hf_wall wall)
{
    begin(session, &session->main, HF_REQUEST_DESCRIBE);
    move(session, DESCRIBING);
    submit(session, &session->main, &session->main_out, now, wall);
}

enum hf_news hf_session_next(struct hf_session *session, struct hf_time now,
                             struct hf_wall wall)
{
    enum hf_news first;

    if (session->state == NEW)
        start(session, now, wall);
    while (session->news_count == 0) {
        if (take(session, &now, &wall) || judge_renewal(session))
            continue;
        if ((!session->local || session->lease.in_doubt) &&
            judge_deadline(session, now))
            break;
        if (hf_time_reached(renew_at(session), now)) {
            renew(session, now, wall);
            continue;
        }
        if (!judge_deadline(session, now))
            return HF_NEWS_NONE;
    }
    first = session->news[0];
    session->news_count--;
    memmove(session->news, session->news + 1,
            session->news_count * sizeof(session->news[0]));
    return first;
}

int hf_session_fd(const struct hf_session *session)
{
    return session->transport->ops->fd(session->transport);
}

struct hf_time hf_session_wake_at(const struct hf_session *session)
{
    struct hf_time at = session->transport->ops->wake_at(session->transport);

    if (session->news_count > 0)
        return (struct hf_time){INT64_MIN};
    if (session->state == HELD)
        at = hf_time_min(at, hf_lease_judge_at(&session->lease));
    return hf_time_min(at, renew_at(session));
}

/* ---- commands ----------------------------------------------------------- */

void hf_session_acquire(struct hf_session *session,
                        const struct hf_session_want *want, struct hf_time now,
                        struct hf_wall wall)
{
    int64_t wait_ms = want->wait_ms;

    hf_assert(session->state == CHOOSING);
    if (wait_ms < 0)
        wait_ms = session->rules.wait_default_ms;
    if (wait_ms > session->rules.wait_max_ms) {
        (void)hf_error_set(
            &session->error, HF_ERR_USAGE,
            "a wait of %s is longer than class %s allows (%s)",
            hf_duration_print(hf_span_ms(wait_ms)).text, session->rules.name,
            hf_duration_print(hf_span_ms(session->rules.wait_max_ms)).text);
        move(session, OVER);
        tell(session, HF_NEWS_FAILED);
        return;
    }
    session->want = *want;
    if (want->ttl_ms) {
        session->options.ttl_ms = want->ttl_ms;
        session->options.grace.ns = -1;
    }
    session->wait_until = hf_time_add(now, hf_span_ms(wait_ms));
    open_session(session, now, wall);
}

static enum hf_err tell_job(struct hf_session *session, struct hf_time now,
                            struct hf_wall wall)
{
    submit(session, &session->job, &session->job_out, now, wall);
    while (session->job_out && take(session, &now, &wall))
        continue;
    if (!session->local)
        return HF_ERR_OK;
    if (session->job_out) {
        withdraw(session, &session->job, &session->job_out, now, wall);
        return hf_error_set(&session->error, HF_ERR_UNAVAILABLE,
                            "the store did not record the state of the job");
    }
    if (session->job.answer == HF_ANSWER_DONE)
        return HF_ERR_OK;
    session->error = session->job.error;
    return session->error.code;
}

static void begin_job(struct hf_session *session, enum hf_lease_phase phase,
                      struct hf_time now, struct hf_wall wall)
{
    withdraw(session, &session->job, &session->job_out, now, wall);
    begin(session, &session->job, HF_REQUEST_JOB);
    session->job.in.job.phase = phase;
}

enum hf_err hf_session_job(struct hf_session *session,
                           enum hf_lease_phase phase, const char *cgroup,
                           struct hf_time now, struct hf_wall wall)
{
    begin_job(session, phase, now, wall);
    session->job.in.job.cgroup = cgroup;
    return tell_job(session, now, wall);
}

enum hf_err hf_session_left(struct hf_session *session, int status,
                            struct hf_time now, struct hf_wall wall)
{
    begin_job(session, HF_PHASE_LEFT, now, wall);
    session->job.in.job.left = (struct hf_lease_left){
        .wall_ms = wall.ns / 1000000,
        .status = status,
    };
    return tell_job(session, now, wall);
}

void hf_session_set_result(struct hf_session *session,
                           const struct hf_result *result)
{
    session->result = *result;
}

void hf_session_release(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall)
{
    withdraw(session, &session->renew, &session->renew_out, now, wall);
    withdraw(session, &session->job, &session->job_out, now, wall);
    session->error.code = HF_ERR_OK;
    if (session->lease.is_gone) {
        close_session(session, HF_NEWS_RELEASED, now, wall);
        return;
    }
    move(session, RELEASING);
    begin(session, &session->main, HF_REQUEST_RELEASE);
    hf_request_set_hold(&session->main, &session->hold);
    session->main.in.hold.last = true;
    session->main.in.hold.result = session->result;
    session->main.in.hold.holder = session->options.holder;
    submit(session, &session->main, &session->main_out, now, wall);
}

void hf_session_abandon(struct hf_session *session, struct hf_time now,
                        struct hf_wall wall)
{
    if (session->state == OVER || session->state == CLOSING) {
        session->ending = HF_NEWS_ENDED;
        if (session->state == OVER)
            tell(session, HF_NEWS_ENDED);
        return;
    }
    withdraw(session, &session->main, &session->main_out, now, wall);
    withdraw(session, &session->job, &session->job_out, now, wall);
    session->news_count = 0;
    close_session(session, HF_NEWS_ENDED, now, wall);
}

void hf_session_free(struct hf_session *session, struct hf_time now,
                     struct hf_wall wall)
{
    if (!session)
        return;
    withdraw(session, &session->main, &session->main_out, now, wall);
    withdraw(session, &session->renew, &session->renew_out, now, wall);
    withdraw(session, &session->job, &session->job_out, now, wall);
    withdraw(session, &session->close, &session->close_out, now, wall);
    hf_request_clear(&session->main);
    hf_request_clear(&session->renew);
    hf_request_clear(&session->job);
    hf_request_clear(&session->close);
    free(session->state_path);
    free(session);
}

/* ---- what the owner asks ------------------------------------------------ */

const struct hf_class *hf_session_rules(const struct hf_session *session)
{
    return &session->rules;
}

uint64_t hf_session_token(const struct hf_session *session)
{
    return session->hold.token;
}

const char *hf_session_id(const struct hf_session *session)
{
    return session->ref.id;
}

const char *hf_session_state_path(const struct hf_session *session)
{
    return session->state_path;
}

int hf_session_state_fd(const struct hf_session *session)
{
    return session->state_fd;
}

bool hf_session_is_local(const struct hf_session *session)
{
    return session->local;
}

const struct hf_deadline *hf_session_deadline(const struct hf_session *session)
{
    return &session->lease.deadline;
}

struct hf_span hf_session_stood(const struct hf_session *session)
{
    return session->lease.stood;
}

bool hf_session_in_doubt(const struct hf_session *session)
{
    return session->lease.in_doubt;
}

bool hf_session_is_lost(const struct hf_session *session)
{
    return session->lease.verdict != HF_VERDICT_RUN;
}

const struct hf_error *hf_session_error(const struct hf_session *session)
{
    return &session->error;
}

const struct hf_request *hf_session_busy(const struct hf_session *session)
{
    return &session->main;
}
