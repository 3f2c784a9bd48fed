/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl quota` shows the quota of each namespace, and how much of the quota
 * is in use.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/fields.h"
#include "base/json.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"

static int by_name(const void *left, const void *right)
{
    const struct hf_quota_info *a = left, *b = right;
    int order = strcmp(a->class_name, b->class_name);

    if (!order)
        order = strcmp(a->name, b->name);
    return order ? order : strcmp(a->cluster, b->cluster);
}

static void print_json(struct lockctl *ctl, const struct hf_request *list)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_answer(&json, list);
    hf_json_end_line(&json);
}

static void add_count(struct table *table, uint64_t used, int64_t limit)
{
    if (limit)
        table_addf(table, "%" PRIu64 "/%" PRId64, used, limit);
    else
        table_addf(table, "%" PRIu64, used);
}

static void print_table(struct lockctl *ctl, const struct hf_request *list)
{
    bool has_clusters = list->out.quotas.items->cluster[0] != '\0';
    const struct table_column columns[] = {
        {.title = "NAMESPACE", .folds = true},
        {.title = "CLASS"},
        {.title = "HOLDS", .is_right = true},
        {.title = "WAITERS", .is_right = true},
        {.title = "MAX-RATE", .is_right = true},
        {.title = "REFUSED", .is_right = true},
        {.title = has_clusters ? "CLUSTER" : NULL},
        {.title = NULL},
    };
    struct table table;

    table_init(&table, columns);
    for (size_t i = 0; i < list->out.quotas.count; i++) {
        const struct hf_quota_info *row = &list->out.quotas.items[i];

        table_add(&table, row->name[0] ? row->name : "-");
        table_add(&table, row->class_name);
        for (int kind = HF_QUOTA_HOLDS; kind <= HF_QUOTA_WAITERS; kind++)
            add_count(&table, row->used[kind], row->limits[kind]);
        table_addf(&table, row->limits[HF_QUOTA_RATE] ? "%" PRId64 "/s" : "-",
                   row->limits[HF_QUOTA_RATE]);
        add_count(&table, row->refused, 0);
        if (has_clusters)
            table_add(&table, row->cluster);
    }
    table_finish(&table, terminal_width(), &ctl->out);
}

int lockctl_quota(struct lockctl *ctl)
{
    struct hf_request *list = lockctl_request(ctl, HF_REQUEST_QUOTA_LIST);
    const char *prefix = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    struct hf_error error;

    ctl->accepts_partial = true;
    if (operand_prefix(ctl, prefix, list->key, &error) ||
        lockctl_open(ctl, true, &error) || lockctl_call(ctl, list, &error))
        return lockctl_fail(&error);
    if (list->out.quotas.count)
        qsort(list->out.quotas.items, list->out.quotas.count,
              sizeof(*list->out.quotas.items), by_name);
    if (ctl->options.is_json)
        print_json(ctl, list);
    else if (list->out.quotas.count)
        print_table(ctl, list);
    else if (*prefix)
        lockctl_note("no class with a quota is in use in %s", list->key);
    else
        lockctl_note("no class has a quota");
    if (list->out.quotas.more && !ctl->options.is_json)
        lockctl_note("namespaces may be missing; give one as PREFIX to see it");
    return 0;
}
