/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/curl.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "api/wire.h"
#include "base/hex.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/task.h"

#define RETRY_AFTER (SECOND / 2)
#define REST_MAX (120 * SECOND)
#define MAX_TIME (3 * SECOND) /* curl -m */

struct script {
    struct run *run;
    struct hf_http_client *http;
    size_t address;
    struct hf_request grant; /* the answer to its POST */
};

/* Returns the status, or 0. `answer` may be NULL. */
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
        tell(DETAIL_STORY, script->run->host->machine->name,
             "line %zu, by curl, %s (%d)", script->run->line->plan->part, what,
             status);
}

/* A hundredth less, because two clocks differ in their rates. */
static void trust_lease(struct run *run, int64_t sent_at)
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
        judge_renewed(script->run, sent_at);
        trust_lease(script->run, sent_at);
    }
    return status;
}

/* The README has no deadline. A script may rest while its renewals fail, and go
 * on when one gets 200. False: it is told that its session has ended. */
static bool rest(struct script *script, int64_t until)
{
    int status = 0;

    say(script, "rests until it can renew", 0);
    judge_job_ends(script->run);
    while (status != 410 && world.now < until && !task_is_killed()) {
        status = renew(script, MAX_TIME);
        if (world.now < script->run->deadline && !task_is_killed()) {
            say(script, "goes on", status);
            judge_starts(script->run);
            return true;
        }
        task_sleep(RETRY_AFTER);
    }
    return false;
}

/* False: it has had to stop early. */
static bool work(struct script *script)
{
    struct run *run = script->run;
    int64_t ends_at =
        world.now + between(&run->random, MS, run->line->plan->job_max);
    int64_t renew_at = world.now + run->line->plan->ttl / 3;
    bool is_patient = one_in(&run->random, 2);

    for (;;) {
        int status;

        task_sleep(MIN(MIN(ends_at, renew_at), run->deadline) - world.now);
        if (task_is_killed())
            return false;
        if (world.now >= run->deadline &&
            !(is_patient && rest(script, world.now + REST_MAX)))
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
    trust_lease(run, world.now);
    status = ask(script, "POST", target, body, MAX_TIME, &script->grant);
    if (task_is_killed())
        return true; /* the judge knows */
    if (status != 201 || world.now >= run->deadline) {
        say(script, "does not get its key", status);
        if (status == 409)
            judge_busy(run);
        return status == 409;
    }
    run->token = script->grant.out.acquire.token;
    say(script, "starts", status);
    judge_starts(run);
    if (!work(script))
        say(script, "has lost its lease", 0);
    judge_job_ends(run);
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
