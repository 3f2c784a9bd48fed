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
 * Probabilities are in 1/65536 for each request; 0 is never. The contract of a
 * store allows the faults above the line. Those below it have happened in real
 * stores.
 */
struct hf_sim_faults {
    uint32_t unknown_done; /* executed, answered UNKNOWN */
    uint32_t unknown_not;  /* not executed, answered UNKNOWN */
    uint32_t unknown_late; /* answered UNKNOWN, executed later, at a random
                              moment within late_max */
    uint32_t failed;       /* answered FAILED, not executed */
    uint32_t answer_lost;  /* never answered (the caller must cancel), executed
                              or not */
    uint32_t compacted;    /* a new watch is REFUSED_COMPACTED */
    bool no_space;         /* transactions with a put on any side, and lease
                              grants, are FAILED (NOSPACE) */
    struct hf_span delay_max;  /* answers take 0 to this long; the request is
                                  executed at some moment in between */
    struct hf_span late_max;   /* see unknown_late */
    struct hf_span expiry_max; /* expires_by_itself: a lapsed lease is removed
                                  after 0 to this long */
    /* ---- */
    uint32_t watch_lost;     /* a watch misses a change; for each change */
    uint32_t lease_early;    /* a renewed lease is removed all the same, at a
                                random moment of its TTL; for each renewal */
    uint32_t keepalive_lies; /* the renewal of a lease that is gone succeeds */
};

struct hf_sim_options {
    uint64_t seed;
    struct hf_store_traits traits;
    struct hf_sim_faults faults;
    uint64_t first_revision; /* of the first commit; 0 means 1 */
    /* Each revision is 1 to this much above the one before; 0 means 1. */
    uint64_t revision_step_max;
    /* The store's clock runs at (1 + rate_ppm/10^6) times the world's. */
    int32_t rate_ppm;
    /* Number of changes kept for watches; older ones are compacted. 0: all. */
    uint32_t history_max;
    /* Shorter TTLs are raised to this. */
    int64_t ttl_min_ms;
    /* Behave like a server, which removes lapsed leases by itself. Otherwise
     * the clients that want the keys do, as in an embedded store. */
    bool expires_by_itself;
};

struct hf_sim_world;

/* NULL: no memory. Close all handles before you free it. */
struct hf_sim_world *hf_sim_world_new(const struct hf_sim_options *options);
void hf_sim_world_free(struct hf_sim_world *world);
/* Change the faults. Outstanding requests are not affected. */
void hf_sim_world_faults(struct hf_sim_world *world,
                         const struct hf_sim_faults *faults);
/* Let time pass up to `now`: execute and answer requests, remove leases. Does
 * nothing if `now` is in the past. */
void hf_sim_world_advance(struct hf_sim_world *world, struct hf_time now);
/* When to call advance next: never too late. NEVER: nothing is pending. */
struct hf_time hf_sim_world_wake_at(const struct hf_sim_world *world);

/* A handle of a new process that reads the world's clock. Close it with
 * ops->close. NULL: no memory. */
struct hf_store *hf_sim_open(struct hf_sim_world *world);
/* From now on, `wake_at` of this handle uses `clock`. */
void hf_sim_set_clock(struct hf_store *handle, struct hf_sim_clock clock);
/*
 * The process of a handle died. Its requests that have not been executed may
 * still be, or not. `tree_dead`: its job, if it started one, is dead too. If
 * traits.local is set, the kernel then proves of its leases: DEAD if nothing
 * was started or everything is GONE, or if the job is dead and had a cgroup;
 * LIVES if the job is alive; otherwise NONE. The handle accepts no more
 * requests, but must still be closed.
 */
void hf_sim_kill(struct hf_store *handle, bool tree_dead);
/* The job of a process that was killed without its tree has died now. */
void hf_sim_kill_tree(struct hf_sim_world *world, uint32_t process);
/* The number of the process of a handle; the first of a world has 1. */
uint32_t hf_sim_process(const struct hf_store *handle);

/*
 * Copy the whole state, and restore it later. Outstanding watches are then
 * REFUSED_COMPACTED. Other requests are executed against the restored state.
 */
enum hf_sim_restore {
    /* The older copy of an embedded store: the same store; revisions continue
     * above all that were issued; leases lapse when they would have. */
    HF_SIM_RESTORE_RISING,
    /* An embedded store whose file was replaced by another store's: new id;
     * revisions continue above all that were issued. */
    HF_SIM_RESTORE_NEW_ID,
    /* The store is not sure about its revisions: they continue from those of
     * the copy, and epoch_min is raised. */
    HF_SIM_RESTORE_EPOCH,
    /* A cluster that was restored: new id; revisions and epoch_min are those of
     * the copy; leases have their whole TTL again. */
    HF_SIM_RESTORE_NEW_LIFE
};
struct hf_sim_snapshot;
struct hf_sim_snapshot *hf_sim_snapshot_take(struct hf_sim_world *world);
void hf_sim_snapshot_restore(struct hf_sim_world *world,
                             const struct hf_sim_snapshot *snapshot,
                             enum hf_sim_restore how);
void hf_sim_snapshot_free(struct hf_sim_snapshot *snapshot);

/*
 * The next committed change, in order, each returned once. The oracle judges
 * these. NULL: nothing new. Valid until the next call on the world or a handle.
 * A restore does not show here: read all changes before you restore.
 */
const struct hf_change *hf_sim_world_committed(struct hf_sim_world *world);
/* The number of all commits, including those undone by a restore. */
uint64_t hf_sim_world_commits(const struct hf_sim_world *world);
uint64_t hf_sim_world_revision(const struct hf_sim_world *world);
struct hf_store_identity
hf_sim_world_identity(const struct hf_sim_world *world);

#endif
