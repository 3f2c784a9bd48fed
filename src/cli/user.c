/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up user names; see user.h. */
#include "cli/user.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>

/* Room for the strings of one user. A larger entry counts as missing. */
enum { ENTRY_SIZE = 16384 };

/* Returns `entry`, whose strings are then in `strings`, or NULL if the user is
 * not found. */
static struct passwd *find_user(uid_t uid, struct passwd *entry,
                                char strings[ENTRY_SIZE])
{
    struct passwd *found = NULL;

#ifdef HF_PORTABLE
    FILE *users = fopen("/etc/passwd", "re");

    if (!users)
        return NULL;
    while (fgetpwent_r(users, entry, strings, ENTRY_SIZE, &found) == 0) {
        if (found->pw_uid == uid)
            break;
    }
    (void)fclose(users);
#else
    (void)getpwuid_r(uid, entry, strings, ENTRY_SIZE, &found);
#endif
    return found;
}

struct hf_user_name hf_user_name(uint32_t uid)
{
    char strings[ENTRY_SIZE];
    struct passwd entry;
    const struct passwd *user = find_user(uid, &entry, strings);
    struct hf_user_name name;

    if (user && user->pw_name[0])
        snprintf(name.text, sizeof(name.text), "%s", user->pw_name);
    else
        snprintf(name.text, sizeof(name.text), "%" PRIu32, uid);
    return name;
}
