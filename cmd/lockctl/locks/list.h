/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list of `lockctl ls` and `lockctl top`: one line for each hold, and the
 * number of waiters. It can be sorted, and printed as a table or as JSON.
 */
#ifndef LOCKCTL_LOCKS_LIST_H
#define LOCKCTL_LOCKS_LIST_H

#include "cli/table.h"
#include "cmd/lockctl/lockctl.h"

/* A hold, or a key without a holder that has waiters or is kept. */
struct list_line {
    const struct hf_hold_info *info; /* the hold, or the first waiter */
    uint64_t waiting;
};

struct list {
    struct hf_request request;
    struct list_line *lines;
    size_t count;
    bool is_of_all; /* from several stores: keys of different users differ */
};

enum list_order {
    LIST_BY_KEY,
    LIST_BY_AGE,     /* oldest first */
    LIST_BY_WAITING, /* longest queue first */
    LIST_BY_LEASE    /* next to expire first */
};
/* The values of --sort, ended by NULL (options.c). */
extern const char *const list_order_names[];

/* Read the list from the open store, sorted by key. Call list_clear afterwards,
 * unless this failed. */
enum hf_err list_read(struct lockctl *ctl, const char *prefix,
                      struct list *list, struct hf_error *error);
/*
 * The same for all records, however many, and for root the locks of all other
 * users (other_users.h). `take` gets the list in parts of some thousand lines,
 * and returns false to stop. A key is never split between two parts.
 */
enum hf_err list_read_parts(struct lockctl *ctl, const char *prefix,
                            bool (*take)(void *context,
                                         const struct list *part),
                            void *context, struct hf_error *error);
/* Only the first page of each store, as one list. */
enum hf_err list_read_all(struct lockctl *ctl, const char *prefix,
                          struct list *list, struct hf_error *error);
void list_clear(struct list *list);
/*
 * `key` is that of the operand. If this is the path of a command, nobody holds
 * or waits for that key, and somebody does for one line that runs the command
 * with arguments, then set `key` to the key of that line.
 */
enum hf_err list_find_line(struct lockctl *ctl, const char *operand,
                           char key[HF_KEY_SIZE], struct hf_error *error);
void list_sort(struct list *list, enum list_order order);
/* For qsort of hf_hold_info: by key; then holds, --hold-min and waiters; then
 * by creation. */
int list_compare(const void *a, const void *b);

/* Both append to ctl->out, which records a failure. `width` 0: no limit. */
void list_text(struct lockctl *ctl, const struct list *list, size_t width);
void list_json(struct lockctl *ctl, const struct list *list);
/* The items of the array "holds" in list_json. */
void list_json_items(struct hf_json *json, const struct list *list);

/* The table of waiters in `lockctl queue` and `lockctl show` (queue.c). */
extern const struct table_column waiters_columns[];

/* Add a row. `key` is "" if the table is for one key; `position` counts from 1.
 */
void waiters_add(struct table *table, const struct hf_hold_info *info,
                 uint64_t position, const char *key);

#endif
