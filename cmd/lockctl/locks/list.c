/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/locks/list.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/user.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/locks/other_users.h"

/* On a narrow terminal, those with the highest `drop` are left out first. */
static const struct table_column columns[] = {
    {.title = "KEY"},
    {.title = "STATE"},
    {.title = "MODE", .drop = 8},
    {.title = "HOST", .drop = 6},
    {.title = "PID", .is_right = true, .drop = 1},
    {.title = "USER", .drop = 5},
    {.title = "PROGRAM", .drop = 2},
    {.title = "CLASS", .drop = 9},
    {.title = "SINCE", .drop = 10},
    {.title = "AGE", .is_right = true, .drop = 1},
    {.title = "LEASE", .is_right = true, .drop = 7},
    {.title = "WAITING", .is_right = true, .drop = 4},
    {.title = "TOKEN", .is_right = true, .drop = 11},
    {.title = "NOTE", .drop = 3},
    {.title = NULL}};

/* Order of the records of one key: holds, --hold-min, waiters. */
static int rank_of(const struct hf_hold_info *info)
{
    if (hf_is_hold(info))
        return 0;
    return info->kind == HF_MIN_HOLD ? 1 : 2;
}

int list_compare(const void *a, const void *b)
{
    const struct hf_hold_info *left = a;
    const struct hf_hold_info *right = b;
    int order = strcmp(left->key, right->key);

    if (order)
        return order;
    if (rank_of(left) != rank_of(right))
        return rank_of(left) < rank_of(right) ? -1 : 1;
    if (left->created != right->created)
        return left->created < right->created ? -1 : 1;
    return memcmp(left->who.grant, right->who.grant, sizeof(left->who.grant));
}

static int compare_of_all(const void *a, const void *b)
{
    const struct hf_hold_info *left = a;
    const struct hf_hold_info *right = b;

    if (left->who.uid != right->who.uid && strcmp(left->key, right->key) == 0)
        return left->who.uid < right->who.uid ? -1 : 1;
    return list_compare(a, b);
}

/* Build the lines from the sorted answer. */
static enum hf_err make_lines(struct list *list, struct hf_error *error)
{
    const struct hf_records *from = &list->request.out.records;
    size_t of_key = 0; /* first line of the current key */

    list->lines = calloc(from->info_count + 1, sizeof(*list->lines));
    if (!list->lines)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    for (size_t i = 0; i < from->info_count; i++) {
        const struct hf_hold_info *info = &from->infos[i];
        size_t at;

        if (i == 0 || strcmp(info->key, from->infos[i - 1].key) != 0 ||
            (list->is_of_all && info->who.uid != from->infos[i - 1].who.uid))
            of_key = list->count;
        /* Its time is over, so it no longer blocks anybody. */
        if (info->kind == HF_MIN_HOLD && hold_state_of(info) != HOLD_KEPT)
            continue;
        if (hf_is_hold(info) || of_key == list->count)
            list->lines[list->count++].info = info;
        for (at = of_key; info->kind == HF_WAITER && at < list->count; at++)
            list->lines[at].waiting++;
    }
    return HF_ERR_OK;
}

static void add_line(struct table *table, const struct list_line *line)
{
    const struct hf_hold_info *info = line->info;
    const struct hf_holder *who = &info->who;
    bool is_free = info->kind == HF_WAITER;

    table_add(table, info->key);
    table_add(table,
              hold_state_name(is_free ? HOLD_FREE : hold_state_of(info)));
    if (is_free) {
        for (size_t i = 0; i < 9; i++)
            table_add(table, "");
        table_addf(table, "%" PRIu64, line->waiting);
        table_add(table, "");
        table_add(table, "");
        return;
    }
    table_add(table, hf_mode_names[who->mode]);
    holder_add_cells(table, who);
    table_add(table, who->program);
    table_add(table, who->class_name);
    table_add(table, time_print(info->who.since_wall_ms).text);
    table_add(table, age_print(info->age_ms).text);
    if (!info->lease_known)
        table_add(table, "");
    else if (info->lease_remaining_ms < 0 || hold_state_of(info) == HOLD_DEAD)
        table_add(table, "ended");
    else
        table_add(table, lease_left(info).text);
    table_addf(table, "%" PRIu64, line->waiting);
    if (hf_is_hold(info))
        table_addf(table, "%" PRIu64, info->token);
    else
        table_add(table, "");
    table_add(table, who->note);
}

void list_json(struct lockctl *ctl, const struct list *list)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_array(&json, "holds");
    for (size_t i = 0; i < list->count; i++) {
        const struct list_line *line = &list->lines[i];

        hf_json_object(&json, NULL);
        hf_json_text(&json, "key", line->info->key);
        if (line->info->kind == HF_WAITER)
            hf_json_text(&json, "state", hold_state_name(HOLD_FREE));
        else
            hold_json(&json, line->info, 0);
        hf_json_u64(&json, "waiting", line->waiting);
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    hf_json_bool(&json, "more", list->request.out.records.more);
    hf_json_end_line(&json);
}

void list_text(struct lockctl *ctl, const struct list *list, size_t width)
{
    struct table_column shown[sizeof(columns) / sizeof(columns[0])];
    struct table table;

    if (list->count == 0)
        return;
    memcpy(shown, columns, sizeof(shown));
    for (size_t i = 0; list->is_of_all && shown[i].title; i++) {
        if (strcmp(shown[i].title, "USER") == 0)
            shown[i].drop = 1;
    }
    table_init(&table, shown);
    for (size_t i = 0; i < list->count; i++)
        add_line(&table, &list->lines[i]);
    table_finish(&table, width, &ctl->out);
}

enum hf_err list_read(struct lockctl *ctl, const char *prefix,
                      struct list *list, struct hf_error *error)
{
    enum hf_err err;

    memset(list, 0, sizeof(*list));
    list->request.kind = HF_REQUEST_LIST;
    list->request.in.list.limit = HF_STORE_LIST_MAX;
    /* The others only offer names, or must be quick. */
    list->request.in.list.all =
        ctl->opts.command && ctl->opts.command->id == LOCKCTL_LS;
    memcpy(list->request.key, prefix, strlen(prefix) + 1);
    err = lockctl_call(ctl, &list->request, error);
    if (list->request.out.records.info_count)
        qsort(list->request.out.records.infos,
              list->request.out.records.info_count,
              sizeof(*list->request.out.records.infos), list_compare);
    if (!err)
        err = make_lines(list, error);
    if (err)
        list_clear(list);
    return err;
}

static enum hf_err read_other(struct lockctl *ctl, struct history *history,
                              struct hf_error *error)
{
    struct list list;
    enum hf_err err = list_read(ctl, history->key, &list, error);

    for (size_t i = 0; i < list.request.out.records.info_count; i++)
        history_add(history, &(struct history_run){
                                 .info = list.request.out.records.infos[i]});
    history->more = list.request.out.records.more || history->failed;
    list_clear(&list);
    return err;
}

static enum hf_err merge(struct list *list, const struct history *others,
                         struct hf_error *error)
{
    struct hf_records *to = &list->request.out.records;
    struct hf_hold_info *infos =
        others->failed
            ? NULL
            : reallocarray(to->infos, to->info_count + others->runs.count,
                           sizeof(*infos));

    if (!infos)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    to->infos = infos;
    to->more = to->more || others->more;
    for (size_t i = 0; i < others->runs.count; i++) {
        infos[to->info_count++] = others->runs.list[i].info;
        to->waiting += others->runs.list[i].info.kind == HF_WAITER;
    }
    qsort(infos, to->info_count, sizeof(*infos), compare_of_all);
    free(list->lines);
    list->count = 0;
    list->is_of_all = true;
    return make_lines(list, error);
}

enum hf_err list_read_all(struct lockctl *ctl, const char *prefix,
                          struct list *list, struct hf_error *error)
{
    struct history others = {.key = prefix};
    enum hf_err err = list_read(ctl, prefix, list, error);

    if (err)
        return err;
    others_read(ctl, read_other, &others);
    if (others.runs.count || others.failed)
        err = merge(list, &others, error);
    history_clear(&others);
    if (err)
        list_clear(list);
    return err;
}

enum hf_err list_find_line(struct lockctl *ctl, const char *operand,
                           char key[HF_KEY_SIZE], struct hf_error *error)
{
    size_t size = strlen(key);
    const char *found = NULL;
    bool is_clear = true;
    struct list list;
    enum hf_err err;

    if (operand[0] != '/')
        return HF_ERR_OK;
    err = list_read(ctl, key, &list, error);
    if (err)
        return err;
    for (size_t i = 0; i < list.count; i++) {
        const char *its = list.lines[i].info->key;

        if (its[size] && hf_key_command_size(its) != size)
            continue;
        is_clear = is_clear && its[size] && (!found || !strcmp(found, its));
        found = its;
    }
    if (found && is_clear)
        memcpy(key, found, strlen(found) + 1);
    list_clear(&list);
    return HF_ERR_OK;
}

void list_clear(struct list *list)
{
    free(list->lines);
    hf_request_clear(&list->request);
    memset(list, 0, sizeof(*list));
}

/* ---- order ------------------------------------------------------------- */

/* The line with the lowest weight comes first. */
static int64_t weight_of(const struct list_line *line, enum list_order order)
{
    const struct hf_hold_info *info = line->info;

    if (order == LIST_BY_AGE)
        return -info->age_ms;
    if (order == LIST_BY_WAITING)
        return -(int64_t)line->waiting;
    if (order == LIST_BY_LEASE && info->kind != HF_WAITER && info->lease_known)
        return info->lease_remaining_ms;
    return INT64_MAX;
}

/* The records are sorted by key already, which decides among equals. */
static int by_weight(const void *a, const void *b, void *order)
{
    const struct list_line *left = a, *right = b;
    int64_t first = weight_of(left, *(enum list_order *)order);
    int64_t second = weight_of(right, *(enum list_order *)order);

    if (first != second)
        return first < second ? -1 : 1;
    return left->info < right->info ? -1 : left->info > right->info;
}

void list_sort(struct list *list, enum list_order order)
{
    if (list->count)
        qsort_r(list->lines, list->count, sizeof(*list->lines), by_weight,
                &order);
}
