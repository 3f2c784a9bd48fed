/* SPDX-License-Identifier: Apache-2.0 */
/* arbiter enroll HOST: one file with all that a host needs. */
#ifndef ARBITER_ENROLL_H
#define ARBITER_ENROLL_H

#include "arbiter/config.h"

/* Write HOST.yaml into the current directory. Errors: USAGE, CONFIG (also if
 * the file exists), and those of hf_tls_ca_prepare. */
enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error);

#endif
