/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The setting `persons`: which identities are the same human being. It takes
 * two different ones to force a lock.
 */
#ifndef ARBITER_PERSONS_H
#define ARBITER_PERSONS_H

#include "base/yaml.h"

/* Errors: CONFIG with file, line and column. */
enum hf_err arbiter_persons_check(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *persons,
                                  struct hf_error *error);
/*
 * The person that has this identity, or one of the `names` of a Unix user
 * (hf_names_of; may be NULL). The text belongs to `persons`, which was checked
 * or is NULL. Returns NULL if there is no such person, or more than one.
 */
const char *arbiter_person(const struct hf_yaml_node *persons,
                           const char *identity, const char *names);

#endif
