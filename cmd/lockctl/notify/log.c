/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the notification log; see log.h. */
#include "cmd/lockctl/notify/log.h"

#include <inttypes.h>

#include "client/call.h"

/* The first line has the version of the format, the members of struct
 * notify_log, and the day of the last summary. The tracker's lines follow. */
enum { FORMAT, SAVED, SERVED, TOLD, OUTAGE_FROM, OUTAGE_UNTIL, DAY, NUMBERS };

bool notify_log_load(struct lockctl *ctl, struct notify_log *log,
                     struct tracker *tracker, int64_t *resumed_ms)
{
    struct hf_request show = {.kind = HF_REQUEST_NOTIFY_LOG_SHOW,
                              .key = HF_NOTIFY_KEY};
    bool is_read = !hf_call(&ctl->sys, ctl->transport, &show, NULL);
    const char *text = show.out.notify_log.text;
    int64_t saved[NUMBERS];
    const char *rest = text ? tracker_read_numbers(text, saved, NUMBERS) : NULL;

    *resumed_ms = show.out.notify_log.resumed_ms;
    if (rest && saved[FORMAT] == 1 && saved[SAVED] > log->saved_ms) {
        *log = (struct notify_log){saved[SAVED], saved[SERVED], saved[TOLD],
                                   saved[OUTAGE_FROM], saved[OUTAGE_UNTIL]};
        tracker->summary_day = (int)saved[DAY];
        tracker->told_ms = log->told_ms;
        tracker_load(tracker, rest);
    } else if (is_read && !log->saved_ms) {
        tracker->summary_day = -1;
    }
    hf_request_clear(&show);
    return is_read;
}

static bool put(struct lockctl *ctl, char *text)
{
    struct hf_request request = {.kind = HF_REQUEST_NOTIFY_LOG_PUT,
                                 .key = HF_NOTIFY_KEY,
                                 .in.notify_log.text = text};
    bool is_written = !hf_call(&ctl->sys, ctl->transport, &request, NULL);

    hf_request_clear(&request);
    return is_written;
}

bool notify_log_save(struct lockctl *ctl, struct notify_log *log,
                     const struct tracker *tracker, int64_t now_ms)
{
    struct hf_buf text = HF_BUF_INIT(HF_NOTIFY_LOG_SIZE);
    bool is_written;

    /* A write that seems to fail may still take effect. */
    log->saved_ms = now_ms;
    (void)hf_buf_printf(
        &text,
        "1 %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %d \n",
        log->saved_ms, log->served_ms, log->told_ms, log->outage_from_ms,
        log->outage_until_ms, tracker->summary_day);
    tracker_save(tracker, HF_NOTIFY_LOG_SIZE, &text);
    is_written = !text.failed && put(ctl, text.data);
    hf_buf_clear(&text);
    return is_written;
}

void notify_log_delete(struct lockctl *ctl)
{
    (void)put(ctl, NULL);
}
