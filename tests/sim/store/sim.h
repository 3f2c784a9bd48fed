/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A store in memory with simulated time and faults that can be switched on,
 * only for tests and the simulator. A `struct hf_sim_world` is the shared
 * state. Each client opens a handle on it, as a process opens a handle on a
 * real store. It is deterministic: all random choices come from the world's
 * seed. If memory for the world's own state runs out, the program aborts,
 * because the simulation would be worthless.
 *
 * Time. The world has its own clock, which starts at 0 and is moved only by
 * hf_sim_world_advance. The `now` of store calls is ignored. `wake_at` returns
 * a time on the clock of the handle's process.
 */
#ifndef HF_SIM_STORE_SIM_H
#define HF_SIM_STORE_SIM_H

#include "store/store.h"
#include "tests/sim/store/clock.h"

/*
 * The faults of the store. The uint32_t members are probabilities in units of
 * 1/65536, per request unless stated otherwise. The contract in store/store.h
 * allows the faults from `unknown_done` to `expiry_max`.
 */
struct hf_sim_faults {
    /* The request is executed, but answered with UNKNOWN. */
    uint32_t unknown_done;
    /* The request is not executed, and answered with UNKNOWN. */
    uint32_t unknown_not;
    /*
     * The request is answered with UNKNOWN, and executed at a random time
     * within `late_max`.
     */
    uint32_t unknown_late;
    /* The request is not executed, and answered with FAILED. */
    uint32_t failed;
    /*
     * The request may or may not be executed, and is never answered. The caller
     * must cancel it.
     */
    uint32_t answer_lost;
    uint32_t compacted; /* A new watch is refused with REFUSED_COMPACTED. */
    /* Lease grants, and transactions that contain a put, fail with NOSPACE. */
    bool no_space;
    /*
     * An answer takes up to this long. The request is executed at a random time
     * between its submission and its answer.
     */
    struct hf_duration delay_max;
    struct hf_duration late_max; /* See `unknown_late`. */
    /*
     * With `expires_by_itself`, an expired lease is removed up to this much
     * later.
     */
    struct hf_duration expiry_max;
    /*
     * The remaining faults break the contract, but have occurred in real
     * stores.
     */
    /* A watch misses a change. This is drawn for each change. */
    uint32_t watch_lost;
    /*
     * A lease is removed at a random time within its TTL. This is drawn for
     * each renewal.
     */
    uint32_t lease_early;
    /* The renewal of a lease that no longer exists succeeds. */
    uint32_t keepalive_lies;
};

struct hf_sim_options {
    uint64_t seed;
    struct hf_store_traits traits;
    struct hf_sim_faults faults;
    uint64_t first_revision; /* The revision of the first commit; 0 means 1. */
    /*
     * Each commit raises the revision by a random step from 1 to this value. A
     * value of 0 is treated as 1.
     */
    uint64_t revision_step_max;
    /* The store's clock runs at (1 + rate_ppm/10^6) times the world's. */
    int32_t rate_ppm;
    /*
     * How many changes are kept for watches; older ones are compacted. With 0,
     * all are kept.
     */
    uint32_t history_max;
    /* Shorter TTLs are raised to this. */
    int64_t ttl_min_ms;
    /*
     * If true, the store removes expired leases by itself, like a server. If
     * false, an expired lease is removed when another client wants one of its
     * keys, as in the SQLite store.
     */
    bool expires_by_itself;
};

struct hf_sim_world;

/*
 * Create a world, or return NULL if memory is exhausted. Close all its handles
 * before you free it.
 */
struct hf_sim_world *hf_sim_world_new(const struct hf_sim_options *options);
/* Free the world, whose handles must all be closed. `world` may be NULL. */
void hf_sim_world_free(struct hf_sim_world *world);
/* Change the faults. Outstanding requests are not affected. */
void hf_sim_world_faults(struct hf_sim_world *world,
                         const struct hf_sim_faults *faults);
/* Let time pass up to `now`: execute and answer requests, remove leases. Does
 * nothing if `now` is in the past. */
void hf_sim_world_advance(struct hf_sim_world *world, struct hf_time now);
/*
 * Return a time that is not later than the world's next event, or NEVER if no
 * event is pending. Call hf_sim_world_advance at that time.
 */
struct hf_time hf_sim_world_wake_at(const struct hf_sim_world *world);

/*
 * Open a store handle for a new process, whose clock is the world's clock.
 * Close it with ops->close. Returns NULL if memory is exhausted.
 */
struct hf_store *hf_sim_open(struct hf_sim_world *world);
/* From now on, `wake_at` of this handle uses `clock`. */
void hf_sim_set_clock(struct hf_store *handle, struct hf_sim_clock clock);
/*
 * Simulate the death of the handle's process. Its outstanding requests may or
 * may not still be executed. The handle accepts no more requests, but must
 * still be closed. `tree_dead` says that any job which the process has started
 * has died too.
 *
 * If traits.local is set, the store can tell whether the holder of a lease is
 * dead, as the SQLite store does with the kernel's help. For each lease of this
 * process, the store then reports one of these values of enum hf_lease_proof:
 *   DEAD if no job was started, if the job was reported as GONE, or if the job
 *     has died and had a cgroup;
 *   LIVES if the job is still alive;
 *   NONE otherwise.
 */
void hf_sim_kill(struct hf_store *handle, bool tree_dead);
/* Simulate the death of a job that had survived when its process was killed. */
void hf_sim_kill_tree(struct hf_sim_world *world, uint32_t process);
/* Return the number of the handle's process. The numbers begin with 1. */
uint32_t hf_sim_process(const struct hf_store *handle);

/*
 * A snapshot is a copy of the whole state, which can be restored later in one
 * of the following ways. A restore ends all watches that are waiting for a
 * change, with REFUSED_COMPACTED. Requests that have not reached the store yet
 * are executed against the restored state.
 */
enum hf_sim_restore {
    /*
     * Like an older copy of a SQLite store. The id stays the same, revisions
     * continue above all that were issued, and leases keep their expiry times.
     */
    HF_SIM_RESTORE_RISING,
    /*
     * Like a SQLite store whose file was replaced with that of another store.
     * The id changes, and revisions continue above all that were issued.
     */
    HF_SIM_RESTORE_NEW_ID,
    /*
     * Like a store that cannot tell which revisions it has issued. Revisions
     * continue from that of the snapshot, so some are issued twice. To keep
     * tokens rising, the store raises epoch_min, the lowest value that it
     * allows for the epoch.
     */
    HF_SIM_RESTORE_EPOCH,
    /*
     * Like a restored etcd cluster. The id changes, revisions continue from
     * that of the snapshot, and every lease gets its whole TTL again.
     */
    HF_SIM_RESTORE_NEW_LIFE
};
struct hf_sim_snapshot;
/*
 * Copy the world's keys, leases, revision and epoch_min. Free the snapshot with
 * hf_sim_snapshot_free.
 */
struct hf_sim_snapshot *hf_sim_snapshot_take(struct hf_sim_world *world);
/*
 * Replace the world's keys and leases with those of the snapshot, in the way
 * that `how` says. The caller still owns the snapshot.
 */
void hf_sim_snapshot_restore(struct hf_sim_world *world,
                             const struct hf_sim_snapshot *snapshot,
                             enum hf_sim_restore how);
/* Free the snapshot. `snapshot` may be NULL. */
void hf_sim_snapshot_free(struct hf_sim_snapshot *snapshot);

/*
 * Return the next committed change that has not been returned yet, or NULL. The
 * change is valid until the next call on the world or on a handle. A restore
 * produces no changes here, so read all changes before you restore.
 */
const struct hf_change *hf_sim_world_committed(struct hf_sim_world *world);
/* The number of all commits, including those undone by a restore. */
uint64_t hf_sim_world_commits(const struct hf_sim_world *world);
/* Return the store's current revision. */
uint64_t hf_sim_world_revision(const struct hf_sim_world *world);
/* Return the store's current identity. */
struct hf_store_identity
hf_sim_world_identity(const struct hf_sim_world *world);

#endif
