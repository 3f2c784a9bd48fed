/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the arbiters' indexes of jobs fall behind the store, while everything
 * else stays current. Grants then start from old records, which must cause
 * neither a second run nor a wrong skip (once.h). The linker redirects the
 * calls of hf_op_wake_at to this file (see local.mk).
 */
#include "core/op.h"
#include "tests/sim/fleet/choice.h"

__typeof__(hf_op_wake_at) __real_hf_op_wake_at, __wrap_hf_op_wake_at;

/* Most pauses are left short, so that an index can stop at a record that exists
 * only for a moment. */
static int64_t draw_lag(void)
{
    struct hf_sim_random of_seed = world_random("longest index lag", 0);
    struct hf_sim_random random =
        world_random("index lag", (uint64_t)world.now);
    int64_t most = choose(&of_seed, CHOICE_INDEX_LAG_MS) * MS;

    return one_in(&random, 4) ? between(&random, 0, most) : 0;
}

void __wrap_hf_op_wake_at(struct hf_op *op, struct hf_time at)
{
    if (op == op->core->jobs.loader && op->core->jobs.is_loaded)
        at.ns += draw_lag();
    __real_hf_op_wake_at(op, at);
}
