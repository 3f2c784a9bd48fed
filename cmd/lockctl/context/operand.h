/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the operands of lockctl's commands into keys and key prefixes. A KEY
 * without a slash is a key in local/default/. An absolute path, as in a
 * crontab, means the key that `lockrun` without --key gives to the command at
 * that path.
 *
 * If the store is an arbiter, a command's key depends on the user and the host.
 * So the functions below query the arbiter to compute such a key, and may
 * return the errors of lockctl_call. Call these functions while the store is
 * closed, because they may open and close the store themselves.
 */
#ifndef LOCKCTL_CONTEXT_OPERAND_H
#define LOCKCTL_CONTEXT_OPERAND_H

#include <stdbool.h>

#include "cmd/lockctl/context/lockctl.h"

/* Converts an operand of the form KEY to a full key. Errors: USAGE. */
enum hf_err operand_key(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], struct hf_error *error);
/*
 * Converts an operand of the form PREFIX to a key prefix. If no valid key can
 * start with the operand, this function fails. Otherwise the user would get an
 * empty list, and conclude that nothing is held. Errors: USAGE.
 */
enum hf_err operand_prefix(struct lockctl *ctl, const char *operand,
                           char prefix[HF_KEY_SIZE], struct hf_error *error);
/*
 * Converts an operand of the form KEY|PREFIX. It is a prefix if it is empty or
 * ends with a slash; otherwise it is a key, and *is_exact_key is set. Errors:
 * USAGE.
 */
enum hf_err operand_keys(struct lockctl *ctl, const char *operand,
                         char key[HF_KEY_SIZE], bool *is_exact_key,
                         struct hf_error *error);

#endif
