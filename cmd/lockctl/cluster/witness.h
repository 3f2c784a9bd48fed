/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *witness* is a folder or S3 bucket, outside of etcd and the arbiters, that
 * remembers which epochs a cluster has used. Witnesses prevent a restored
 * cluster from reusing an epoch, which could repeat the fencing tokens of that
 * epoch.
 *
 * Each witness has the files CLUSTER/epochs/1, 2, 3 and so on, which contain
 * rising epochs. To *reserve* an epoch is to create the next file, which only
 * one writer can do. Readers and writers both need more than half of the
 * witnesses, so every reader sees every reservation.
 */
#ifndef LOCKCTL_CLUSTER_WITNESS_H
#define LOCKCTL_CLUSTER_WITNESS_H

#include "base/json.h"
#include "cmd/lockctl/cluster/config.h"

struct witness {
    const char *url;
    uint32_t files; /* the number of its files */
    uint32_t epoch; /* the epoch in the last file, or 0 if there is no file */
    /* The code is HF_ERR_OK if the witness has answered. */
    struct hf_error error;
};

/* The witnesses of one cluster. An all-zero struct has no witnesses, and all
 * functions succeed for it. */
struct witnesses {
    const char *cluster;
    struct witness all[CLUSTER_WITNESSES_MAX];
    size_t count;
    uint32_t highest; /* the highest epoch that any witness knows */
    /* Proceed even without a majority (--unwitnessed). */
    bool takes_minority;
    /*
     * The caller sets this if etcd has lost data. A witness without any file is
     * then treated as if it had not answered, because its folder may be on a
     * disk that is not mounted.
     */
    bool must_remember;
};

/* Reads the latest epoch from each witness of the cluster. Prints a note on
 * standard error for each witness that fails. `config` must outlive the
 * result. */
void witnesses_read(struct witnesses *witnesses,
                    const struct cluster_config *config, bool takes_minority);
/*
 * Reads the configuration of the cluster named `cluster`, in order to find its
 * witnesses. If this machine has no such configuration, *config stays without
 * witnesses, which is not an error. The caller clears *config. Errors: CONFIG,
 * NOMEM.
 */
enum hf_err witnesses_read_config(struct cluster_config *config,
                                  const char *cluster, struct hf_error *error);
/*
 * Checks that a majority of the witnesses has answered. If `takes_minority` is
 * set, the check always passes. Errors: UNAVAILABLE.
 */
enum hf_err witnesses_check(const struct witnesses *witnesses,
                            struct hf_error *error);
/*
 * Checks that no witness is implausibly far above `known`, the highest epoch
 * that the cluster or the operator has named. An epoch never falls, so one
 * forged file could otherwise use up all epochs. Errors: UNAVAILABLE.
 */
enum hf_err witnesses_check_lead(const struct witnesses *witnesses,
                                 uint32_t known, struct hf_error *error);
/*
 * Reserves `epoch`, which must be above `highest`. Call this before the epoch
 * is used. Errors: UNAVAILABLE; NOT_HELD if somebody else has written to a
 * witness since witnesses_read.
 */
enum hf_err witnesses_reserve(struct witnesses *witnesses, uint32_t epoch,
                              struct hf_error *error);
/* Writes `epoch`, which the cluster already uses, to each witness that does not
 * know it yet. Errors: as for witnesses_reserve. */
enum hf_err witnesses_record(struct witnesses *witnesses, uint32_t epoch,
                             struct hf_error *error);

/* Appends one line for each witness. */
void witnesses_text(const struct witnesses *witnesses, struct hf_buf *to);
/* Adds the member "witnesses" to the open JSON object, if there are any. */
void witnesses_json(const struct witnesses *witnesses, struct hf_json *json);

/* Describes the person who runs lockctl, as "UID (NAME) on HOST", for the
 * record of who advanced an epoch. */
void epoch_describe_operator(char to[HF_HOST_SIZE]);

#endif
