/* SPDX-License-Identifier: Apache-2.0 */
/* Counts how often the guards are provoked; see probe.h. */
#include "tests/sim/fleet/mutants/probe.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/array.h"
#include "core/op.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/records.h"

#define NO_CONDITION SIZE_MAX

/* A guard in a request that has no answer yet. */
static struct pending {
    struct probe *probe;
    const struct hf_op *op;
    size_t condition; /* Its index, or NO_CONDITION for an identity. */
} * pending;
static size_t pending_count, pending_room;

__attribute__((constructor)) static void switch_on(void)
{
    const char *names = getenv("HF_MUTANTS");

    for (struct probe *probe = probes; names && probe->name; probe++)
        probe->is_on = strstr(names, probe->name) != NULL;
}

__attribute__((destructor)) static void print_counts(void)
{
    for (const struct probe *probe = probes; probe->name; probe++) {
        if (probe->surely || probe->perhaps)
            printf("provoked %s %u %u\n", probe->name, probe->surely,
                   probe->perhaps);
    }
}

bool probe_value(struct probe *probe, bool actual, bool mutated)
{
    probe->surely += actual != mutated;
    return actual;
}

static void await_answer(struct pending guard)
{
    hf_assert(HF_ARRAY_RESERVE(pending, pending_count, pending_room));
    pending[pending_count++] = guard;
    /* The answer may never come, or may not say what the store has done. */
    guard.probe->perhaps++;
}

void probe_condition(struct probe *probe, const struct hf_op *op)
{
    await_answer(
        (struct pending){probe, op, op->txn.branch.condition_count - 1});
}

void probe_identity(struct probe *probe, const struct hf_op *op)
{
    await_answer((struct pending){probe, op, NO_CONDITION});
}

static bool holds(const struct hf_condition *condition,
                  const struct etcd_data *data, int64_t revision)
{
    char path[HF_PATH_SIZE + sizeof(RECORD_ROOT)];
    const Hf__KeyValue *record;

    snprintf(path, sizeof(path), RECORD_ROOT "%.*s", (int)condition->key.size,
             condition->key.data);
    if (condition->kind == HF_IF_PREFIX_ABSENT)
        return !etcd_data_has_had(data, path, revision, revision);
    record = etcd_data_get(data, path, revision);
    if (condition->kind == HF_IF_ABSENT)
        return !record;
    return record && (uint64_t)record->mod_revision == condition->revision;
}

static bool fails_alone(const struct pending *guard,
                        const struct etcd_data *data, int64_t revision)
{
    const struct hf_branch *branch = &guard->op->txn.branch;

    for (size_t i = 0; i < branch->condition_count; i++) {
        if (holds(&branch->conditions[i], data, revision) ==
            (i == guard->condition))
            return false;
    }
    return true;
}

static bool is_refused(const struct hf_store_request *answer)
{
    return answer->outcome == HF_OUTCOME_REFUSED &&
           answer->refusal == HF_REFUSED_IDENTITY;
}

static bool has_mattered(const struct pending *guard)
{
    const struct hf_store_request *answer = &guard->op->txn.send.store;
    int64_t revision = (int64_t)answer->revision;

    /* After an advance the conditions fail as well, so prefer the seals. */
    if (guard->condition == NO_CONDITION)
        return is_refused(answer) &&
               guard->op->core->options.traits.checks->failed[0];
    if (answer->outcome != HF_OUTCOME_COMMITTED || guard->op->txn.branch.held)
        return false;
    /* Another transaction in the same commit may have raised the revision. */
    for (size_t i = 0; i < fleet.plan.cluster_count; i++) {
        if (fails_alone(guard, fleet.clusters[i].data, revision) ||
            fails_alone(guard, fleet.clusters[i].data, revision - 1))
            return true;
    }
    return false;
}

void probe_answer(const struct hf_op *op)
{
    for (size_t i = pending_count; i-- > 0;) {
        if (pending[i].op != op)
            continue;
        pending[i].probe->perhaps -=
            op->txn.send.store.outcome != HF_OUTCOME_UNKNOWN &&
            !is_refused(&op->txn.send.store);
        pending[i].probe->surely += has_mattered(&pending[i]);
        pending[i] = pending[--pending_count];
    }
}
