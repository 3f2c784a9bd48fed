/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Witnesses remember the epochs of a cluster in blob stores outside etcd and
 * the arbiters. Each has the files NAME/epochs/1, 2, 3 ..., with rising epochs.
 * To claim an epoch is to create the next file, which only one writer can do.
 * More than half of the witnesses must answer, so every reader sees every
 * claim.
 */
#ifndef LOCKCTL_CLUSTER_WITNESS_H
#define LOCKCTL_CLUSTER_WITNESS_H

#include "base/json.h"
#include "cmd/lockctl/cluster/config.h"

struct witness {
    const char *url;
    uint32_t files;
    uint32_t epoch;        /* in the last file; 0: there is none */
    struct hf_error error; /* OK: it has answered */
};

/* With all zeros there are none, and each call succeeds. */
struct witnesses {
    const char *cluster;
    struct witness all[CLUSTER_WITNESSES_MAX];
    size_t count;
    uint32_t highest;
    bool takes_minority; /* --unwitnessed */
    /* Set it if etcd has lost data. Then an empty witness does not count. */
    bool must_remember;
};

/* Ask them all. The cluster configuration must outlive the result. */
void witnesses_read(struct witnesses *witnesses,
                    const struct cluster_config *config, bool takes_minority);
/* Read the configuration of a cluster, which the caller clears. If this
 * machine has none, it stays without witnesses. Errors: CONFIG, NOMEM. */
enum hf_err witnesses_site(struct cluster_config *config, const char *cluster,
                           struct hf_error *error);
/* UNAVAILABLE: too few have answered. */
enum hf_err witnesses_check(const struct witnesses *witnesses,
                            struct hf_error *error);
/* Claim an epoch above `highest`, before it is used. Errors: UNAVAILABLE;
 * NOT_HELD: somebody else has written since they were read. */
enum hf_err witnesses_claim(struct witnesses *witnesses, uint32_t epoch,
                            struct hf_error *error);
/* Tell an epoch that is in use to those that lack it. The same errors. */
enum hf_err witnesses_tell(struct witnesses *witnesses, uint32_t epoch,
                           struct hf_error *error);

void witnesses_text(const struct witnesses *witnesses, struct hf_buf *to);
/* Add the member "witnesses" to the open object, if there are any. */
void witnesses_json(const struct witnesses *witnesses, struct hf_json *json);

#endif
