/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the holder of the key while lockrun waits; see watch.h. */
#include "cmd/lockrun/holder/watch.h"

#include <stdio.h>
#include <string.h>

#include "client/call.h"
#include "cmd/lockrun/holder/busy.h"

#define POLL_INTERVAL hf_span_ms(1000)
#define REPORT_INTERVAL hf_span_ms(60000)

/* Opens the connection unless it is open. Returns whether it is open now. */
static bool connect_once(struct watch *watch, struct hf_sys *sys,
                         const struct hf_open_options *store)
{
    struct hf_open_options options = *store;
    struct hf_error error;

    options.read_only = true;
    return watch->transport ||
           !hf_open(sys, &options, &watch->transport, &error);
}

static const struct hf_hold_info *holder_of(const struct hf_request *request)
{
    for (size_t i = 0; i < request->out.records.info_count; i++) {
        if (request->out.records.infos[i].kind != HF_WAITER)
            return &request->out.records.infos[i];
    }
    return NULL;
}

static void report_holder(const struct hf_hold_info *holder, const char *key,
                          struct hf_sys *sys, const struct say *say_)
{
    struct hf_buf text = HF_BUF_INIT(BUSY_BYTES_MAX);

    busy_describe(holder, sys, &text);
    say(say_, "waiting: %s %s", key, text.data ? text.data : "is held");
    hf_buf_clear(&text);
}

void watch_tick(struct watch *watch, const struct hf_open_options *store,
                const char *key, struct hf_sys *sys, const struct say *say_)
{
    struct hf_time now = sys->steady(sys);
    struct hf_request request = {.kind = HF_REQUEST_SHOW, .in.list.limit = 1};
    const struct hf_hold_info *holder;

    if (!hf_time_reached(watch->next_at, now))
        return;
    watch->next_at = hf_time_add(now, POLL_INTERVAL);
    if (!connect_once(watch, sys, store))
        return;
    snprintf(request.key, sizeof(request.key), "%s", key);
    if (!hf_call(sys, watch->transport, &request, NULL)) {
        holder = holder_of(&request);
        if (holder && (hf_time_reached(watch->report_at, now) ||
                       memcmp(holder->who.grant, watch->grant,
                              sizeof(watch->grant)) != 0)) {
            report_holder(holder, key, sys, say_);
            memcpy(watch->grant, holder->who.grant, sizeof(watch->grant));
            watch->report_at = hf_time_add(now, REPORT_INTERVAL);
        }
    }
    hf_request_clear(&request);
}

void watch_stop(struct watch *watch)
{
    if (watch->transport)
        watch->transport->ops->close(watch->transport);
    watch->transport = NULL;
}
