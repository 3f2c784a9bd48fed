/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the settings "oidc" and "kubernetes", which name the issuers whose
 * tokens the arbiter accepts. Only config.c uses this module.
 */
#ifndef ARBITER_CONFIG_ISSUERS_H
#define ARBITER_CONFIG_ISSUERS_H

#include "arbiter/config/config.h"

/* Check options->oidc, and fill in options->kubernetes. The strings in
 * options->kubernetes point into `yaml`. Error: CONFIG (with file, line and
 * column). */
enum hf_err arbiter_config_issuers(const struct hf_yaml *yaml,
                                   struct arbiter_options *options,
                                   struct hf_error *error);

#endif
