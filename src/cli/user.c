/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up user names in /etc/passwd; see user.h. */
#include "cli/user.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>

struct hf_user_name hf_user_name(uint32_t uid)
{
    FILE *users = fopen("/etc/passwd", "re");
    const struct passwd *user = NULL;
    struct hf_user_name name;

    snprintf(name.text, sizeof(name.text), "%" PRIu32, uid);
    if (!users)
        return name;
    do
        user = fgetpwent(users);
    while (user && user->pw_uid != uid);
    if (user && user->pw_name[0])
        snprintf(name.text, sizeof(name.text), "%s", user->pw_name);
    (void)fclose(users);
    return name;
}
