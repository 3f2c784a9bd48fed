/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the notification log; see log.h. */
#include "cmd/lockctl/notify/log.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "client/call.h"

/*
 * The first line has the version of the format, the members of struct
 * notify_log, and the first channel's told_ms and day of the last summary. Its
 * tracker's lines follow. Each further channel begins with a heading that has
 * its class and those two numbers.
 */
enum { FORMAT, SAVED, SERVED, TOLD, OUTAGE_FROM, OUTAGE_UNTIL, DAY, NUMBERS };
#define HEADING "\nchannel "
enum { HEADING_ROOM = HF_CLASS_NAME_SIZE + 40 };

static void load_channel(struct channel *channel, int64_t told_ms, int64_t day,
                         const char *lines)
{
    channel->told_ms = channel->tracker.told_ms = told_ms;
    channel->tracker.summary_day = (int)day;
    tracker_load(&channel->tracker, lines);
}

/* Ends `text` before its first heading, and returns what follows that, or NULL.
 */
static char *split(char *text)
{
    char *heading = strstr(text, HEADING);

    if (!heading)
        return NULL;
    heading[1] = '\0';
    return heading + strlen(HEADING);
}

static void load_teams(struct channel *first, char *section)
{
    while (section) {
        char *next = split(section);
        struct channel *channel = channels_find(first, strsep(&section, " "));
        int64_t saved[2];
        const char *lines =
            section ? tracker_read_numbers(section, saved, 2) : NULL;

        if (lines && channel != first)
            load_channel(channel, saved[0], saved[1], lines);
        section = next;
    }
}

bool notify_log_load(struct lockctl *ctl, struct notify_log *log,
                     struct channel *channels, int64_t *resumed_ms)
{
    struct hf_request show = {.kind = HF_REQUEST_NOTIFY_LOG_SHOW,
                              .key = HF_NOTIFY_KEY};
    bool is_read = !hf_call(&ctl->sys, ctl->transport, &show, NULL);
    char *text = show.out.notify_log.text;
    char *teams = text ? split(text) : NULL;
    int64_t saved[NUMBERS];
    const char *rest = text ? tracker_read_numbers(text, saved, NUMBERS) : NULL;

    *resumed_ms = show.out.notify_log.resumed_ms;
    if (rest && saved[FORMAT] == 1 && saved[SAVED] > log->saved_ms) {
        *log = (struct notify_log){saved[SAVED], saved[SERVED],
                                   saved[OUTAGE_FROM], saved[OUTAGE_UNTIL]};
        for (struct channel *at = channels; at; at = at->next)
            load_channel(at, saved[TOLD], saved[DAY],
                         at == channels ? rest : "");
        load_teams(channels, teams);
    } else if (is_read && !log->saved_ms) {
        for (struct channel *at = channels; at; at = at->next)
            at->tracker.summary_day = -1;
    }
    hf_request_clear(&show);
    return is_read;
}

/* Each channel leaves room for the headings of the later ones. Those that do
 * not fit begin anew at a successor. */
static void print_channels(const struct channel *first, struct hf_buf *to)
{
    size_t reserved = 0;

    for (const struct channel *at = first->next; at; at = at->next)
        reserved += HEADING_ROOM;
    reserved = MIN(reserved, HF_NOTIFY_LOG_SIZE / 2);
    tracker_save(&first->tracker, HF_NOTIFY_LOG_SIZE - reserved, to);
    for (const struct channel *at = first->next;
         at && to->size + HEADING_ROOM <= HF_NOTIFY_LOG_SIZE; at = at->next) {
        reserved -= MIN(reserved, HEADING_ROOM);
        (void)hf_buf_printf(to, "%s%s %" PRId64 " %d \n", &HEADING[1],
                            at->address.class_name, at->told_ms,
                            at->tracker.summary_day);
        tracker_save(&at->tracker, HF_NOTIFY_LOG_SIZE - reserved, to);
    }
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
                     const struct channel *channels, int64_t now_ms)
{
    struct hf_buf text = HF_BUF_INIT(HF_NOTIFY_LOG_SIZE);
    bool is_written;

    /* A write that seems to fail may still take effect. */
    log->saved_ms = now_ms;
    (void)hf_buf_printf(
        &text,
        "1 %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %d \n",
        log->saved_ms, log->served_ms, channels->told_ms, log->outage_from_ms,
        log->outage_until_ms, channels->tracker.summary_day);
    print_channels(channels, &text);
    is_written = !text.failed && put(ctl, text.data);
    hf_buf_clear(&text);
    return is_written;
}

void notify_log_delete(struct lockctl *ctl)
{
    (void)put(ctl, NULL);
}
