/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests when lockrun's state machine lets a job start or go on without its
 * lock. Each case differs in one condition from a case in which it does.
 */
#include <string.h>

#include "cmd/lockrun/fsm/fsm.h"
#include "tests/lib/cmocka_all.h"

#define KEY "shop/db/backup"

/* Times are in ms since the start. SIGTERM is due after about 15 s. */
enum { STEP_MS = 100, TTL_MS = 20000, WAIT_MS = 3000, END_MS = 40000 };

struct scenario {
    struct hf_transport transport; /* Must be the first member. */
    bool is_closed;
    bool restarts;
    bool has_saved_rules; /* They are those of an open class. */
    bool has_slot;
    /* What blocks the key in the first second. */
    bool has_holder;
    bool has_waiter;
    /* The errors with which requests fail. */
    enum hf_err describe;
    enum hf_err acquire;
    enum hf_err renew;
    enum hf_err later_renew; /* from later_ms on, unless that is 0 */
    int64_t later_ms;

    int64_t now_ms;
    struct hf_request *pending[8];
    size_t pending_count;
    bool did[ACTION_EXIT + 1];
    bool has_deadline; /* according to what the guardian was last told */
};

static void submit(struct hf_transport *transport, struct hf_request *request,
                   struct hf_time now, struct hf_wall wall)
{
    struct scenario *scenario = (struct scenario *)transport;

    (void)wall;
    request->sent_at = now;
    scenario->pending[scenario->pending_count++] = request;
}

static void cancel(struct hf_transport *transport, struct hf_request *request,
                   struct hf_time now, struct hf_wall wall)
{
    struct scenario *scenario = (struct scenario *)transport;

    (void)now;
    (void)wall;
    for (size_t i = 0; i < scenario->pending_count; i++) {
        if (scenario->pending[i] == request)
            scenario->pending[i] = scenario->pending[--scenario->pending_count];
    }
}

static struct hf_class rules_of(bool is_open)
{
    struct hf_class rules = hf_class_default;

    rules.fails_open = is_open;
    return rules;
}

static struct hf_records blockers_of(const struct scenario *scenario)
{
    static struct hf_hold_info holder = {.key = KEY HF_KEY_SLOT "1",
                                         .lease_known = true};

    if (scenario->now_ms >= 1000)
        return (struct hf_records){.info_count = 0};
    if (scenario->has_holder)
        return (struct hf_records){.infos = &holder, .info_count = 1};
    return (struct hf_records){.waiting = scenario->has_waiter};
}

static enum hf_err answer(const struct scenario *scenario,
                          struct hf_request *request)
{
    switch (request->kind) {
    case HF_REQUEST_DESCRIBE:
        request->out.rules = rules_of(!scenario->is_closed);
        return scenario->describe;
    case HF_REQUEST_SESSION_OPEN:
        memcpy(request->session.id, "s", 2);
        request->out.open.state_fd = -1;
        request->out.open.ttl_ms = TTL_MS;
        return HF_ERR_OK;
    case HF_REQUEST_ACQUIRE:
        request->out.acquire.token = scenario->acquire ? 0 : 1234;
        return scenario->acquire;
    case HF_REQUEST_RENEW:
        request->out.renew.ttl_ms = TTL_MS;
        if (request->in.renew.hold_count)
            request->in.renew.holds[0].is_held = true;
        return scenario->later_ms && scenario->now_ms >= scenario->later_ms
                   ? scenario->later_renew
                   : scenario->renew;
    default:
        return HF_ERR_OK;
    }
}

static struct hf_request *next(struct hf_transport *transport,
                               struct hf_time now, struct hf_wall wall)
{
    struct scenario *scenario = (struct scenario *)transport;
    struct hf_request *request = scenario->pending[0];
    enum hf_err err;

    if (!scenario->pending_count)
        return NULL;
    if (request->kind == HF_REQUEST_ACQUIRE) {
        request->out.acquire.blockers = blockers_of(scenario);
        if (scenario->now_ms <= WAIT_MS)
            return NULL;
    }
    cancel(transport, request, now, wall);
    err = answer(scenario, request);
    request->answer = request->kind == HF_REQUEST_ACQUIRE ? HF_ANSWER_GRANTED
                                                          : HF_ANSWER_DONE;
    if (err) {
        request->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&request->error, err, "as planned");
    }
    return request;
}

static void perform(struct scenario *scenario, struct fsm *fsm,
                    enum action action)
{
    const struct hf_class saved = rules_of(true);

    scenario->did[action] = true;
    switch (action) {
    case ACTION_PREPARE:
        fsm_prepared(fsm, 1);
        break;
    case ACTION_OPEN_STORE:
        fsm_set_transport(fsm, &scenario->transport);
        break;
    case ACTION_OPEN_SESSION:
        fsm_open_session(fsm, &(struct hf_session_options){.ttl_ms = 0});
        break;
    case ACTION_SAVE_RULES:
    case ACTION_FORGET_RULES:
        scenario->has_saved_rules = action == ACTION_SAVE_RULES;
        break;
    case ACTION_RECALL_RULES:
        if (scenario->has_saved_rules)
            fsm_set_rules(fsm, &saved);
        break;
    case ACTION_CHOOSE_KEY:
        fsm_set_key(fsm, KEY);
        break;
    case ACTION_LIST_SLOTS:
        fsm_slots_listed(
            fsm, &(struct hf_request){.out.records = blockers_of(scenario)},
            NULL);
        break;
    case ACTION_START_JOB:
        fsm_job_started(fsm);
        break;
    case ACTION_SET_DEADLINES:
        scenario->has_deadline =
            fsm_deadlines(fsm).kill_at.ns != HF_TIME_NEVER.ns;
        break;
    case ACTION_WAIT:
    case ACTION_WATCH_JOB:
        scenario->now_ms += STEP_MS;
        break;
    default:
        break;
    }
}

/* Run a job that never ends by itself, and return what has happened. */
static struct scenario play(struct scenario scenario)
{
    static const struct hf_transport_ops ops = {
        .submit = submit, .cancel = cancel, .next = next};
    const struct lockrun_options options = {
        .class_name = "default",
        .mode = HF_EXCLUSIVE,
        .ttl = {.is_given = true, .duration = hf_duration_ms(TTL_MS)},
        .wait = {.is_given = true, .duration = hf_duration_ms(WAIT_MS)},
        .slots = {.is_given = scenario.has_slot, .number = scenario.has_slot},
        .restarts = scenario.restarts,
    };
    struct fsm fsm;

    scenario.transport.ops = &ops;
    fsm_init(&fsm, &options);
    while (scenario.now_ms < END_MS && !scenario.did[ACTION_FINISH]) {
        int64_t ns = hf_duration_ms(scenario.now_ms).ns + 1;

        fsm_set_time(&fsm, (struct hf_time){ns}, (struct hf_wall){ns});
        perform(&scenario, &fsm, fsm_next(&fsm));
    }
    hf_session_free(fsm.session, fsm.now, fsm.wall);
    return scenario;
}

#define PLAY(...) play((struct scenario){__VA_ARGS__})
#define OUTAGE HF_ERR_UNAVAILABLE

static bool runs_unlocked(struct scenario played)
{
    return played.did[ACTION_START_JOB] && played.did[ACTION_REPORT_UNLOCKED] &&
           !played.did[ACTION_TERMINATE_JOB] && !played.did[ACTION_KILL_JOB] &&
           !played.has_deadline;
}

static bool fails(struct scenario played)
{
    return played.did[ACTION_REPORT_ERROR] && !played.did[ACTION_START_JOB];
}

static bool is_stopped(struct scenario played)
{
    return played.did[ACTION_TERMINATE_JOB] && played.did[ACTION_KILL_JOB] &&
           !played.did[ACTION_REPORT_UNLOCKED] && played.has_deadline;
}

static void only_an_open_class_starts_in_an_outage(void **state)
{
    (void)state;
    assert_true(runs_unlocked(PLAY(.acquire = OUTAGE)));
    assert_true(fails(PLAY(.acquire = HF_ERR_SEALED)));
    assert_true(fails(PLAY(.acquire = OUTAGE, .is_closed = true)));
    assert_true(fails(PLAY(.acquire = OUTAGE, .restarts = true)));
    assert_true(fails(PLAY(.acquire = OUTAGE, .transport.missing_features =
                                                  HF_FEATURE_FAIL_OPEN)));
}

static void a_run_that_has_seen_a_rival_does_not_start(void **state)
{
    (void)state;
    assert_true(fails(PLAY(.acquire = OUTAGE, .has_holder = true)));
    assert_true(fails(PLAY(.acquire = OUTAGE, .has_waiter = true)));
    assert_true(runs_unlocked(PLAY(.acquire = OUTAGE, .has_slot = true)));
    assert_true(
        fails(PLAY(.acquire = OUTAGE, .has_slot = true, .has_holder = true)));
}

static void saved_rules_count_only_if_no_arbiter_has_answered(void **state)
{
    (void)state;
    assert_true(
        runs_unlocked(PLAY(.describe = OUTAGE, .has_saved_rules = true)));
    assert_true(fails(PLAY(.describe = OUTAGE)));
    assert_false(
        PLAY(.acquire = OUTAGE, .is_closed = true).did[ACTION_RECALL_RULES]);
}

static void a_lasting_refusal_deletes_the_saved_rules(void **state)
{
    (void)state;
    assert_true(PLAY(.acquire = HF_ERR_OVERLOADED).has_saved_rules);
    assert_false(PLAY(.acquire = HF_ERR_CONFIG).has_saved_rules);
    assert_false(PLAY(.acquire = HF_ERR_DENIED).has_saved_rules);
    assert_false(PLAY(.acquire = HF_ERR_FROZEN).has_saved_rules);
    assert_false(
        PLAY(.is_closed = true, .has_saved_rules = true).has_saved_rules);
}

static void only_an_open_class_goes_on_in_an_outage(void **state)
{
    (void)state;
    assert_true(runs_unlocked(PLAY(.renew = OUTAGE)));
    assert_true(is_stopped(PLAY(.renew = HF_ERR_OVERLOADED)));
    assert_true(is_stopped(PLAY(.renew = OUTAGE, .is_closed = true)));
    assert_true(is_stopped(PLAY(.renew = OUTAGE, .restarts = true)));
}

static void an_outage_after_sigterm_does_not_save_the_job(void **state)
{
    (void)state;
    assert_true(is_stopped(PLAY(.renew = HF_ERR_OVERLOADED,
                                .later_renew = OUTAGE, .later_ms = 17000)));
}

static void a_renewal_brings_the_deadline_back(void **state)
{
    (void)state;
    assert_true(PLAY(.renew = OUTAGE, .later_ms = 10000).has_deadline);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_open_class_starts_in_an_outage),
        cmocka_unit_test(a_run_that_has_seen_a_rival_does_not_start),
        cmocka_unit_test(saved_rules_count_only_if_no_arbiter_has_answered),
        cmocka_unit_test(a_lasting_refusal_deletes_the_saved_rules),
        cmocka_unit_test(only_an_open_class_goes_on_in_an_outage),
        cmocka_unit_test(an_outage_after_sigterm_does_not_save_the_job),
        cmocka_unit_test(a_renewal_brings_the_deadline_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
