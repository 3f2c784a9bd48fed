/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the lock key of a command, for tools that accept the path of a command
 * instead of a key.
 */
#ifndef HF_CLIENT_COMMAND_KEY_H
#define HF_CLIENT_COMMAND_KEY_H

#include "base/sys.h"
#include "client/transport.h"

/* Compute the key that lockrun uses for the command at `path`. If `transport`
 * leads to an arbiter, the key template of the class "default" is fetched from
 * there. `transport` may be NULL. Errors: USAGE, and those of hf_call and
 * hf_machine_read. */
enum hf_err hf_command_key(struct hf_sys *sys, struct hf_transport *transport,
                           const char *path, char key[HF_KEY_SIZE],
                           struct hf_error *error);

#endif
