/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Looks up user names for output to people. Output for programs has the uid
 * instead.
 */
#ifndef HF_CLI_USER_H
#define HF_CLI_USER_H

#include <stdint.h>
#include <time.h>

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
/*
 * The same for a user of the machine with the host name `host`. A uid of
 * another machine may be another user there, so it stays a number, unless it is
 * root's. The host "" means this machine.
 */
struct hf_user_name hf_user_name_on(uint32_t uid, const char *host);

/* Recent look-ups. It begins as all zeros, and owns no memory. */
struct hf_user_cache {
    struct hf_cached_user {
        uint32_t uid;
        time_t at;
        struct hf_user_name name;
    } users[256];
};

/* Like hf_user_name_on, but reuses a name for up to a second. */
struct hf_user_name hf_user_name_cached(struct hf_user_cache *cache,
                                        uint32_t uid, const char *host);

#endif
