/* SPDX-License-Identifier: Apache-2.0 */
/* For tools that take the path of a command in place of a key. */
#ifndef HF_CLIENT_COMMAND_KEY_H
#define HF_CLIENT_COMMAND_KEY_H

#include "base/sys.h"
#include "client/transport.h"

/*
 * The key that lockrun gives to the command at `path`. An arbiter is asked for
 * its template; `transport` may be NULL if there is none. Errors: USAGE, and
 * those of hf_call.
 */
enum hf_err hf_command_key(struct hf_sys *sys, struct hf_transport *transport,
                           const char *path, char key[HF_KEY_SIZE],
                           struct hf_error *error);

#endif
