/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the settings for the shard map. The setting "clusters" lists the
 * clusters, and "tiers" divides them into groups that serve different keys.
 * Only config.c uses this module.
 */
#ifndef ARBITER_CONFIG_CONFIG_MAP_H
#define ARBITER_CONFIG_CONFIG_MAP_H

#include "arbiter/config/config.h"

/* If the file has the settings "clusters" and "tiers", check them, and fill in
 * `shards`, `stores` and `store` in `options`. The strings point into `yaml`.
 * Error: CONFIG (with file, line and column). */
enum hf_err arbiter_config_map(const struct hf_yaml *yaml,
                               struct arbiter_options *options,
                               struct hf_error *error);

#endif
