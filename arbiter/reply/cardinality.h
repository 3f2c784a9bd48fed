/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts the distinct keys that are locked in each namespace in an hour, using
 * a fixed amount of memory. This finds applications that take one lock for each
 * database record. The module does no I/O.
 *
 * For each namespace we keep the smallest hashes of its keys. The count is
 * exact until the list of hashes is full. After that, the largest hash in the
 * list gives an estimate with a standard error of 9 % ("k minimum values":
 * Bar-Yossef and others, 2002).
 */
#ifndef ARBITER_REPLY_CARDINALITY_H
#define ARBITER_REPLY_CARDINALITY_H

#include "api/key.h"
#include "base/time.h"

/* Each namespace uses one row. When all rows are in use, a new namespace
 * replaces the namespace that has the fewest keys. */
enum { CARDINALITY_ROWS = 128, CARDINALITY_HASHES = 128 };

struct cardinality_row {
    /* The hour of the steady clock during which `hashes` were collected. */
    int64_t hour;
    uint64_t before; /* the number of keys in the previous hour */
    size_t count;
    uint32_t hashes[CARDINALITY_HASHES]; /* in ascending order */
    char name[HF_KEY_SIZE];
};

/* Initialize this struct with zeros. */
struct cardinality {
    /* A hash of each row's name, which speeds up the search for a row. */
    uint32_t names[CARDINALITY_ROWS];
    struct cardinality_row rows[CARDINALITY_ROWS];
};

/* Count `key` in the namespace `name`, which must be shorter than
 * HF_KEY_SIZE. */
void cardinality_add(struct cardinality *cardinality, const char *name,
                     const char *key, struct hf_time now);
/* Return the number of distinct keys in the current hour or in the previous
 * hour, whichever is larger. */
uint64_t cardinality_keys(const struct cardinality_row *row,
                          struct hf_time now);

#endif
