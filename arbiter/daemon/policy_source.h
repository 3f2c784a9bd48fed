/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a policy document from files. Both functions fill the empty document
 * `to`, which the caller clears even after an error. Errors: CONFIG (with file,
 * line and column), DENIED, NOMEM.
 */
#ifndef ARBITER_DAEMON_POLICY_SOURCE_H
#define ARBITER_DAEMON_POLICY_SOURCE_H

#include "arbiter/config/config.h"
#include "arbiter/policy/document.h"
#include "base/sys.h"

/* Read this server's class files and configuration file. This blocks. */
enum hf_err policy_source_read_own(struct hf_sys *sys,
                                   const struct arbiter_options *options,
                                   struct policy_document *to,
                                   struct hf_error *error);
/* Parse the files that a client has sent. This opens no file. */
enum hf_err policy_source_parse(const struct hf_policy_in *sent,
                                struct policy_document *to,
                                struct hf_error *error);

#endif
