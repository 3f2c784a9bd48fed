/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up user names; see user.h. */
#include "cli/user.h"

#include <inttypes.h>
#include <pwd.h>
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

struct hf_user_name hf_user_name_on(uint32_t uid, const char *host)
{
    struct hf_user_name number;

    if (!uid || !*host || hf_host_name_is_ours(host))
        return hf_user_name(uid);
    snprintf(number.text, sizeof(number.text), "%" PRIu32, uid);
    return number;
}
