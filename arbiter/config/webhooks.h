/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the setting "notify". */
#ifndef ARBITER_CONFIG_WEBHOOKS_H
#define ARBITER_CONFIG_WEBHOOKS_H

#include "api/request.h"
#include "base/yaml.h"

/* Fill the empty `to` from the value of the setting. The caller frees
 * to->channels, also after an error. No error quotes an address. Errors: CONFIG
 * (with file, line and column), NOMEM. */
enum hf_err arbiter_webhooks_read(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *notify,
                                  struct hf_webhooks *to,
                                  struct hf_error *error);

#endif
