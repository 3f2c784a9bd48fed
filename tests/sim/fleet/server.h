/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated server. It runs the real arbiter's code, from the interface in
 * arbiter/node/node.h down to the etcd store. It takes the place of
 * arbiter/daemon and of systemd. The connections to etcd are simulated
 * (dialer.h).
 */
#ifndef TESTS_SIM_FLEET_SERVER_H
#define TESTS_SIM_FLEET_SERVER_H

#include "arbiter/node/node.h"
#include "tests/sim/fleet/disk.h"
#include "tests/sim/fleet/http_server.h"

enum settings {
    RIGHT_SETTINGS,
    WRONG_PREFIX,
    WRONG_IDENTITIES /* The arbiter answers all hosts with 401. */
};

struct server {
    struct arbiter_platform platform; /* Must be the first member. */
    struct machine *machine;
    size_t index;
    struct disk disk;
    /*
     * The number of faults that currently keep the arbiter from being started.
     */
    int outages;
    /* This may change only while the arbiter is not running. */
    enum settings settings;
    /* The entry of fleet.classes whose file this server lacks, or NULL. */
    const struct hf_class *missing_class;
    /* The cluster that a restore has told the arbiter to use, or NULL. */
    struct cluster *only_cluster;
    /* How long a starting arbiter needs to look up the name of member 0. */
    int64_t lookup_time;
    /* How often the machine was replaced. This is part of its host name. */
    int replacements;
    /* Whether the disk has ever been wiped. */
    bool has_lost_disk;

    /* The remaining members describe the arbiter's process. */
    struct task *task; /* NULL while the arbiter is not running. */
    struct arbiter_options options;
    struct arbiter_node *node;
    struct http_server http;
    bool is_serving;
    bool has_sigterm;
    /*
     * A state file that an operator deletes once the arbiter has exited, or
     * NULL.
     */
    struct hf_buf *file_to_remove;
};

/* Create the machine of server number `index`, and start its arbiter. */
void server_install(struct server *server, size_t index);
/* Free the server's state files, at the end of the simulation. */
void server_uninstall(struct server *server);

/* Kill the arbiter, as SIGKILL does. It stays down until server_start. */
void server_kill(struct server *server);
/*
 * Send SIGTERM to the arbiter. server->task becomes NULL when it has exited,
 * and it stays down until server_start.
 */
void server_stop(struct server *server);
/*
 * Undo one server_kill or server_stop. The arbiter starts again when all of
 * them are undone.
 */
void server_start(struct server *server);

/*
 * Delete some old rows from each trail of the server, as the arbiter does when
 * a trail has outgrown --trail-size. The simulator calls this directly, because
 * no simulation is long enough for a trail to reach even the smallest allowed
 * --trail-size.
 */
void server_trim_trails(const struct server *server);

/*
 * Delete the state files and the history files. The arbiter must not be
 * running.
 */
void server_wipe_disk(struct server *server);
/*
 * Overwrite the header of each history file. The arbiter must not be running.
 */
void server_damage_trails(const struct server *server);

#endif
