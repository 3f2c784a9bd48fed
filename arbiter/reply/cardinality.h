/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the different keys that each namespace locks in an
 * hour, in fixed memory, to find those that take one lock per record. Pure.
 *
 * A namespace keeps the smallest hashes of its keys. The count is exact until
 * that list is full. Then its largest hash gives an estimate with a standard
 * error of 9 % ("k minimum values": Bar-Yossef and others, 2002).
 */
#ifndef ARBITER_REPLY_CARDINALITY_H
#define ARBITER_REPLY_CARDINALITY_H

#include "api/key.h"
#include "base/time.h"

/* A further namespace takes the place of the one with the fewest keys. */
enum { CARDINALITY_ROWS = 128, CARDINALITY_HASHES = 128 };

struct cardinality_row {
    int64_t hour;    /* of the steady clock, in which `hashes` were seen */
    uint64_t before; /* keys in the hour before that */
    size_t count;
    uint32_t hashes[CARDINALITY_HASHES]; /* rising */
    char name[HF_KEY_SIZE];
};

/* All zero at first. */
struct cardinality {
    uint32_t names[CARDINALITY_ROWS]; /* hashed, for a quick search */
    struct cardinality_row rows[CARDINALITY_ROWS];
};

/* `name` is the namespace, shorter than HF_KEY_SIZE. */
void cardinality_add(struct cardinality *cardinality, const char *name,
                     const char *key, struct hf_time now);
/* The keys of this hour or of the last one, whichever had more. */
uint64_t cardinality_keys(const struct cardinality_row *row,
                          struct hf_time now);

#endif
