/* SPDX-License-Identifier: Apache-2.0 */
/* The fleet of one run: its machines, and the files that its operators keep. */
#ifndef TESTS_SIM_FLEET_FLEET_H
#define TESTS_SIM_FLEET_FLEET_H

#include "api/class.h"
#include "tests/sim/fleet/cluster.h"
#include "tests/sim/fleet/plan.h"
#include "tests/sim/fleet/server.h"

/* The minimum hold of CLASS_KEPT. */
/* The minimum hold of CLASS_KEPT, and the duplicate window of CLASS_BATCH. */
#define HOLD_MIN (8 * SECOND)

struct host {
    struct machine *machine;
    size_t first_server; /* its list of arbiters begins there */
    bool is_revoked;
    /* The rules of CLASS_OPEN, as lockrun remembers them; no name: it does not.
     */
    struct hf_class open_rules;
};

struct fleet {
    struct plan plan;
    const char *folder; /* for the trails, which are real files */
    struct cluster clusters[CLUSTERS_MAX];
    struct server servers[SERVERS_MAX];
    struct host hosts[HOSTS_MAX];
    struct host alice; /* the machines of two operators */
    struct host bob;
    struct host stranger;

    /* What configuration management has put on all servers. */
    struct hf_class classes[CLASS_KINDS];
    struct hf_map map;

    int replays; /* above 0: requests are sent again */
};

extern struct fleet fleet;

struct server *fleet_any_server(struct hf_sim_random *random);
struct cluster *fleet_any_cluster(struct hf_sim_random *random);
struct host *fleet_any_host(struct hf_sim_random *random);

/* Run the plan of world.seed with these parts. A failed check ends the process.
 */
void fleet_run(uint64_t parts, const char *folder);

#endif
