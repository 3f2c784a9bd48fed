/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, sorts and prints the list of holds; see list.h. */
#include "cmd/lockctl/read/list.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/user.h"
#include "client/call.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/other_users.h"

/* list_read_parts passes a part of the list to its callback each time it has
 * read this many records, which take about 7 MB. */
enum { PART_RECORDS = 5000 };

/* On a narrow terminal, the columns with the highest `drop` are left out
 * first. */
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

/* Ranks the records of one key: holds first, then waiters. */
static int rank_of(const struct hf_hold_info *info)
{
    return hf_is_hold(info) ? 0 : 1;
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

static int compare_across_users(const void *a, const void *b)
{
    const struct hf_hold_info *left = a;
    const struct hf_hold_info *right = b;

    if (left->who.uid != right->who.uid && strcmp(left->key, right->key) == 0)
        return left->who.uid < right->who.uid ? -1 : 1;
    return list_compare(a, b);
}

/* Builds the lines of the list from its records, which must be sorted. */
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

        /* The notifier's lock is listed only for whoever asks for it. */
        if (strcmp(info->key, HF_NOTIFY_KEY) == 0 &&
            strcmp(list->request.key, HF_NOTIFY_KEY) != 0)
            continue;
        if (i == 0 || strcmp(info->key, from->infos[i - 1].key) != 0 ||
            (list->has_several_users &&
             info->who.uid != from->infos[i - 1].who.uid))
            of_key = list->count;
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
    if (is_free)
        table_add(table, hold_state_name(HOLD_FREE));
    else if (info->revoked)
        table_add(table, "revoked");
    else
        table_add(table, hold_state_name(hold_state_of(info)));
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

void list_json_items(struct hf_json *json, const struct list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct list_line *line = &list->lines[i];

        hf_json_object(json, NULL);
        if (line->info->kind == HF_WAITER) {
            hf_json_text(json, "state", hold_state_name(HOLD_FREE));
            hf_json_text(json, "key", line->info->key);
        } else {
            hold_json(json, line->info, 0);
        }
        hf_json_u64(json, "waiting", line->waiting);
        hf_json_object_end(json);
    }
}

void list_text(struct lockctl *ctl, const struct list *list, size_t width)
{
    struct table_column shown[sizeof(columns) / sizeof(columns[0])];
    struct table table;

    if (list->count == 0)
        return;
    memcpy(shown, columns, sizeof(shown));
    for (size_t i = 0; list->has_several_users && shown[i].title; i++) {
        if (strcmp(shown[i].title, "USER") == 0)
            shown[i].drop = 1;
    }
    table_init(&table, shown);
    for (size_t i = 0; i < list->count; i++)
        add_line(&table, &list->lines[i]);
    table_finish(&table, width, &ctl->out);
}

static void begin_list(const char *prefix, struct list *list)
{
    memset(list, 0, sizeof(*list));
    list->request.kind = HF_REQUEST_LIST;
    list->request.in.list.limit = HF_STORE_LIST_MAX;
    memcpy(list->request.key, prefix, strlen(prefix) + 1);
}

static enum hf_err sort_into_lines(struct list *list, struct hf_error *error)
{
    struct hf_records *records = &list->request.out.records;

    if (records->info_count)
        qsort(records->infos, records->info_count, sizeof(*records->infos),
              list_compare);
    return make_lines(list, error);
}

enum hf_err list_read(struct lockctl *ctl, const char *prefix,
                      struct list *list, struct hf_error *error)
{
    enum hf_err err;

    begin_list(prefix, list);
    /*
     * Read all pages only for `lockctl ls`, which must show the
     * complete list. For the other commands, read only the
     * first page. They either must be quick, or use the list only to suggest or
     * complete names.
     */
    list->request.in.list.all =
        ctl->opts.command && ctl->opts.command->id == LOCKCTL_LS;
    err = lockctl_call(ctl, &list->request, error);
    if (!err)
        err = sort_into_lines(list, error);
    if (err)
        list_clear(list);
    return err;
}

static enum hf_err read_other_store(struct lockctl *ctl,
                                    struct history *history,
                                    struct hf_error *error)
{
    struct list list;
    enum hf_err err = list_read(ctl, history->key, &list, error);

    for (size_t i = 0; i < list.request.out.records.info_count; i++)
        history_add_record(history, &list.request.out.records.infos[i], 0);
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
            : reallocarray(to->infos, to->info_count + others->records.count,
                           sizeof(*infos));

    if (!infos)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    to->infos = infos;
    to->more = to->more || others->more;
    for (size_t i = 0; i < others->records.count; i++) {
        infos[to->info_count++] = others->records.list[i].info;
        to->waiting += others->records.list[i].info.kind == HF_WAITER;
    }
    qsort(infos, to->info_count, sizeof(*infos), compare_across_users);
    free(list->lines);
    list->count = 0;
    list->has_several_users = true;
    return make_lines(list, error);
}

static enum hf_err add_others(struct lockctl *ctl, struct list *list,
                              struct hf_error *error)
{
    struct history others = {.key = list->request.key};
    enum hf_err err = HF_ERR_OK;

    others_read(ctl, read_other_store, &others);
    if (others.records.count || others.failed)
        err = merge(list, &others, error);
    history_clear(&others);
    return err;
}

enum hf_err list_read_all(struct lockctl *ctl, const char *prefix,
                          struct list *list, struct hf_error *error)
{
    if (list_read(ctl, prefix, list, error))
        return error->code;
    if (!add_others(ctl, list, error))
        return HF_ERR_OK;
    list_clear(list);
    return error->code;
}

/* ---- in parts ------------------------------------------------------------ */

/* Reads the next page, and appends its records to those of `list`. */
static enum hf_err read_page(struct lockctl *ctl, struct list *list,
                             struct hf_error *error)
{
    struct hf_records *all = &list->request.out.records;
    struct hf_request page = list->request;
    enum hf_err err;

    memset(&page.out, 0, sizeof(page.out));
    memcpy(page.in.list.after, all->next, HF_CURSOR_SIZE);
    if (all->next[0])
        page.in.list.limit = HF_CALL_FURTHER_PAGE;
    err = lockctl_call(ctl, &page, error);
    if (!err && !hf_request_merge(&list->request, &page))
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    all->more = page.out.records.more;
    memcpy(all->next, page.out.records.next, HF_CURSOR_SIZE);
    hf_request_clear(&page);
    return err;
}

/*
 * Whether a listing that has reached `cursor` has returned all records of
 * `key`. The key's shared holds and waiters are listed under "KEY//"
 * (api/page.h), so the cursor must be past those.
 */
static bool is_complete(const char *key, const char *cursor)
{
    char last[HF_CURSOR_SIZE];

    snprintf(last, sizeof(last), "%s//~", key);
    return strcmp(last, cursor) < 0;
}

/* Moves the records of all keys that have been read completely from `list` into
 * the new list `part`. */
static enum hf_err split_off(struct list *list, struct list *part,
                             struct hf_error *error)
{
    struct hf_records *from = &list->request.out.records;
    struct hf_records *to = &part->request.out.records;
    size_t kept = 0;

    begin_list(list->request.key, part);
    to->infos = calloc(from->info_count, sizeof(*to->infos));
    if (!to->infos)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    for (size_t i = 0; i < from->info_count; i++) {
        if (is_complete(from->infos[i].key, from->next))
            to->infos[to->info_count++] = from->infos[i];
        else
            memmove(&from->infos[kept++], &from->infos[i],
                    sizeof(*from->infos));
    }
    from->info_count = kept;
    return sort_into_lines(part, error);
}

enum hf_err list_read_parts(struct lockctl *ctl, const char *prefix,
                            bool (*take)(void *context,
                                         const struct list *part),
                            void *context, struct hf_error *error)
{
    struct list list;
    const struct hf_records *records = &list.request.out.records;
    size_t part_ends_at = PART_RECORDS;
    bool wants_more = true;
    enum hf_err err;

    begin_list(prefix, &list);
    while (!(err = read_page(ctl, &list, error)) && records->more &&
           records->next[0]) {
        struct list part;

        if (records->info_count < part_ends_at)
            continue;
        err = split_off(&list, &part, error);
        wants_more = !err && take(context, &part);
        list_clear(&part);
        if (!wants_more)
            break;
        part_ends_at = records->info_count + PART_RECORDS;
    }
    if (!err && wants_more)
        err = sort_into_lines(&list, error);
    if (!err && wants_more)
        err = add_others(ctl, &list, error);
    if (!err && wants_more)
        (void)take(context, &list);
    list_clear(&list);
    return err;
}

enum hf_err list_find_command_line(struct lockctl *ctl, const char *operand,
                                   char key[HF_KEY_SIZE],
                                   struct hf_error *error)
{
    size_t size = strlen(key);
    const char *found = NULL;
    bool is_unambiguous = true;
    struct list list;
    enum hf_err err;

    if (operand[0] != '/')
        return HF_ERR_OK;
    err = list_read(ctl, key, &list, error);
    if (err)
        return err;
    for (size_t i = 0; i < list.count; i++) {
        const char *candidate = list.lines[i].info->key;

        if (candidate[size] && hf_key_command_size(candidate) != size)
            continue;
        is_unambiguous = is_unambiguous && candidate[size] &&
                         (!found || !strcmp(found, candidate));
        found = candidate;
    }
    if (found && is_unambiguous)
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

/* Returns the value by which a line is sorted; the lowest comes first. */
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

/*
 * Compares two lines by weight. If the weights are equal, compares the
 * addresses of the lines' records. The records are in an array that is sorted
 * by key, so such lines stay sorted by key.
 */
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
