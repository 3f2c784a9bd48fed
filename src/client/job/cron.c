/* SPDX-License-Identifier: Apache-2.0 */
/* What the tools know about this host's cron; see client/job/cron.h. */
#include "client/job/cron.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "api/period.h"
#include "base/file.h"
#include "base/proc.h"
#include "base/words.h"

/* The file must outlast the longest pause that cron makes up for. */
#define FILE_VALID_MS (HF_CRON_CATCH_UP_MS + HF_PERIOD_HOUR)
enum { MINUTES_PER_DAY = 24 * 60, ZONE_DAYS = 400, SHELLS_MAX = 4 };

bool hf_cron_is_parent(bool if_hidden)
{
    struct hf_proc_status about = {.parent = getppid()};

    for (int i = 0; i <= SHELLS_MAX && about.parent; i++) {
        if (!hf_proc_status(about.parent, &about))
            return if_hidden;
        if (hf_word_index("ash bash dash ksh sh zsh", " ", about.name) < 0)
            return hf_word_index("cron crond", " ", about.name) >= 0;
    }
    return false;
}

static int64_t offset_at(int64_t minute)
{
    time_t seconds = (time_t)(minute * 60);
    struct tm date = {.tm_gmtoff = 0};

    (void)localtime_r(&seconds, &date);
    return date.tm_gmtoff / 60 % MINUTES_PER_DAY;
}

/* Return the minute after `before`, up to `after`, at which the offset changes.
 */
static int64_t find_change(int64_t before, int64_t after)
{
    int64_t offset = offset_at(before);

    while (after - before > 1) {
        int64_t middle = before + (after - before) / 2;

        if (offset_at(middle) == offset)
            before = middle;
        else
            after = middle;
    }
    return after;
}

void hf_zone_read(int64_t now_ms, struct hf_zone *zone)
{
    int64_t today = now_ms / HF_PERIOD_DAY;
    int64_t day = today > ZONE_DAYS ? today - ZONE_DAYS : 0;

    tzset();
    *zone = (struct hf_zone){
        .spans[0].offset = offset_at(day * MINUTES_PER_DAY), .count = 1};
    while (++day <= today + ZONE_DAYS && zone->count < HF_ZONE_SPANS_MAX) {
        int64_t minute = day * MINUTES_PER_DAY, offset = offset_at(minute);

        if (offset != zone->spans[zone->count - 1].offset)
            zone->spans[zone->count++] = (struct hf_zone_span){
                find_change(minute - MINUTES_PER_DAY, minute), offset};
    }
}

static bool contains(const uint64_t *ids, size_t count, uint64_t id)
{
    while (count && ids[count - 1] != id)
        count--;
    return count > 0;
}

static struct hf_schedule_times find_times(char *rest, const uint64_t *ids,
                                           size_t count, int64_t now_ms)
{
    struct hf_schedule_times all = {.next_ms = HF_SCHEDULE_NEVER};
    struct hf_zone zone;

    if (!rest || !hf_zone_parse(strsep(&rest, "\n"), &zone))
        return all;
    while (rest) {
        char *line = strsep(&rest, "\n");
        struct hf_schedule_times times;

        if (!contains(ids, count, strtoull(line, &line, 16)) || *line++ != ' ')
            continue;
        if (!*line)
            return (struct hf_schedule_times){.last_ms = 0};
        times = hf_schedule_around(line, &zone, now_ms);
        all.last_ms = MAX(all.last_ms, times.last_ms);
        all.next_ms = MIN(all.next_ms, times.next_ms);
    }
    return all;
}

struct hf_schedule_times hf_cron_find_times(const uint64_t *ids, size_t count,
                                            int64_t now_ms)
{
    struct hf_buf text = HF_BUF_INIT(HF_SCHEDULE_FILE_MAX);
    char path[sizeof(HF_SCHEDULE_FOLDER) + 16];
    struct hf_schedule_times times = {.last_ms = 0};
    struct stat about;

    snprintf(path, sizeof(path), HF_SCHEDULE_FOLDER "/%u", (unsigned)geteuid());
    if (!stat(path, &about) &&
        llabs(now_ms / 1000 - about.st_mtime) <= FILE_VALID_MS / 1000 &&
        !hf_file_read(AT_FDCWD, path, &text))
        times = find_times(text.data, ids, count, now_ms);
    hf_buf_clear(&text);
    return times;
}
