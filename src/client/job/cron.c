/* SPDX-License-Identifier: Apache-2.0 */
/* What the tools know about this host's cron; see client/job/cron.h. */
#include "client/job/cron.h"

#include <errno.h>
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

/* The file must outlast the longest pause that cron makes up for. */
#define FILE_VALID_MS (HF_CRON_CATCH_UP_MS + HF_PERIOD_HOUR)
enum { MINUTES_PER_DAY = 24 * 60, ZONE_DAYS = 400 };

int hf_cron_make_folder(void)
{
    if (mkdir(HF_SCHEDULE_FOLDER, 0755))
        return errno == EEXIST ? 0 : errno;
    /* The umask does not count, since all users read their files there. */
    return chmod(HF_SCHEDULE_FOLDER, 0755) ? errno : 0;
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

static struct hf_cron_line find_line(char *rest, const uint64_t *ids,
                                     size_t count, int64_t now_ms)
{
    struct hf_cron_line all = {.times.next_ms = HF_SCHEDULE_NEVER};
    struct hf_zone zone;
    bool are_times_known = true;

    if (!rest || !hf_zone_parse(strsep(&rest, "\n"), &zone))
        return all;
    while (rest) {
        char *line = strsep(&rest, "\n");
        struct hf_schedule_times times;
        struct hf_zone own_zone;
        const char *schedule;

        if (!contains(ids, count, strtoull(line, &line, 16)) || *line++ != ' ')
            continue;
        schedule = strsep(&line, "\t");
        if (line && !hf_zone_parse(line, &own_zone))
            continue;
        all.is_listed = true;
        all.may_start_too_late |= strcmp(schedule, HF_SCHEDULE_TOO_LATE) == 0;
        are_times_known &= *schedule && !all.may_start_too_late;
        times = hf_schedule_around(schedule, line ? &own_zone : &zone, now_ms);
        all.times.last_ms = MAX(all.times.last_ms, times.last_ms);
        all.times.next_ms = MIN(all.times.next_ms, times.next_ms);
    }
    if (!are_times_known)
        all.times = (struct hf_schedule_times){.last_ms = 0};
    return all;
}

struct hf_cron_line hf_cron_find_line(const uint64_t *ids, size_t count,
                                      int64_t now_ms)
{
    struct hf_buf text = HF_BUF_INIT(HF_SCHEDULE_FILE_MAX);
    char path[sizeof(HF_SCHEDULE_FOLDER) + 16];
    struct hf_cron_line line = {.is_listed = false};
    struct stat about;

    snprintf(path, sizeof(path), HF_SCHEDULE_FOLDER "/%u", (unsigned)geteuid());
    if (!stat(path, &about) &&
        llabs(now_ms / 1000 - about.st_mtime) <= FILE_VALID_MS / 1000 &&
        !hf_file_read(AT_FDCWD, path, &text))
        line = find_line(text.data, ids, count, now_ms);
    hf_buf_clear(&text);
    return line;
}
