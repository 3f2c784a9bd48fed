/* SPDX-License-Identifier: Apache-2.0 */
/* Waits until running jobs have ended; see drain.h. */
#include "cmd/lockctl/locks/drain.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/phrase.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"

enum { PAUSE_FIRST_MS = 50, PAUSE_MOST_MS = 2000, PAGE = 1024 };

static bool is_awaited(const struct hf_hold_info *hold, const char *prefix)
{
    const char *own_session = getenv("LOCK_SESSION");

    return hf_is_hold(hold) && hf_key_is_below(hold->key, prefix) &&
           hold->who.run.started_ms && !hf_job_run_is_endless(&hold->who.run) &&
           !(hold->lease_known && hold->proof == HF_PROOF_DEAD) &&
           !(own_session && strcmp(own_session, hold->who.session) == 0);
}

/* Sets *to to words such as "shop/db on web1 and 2 more", or to "". */
static enum hf_err find_running(struct lockctl *ctl, const char *prefix,
                                struct phrase *to, struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list = {.limit = PAGE, .all = true}};
    size_t count = 0;
    enum hf_err err;

    snprintf(list.key, sizeof(list.key), "%s", prefix);
    err = lockctl_call(ctl, &list, error);
    *to = (struct phrase){""};
    for (size_t i = 0; i < list.out.records.info_count; i++) {
        const struct hf_hold_info *hold = &list.out.records.infos[i];

        if (is_awaited(hold, prefix) && !count++)
            *to = phrase_of("%s on %s", hold->key, hf_holder_host(&hold->who));
    }
    if (count > 1)
        *to = phrase_of("%s and %zu more", to->text, count - 1);
    hf_request_clear(&list);
    return err;
}

enum hf_err drain_await(struct lockctl *ctl, const char *prefix,
                        int64_t until_ms, struct hf_error *error)
{
    struct phrase running, told = {""};

    for (int pause_ms = PAUSE_FIRST_MS;;
         pause_ms = MIN(2 * pause_ms, PAUSE_MOST_MS)) {
        enum hf_err err = find_running(ctl, prefix, &running, error);
        bool has_ended = ctl->sys.wall(&ctl->sys).ns / 1000000 >= until_ms;

        if (err && (has_ended || !hf_err_is_outage(err)))
            return hf_error_wrap(error, "the keys were frozen, but jobs may "
                                        "still be running");
        if (has_ended)
            return hf_error_set(error, HF_ERR_BUSY,
                                "the freeze has ended while waiting for %s; "
                                "freeze again with a later --until",
                                told.text[0] ? told.text : "the jobs");
        if (!err && !running.text[0])
            return HF_ERR_OK;
        if (!err && strcmp(running.text, told.text) != 0) {
            told = running;
            lockctl_note("frozen; waiting for %s", told.text);
        }
        (void)poll(NULL, 0, pause_ms);
    }
}
