/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generates random requests for etcd, with the fields that src/store/etcd uses.
 * The requests share a few keys and leases, so that they often interact, and
 * some of them are invalid.
 */
#ifndef TESTS_ETCD_MODEL_GENERATE_H
#define TESTS_ETCD_MODEL_GENERATE_H

#include "tests/sim/etcd/data.h"
#include "tests/sim/store/random.h"

struct generator {
    struct hf_sim_random random; /* The caller sets the seed. */
    /* The store's current revision, which the caller keeps up to date. */
    int64_t revision;
    /*
     * If true, the reads of the current request may fail. If false, its puts
     * may fail. A read and a put must not both fail in one request, because
     * etcd 3.5 and later versions disagree on which of the two errors to
     * report.
     */
    bool may_reads_fail;
    int64_t watch_id; /* The id of the watch that was created last. */
    void **blocks;    /* The allocations of the last request. */
    size_t block_count;
    size_t block_room;
};

/*
 * Return a random request with a method from ETCD_RANGE to ETCD_WATCH. Its
 * message belongs to the generator, and is valid until the next call of
 * generate or generator_clear.
 */
struct etcd_request generate(struct generator *generator);
/* Free the message of the last generated request. */
void generator_clear(struct generator *generator);

#endif
