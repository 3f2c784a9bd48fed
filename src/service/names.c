/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the names of a user and its groups from /etc; see service/names.h. */
#include "service/names.h"

#include <grp.h>
#include <pwd.h>
#include <stdio.h>

#include "base/buf.h"

/* Enough for the 65,536 groups that Linux allows a process to have. */
enum { NAMES_BYTES_MAX = 8 * 1024 * 1024 };

static void add(struct hf_buf *to, const char *kind, const char *name)
{
    (void)hf_buf_printf(to, "%s%s%s", to->size ? " " : "", kind, name);
}

static void add_number(struct hf_buf *to, const char *kind, unsigned int number)
{
    char text[16];

    snprintf(text, sizeof(text), "%u", number);
    add(to, kind, text);
}

static void add_user(uid_t uid, struct hf_buf *to)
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

char *hf_names_of(uid_t uid, const gid_t *gids, size_t count)
{
    FILE *groups = count ? fopen("/etc/group", "re") : NULL;
    const struct group *group;
    struct hf_buf names = HF_BUF_INIT(NAMES_BYTES_MAX);

    add_number(&names, "unix:", uid);
    add_user(uid, &names);
    for (size_t i = 0; i < count; i++)
        add_number(&names, "group:", gids[i]);
    while (groups && (group = fgetgrent(groups))) {
        for (size_t i = 0; i < count; i++) {
            if (group->gr_gid == gids[i])
                add(&names, "group:", group->gr_name);
        }
    }
    if (groups)
        (void)fclose(groups);
    return hf_buf_take(&names);
}
