/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes two independent kinds of record to the store; see not_started.h. One
 * says how often a job is expected to run (--expect-every). The other says that
 * the command of a run could not be executed.
 */
#include "cmd/lockrun/not_started.h"

#include <stdio.h>
#include <string.h>

#include "client/call.h"
#include "cmd/lockrun/limits.h"
#include "cmd/lockrun/naming.h"
#include "cmd/lockrun/run.h"

static enum hf_err find_key(struct run *run, struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_DESCRIBE};
    enum hf_err err;

    snprintf(request.class_name, sizeof(request.class_name), "%s",
             run->options->class_name);
    err = hf_call(run->sys, run->transport, &request, error);
    run->rules = request.out.rules;
    hf_request_clear(&request);
    return err ? err
               : naming_key(run->options, &run->program, &run->rules, run->key,
                            error);
}

static enum hf_err send_record(struct run *run, struct hf_request *request,
                               struct hf_error *error)
{
    enum hf_err err;

    snprintf(request->class_name, sizeof(request->class_name), "%s",
             run->options->class_name);
    memcpy(request->key, run->slots.count ? run->slots.key : run->key,
           sizeof(request->key));
    /*
     * With --slots, the runs of a job are listed under the keys that they hold,
     * KEY/slot-N, and never under KEY itself. This record must be listed with
     * those runs, so it gets the key KEY/slot-1.
     */
    if (limits_slots(run->options, &run->rules)) {
        size_t size = strlen(request->key);

        snprintf(request->key + size, HF_KEY_SIZE - size, HF_KEY_SLOT "1");
    }
    err = hf_call(run->sys, run->transport, request, error);
    hf_request_clear(request);
    return err;
}

void run_expect(struct run *run, bool has_succeeded)
{
    struct hf_request request = {.kind = HF_REQUEST_EXPECT,
                                 .in.acquire.has_succeeded = has_succeeded};
    struct hf_error error;

    request.in.acquire.was_refused = !has_succeeded && run->was_refused;
    request.in.acquire.every_ms =
        hf_span_to_ms_up(run->options->expect_every.span);
    if (send_record(run, &request, &error))
        say(&run->say, "%s: %s is not recorded: %s", run_name(run),
            has_succeeded ? "this success" : "--expect-every", error.text);
    run_read_clocks(run);
}

void run_record_not_started(struct run *run, int status)
{
    struct hf_request request = {.kind = HF_REQUEST_NOT_STARTED,
                                 .in.acquire.mode =
                                     (enum hf_mode)run->options->mode,
                                 .in.acquire.status = (uint32_t)status};
    /* If the command contains a blank or '=', it is probably a shell line or a
     * variable assignment, and may contain a password. */
    bool is_private = strpbrk(run->program.name, " \t\n=") != NULL;
    struct hf_error error;
    enum hf_err err;

    if (!run->program.absolute || (is_private && !run->options->key))
        return;
    (void)run->sys->random(run->sys, request.in.acquire.grant,
                           sizeof(request.in.acquire.grant));
    naming_holder(run->options, &run->program, &request.in.acquire.holder);
    if (is_private)
        snprintf(request.in.acquire.holder.program,
                 sizeof(request.in.acquire.holder.program), "(not shown)");
    err = hf_open(run->sys, &run->store, &run->transport, &error);
    if (!err)
        err = find_key(run, &error);
    if (!err && run->options->expect_every.is_given)
        run_expect(run, false);
    if (err || send_record(run, &request, &error))
        say_step(&run->say, "this run is not recorded: %s", error.text);
}
