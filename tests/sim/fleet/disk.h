/* SPDX-License-Identifier: Apache-2.0 */
/* The disk of a simulated server, and the threads that block on it. */
#ifndef TESTS_SIM_FLEET_DISK_H
#define TESTS_SIM_FLEET_DISK_H

#include "arbiter/platform/platform.h"
#include "base/durable_file.h"
#include "tests/sim/fleet/world.h"

enum { DISK_FILES_MAX = 3 };

struct disk {
    struct machine *machine;
    struct hf_buf files[DISK_FILES_MAX]; /* empty: it does not exist */
    int64_t write_time;
    int fillings; /* it is full while this is above 0 */
    struct hf_sim_random random;
};

/* File number `index`, for the current task. If that task is killed, a write
 * that has not finished is lost. */
struct hf_durable_file *disk_open(struct disk *disk, size_t index);
void disk_wipe(struct disk *disk);
/* A worker of the current task, which is slow if the disk is. */
struct arbiter_worker *disk_start_worker(struct disk *disk,
                                         arbiter_worker_function *function,
                                         void *argument);

#endif
