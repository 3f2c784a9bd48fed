/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the waiters in the order of the queue; see queue.h. */
#include "cmd/lockctl/locks/queue.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/terminal.h"
#include "cli/user.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/list.h"

/* On a narrow terminal, the columns with the highest `drop` are left out
 * first. */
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
    holder_add_cells(table, who);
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

/* Moves the waiters to the front of the answer, overwriting the other records,
 * and sorts them. Returns their number. */
static size_t sort_waiters(struct hf_records *answer)
{
    size_t count = 0;

    for (size_t i = 0; i < answer->info_count; i++) {
        if (answer->infos[i].kind == HF_WAITER)
            answer->infos[count++] = answer->infos[i];
    }
    if (count)
        qsort(answer->infos, count, sizeof(*answer->infos), list_compare);
    return count;
}

/* Returns the place in its queue of the waiter at index `at`. `former` is the
 * place of the waiter at the previous index. */
static uint64_t position_of(const struct hf_records *answer, size_t at,
                            uint64_t former)
{
    if (at > 0 && strcmp(answer->infos[at].key, answer->infos[at - 1].key) == 0)
        return former + 1;
    return 1;
}

static void print_json(struct lockctl *ctl, const struct hf_records *answer,
                       size_t count)
{
    uint64_t position = 0;
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_array(&json, "waiters");
    for (size_t i = 0; i < count; i++) {
        position = position_of(answer, i, position);
        hf_json_object(&json, NULL);
        hold_json(&json, &answer->infos[i], position);
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    hf_json_u64(&json, "waiting", answer->waiting);
    hf_json_bool(&json, "more", answer->waiting > count);
    hf_json_end_line(&json);
}

static void print_text(struct lockctl *ctl, const struct hf_records *answer,
                       size_t count, bool has_keys)
{
    uint64_t position = 0;
    struct table table;

    if (count == 0)
        return;
    table_init(&table, waiters_columns);
    for (size_t i = 0; i < count; i++) {
        position = position_of(answer, i, position);
        waiters_add(&table, &answer->infos[i], position,
                    has_keys ? answer->infos[i].key : "");
    }
    table_finish(&table, terminal_width(), &ctl->out);
}

int waiters_list(struct lockctl *ctl, const char *operand)
{
    struct hf_request *answer = lockctl_request(ctl, HF_REQUEST_LIST);
    struct hf_error error;
    bool is_one_key;
    size_t count;

    answer->in.list.limit = HF_STORE_LIST_MAX;
    answer->in.list.all = true;
    if (operand_keys(ctl, operand, answer->key, &is_one_key, &error))
        return lockctl_fail(&error);
    if (is_one_key)
        answer->kind = HF_REQUEST_SHOW;
    if (lockctl_open(ctl, true, &error) ||
        (is_one_key &&
         list_find_command_line(ctl, operand, answer->key, &error)) ||
        lockctl_call(ctl, answer, &error))
        return lockctl_fail(&error);
    count = sort_waiters(&answer->out.records);
    if (ctl->options.is_json)
        print_json(ctl, &answer->out.records, count);
    else
        print_text(ctl, &answer->out.records, count, !is_one_key);
    if (answer->out.records.waiting > count)
        lockctl_note("showing %zu of %llu waiters", count,
                     (unsigned long long)answer->out.records.waiting);
    return 0;
}
