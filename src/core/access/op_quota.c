/* SPDX-License-Identifier: Apache-2.0 */
/*
 * QUOTA_LIST: list the namespaces that have a quota, and how much of it they
 * use. The list has the namespaces that this core remembers, and those that
 * occur in the first page of holds and waiters read from the store. That page
 * is read in the order of paths, because reading by age would make etcd sort
 * all records.
 */
#include <stdlib.h>
#include <string.h>

#include "core/access/access.h"
#include "core/access/quota.h"
#include "core/op.h"

enum { START, FIND, COUNT };

static void quota_start(struct hf_op *op)
{
    if (!op->core->options.in_arbiter) {
        hf_op_fail(op, HF_ERR_USAGE,
                   "only an arbiter has quotas; name one with --store");
        return;
    }
    hf_op_prefixes(op, op->request->key);
    hf_txn_begin(&op->txn);
    hf_txn_range(&op->txn, HF_THEN, op->paths.hold, "", HF_STORE_LIST_MAX);
    hf_txn_range(&op->txn, HF_THEN, op->paths.shares, "", HF_STORE_LIST_MAX);
    hf_txn_range(&op->txn, HF_THEN, op->paths.waits, "", HF_STORE_LIST_MAX);
    op->state = FIND;
    hf_op_send(op, &op->txn.send);
}

/*
 * Make the core remember the namespace of each listed record whose class has a
 * quota. Returns false if out of memory.
 */
static bool find_spaces(struct hf_op *op, const struct hf_action_result *list)
{
    if (list->count > list->record_count)
        op->request->out.quotas.more = true;
    for (size_t i = 0; i < list->record_count; i++) {
        const struct hf_class *class;
        struct hf_hold_info info;

        if (hf_record_info(&list->records[i], &info, NULL))
            continue;
        class = hf_access_find_class(op->core, info.who.class_name);
        if (class && hf_class_has_quota(class) &&
            !hf_space_use(op->core, info.key, class))
            return false;
    }
    return true;
}

/*
 * Add a row to the answer, if the class has a quota. `space` is NULL for a
 * class that no namespace uses.
 */
static void add_row(struct hf_op *op, const struct hf_class *class,
                    const struct hf_space *space)
{
    const struct hf_map_config *map = op->core->options.map;
    struct hf_quota_info *row;

    if (!class || !hf_class_has_quota(class))
        return;
    row = &op->request->out.quotas.items[op->request->out.quotas.count++];
    memcpy(row->class_name, class->name, sizeof(row->class_name));
    memcpy(row->limits, class->quota, sizeof(row->limits));
    if (map)
        memcpy(row->cluster, map->name, sizeof(row->cluster));
    if (!space)
        return;
    memcpy(row->name, space->name, sizeof(row->name));
    row->refused = space->refused;
}

/*
 * Create the rows of the answer, still without their usage. Returns false if
 * out of memory.
 */
static bool make_rows(struct hf_op *op)
{
    struct hf_request *request = op->request;
    const struct hf_space *space;
    size_t count = 0;

    for (size_t i = 0; i < op->txn.branch.then_count; i++)
        if (!find_spaces(op, hf_txn_list_of(&op->txn, i)))
            return false;
    for (space = op->core->spaces; space; space = space->next)
        count++;
    request->out.quotas.more =
        request->out.quotas.more || count >= HF_SPACES_MAX;
    request->out.quotas.items = calloc(count + op->core->classes->count + 1,
                                       sizeof(*request->out.quotas.items));
    if (!request->out.quotas.items)
        return false;
    for (space = op->core->spaces; space; space = space->next)
        if ((strncmp(space->name, request->key, strlen(request->key)) == 0 ||
             hf_key_is_below(request->key, space->name)) &&
            hf_access_shows_all(op, space->name))
            add_row(op, hf_access_find_class(op->core, space->class_name),
                    space);
    op->u.quota.left = request->out.quotas.count;
    return true;
}

static void add_unused_classes(struct hf_op *op)
{
    const struct hf_core_classes *classes = op->core->classes;
    const struct hf_request *request = op->request;

    for (size_t i = 0; i < classes->count && !request->key[0]; i++) {
        size_t row = 0;

        while (row < request->out.quotas.count &&
               strcmp(request->out.quotas.items[row].class_name,
                      classes->list[i]->name) != 0)
            row++;
        if (row == request->out.quotas.count &&
            hf_access_shows_class(op, classes->list[i]))
            add_row(op, classes->list[i], NULL);
    }
}

static void quota_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_request *request = op->request;
    size_t *left = &op->u.quota.left;

    if (send->store.outcome != HF_OUTCOME_COMMITTED) {
        hf_op_fail_with(op, &send->store.error);
        return;
    }
    if (op->state == COUNT) {
        hf_space_get_count(&op->txn, 0, request->out.quotas.items[*left].used);
    } else if (make_rows(op)) {
        add_unused_classes(op);
    } else {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the list of quotas");
        return;
    }
    if (*left == 0) {
        hf_op_finish(op, HF_ANSWER_DONE);
        return;
    }
    hf_txn_begin(&op->txn);
    (void)hf_space_add_count(&op->txn, request->out.quotas.items[--*left].name,
                             op->u.quota.paths);
    op->state = COUNT;
    hf_op_send(op, &op->txn.send);
}

const struct hf_op_kind hf_op_quota = {
    .name = "QUOTA_LIST",
    .size = sizeof(((struct hf_op *)0)->u.quota),
    .start = quota_start,
    .answer = quota_answer,
    .timer = quota_start,
    .gone = hf_op_end,
};
