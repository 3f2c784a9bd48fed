/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up user names; see user.h. */
#include "cli/user.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/host_name.h"

/* Room for the strings of one user. A larger entry counts as missing. */
enum { ENTRY_SIZE = 16384 };

struct hf_user_name hf_user_name(uint32_t uid)
{
    char strings[ENTRY_SIZE];
    struct passwd entry;
    struct passwd *user = NULL;
    struct hf_user_name name;

    (void)getpwuid_r(uid, &entry, strings, sizeof(strings), &user);
    if (user && user->pw_name[0])
        snprintf(name.text, sizeof(name.text), "%s", user->pw_name);
    else
        snprintf(name.text, sizeof(name.text), "%" PRIu32, uid);
    return name;
}

static bool is_our_user(uint32_t uid, const char *host)
{
    return !uid || !*host || hf_host_name_is_ours(host);
}

struct hf_user_name hf_user_name_on(uint32_t uid, const char *host)
{
    struct hf_user_name number;

    if (is_our_user(uid, host))
        return hf_user_name(uid);
    snprintf(number.text, sizeof(number.text), "%" PRIu32, uid);
    return number;
}

struct hf_user_name hf_user_name_cached(struct hf_user_cache *cache,
                                        uint32_t uid, const char *host)
{
    size_t count = sizeof(cache->users) / sizeof(*cache->users);
    struct hf_cached_user *user = &cache->users[uid % count];

    if (!is_our_user(uid, host))
        return hf_user_name_on(uid, host);
    if (!user->name.text[0] || user->uid != uid || user->at != time(NULL)) {
        user->name = hf_user_name(uid);
        user->uid = uid;
        user->at = time(NULL);
    }
    return user->name;
}
