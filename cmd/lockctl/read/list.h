/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The list that `lockctl ls` shows: one line for each hold,
 * with the number of jobs that wait for its key. This module reads and sorts
 * the list, and prints it as a table or as JSON.
 */
#ifndef LOCKCTL_READ_LIST_H
#define LOCKCTL_READ_LIST_H

#include "cli/table.h"
#include "cmd/lockctl/context/lockctl.h"

/* One line of the list. It stands for a hold, or for a key that has no holder
 * but has waiters. */
struct list_line {
    /* The hold, or else the first waiter. */
    const struct hf_hold_info *info;
    uint64_t waiting;
};

struct list {
    struct hf_request request;
    struct list_line *lines;
    size_t count;
    /* The list combines the stores of several users, in which equal keys are
     * separate locks. */
    bool has_several_users;
};

/*
 * Reads the keys that start with `prefix` from the open store, sorted by key.
 * For `lockctl ls`, all pages are read. Otherwise only the first
 * page is read. After a success, call list_clear. Errors: NOMEM, and those of
 * lockctl_call.
 */
enum hf_err list_read(struct lockctl *ctl, const char *prefix,
                      struct list *list, struct hf_error *error);
/*
 * Reads all keys that start with `prefix`, however many there are. If root uses
 * its default store, the default stores of all other users are read too
 * (other_users.h). The callback `take` gets the list in parts of a few thousand
 * lines, and returns false to stop. The lines that one store has for a key are
 * never split between two parts. Errors: as for list_read.
 */
enum hf_err list_read_parts(struct lockctl *ctl, const char *prefix,
                            bool (*take)(void *context,
                                         const struct list *part),
                            void *context, struct hf_error *error);
/*
 * Like list_read. If root uses its default store, the default stores of all
 * other users are read too.
 */
enum hf_err list_read_all(struct lockctl *ctl, const char *prefix,
                          struct list *list, struct hf_error *error);
/* Frees the list. */
void list_clear(struct list *list);
/*
 * Lets the user name a job by the path of its program alone, although the job's
 * key also depends on the arguments. `key` is the key that the program would
 * get without arguments. If `operand` is a path and nobody uses `key`, this
 * function looks for keys in use that belong to the same program with
 * arguments. If there is exactly one such key, it is copied to `key`. Errors:
 * as for list_read.
 */
enum hf_err list_find_command_line(struct lockctl *ctl, const char *operand,
                                   char key[HF_KEY_SIZE],
                                   struct hf_error *error);
/* Sorts the lines. Lines that are equal in `order` stay sorted by key. */
void list_sort(struct list *list, enum list_order order);
/* Compares two struct hf_hold_info for qsort: by key; then holds before
 * waiters; then by the order of creation. */
int list_compare(const void *a, const void *b);

/* Appends the list to ctl->out as a table that is fitted to `width` characters,
 * or has no limit if `width` is 0. A failure is recorded in ctl->out. */
void list_text(struct lockctl *ctl, const struct list *list, size_t width);
/* Adds the lines to the open JSON array "holds". */
void list_json_items(struct hf_json *json, const struct list *list);

#endif
