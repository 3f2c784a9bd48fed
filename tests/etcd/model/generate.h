/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Random requests for etcd, with the fields that src/store/etcd sets. They use
 * few keys and leases, so that they often meet, and some are invalid.
 */
#ifndef TESTS_ETCD_MODEL_GENERATE_H
#define TESTS_ETCD_MODEL_GENERATE_H

#include "tests/sim/etcd/data.h"
#include "tests/sim/store/random.h"

struct generator {
    struct hf_sim_random random; /* the caller sets the seed */
    int64_t revision;            /* of the store; the caller keeps it current */
    /* In one request either reads or puts may fail. If both did, etcd 3.5 would
     * report another of the errors than later versions. */
    bool may_reads_fail;
    int64_t watch_id; /* the last that was used */
    void **blocks;    /* the memory of the last request */
    size_t block_count;
    size_t block_room;
};

/* A request of a method from ETCD_RANGE to ETCD_WATCH. The generator owns its
 * message, until the next call or generator_clear. */
struct etcd_request generate(struct generator *generator);
void generator_clear(struct generator *generator);

#endif
