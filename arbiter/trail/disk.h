/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two worker threads that do the blocking I/O on a trail. One writes and
 * the other reads. Each worker shares one struct with the event loop, which may
 * use that struct only while the worker is parked, that is, waiting for the
 * loop to resume it (see struct arbiter_worker). This module is private to
 * arbiter/trail.
 */
#ifndef ARBITER_TRAIL_DISK_H
#define ARBITER_TRAIL_DISK_H

#include <limits.h>
#include <stdatomic.h>

#include "arbiter/trail/trail.h"
#include "audit/follow.h"
#include "audit/history.h"

/* State that both workers and the event loop may read at any time. */
struct trail_file {
    char path[PATH_MAX + 64];
    atomic_bool is_closing;
};

/* The point up to which the writer has copied the store's changes to the
 * file. */
struct trail_progress {
    struct trail_health health;
    uint32_t epoch;
    uint64_t revision;
    int64_t watermark_ms;
    /*
     * The offset between the wall clock and the steady (monotonic) clock at the
     * time when the file's newest rows were written. After a step of the wall
     * clock, this value changes only when the step has been recorded in the
     * file. It is 0 if the offset is not known yet.
     */
    int64_t offset_ms;
};

struct trail_writer {
    struct hf_follow follow; /* must be first; disk.c casts it to the writer */
    struct arbiter_worker *worker; /* set by trail_write */
    struct trail_file *file;
    struct hf_history *history; /* the open file, which is also follow.sink */
    /* The offset between the wall clock and the steady clock that was last
     * saved in the file. */
    struct hf_history_clock clock;
    int64_t keep_ms;
    /* The wall clock minus the steady clock, at the time when the arbiter
     * started. */
    int64_t offset_ms;
    uint64_t bytes_max;
    /* The writer sets this before it parks. It is the request that the event
     * loop should submit to the lock service on the writer's behalf. NULL means
     * that the writer only wants to pause after an error. */
    struct hf_request *wanted;
    struct trail_progress made;
};

struct trail_reader {
    struct trail_file *file;
    /* A copy of the client's request. The reader cannot use the original, which
     * the event loop may time out and free meanwhile. */
    struct hf_request page;
};

/* The writer thread: copies the changes of the store to the file until it is
 * stopped. The argument is a struct trail_writer. */
arbiter_worker_function trail_write;
/* The reader thread: each time it is resumed, it answers `page` from the file.
 * The argument is a struct trail_reader. */
arbiter_worker_function trail_read;

#endif
