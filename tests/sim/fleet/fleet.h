/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fleet is the whole simulated installation: the etcd clusters, the servers
 * that run arbiters, the hosts that run jobs, and the configuration files.
 */
#ifndef TESTS_SIM_FLEET_FLEET_H
#define TESTS_SIM_FLEET_FLEET_H

#include "api/class.h"
#include "api/epochs.h"
#include "tests/sim/fleet/cluster.h"
#include "tests/sim/fleet/plan.h"
#include "tests/sim/fleet/server.h"

struct host {
    struct machine *machine;
    /* The index of the first server in this host's list of arbiters. */
    size_t first_server;
    struct hf_epochs epochs; /* as the real client saves them in a file */
    bool is_revoked;
    /*
     * The rules of CLASS_OPEN, the lock class whose jobs may run without a lock
     * during an outage, as lockrun has cached them on this host.
     * open_rules.name is empty if nothing is cached.
     */
    struct hf_class open_rules;
};

struct fleet {
    struct plan plan;
    /*
     * The directory for the trails, which are real SQLite files.
     */
    const char *folder;
    struct cluster clusters[CLUSTERS_MAX];
    struct server servers[SERVERS_MAX];
    struct host hosts[HOSTS_MAX];
    struct host alice; /* alice and bob are the machines of two operators. */
    struct host bob;
    struct host stranger;

    /*
     * The configuration that all servers share: the lock classes, and the shard
     * map.
     */
    struct hf_class classes[CLASS_KINDS];
    struct hf_map map;

    int replays; /* The number of REPLAY faults that are active; see proxy.h. */
    int floods;  /* The number of FLOOD faults that are active. */
};

extern struct fleet fleet;

/* Pick a server, a cluster or a host at random. */
struct server *fleet_any_server(struct hf_sim_random *random);
struct cluster *fleet_any_cluster(struct hf_sim_random *random);
struct host *fleet_any_host(struct hf_sim_random *random);

/*
 * Run the simulation of world.seed. `parts` has one bit for each job and each
 * fault of the seed's scenario (plan.h); those whose bits are clear are
 * omitted. The arbiters write their history files to the existing directory
 * `folder`. A failed check ends the process.
 */
void fleet_run(uint64_t parts, const char *folder);

#endif
