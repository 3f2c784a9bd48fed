/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of the crons; see client/job/cron_kind.h.
 *
 * They also differ in catching up, but one rule serves for all:
 *
 *                    missed minutes   a time that the clocks skip or repeat
 *     Debian's       up to 3 hours    runs once
 *     cronie         up to 3 hours    runs once; below CRON_TZ like BusyBox's
 *     BusyBox's      up to 1 hour     runs never, or twice
 *
 * api/schedule.h has Debian's rule. So lockrun takes a repeated time for a late
 * start, and the line runs once; and a skipped time is reported as missed.
 */
#include "client/job/cron_kind.h"

#include <string.h>

#define DEBIAN                                                                 \
    .process_name = "cron", .spool = "/var/spool/cron/crontabs",               \
    .leftovers = "*~* *.dpkg-* *.rpm* tmp.*",                                  \
    .bad_system_name = "*[!A-Za-z0-9_-]*", .system_mode = {022, 0},            \
    .user_mode = {07777, 0600}, .reads_system_files = true,                    \
    .refuses_system_links = true, .refuses_user_links = true,                  \
    .is_all_or_nothing = true, .times.skips_rest = true,                       \
    .file_lines_max = 10003, .command_bytes_max = 998,                         \
    .halves_backslashes = true, .trims_twice = true, .path = "/usr/bin:/bin",  \
    .uses_pam = true

#define CRONIE                                                                 \
    .process_name = "crond",                                                   \
    .leftovers = "#* *~ *.rpmsave *.rpmorig *.rpmnew",                         \
    .system_mode = {07533, 0400}, .user_mode = {07533, 0400},                  \
    .reads_system_files = true, .refuses_user_links = true,                    \
    .times.has_random = true, .has_flags = true, .obeys_cron_tz = true,        \
    .obeys_random_delay = true, .path = "/usr/bin:/bin:/usr/sbin:/sbin",       \
    .sets_user = true, .uses_pam = true

const struct hf_cron_kind hf_cron_kinds[HF_CRON_KINDS] = {
    [HF_CRON_DEBIAN] = {DEBIAN, .needs_value = true},
    [HF_CRON_DEBIAN_187] = {DEBIAN},
    [HF_CRON_CRONIE] = {CRONIE, .times.has_loose_ends = true},
    [HF_CRON_CRONIE_1_8] = {CRONIE, .times.reversed = HF_REVERSED_IS_INVALID},
    [HF_CRON_BUSYBOX] =
        {
            .process_name = "crond",
            .spool = "/var/spool/cron/crontabs",
            .leftovers = "*~* *.new *.apk-new *.dpkg-*",
            .bad_user_name = "*.*",
            .needs_root_as_owner = true,
            .times = {.reversed = HF_REVERSED_WRAPS,
                      .has_loose_steps = true,
                      .counts_from_zero = true,
                      .days_count_by_values = true},
            .user_lines_max = 255,
            .has_config_syntax = true,
            .variables = "MAILTO PATH SHELL", /* PATH since 1.36 */
            .sets_user = true,
        },
};

bool hf_cron_has_name(const char *name)
{
    for (int i = 0; i < HF_CRON_KINDS; i++) {
        if (strcmp(name, hf_cron_kinds[i].process_name) == 0)
            return true;
    }
    return false;
}
