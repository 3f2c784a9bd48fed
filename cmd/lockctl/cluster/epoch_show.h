/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes the epoch of a store.
 */
#ifndef LOCKCTL_CLUSTER_EPOCH_SHOW_H
#define LOCKCTL_CLUSTER_EPOCH_SHOW_H

#include "api/request.h"

/* Appends a description of the epoch as lines of text. */
void epoch_text(struct hf_buf *to, const char *store_name,
                const struct hf_epoch_info *info);

#endif
