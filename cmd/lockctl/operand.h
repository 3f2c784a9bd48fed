/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Operands that name keys. A name without a slash is in local/default/. A path
 * that starts with a slash, as in a crontab, means the key that the command at
 * this path gets from `lockrun` without --key. With an arbiter that is the key
 * of this user on this host; it is asked, which may fail as lockctl_call does.
 */
#ifndef LOCKCTL_OPERAND_H
#define LOCKCTL_OPERAND_H

#include <stdbool.h>

#include "api/key.h"
#include "cmd/lockctl/lockctl.h"

/* KEY: one key. Errors: USAGE. */
enum hf_err operand_key(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], struct hf_error *error);
/* PREFIX: the start of keys. What no key can start with is an error, because an
 * empty list would look as if nothing were held. Errors: USAGE. */
enum hf_err operand_prefix(struct lockctl *ctl, const char *operand,
                           char prefix[HF_KEY_SIZE], struct hf_error *error);
/* KEY|PREFIX: a prefix if it is empty or ends with a slash, otherwise a key.
 * Errors: USAGE. */
enum hf_err operand_keys(struct lockctl *ctl, const char *operand,
                         char key[HF_KEY_SIZE], bool *is_whole,
                         struct hf_error *error);

#endif
