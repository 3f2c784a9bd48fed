/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives lock keys from commands, for lockrun and for the tools that must find
 * the same keys. A `command` is a list of words that ends with NULL.
 */
#ifndef HF_CLIENT_COMMAND_KEY_H
#define HF_CLIENT_COMMAND_KEY_H

#include "base/siphash.h"
#include "base/sys.h"
#include "client/transport.h"

enum { HF_COMMAND_HASH_SIZE = 17 }; /* 16 hexadecimal digits and a NUL */

/* For -c, derive the key as if the shell were /bin/sh. SHELL differs between a
 * login and cron, and the same line must get the same key in both. */
#define HF_COMMAND_OF_LINE(line)                                               \
    {                                                                          \
        (char *)(uintptr_t) "/bin/sh", (char *)(uintptr_t) "-c",               \
            (char *)(uintptr_t)(line), NULL                                    \
    }

/* Whether the command line could mean something else in another working
 * directory. */
bool hf_command_depends_on_folder(char *const *command);

/*
 * Hashes the parts of the command line that the program's path does not cover:
 * the arguments, and the working directory `folder` if the line depends on it.
 * Each part is hashed with its terminating NUL, so that the two arguments "a"
 * and "b" differ from the one argument "ab". Errors: those of hf_buf_add.
 */
enum hf_err hf_command_hash(char *const *command, const char *folder,
                            const uint8_t key[HF_SIPHASH_KEY_SIZE],
                            char to[HF_COMMAND_HASH_SIZE],
                            struct hf_error *error);

/* Compute the key that lockrun uses for the command at `path`. If `transport`
 * leads to an arbiter, the key template of the class "default" is fetched from
 * there. `transport` may be NULL. Errors: USAGE, and those of hf_call and
 * hf_machine_read. */
enum hf_err hf_command_key(struct hf_sys *sys, struct hf_transport *transport,
                           const char *path, char key[HF_KEY_SIZE],
                           struct hf_error *error);

#endif
