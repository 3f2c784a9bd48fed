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
 * Returns the user's name, such as "alice", or the uid as text if the user is
 * unknown. It asks NSS, and so blocks for as long as a directory service takes:
 * do not call it while a job's lease must be renewed. The portable build cannot
 * use NSS, and reads only /etc/passwd.
 */
struct hf_user_name hf_user_name(uint32_t uid);

#endif
