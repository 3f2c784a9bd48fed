/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the names of a user and its groups from /etc; see service/names.h. */
#include "service/names.h"

#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

static void add(char to[HF_NAMES_SIZE], const char *kind, const char *name)
{
    size_t size = strlen(to);

    if (size + strlen(kind) + strlen(name) + 2 <= HF_NAMES_SIZE)
        snprintf(to + size, HF_NAMES_SIZE - size, "%s%s%s", size ? " " : "",
                 kind, name);
}

static void add_number(char to[HF_NAMES_SIZE], const char *kind,
                       unsigned int number)
{
    char text[16];

    snprintf(text, sizeof(text), "%u", number);
    add(to, kind, text);
}

static void add_user(uid_t uid, char to[HF_NAMES_SIZE])
{
    FILE *users = fopen("/etc/passwd", "re");
    const struct passwd *user;

    while (users && (user = fgetpwent(users))) {
        if (user->pw_uid == uid)
            add(to, "unix:", user->pw_name);
    }
    if (users)
        (void)fclose(users);
}

void hf_names_of(uid_t uid, const gid_t *gids, size_t count,
                 char to[HF_NAMES_SIZE])
{
    FILE *groups = count ? fopen("/etc/group", "re") : NULL;
    const struct group *group;

    to[0] = '\0';
    add_number(to, "unix:", uid);
    add_user(uid, to);
    for (size_t i = 0; i < count; i++)
        add_number(to, "group:", gids[i]);
    while (groups && (group = fgetgrent(groups))) {
        for (size_t i = 0; i < count; i++) {
            if (group->gr_gid == gids[i])
                add(to, "group:", group->gr_name);
        }
    }
    if (groups)
        (void)fclose(groups);
}
