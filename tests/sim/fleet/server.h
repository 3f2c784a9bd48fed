/* SPDX-License-Identifier: Apache-2.0 */
/* A simulated server, which runs the real arbiter from arbiter/node/node.h down
 * to the dialer of its etcd store. This is what arbiter/daemon is to a real
 * one. */
#ifndef TESTS_SIM_FLEET_SERVER_H
#define TESTS_SIM_FLEET_SERVER_H

#include "arbiter/node/node.h"
#include "tests/sim/fleet/disk.h"
#include "tests/sim/fleet/http_server.h"

struct server {
    struct arbiter_platform platform; /* first */
    struct machine *machine;
    size_t index;
    struct disk disk;
    int outages; /* it is not started while this is above 0 */

    /* Its process. */
    struct task *task; /* NULL: it is not running */
    struct arbiter_options options;
    struct arbiter_node *node;
    struct http_server http;
    bool is_serving;
    bool has_sigterm;
    struct hf_buf *file_to_remove; /* when it has exited; or NULL */
};

/* Create its machine, and start it. */
void server_install(struct server *server, size_t index);
void server_uninstall(struct server *server);

/* Each of the first two begins an outage, and the third ends one. */
void server_kill(struct server *server);
/* Send SIGTERM. `task` is NULL when it has exited. */
void server_stop(struct server *server);
void server_start(struct server *server);

/* Delete some old rows from each trail, as the arbiter does when a trail has
 * outgrown --trail-size. No run is long enough to fill the smallest size. */
void server_trim_trails(const struct server *server);

/* For a server that is not running. */
void server_wipe_disk(struct server *server);
void server_damage_trails(const struct server *server);

#endif
