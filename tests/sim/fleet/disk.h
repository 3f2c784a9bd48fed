/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The disk of a simulated server: its state files, and the worker threads that
 * block while they write to the disk.
 *
 * A "task" is a coroutine that simulates a process or a thread (task.h).
 */
#ifndef TESTS_SIM_FLEET_DISK_H
#define TESTS_SIM_FLEET_DISK_H

#include "arbiter/platform/platform.h"
#include "base/durable_file.h"
#include "tests/sim/fleet/world.h"

enum { DISK_FILES_MAX = 4 };

struct disk {
    struct machine *machine;
    /*
     * The contents of the files. An empty buffer means that the file is absent.
     */
    struct hf_buf files[DISK_FILES_MAX];
    int64_t write_time;
    int full_count; /* The number of faults that currently make the disk full.
                     */
    struct hf_sim_random random;
};

/*
 * Open file number `index` (below DISK_FILES_MAX) for the current task. If that
 * task is killed, a write that has not finished is lost.
 */
struct hf_durable_file *disk_open(struct disk *disk, size_t index);
/* Delete all files of the disk. */
void disk_wipe(struct disk *disk);
/*
 * Start a worker thread for the current task. The worker runs `function`. When
 * the worker is resumed, it sometimes sleeps for the duration of a write, so a
 * slow disk slows the worker down.
 */
struct arbiter_worker *disk_start_worker(struct disk *disk,
                                         arbiter_worker_function *function,
                                         void *argument);

#endif
