/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated etcd cluster: members on machines of their own, around one copy
 * of the data (tests/sim/etcd).
 *
 * Raft is not run, but its effects are. A leader needs links to a majority, and
 * a new one takes a second or two. A member lags by the delay from the leader.
 * A read waits for a quorum. A write that is on its way during a fault may be
 * committed, lost, or committed by the next leader, and its client hears
 * nothing for seven seconds.
 */
#ifndef TESTS_SIM_FLEET_CLUSTER_H
#define TESTS_SIM_FLEET_CLUSTER_H

#include <sys/queue.h>

#include "tests/sim/etcd/data.h"
#include "tests/sim/fleet/network.h"

enum { MEMBERS_MAX = 3 };

struct member {
    struct event catch_up; /* first */
    struct cluster *cluster;
    struct machine *machine;
    uint64_t id;
    int outages; /* it is down while this is above 0 */
    /* What it knows, which may lag. */
    int64_t revision;
    uint64_t applied_index;
    uint64_t term;
    int64_t has_leader_until;
    TAILQ_HEAD(, client_connection) connections;
};

struct cluster {
    struct event election; /* first */
    char name[8];
    uint64_t id;
    struct etcd_data *data;
    uint64_t applied_index;
    uint64_t term;
    struct member members[MEMBERS_MAX];
    size_t member_count;
    struct member *leader; /* NULL: there is none */
    int64_t commit_time;   /* of its disks, for one write */
    int full_percent;      /* how much of its quota it says that it has used */
    bool is_corrupt; /* its alarm CORRUPT is raised, so it takes no write */
    struct hf_sim_random random;
    TAILQ_HEAD(, call) calls; /* that wait for the leader or for a quorum */
};

void cluster_start(struct cluster *cluster, const char *name,
                   size_t member_count);
void cluster_end(struct cluster *cluster);
/* Call this after each change of a link or a member. */
void cluster_notice_change(struct cluster *cluster);
/* Kill a member, or start it again. */
void member_stop(struct member *member);
void member_start(struct member *member);
/* Can this member get a read or a write through, with at most this delay on
 * each link? */
bool member_has_quorum(const struct member *member, int64_t delay_max);

/* The members must be stopped. They get a copy of the snapshot, as from etcdutl
 * snapshot restore; with `is_renamed`, under another cluster token. */
void cluster_restore(struct cluster *cluster, const struct etcd_data *snapshot,
                     int64_t bump, bool is_renamed);

#endif
