/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The oracle (oracle.h) checks every commit of the simulated store. This part
 * of it checks what clients were told against what was committed. It also saves
 * and restores the oracle's state together with the store's snapshots.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/token.h"
#include "tests/sim/oracle_state.h"

/* ---- copies, for restores ---- */

struct sim_oracle_copy {
    struct state state;
};

struct sim_oracle_copy *sim_oracle_copy_take(const struct sim_run *run)
{
    struct sim_oracle_copy *copy = malloc(sizeof(*copy));

    hf_assert(copy);
    copy->state = run->oracle->state;
    return copy;
}

void sim_oracle_copy_free(struct sim_oracle_copy *copy)
{
    free(copy);
}

uint32_t sim_oracle_copy_epoch(const struct sim_oracle_copy *copy)
{
    return copy->state.epoch.epoch;
}

/*
 * Update the grants after a restore. If the restore has removed a hold, the
 * service may legitimately write that hold again with the same grant id.
 */
static void recount_grants(struct sim_oracle *oracle, struct hf_time now)
{
    for (size_t i = 0; i < oracle->grant_count; i++) {
        struct grant *grant = &oracle->grants[i];
        const struct row *row = sim_row_find(
            &oracle->state, grant->mode == HF_SHARED ? ROW_SHARE : ROW_HOLD,
            grant->key, grant->id);

        if (grant->is_in_store && !row)
            grant->ended_at = now;
        grant->is_in_store = row != NULL;
        if (!row)
            grant->puts = 0;
    }
}

void sim_oracle_allow_lost_leases(struct sim_run *run)
{
    for (int i = 0; i < run->plan.client_count; i++) {
        for (struct sim_process *process = run->clients[i].first; process;
             process = process->older)
            process->may_lose_lease = true;
    }
}

void sim_oracle_copy_restore(struct sim_run *run,
                             const struct sim_oracle_copy *copy)
{
    struct sim_oracle *oracle = run->oracle;

    hf_assert(oracle->batch_count == 0);
    oracle->state = copy->state;
    oracle->restores++;
    for (size_t i = 0; i < oracle->state.row_count; i++)
        oracle->state.rows[i].restored = true;
    recount_grants(oracle, run->now);
    sim_oracle_allow_lost_leases(run);
    sim_oracle_update_seal(run);
}

/* ---- what clients were told ---- */

void sim_oracle_granted(struct sim_run *run, struct sim_process *process)
{
    struct grant *grant = sim_grant_find(run->oracle, process->grant);

    if (!grant) {
        sim_violation(run,
                      "truth: %s was told that it holds %s, but no such "
                      "grant was put",
                      sim_process_name(process), sim_key_name(process->key));
        return;
    }
    if (grant->acknowledged)
        sim_violation(run, "once: the grant of %s was reported twice",
                      sim_process_name(process));
    grant->acknowledged = true;
    if (!run->plan.faults &&
        hf_time_since(run->now, grant->put_at).ns > hf_duration_ms(2000).ns)
        sim_violation(
            run, "liveness: %s learns of its grant late, without any fault",
            sim_process_name(process));
    if (grant->restores != run->oracle->restores)
        /*
         * The store has been restored since the grant, so do not compare what
         * the process was told with the recorded grant. sim_oracle_renewed
         * checks the hold at the next renewal.
         */
        return;
    if (grant->token != process->token || grant->key != process->key ||
        grant->mode != (int)process->mode)
        sim_violation(run,
                      "truth: %s was told token %" PRIu32 ":%" PRIu64
                      ", but its grant stands under %" PRIu32 ":%" PRIu64,
                      sim_process_name(process), hf_token_epoch(process->token),
                      hf_token_revision(process->token),
                      hf_token_epoch(grant->token),
                      hf_token_revision(grant->token));
}

void sim_oracle_renewed(struct sim_run *run, struct sim_process *process)
{
    const struct sim_oracle *oracle = run->oracle;
    const struct grant *grant = sim_grant_find(run->oracle, process->grant);
    struct hf_time sent =
        hf_sim_clock_when(run->plan.clocks[process->client], process->sent_at);

    /* Converting between two clocks may lose a nanosecond to rounding. */
    if (oracle->sealed && oracle->sealed_since.ns + 1 < sent.ns)
        sim_violation(run,
                      "seal: %s was renewed though the store has been sealed "
                      "since %.6f",
                      sim_process_name(process),
                      (double)oracle->sealed_since.ns / 1e9);
    hf_assert(grant);
    if (!grant->is_in_store && grant->ended_at.ns + 1 < sent.ns)
        sim_violation(run,
                      "truth: %s was renewed on %s, but its hold had ended at "
                      "%.6f",
                      sim_process_name(process), sim_key_name(process->key),
                      (double)grant->ended_at.ns / 1e9);
}

void sim_oracle_released(struct sim_run *run, struct sim_process *process)
{
    const struct grant *grant = sim_grant_find(run->oracle, process->grant);

    if (!grant || (grant->is_in_store && !process->may_lose_lease))
        sim_violation(run,
                      "truth: %s was told that %s is released, but its hold "
                      "stands",
                      sim_process_name(process), sim_key_name(process->key));
}

void sim_oracle_failed(struct sim_run *run, const struct sim_process *process,
                       const char *what)
{
    const uint32_t harmless = 1U << SIM_FAULT_DRIFT | 1U << SIM_FAULT_EXPIRY |
                              1U << SIM_FAULT_CANCEL | 1U << SIM_FAULT_JOBS |
                              1U << SIM_FAULT_SHARED;

    if (!(run->plan.faults & ~harmless) && !process->began_under_seal)
        sim_violation(run, "liveness: %s %s, without a fault that explains it",
                      sim_process_name(process), what);
}

/*
 * Return whether it is a violation if the job of `other` is still running when
 * a conflicting job starts.
 */
static bool must_have_stopped(const struct sim_run *run,
                              const struct sim_process *other)
{
    const struct sim_client *client = &run->clients[other->client];

    if (!other->job_runs || other->may_lose_lease ||
        sim_plan_has(&run->plan, SIM_FAULT_EARLY))
        return false;
    if (run->now.ns <= other->deadline.ns)
        return true;
    /*
     * The job is still running after its deadline. That is a violation, unless
     * the process that should have killed the job has died or is paused. The
     * writes of such a job are still checked by the fence of the resource.
     */
    return !other->crashed &&
           !(client->process == other && client->paused_until.ns > 0);
}

void sim_oracle_job_starts(struct sim_run *run, struct sim_process *process)
{
    for (int i = 0; i < run->plan.client_count; i++) {
        for (const struct sim_process *other = run->clients[i].first; other;
             other = other->older) {
            if (other == process || other->key != process->key ||
                (other->mode == HF_SHARED && process->mode == HF_SHARED))
                continue;
            if (must_have_stopped(run, other))
                sim_violation(
                    run,
                    "overlap: the job of %s starts on %s while that of "
                    "%s works",
                    sim_process_name(process), sim_key_name(process->key),
                    sim_process_name(other));
        }
    }
}

void sim_oracle_write(struct sim_run *run, int key, uint64_t high_before,
                      uint64_t token, bool taken)
{
    if (taken && token < high_before)
        sim_violation(run,
                      "fence: %s took a write under %" PRIu32 ":%" PRIu64
                      " after one under %" PRIu32 ":%" PRIu64,
                      sim_key_name(key), hf_token_epoch(token),
                      hf_token_revision(token), hf_token_epoch(high_before),
                      hf_token_revision(high_before));
    if (!taken && token >= high_before)
        sim_violation(run, "fence: %s refused a write under its newest token",
                      sim_key_name(key));
}
