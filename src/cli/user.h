/* SPDX-License-Identifier: Apache-2.0 */
/* Names of users, for people; programs get the number. */
#ifndef HF_CLI_USER_H
#define HF_CLI_USER_H

#include <stdint.h>

struct hf_user_name {
    char text[33];
};

/*
 * "alice", or "1000" if /etc/passwd does not list the user. Does not ask other
 * sources: a static program cannot, and a lookup in a directory service could
 * hang.
 */
struct hf_user_name hf_user_name(uint32_t uid);

#endif
