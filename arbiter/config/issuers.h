/* SPDX-License-Identifier: Apache-2.0 */
/* The settings "oidc" and "kubernetes". Only for config.c. */
#ifndef ARBITER_CONFIG_ISSUERS_H
#define ARBITER_CONFIG_ISSUERS_H

#include "arbiter/config/config.h"

/* Check options->oidc, and fill in options->kubernetes, whose texts belong to
 * `yaml`. Error: CONFIG with file, line and column. */
enum hf_err arbiter_config_issuers(const struct hf_yaml *yaml,
                                   struct arbiter_options *options,
                                   struct hf_error *error);

#endif
