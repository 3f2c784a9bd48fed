/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The two workers of a trail, which block on its file. Each shares one struct
 * with the event loop, under the rule of struct arbiter_worker. Only for
 * arbiter/trail.
 */
#ifndef ARBITER_TRAIL_DISK_H
#define ARBITER_TRAIL_DISK_H

#include <limits.h>
#include <stdatomic.h>

#include "arbiter/trail/trail.h"
#include "audit/follow.h"
#include "audit/history.h"

/* What both workers and the loop may use at any time. */
struct trail_file {
    char path[PATH_MAX + 64];
    atomic_bool is_closing;
};

/* How far the writer has come. */
struct trail_progress {
    struct trail_health health;
    uint32_t epoch;
    uint64_t revision;
    int64_t whole_ms;
};

struct trail_writer {
    struct hf_follow follow;       /* first */
    struct arbiter_worker *worker; /* set by trail_write */
    struct trail_file *file;
    struct hf_history *history;    /* follow.sink, while that is open */
    struct hf_history_clock clock; /* as the file has it */
    int64_t keep_ms;
    int64_t offset_ms; /* of the wall clock from the steady one, at the start */
    uint64_t bytes_max;
    /* What the parked writer wants the service to answer. NULL: it only wants a
     * pause. */
    struct hf_request *wanted;
    struct trail_progress made;
};

struct trail_reader {
    struct trail_file *file;
    /* A copy of the question, because the loop may give the question up. */
    struct hf_request page;
};

/* Copy the changes of the store into the file, until the worker is stopped. The
 * argument is a struct trail_writer. */
arbiter_worker_function trail_write;
/* Answer `page` each time that the worker is resumed. The argument is a struct
 * trail_reader. */
arbiter_worker_function trail_read;

#endif
