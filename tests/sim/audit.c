/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the events that the lock service reports in its answers to WATCH
 * requests; see audit.h. The expected events come from the oracle (oracle.h),
 * which reads every commit of the store.
 */
#include "tests/sim/audit.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "service/service.h"
#include "tests/sim/tap.h"

/* An event that WATCH must report, according to the oracle. */
struct expected {
    uint64_t revision;
    enum hf_event_kind kind;
    int key;
    uint8_t grant[HF_GRANT_ID_SIZE];
    bool is_reported;
};

struct sim_audit {
    struct hf_service *service;
    struct hf_request request;
    bool out;
    /* When to send the next request, if none is outstanding. */
    struct hf_time tries_at;
    uint64_t after;
    struct expected *expected_events;
    size_t count;
    size_t room;
    /*
     * The expected events before this index have already been checked against
     * the answers to WATCH.
     */
    size_t next;
};

static const char *const kind_names[] = {[HF_EVENT_QUEUED] = "queued",
                                         [HF_EVENT_LEFT] = "left",
                                         [HF_EVENT_WAIT_ENDED] = "wait ended",
                                         [HF_EVENT_GRANTED] = "granted",
                                         [HF_EVENT_HANDED_OVER] = "handed over",
                                         [HF_EVENT_RELEASED] = "released",
                                         [HF_EVENT_ENDED] = "ended",
                                         [HF_EVENT_OUTDATED] = "outdated"};

static struct hf_time clock_now(const struct sim_run *run)
{
    return hf_sim_clock_read(run->plan.clocks[SIM_CLIENTS_MAX], run->now);
}

void sim_audit_init(struct sim_run *run)
{
    struct sim_audit *audit = calloc(1, sizeof(*audit));
    struct hf_store *store = hf_sim_open(run->world);

    hf_assert(audit && store);
    hf_sim_set_clock(store, run->plan.clocks[SIM_CLIENTS_MAX]);
    audit->service =
        hf_service_new(sim_tap_new(run, store, "audit", SIM_TAP_UNLIMITED),
                       &run->classes, &run->core);
    hf_assert(audit->service);
    audit->after = hf_sim_world_revision(run->world);
    run->audit = audit;
}

void sim_audit_clear(struct sim_run *run)
{
    if (!run->audit)
        return;
    hf_service_close(run->audit->service);
    hf_request_clear(&run->audit->request);
    free(run->audit->expected_events);
    free(run->audit);
    run->audit = NULL;
}

void sim_audit_expect(struct sim_run *run, uint64_t revision,
                      enum hf_event_kind kind, int key,
                      const uint8_t grant[HF_GRANT_ID_SIZE])
{
    struct sim_audit *audit = run->audit;
    struct expected *expected;

    if (audit->count == audit->room) {
        audit->room = audit->room ? 2 * audit->room : 64;
        audit->expected_events = realloc(audit->expected_events,
                                         audit->room * sizeof(struct expected));
        hf_assert(audit->expected_events);
    }
    expected = &audit->expected_events[audit->count++];
    *expected =
        (struct expected){.revision = revision, .kind = kind, .key = key};
    memcpy(expected->grant, grant, sizeof(expected->grant));
}

struct hf_time sim_audit_wake_at(const struct sim_run *run)
{
    const struct sim_audit *audit = run->audit;

    if (!audit->out)
        return audit->tries_at;
    return hf_sim_clock_when(run->plan.clocks[SIM_CLIENTS_MAX],
                             hf_service_wake_at(audit->service));
}

/*
 * Return whether WATCH must report every event. That is not required in a run
 * with the fault `watch_lost`, which makes the store hide some changes from the
 * service. The service then cannot report those changes, and cannot determine
 * the causes of the other changes.
 */
static bool must_be_whole(const struct sim_run *run)
{
    return run->plan.store.faults.watch_lost == 0;
}

bool sim_audit_is_done(const struct sim_run *run)
{
    return run->audit->next == run->audit->count || !must_be_whole(run);
}

static bool matches(const struct expected *expected,
                    const struct hf_event *event)
{
    return !expected->is_reported && expected->kind == event->kind &&
           expected->revision == event->revision &&
           strcmp(sim_key_name(expected->key), event->info.key) == 0 &&
           memcmp(expected->grant, event->info.who.grant,
                  sizeof(expected->grant)) == 0;
}

static void match_event(struct sim_run *run, const struct hf_event *event)
{
    struct sim_audit *audit = run->audit;
    size_t i = audit->next;

    while (i < audit->count && !matches(&audit->expected_events[i], event))
        i++;
    if (i == audit->count) {
        sim_violation(run,
                      "audit: \"%s\" of %s is reported at @%" PRIu64
                      ", but did not happen like that, or was reported before",
                      kind_names[event->kind], event->info.key,
                      event->revision);
        return;
    }
    audit->expected_events[i].is_reported = true;
}

/* Check that all events up to `revision` have been reported. */
static void check_reported_up_to(struct sim_run *run, uint64_t revision)
{
    struct sim_audit *audit = run->audit;

    for (; audit->next < audit->count; audit->next++) {
        const struct expected *expected = &audit->expected_events[audit->next];

        if (expected->revision > revision)
            return;
        if (!expected->is_reported && must_be_whole(run))
            sim_violation(
                run,
                "audit: \"%s\" of %s at @%" PRIu64
                " was never reported, but all up to @%" PRIu64 " were",
                kind_names[expected->kind], sim_key_name(expected->key),
                expected->revision, revision);
    }
}

static void start_afresh(struct sim_run *run)
{
    struct sim_audit *audit = run->audit;

    audit->next = audit->count;
    audit->after = hf_sim_world_revision(run->world);
}

static void was_answered(struct sim_run *run)
{
    struct sim_audit *audit = run->audit;
    const struct hf_request *request = &audit->request;
    uint64_t last = audit->after;

    audit->out = false;
    audit->tries_at = run->now;
    if (request->answer != HF_ANSWER_DONE) {
        audit->tries_at = hf_time_add(run->now, hf_duration_ms(1000));
        return;
    }
    if (request->out.watch.missed) {
        run->counts.audits_missed++;
        start_afresh(run);
        return;
    }
    for (size_t i = 0; i < request->out.watch.event_count; i++) {
        const struct hf_event *event = &request->out.watch.events[i];

        if (event->revision < last || event->revision <= audit->after)
            sim_violation(run,
                          "audit: @%" PRIu64 " is reported after @%" PRIu64,
                          event->revision, last);
        last = event->revision;
        if (must_be_whole(run))
            match_event(run, event);
        run->counts.audits++;
    }
    check_reported_up_to(run, request->out.watch.revision);
    audit->after = request->out.watch.revision;
}

static void ask(struct sim_run *run)
{
    struct sim_audit *audit = run->audit;

    hf_request_clear(&audit->request);
    audit->request = (struct hf_request){.kind = HF_REQUEST_WATCH,
                                         .in.watch.after = audit->after};
    audit->out = true;
    hf_service_submit(audit->service, &audit->request, clock_now(run),
                      sim_wall(run));
}

void sim_audit_turn(struct sim_run *run)
{
    struct sim_audit *audit = run->audit;
    struct hf_time now = clock_now(run);

    do {
        if (audit->out && hf_service_next(audit->service, now, sim_wall(run))) {
            sim_oracle_drain(run);
            was_answered(run);
        }
        if (audit->out || !hf_time_reached(audit->tries_at, run->now))
            return;
        ask(run);
    } while (!run->broken);
}

void sim_audit_restored(struct sim_run *run)
{
    struct sim_audit *audit = run->audit;

    if (audit->out)
        hf_service_cancel(audit->service, &audit->request, clock_now(run),
                          sim_wall(run));
    audit->out = false;
    audit->tries_at = run->now;
    start_afresh(run);
}
