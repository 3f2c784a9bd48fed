/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a new server takes over from the server that makes its join file: the
 * policy's files, the shard map, the fixed addresses of the arbiters, the
 * status page, and the credentials for the copies of the trail.
 */
#ifndef ARBITER_SETUP_INHERIT_H
#define ARBITER_SETUP_INHERIT_H

#include "arbiter/setup/join_file.h"

/* Append the join file for `plan`, with all of that added. Errors: CONFIG (also
 * if the shard map lacks the plan's cluster), DAMAGED, NOMEM. */
enum hf_err inherit_print_join_file(const struct arbiter_options *options,
                                    const struct arbiter_join_file *plan,
                                    struct hf_buf *to, struct hf_error *error);

#endif
