/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/locks/waiters.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/user.h"

/* On a narrow terminal, those with the highest `drop` are left out first. */
const struct table_column waiters_columns[] = {
    {.title = "KEY"},
    {.title = "PLACE", .is_right = true},
    {.title = "STATE"},
    {.title = "MODE", .drop = 7},
    {.title = "HOST", .drop = 5},
    {.title = "PID", .is_right = true},
    {.title = "USER", .drop = 4},
    {.title = "PROGRAM", .drop = 2},
    {.title = "SINCE", .drop = 8},
    {.title = "WAITED", .is_right = true, .drop = 1},
    {.title = "LEASE", .is_right = true, .drop = 6},
    {.title = "NOTE", .drop = 3},
    {.title = NULL}};

void waiters_add(struct table *table, const struct hf_hold_info *info,
                 uint64_t position, const char *key)
{
    const struct hf_holder *who = &info->who;

    table_add(table, key);
    table_addf(table, "%" PRIu64, position);
    table_add(table, hold_state_name(hold_state_of(info)));
    table_add(table, hf_mode_names[who->mode]);
    table_add(table, hf_holder_where(who));
    table_addf(table, "%" PRIu32, who->pid);
    table_add(table, hf_user_name(who->uid).text);
    table_add(table, who->program);
    table_add(table, time_print(info->who.since_wall_ms).text);
    table_add(table, age_print(info->age_ms).text);
    if (!info->lease_known)
        table_add(table, "");
    else if (info->lease_remaining_ms < 0)
        table_add(table, "ended");
    else
        table_add(table, lease_left(info).text);
    table_add(table, who->note);
}
