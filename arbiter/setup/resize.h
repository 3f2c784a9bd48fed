/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The commands "arbiter add" and "arbiter remove", which root runs on any
 * server of a running cluster. See docs/internals/servers.md.
 */
#ifndef ARBITER_SETUP_RESIZE_H
#define ARBITER_SETUP_RESIZE_H

#include "arbiter/config/config.h"

/* Print the join file with which "arbiter join" adds the server `name`. Nothing
 * is changed. Errors: USAGE, CONFIG, DENIED, UNAVAILABLE, DAMAGED, NOMEM. */
enum hf_err arbiter_add(const struct arbiter_options *options, const char *name,
                        struct hf_error *error);
/* Remove the server `name` from etcd, unless that would cost the majority. It
 * is no error if there is no such server. Errors: CONFIG, DENIED, UNAVAILABLE,
 * NOMEM. */
enum hf_err arbiter_remove(const struct arbiter_options *options,
                           const char *name, struct hf_error *error);

#endif
