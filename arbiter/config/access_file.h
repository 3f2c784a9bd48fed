/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the settings of access.h from the configuration file. */
#ifndef ARBITER_CONFIG_ACCESS_FILE_H
#define ARBITER_CONFIG_ACCESS_FILE_H

#include "arbiter/config/access.h"
#include "base/yaml.h"

/* Fill the empty `to` from `yaml`, whose root is NULL if there is no file.
 * `proxies` is the value of --proxies, or NULL. The caller frees to->issuers,
 * also after an error. Errors: CONFIG (with file, line and column), NOMEM. */
enum hf_err arbiter_access_read(const struct hf_yaml *yaml, const char *proxies,
                                struct arbiter_access *to,
                                struct hf_error *error);
/* Replace each `ca` that is a path with the certificates in that file, so that
 * other servers need no copy of it. Error: CONFIG. */
enum hf_err arbiter_access_load_cas(struct arbiter_access *access,
                                    struct hf_error *error);
/* Check that no `ca` is a path, as it must be in settings that a client has
 * sent. Error: CONFIG. */
enum hf_err arbiter_access_check_no_paths(const struct arbiter_access *access,
                                          struct hf_error *error);

#endif
