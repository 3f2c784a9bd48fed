/* SPDX-License-Identifier: Apache-2.0 */
/* Formats times for people; see date.h. */
#include "cli/date.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct hf_utc_text hf_date_print(int64_t wall_ms)
{
    struct hf_wall wall = {hf_duration_ms(wall_ms).ns};
    time_t seconds = (time_t)(wall.ns / 1000000000);
    struct hf_utc_text out;
    struct tm local;
    long minutes;
    size_t at;

    minutes = localtime_r(&seconds, &local) ? local.tm_gmtoff / 60 : 0;
    wall.ns = hf_add_saturated(wall.ns, hf_duration_ms(minutes * 60000).ns);
    out = hf_utc_print(wall, 0);
    at = strcspn(out.text, "Z");
    if (minutes)
        snprintf(out.text + at, sizeof(out.text) - at, "%c%02ld:%02ld",
                 minutes < 0 ? '-' : '+', labs(minutes) / 60 % 100,
                 labs(minutes) % 60);
    return out;
}
