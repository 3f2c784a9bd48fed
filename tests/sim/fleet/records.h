/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys in etcd that the simulator has to recognize. They are described in
 * src/core/record.h and docs/internals/etcd-store.md.
 */
#ifndef TESTS_SIM_FLEET_RECORDS_H
#define TESTS_SIM_FLEET_RECORDS_H

#include <string.h>

#include "api/key.h"
#include "tests/sim/etcd/data.h"

#define RECORD_STORE "/holdfast/store"
#define RECORD_EPOCH "/holdfast/kv/holdfast/epoch"
#define RECORD_MAP "/holdfast/kv/holdfast/map"
/* These are prefixes. */
#define RECORD_ROOT "/holdfast/kv/"
#define RECORD_ENDED "/holdfast/ended/"
#define RECORD_JOB "/holdfast/kv/holdfast/job/"
#define RECORD_LEASE "/holdfast/lease/"
#define RECORD_SESSION "/holdfast/kv/holdfast/session/"
#define RECORD_HOLD "/holdfast/kv/holdfast/hold/"
#define RECORD_SHARE "/holdfast/kv/holdfast/share/"
#define RECORD_WAIT "/holdfast/kv/holdfast/wait/"
#define RECORD_WITHDRAWN "/holdfast/kv/holdfast/withdrawn/"
#define RECORD_ADOPTED "/holdfast/kv/holdfast/adopted/"
#define RECORD_ABANDONED "/holdfast/kv/holdfast/abandoned/"

static inline bool has_prefix(ProtobufCBinaryData key, const char *prefix)
{
    return key.len >= strlen(prefix) &&
           memcmp(key.data, prefix, strlen(prefix)) == 0;
}

/*
 * Return where the value of a member begins in the JSON of `record`, or NULL.
 * A search is enough for the few members that are needed here, and is much
 * faster than parsing.
 */
const char *record_find(const Hf__KeyValue *record, const char *name);
/* These need a member that exists. A text ends with a quote, not with a NUL. */
long record_number(const Hf__KeyValue *record, const char *name);
const char *record_text(const Hf__KeyValue *record, const char *name);
bool record_has_text(const Hf__KeyValue *record, const char *name,
                     const char *text);
/* Copy the id of the session from the record of a hold or of a waiter. */
void record_session(const Hf__KeyValue *holder, char to[HF_KEY_SIZE]);
/* Return whether an epoch record has the seal of an unfinished advance. */
bool record_is_sealed(const Hf__KeyValue *epoch);

/* Return the epoch at `revision`, or 0 if the store was sealed in any way. */
long records_open_epoch(const struct etcd_data *data, int64_t revision);

#endif
