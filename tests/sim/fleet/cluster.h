/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated etcd cluster. Each member runs on a machine of its own, but all
 * members share one copy of the data (tests/sim/etcd).
 *
 * The simulation does not run Raft; it only reproduces what clients observe. A
 * leader needs links to a majority, and an election takes one to two seconds. A
 * member lags behind the leader by the delay of the link between them. A read
 * waits for a quorum. A write that is in flight during a fault may be
 * committed, lost, or committed by the next leader. If a member cannot answer a
 * request within seven seconds, the client gets a timeout.
 */
#ifndef TESTS_SIM_FLEET_CLUSTER_H
#define TESTS_SIM_FLEET_CLUSTER_H

#include <sys/queue.h>

#include "tests/sim/etcd/data.h"
#include "tests/sim/fleet/network.h"

enum { MEMBERS_MAX = 3 };

struct member {
    /*
     * The event that applies the leader's latest writes to this member. Must be
     * the first member of the struct.
     */
    struct event catch_up;
    struct cluster *cluster;
    struct machine *machine;
    uint64_t id;
    /* The number of faults that currently keep this member stopped. */
    int outages;
    /* This member's view of the cluster, which may lag behind the leader's. */
    int64_t revision;
    uint64_t applied_index;
    uint64_t term;
    int64_t has_leader_until;
    TAILQ_HEAD(, client_connection) connections;
};

struct cluster {
    /* Elects the next leader. Must be the first member of the struct. */
    struct event election;
    char name[8];
    uint64_t id;
    struct etcd_data *data;
    uint64_t applied_index;
    uint64_t term;
    struct member members[MEMBERS_MAX];
    size_t member_count;
    struct member *leader; /* NULL while there is no leader. */
    /* The longest time that the disks take to commit one write. */
    int64_t commit_time;
    /* Until this time the watches lag behind the data. */
    int64_t watches_resume_at;
    /* The percentage of the storage quota that the cluster reports as used. */
    int full_percent;
    /* etcd's alarm CORRUPT is raised, so every write is refused. */
    bool is_corrupt;
    /* The cluster comes from member_secede, so its data is not checked. */
    bool is_stray;
    bool was_renamed; /* A restore has changed the id of the cluster. */
    struct hf_sim_random random;
    /* The reads and writes that have not been answered yet. */
    TAILQ_HEAD(, call) calls;
};

/*
 * Start an empty cluster of 1 to MEMBERS_MAX members in the zeroed `cluster`,
 * and create their machines.
 */
void cluster_start(struct cluster *cluster, const char *name,
                   size_t member_count);
/* Stop all members and free the data, at the end of the simulation. */
void cluster_end(struct cluster *cluster);
/*
 * Re-evaluate which members have a leader, and schedule an election if
 * necessary. Call this after each change of a link or of a member.
 */
void cluster_notice_change(struct cluster *cluster);
/* Kill a member. Calls may be nested. */
void member_stop(struct member *member);
/* Undo one member_stop. The member runs again when all of them are undone. */
void member_start(struct member *member);
/*
 * Stop a member, and start `stray` at its address: a cluster of one member,
 * with another cluster id. `stray` takes over `data`.
 */
void member_secede(struct member *member, struct cluster *stray,
                   struct etcd_data *data);
/* Undo member_secede, and free the data of `stray`. */
void member_rejoin(struct member *member, struct cluster *stray);
/*
 * Return whether this member can reach a leader that can reach a majority. Only
 * links whose delay is at most `delay_max` count.
 */
bool member_has_quorum(const struct member *member, int64_t delay_max);

/*
 * Replace the data with a copy of `snapshot`, as `etcdutl snapshot restore`
 * does. All members must be stopped. `bump` is added to the revision, like
 * --bump-revision. With `is_renamed` the cluster and its members get new ids,
 * as with another --initial-cluster-token.
 */
void cluster_restore(struct cluster *cluster, const struct etcd_data *snapshot,
                     int64_t bump, bool is_renamed);

#endif
