/* SPDX-License-Identifier: Apache-2.0 */
/* Without this, a job whose script was deleted would look fine in lockctl. */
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
    if (!err)
        err = naming_key(run->options, &run->program, &request.out.rules,
                         run->key, error);
    /* Runs with slots are listed by slot, and never under the key itself. */
    if (!err && limits_slots(run->options, &request.out.rules)) {
        size_t size = strlen(run->key);

        snprintf(run->key + size, sizeof(run->key) - size, HF_KEY_SLOT "1");
    }
    hf_request_clear(&request);
    return err;
}

void run_record_not_started(struct run *run, int status)
{
    struct hf_request request = {.kind = HF_REQUEST_NOT_STARTED,
                                 .in.acquire.mode =
                                     (enum hf_mode)run->options->mode,
                                 .in.acquire.status = (uint32_t)status};
    /* A shell line or a variable in place of a command may have a password. */
    bool is_private = strpbrk(run->program.name, " \t\n=") != NULL;
    struct hf_error error;
    enum hf_err err;

    if (!run->program.absolute || (is_private && !run->options->key))
        return;
    snprintf(request.class_name, sizeof(request.class_name), "%s",
             run->options->class_name);
    (void)run->sys->random(run->sys, request.in.acquire.grant,
                           sizeof(request.in.acquire.grant));
    naming_holder(run->options, &run->program, &request.in.acquire.holder);
    if (is_private)
        snprintf(request.in.acquire.holder.program,
                 sizeof(request.in.acquire.holder.program), "(not shown)");
    err = hf_open(run->sys, &run->store, &run->transport, &error);
    if (!err)
        err = find_key(run, &error);
    memcpy(request.key, run->key, sizeof(request.key));
    if (err || hf_call(run->sys, run->transport, &request, &error))
        say_step(&run->say, "this run is not recorded: %s", error.text);
    hf_request_clear(&request);
}
