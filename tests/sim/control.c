/* SPDX-License-Identifier: Apache-2.0 */
/* Pauses clients, fills the store, and restores snapshots; see control.h. */
#include "tests/sim/control.h"

#include <stdlib.h>

#include "tests/sim/audit.h"
#include "tests/sim/client.h"

enum { RESTORES_MAX = 3 };

static const char *const restore_names[] = {
    [HF_SIM_RESTORE_RISING] = "an older copy",
    [HF_SIM_RESTORE_EPOCH] = "an older copy that cannot vouch for revisions",
    [HF_SIM_RESTORE_NEW_ID] = "another store's file",
    [HF_SIM_RESTORE_NEW_LIFE] = "a copy under a new name"};

struct restore {
    /* When the snapshot is taken. NEVER once that has happened. */
    struct hf_time take_at;
    /* When the snapshot is restored. NEVER once that has happened. */
    struct hf_time put_at;
    enum hf_sim_restore how;
    bool follows_a_grant; /* Restore the snapshot soon after the next grant. */
    struct hf_sim_snapshot *snapshot;
    struct sim_oracle_copy *copy;
};

struct sim_control {
    struct hf_time pause_at;
    /* When the store next becomes full, or has room again. */
    struct hf_time space_at;
    bool full;
    struct restore restores[RESTORES_MAX];
    int restore_count;
    bool calm;
};

static struct hf_time at_random(struct sim_run *run)
{
    struct hf_duration whole = {run->plan.faults_end_at.ns};

    return hf_time_add((struct hf_time){0}, sim_random_duration(run, whole));
}

static enum hf_sim_restore draw_how(struct sim_run *run)
{
    if (run->plan.kind == SIM_SERVER)
        return HF_SIM_RESTORE_NEW_LIFE;
    if (sim_random_chance(run, 32768))
        return HF_SIM_RESTORE_EPOCH;
    return sim_random_chance(run, 32768) ? HF_SIM_RESTORE_RISING
                                         : HF_SIM_RESTORE_NEW_ID;
}

static void plan_restore(struct sim_run *run, struct restore *restore)
{
    struct hf_time a = at_random(run);
    struct hf_time b = at_random(run);

    *restore =
        (struct restore){.take_at = hf_time_min(a, b),
                         .put_at = a.ns > b.ns ? a : b,
                         .how = draw_how(run),
                         .follows_a_grant = sim_random_chance(run, 32768)};
}

void sim_control_granted(struct sim_run *run)
{
    struct hf_duration soon = hf_duration_ms(run->plan.ttl_ms / 3);

    for (int i = 0; i < run->control->restore_count; i++) {
        struct restore *restore = &run->control->restores[i];

        if (!restore->snapshot || !restore->follows_a_grant)
            continue;
        restore->follows_a_grant = false;
        restore->put_at =
            hf_time_min(restore->put_at,
                        hf_time_add(run->now, sim_random_duration(run, soon)));
    }
}

static struct hf_time next_pause(struct sim_run *run)
{
    struct hf_duration twice = {2 * run->plan.pause_every.ns};

    if (!twice.ns)
        return HF_TIME_NEVER;
    return hf_time_add(run->now, sim_random_duration(run, twice));
}

void sim_control_init(struct sim_run *run)
{
    struct sim_control *control = calloc(1, sizeof(*control));

    hf_assert(control);
    run->control = control;
    control->pause_at = next_pause(run);
    control->space_at = HF_TIME_NEVER;
    if (sim_plan_has(&run->plan, SIM_FAULT_SPACE))
        control->space_at = at_random(run);
    control->restore_count = run->plan.restores;
    for (int i = 0; i < control->restore_count; i++)
        plan_restore(run, &control->restores[i]);
}

static void restore_clear(struct restore *restore)
{
    hf_sim_snapshot_free(restore->snapshot);
    sim_oracle_copy_free(restore->copy);
    restore->snapshot = NULL;
    restore->copy = NULL;
}

void sim_control_clear(struct sim_run *run)
{
    for (int i = 0; run->control && i < run->control->restore_count; i++)
        restore_clear(&run->control->restores[i]);
    free(run->control);
    run->control = NULL;
}

struct hf_time sim_control_wake_at(const struct sim_run *run)
{
    const struct sim_control *control = run->control;
    struct hf_time at = run->plan.faults_end_at;

    if (control->calm)
        return HF_TIME_NEVER;
    at = hf_time_min(at, control->pause_at);
    at = hf_time_min(at, control->space_at);
    for (int i = 0; i < control->restore_count; i++) {
        at = hf_time_min(at, control->restores[i].take_at);
        at = hf_time_min(at, control->restores[i].put_at);
    }
    return at;
}

static void pause_somebody(struct sim_run *run)
{
    uint64_t whom =
        hf_sim_random_below(&run->random, (uint64_t)run->plan.client_count);

    sim_client_pause(run, &run->clients[whom]);
    run->control->pause_at = next_pause(run);
}

static void turn_space(struct sim_run *run)
{
    struct sim_control *control = run->control;
    struct hf_sim_faults faults = run->plan.store.faults;
    struct hf_duration third = {run->plan.faults_end_at.ns / 3};

    control->full = !control->full;
    faults.no_space = control->full;
    hf_sim_world_faults(run->world, &faults);
    sim_print(run, control->full ? "the store is full" : "the store has room");
    control->space_at =
        control->full ? hf_time_add(run->now, sim_random_duration(run, third))
                      : HF_TIME_NEVER;
}

/*
 * Return whether tokens are sure to keep rising after this restore. Each token
 * begins with the store's epoch, which must never be reused. After a cluster is
 * restored (HF_SIM_RESTORE_NEW_LIFE), the simulated operator sets the epoch to
 * the snapshot's epoch plus one. If the epoch was already advanced after the
 * snapshot was taken, that number has been used before. A real site prevents
 * this reuse by recording the epoch outside the cluster. This simulator keeps
 * no such record, so it skips such restores.
 */
static bool is_safe_to_restore(const struct sim_run *run,
                               const struct restore *restore)
{
    return restore->how != HF_SIM_RESTORE_NEW_LIFE ||
           sim_oracle_copy_epoch(restore->copy) == sim_oracle_epoch_top(run);
}

static void turn_restore(struct sim_run *run, struct restore *restore)
{
    if (hf_time_reached(restore->take_at, run->now)) {
        restore->take_at = HF_TIME_NEVER;
        restore->snapshot = hf_sim_snapshot_take(run->world);
        restore->copy = sim_oracle_copy_take(run);
        sim_print(run, "a copy of the store is taken");
    }
    if (!hf_time_reached(restore->put_at, run->now))
        return;
    restore->put_at = HF_TIME_NEVER;
    if (!is_safe_to_restore(run, restore)) {
        restore_clear(restore);
        return;
    }
    sim_print(run, "%s is restored", restore_names[restore->how]);
    hf_sim_snapshot_restore(run->world, restore->snapshot, restore->how);
    sim_oracle_copy_restore(run, restore->copy);
    sim_audit_restored(run);
    run->counts.restores++;
    restore_clear(restore);
}

static void end_faults(struct sim_run *run)
{
    struct hf_duration quick = {run->plan.answer_limit.ns / 4};
    struct hf_sim_faults calm = {.delay_max = run->plan.store.faults.delay_max};

    if (calm.delay_max.ns > quick.ns)
        /*
         * Limit the delays to a quarter of the time limit for an answer. With
         * longer delays, every retry of a request could time out too.
         */
        calm.delay_max = quick;
    run->control->calm = true;
    hf_sim_world_faults(run->world, &calm);
    sim_print(run, "from now on there are no faults");
    for (int i = 0; i < run->plan.client_count; i++) {
        if (run->clients[i].paused_until.ns > 0)
            run->clients[i].paused_until = run->now;
    }
}

void sim_control_turn(struct sim_run *run)
{
    struct sim_control *control = run->control;

    if (control->calm)
        return;
    for (int i = 0; i < control->restore_count; i++)
        turn_restore(run, &control->restores[i]);
    if (hf_time_reached(control->pause_at, run->now))
        pause_somebody(run);
    if (hf_time_reached(control->space_at, run->now))
        turn_space(run);
    if (sim_faults_have_ended(run))
        end_faults(run);
}
