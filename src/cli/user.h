/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Looks up user names for output to people. Output for programs has the uid
 * instead.
 */
#ifndef HF_CLI_USER_H
#define HF_CLI_USER_H

#include <stdint.h>

struct hf_user_name {
    char text[33];
};

/*
 * Returns the user's name, such as "alice", or the uid as text if /etc/passwd
 * does not list the user. Other sources (NSS) are not consulted: a static
 * program cannot use them, and a directory service could hang.
 */
struct hf_user_name hf_user_name(uint32_t uid);

#endif
