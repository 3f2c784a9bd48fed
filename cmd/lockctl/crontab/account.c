/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the users of crontab lines; see account.h. */
#include "cmd/lockctl/crontab/account.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/words.h"
#include "subprocess/child.h"

/* Searches a file in the format of passwd(5), which may be NULL, and closes it.
 */
static bool search(FILE *users, const char *name, struct account *account)
{
    const struct passwd *user;

    if (!users)
        return false;
    while ((user = fgetpwent(users)) && strcmp(user->pw_name, name) != 0)
        continue;
    if (user) {
        *account = (struct account){.uid = user->pw_uid, .gid = user->pw_gid};
        snprintf(account->name, sizeof(account->name), "%s", name);
        snprintf(account->home, sizeof(account->home), "%s", user->pw_dir);
        if (!realpath(account->home, account->real_home))
            account->real_home[0] = '\0';
    }
    (void)fclose(users);
    return user != NULL;
}

/* Parses only the lines that begin with the name, because a host with many
 * users looks each of them up. */
static bool search_passwd(const char *name, struct account *account)
{
    FILE *users = fopen("/etc/passwd", "re");
    bool is_found = false;
    char *line = NULL;
    size_t room = 0;

    if (!users)
        return false;
    while (!is_found && getline(&line, &room, users) > 0)
        is_found = hf_begins_with(line, name) &&
                   search(fmemopen(line, strlen(line), "r"), name, account);
    free(line);
    (void)fclose(users);
    return is_found;
}

bool account_find(const char *name, struct account *account)
{
    struct child child = {.out = 0};
    struct hf_error ignored;

    if (!*name || *name == '-' || strlen(name) >= sizeof(account->name))
        return false;
    if (search_passwd(name, account))
        return true;
    return !child_run(&child, CHILD_ARGV("getent", "passwd", name), &ignored) &&
           search(fmemopen(child.text, strlen(child.text), "r"), name, account);
}

enum hf_err account_become(const struct account *account,
                           struct hf_error *error)
{
    struct child child = {.out = 0};
    gid_t groups[sizeof(child.text)];
    size_t count = 0;
    char *end;

    if (child_run(&child, CHILD_ARGV("id", "-G", account->name), error))
        return error->code;
    /* The last number of a full buffer may be cut, and would be another group.
     */
    for (const char *at = child.text;; at = end) {
        groups[count] = (gid_t)strtoul(at, &end, 10);
        if (end == at || end == child.text + sizeof(child.text) - 1)
            break;
        count++;
    }
    /* Our memory has the crontabs of other users, so this one must not trace
     * us. */
    if (setgroups(count, groups) ||
        setresgid(account->gid, account->gid, account->gid) ||
        setresuid(account->uid, account->uid, account->uid) ||
        prctl(PR_SET_DUMPABLE, 0))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot become the user %s", account->name);
    return HF_ERR_OK;
}
