/* SPDX-License-Identifier: Apache-2.0 */
/* A simulated script that takes a lock with curl; see curl.h. */
#include "tests/sim/fleet/curl.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "api/wire.h"
#include "base/hex.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/promise.h"
#include "tests/sim/fleet/task.h"

#define RETRY_AFTER (SECOND / 2)
#define PAUSE_MAX (120 * SECOND)
/* The time limit of one request, as in curl -m. */
#define MAX_TIME (3 * SECOND)

struct script {
    struct run *run;
    struct hf_http_client *http;
    size_t address;
    struct hf_request grant; /* The answer to the POST that acquired the key. */
};

/*
 * Send one request, and return the HTTP status, or 0 if no answer came. The
 * answer is decoded into `answer` unless that is NULL.
 */
static int ask(struct script *script, const char *method, const char *target,
               const char *body, int64_t limit, struct hf_request *answer)
{
    const struct hf_http_request request = {
        .method = method, .target = target, .body = body};
    struct hf_http_call call;

    http_client_ask(script->http, script->address, &request, limit, &call);
    if (call.status && answer)
        hf_wire_read_answer(answer, call.status, call.answer.data,
                            call.answer.size);
    if (!call.status || call.status >= 500)
        script->address = (script->address + 1) % script->http->endpoints.count;
    hf_buf_clear(&call.answer);
    return call.status;
}

static void say(const struct script *script, const char *what, int status)
{
    if (!task_is_killed())
        world_log(DETAIL_STORY, script->run->host->machine->name,
                  "line %zu, by curl, %s (%d)", script->run->line->plan->part,
                  what, status);
}

/*
 * Set the deadline to one TTL after the request was sent, less 1 % because the
 * clocks of client and arbiter may run at different rates.
 */
static void set_deadline(struct run *run, int64_t sent_at)
{
    run->deadline = sent_at + run->line->plan->ttl * 99 / 100;
}

static int renew(struct script *script, int64_t limit)
{
    int64_t sent_at = world.now;
    char target[64];
    int status;

    snprintf(target, sizeof(target), "/v1/sessions/%s",
             script->grant.session.id);
    status = ask(script, "PUT", target, NULL, limit, NULL);
    if (status == 200) {
        checker_renewed(script->run, sent_at);
        set_deadline(script->run, sent_at);
        promise_made_to(script->run);
    }
    return status;
}

/*
 * Suspend the job and keep trying to renew. The HTTP API allows a script to
 * pause its work while renewals fail, and to continue when one returns 200.
 * Returns false if the session has ended (410), or if no renewal has succeeded
 * by the time `until`.
 */
static bool pause_until_renewed(struct script *script, int64_t until)
{
    int status = 0;

    say(script, "rests until it can renew", 0);
    checker_job_ends(script->run);
    while (status != 410 && world.now < until && !task_is_killed()) {
        status = renew(script, MAX_TIME);
        if (world.now < script->run->deadline && !task_is_killed()) {
            say(script, "goes on", status);
            checker_job_starts(script->run);
            return true;
        }
        task_sleep(RETRY_AFTER);
    }
    return false;
}

/*
 * Run the job and renew its lease. Returns false if the job had to stop early.
 */
static bool run_job(struct script *script)
{
    struct run *run = script->run;
    int64_t ends_at =
        world.now + between(&run->random, MS, run->line->plan->job_max);
    int64_t renew_at = world.now + run->line->plan->ttl / 3;
    bool pauses_at_deadline = one_in(&run->random, 2);

    for (;;) {
        int status;

        task_sleep(MIN(MIN(ends_at, renew_at), run->deadline) - world.now);
        if (task_is_killed())
            return false;
        if (world.now >= run->deadline &&
            !(pauses_at_deadline &&
              pause_until_renewed(script, world.now + PAUSE_MAX)))
            return false;
        if (world.now >= ends_at)
            return true;
        status = renew(script, MIN(MAX_TIME, run->deadline - world.now));
        if (status == 410)
            return false;
        renew_at = world.now +
                   (status == 200 ? run->line->plan->ttl / 3 : RETRY_AFTER);
    }
}

static bool release(struct script *script)
{
    char grant[2 * HF_GRANT_ID_SIZE + 1];
    char target[200];
    int status;

    hf_hex(script->grant.out.acquire.grant, HF_GRANT_ID_SIZE, grant);
    snprintf(target, sizeof(target), "/v1/locks/%s?token=%" PRIu64 "&grant=%s",
             script->run->line->key, script->run->token, grant);
    status = ask(script, "DELETE", target, NULL, MAX_TIME, NULL);
    say(script, "has ended", status);
    return status == 204;
}

static bool run_script(struct script *script)
{
    struct run *run = script->run;
    char target[64];
    char body[64];
    int status;

    snprintf(target, sizeof(target), "/v1/locks/%s", run->line->key);
    snprintf(body, sizeof(body), "{\"ttl_ms\":%" PRId64 "}",
             run->line->plan->ttl / MS);
    set_deadline(run, world.now);
    status = ask(script, "POST", target, body, MAX_TIME, &script->grant);
    if (task_is_killed())
        /*
         * The client was killed. Return true ("nothing is left in the store")
         * anyway, because checker_killed has already allowed for the lease that
         * the client leaves behind.
         */
        return true;
    if (status != 201 || world.now >= run->deadline) {
        say(script, "does not get its key", status);
        if (status == 409)
            checker_key_busy(run);
        return status == 409;
    }
    run->token = script->grant.out.acquire.token;
    say(script, "starts", status);
    checker_job_starts(run);
    promise_made_to(run);
    if (!run_job(script))
        say(script, "has lost its lease", 0);
    checker_job_ends(run);
    if (!task_is_killed())
        promise_waived(run, run->token);
    return release(script);
}

bool curl(struct run *run)
{
    struct script script = {.run = run,
                            .http = http_client_new(run->host),
                            .grant.kind = HF_REQUEST_ACQUIRE};
    bool is_clean = run_script(&script);

    hf_request_clear(&script.grant);
    script.http->ops->close(script.http);
    return is_clean;
}
