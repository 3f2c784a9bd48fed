/* SPDX-License-Identifier: Apache-2.0 */
/* arbiter enroll HOST: the settings and the credentials of a host. */
#ifndef ARBITER_ENROLL_H
#define ARBITER_ENROLL_H

#include "arbiter/config.h"

/* Write HOST.yaml and HOST.pem into the current directory. Errors: USAGE,
 * CONFIG (also if a file exists), and those of hf_tls_ca_prepare. */
enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error);

#endif
