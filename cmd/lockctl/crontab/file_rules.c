/* SPDX-License-Identifier: Apache-2.0 */
/* Says which files a cron ignores; see file_rules.h. */
#include "cmd/lockctl/crontab/file_rules.h"

#include <fnmatch.h>
#include <string.h>

#include "cli/phrase.h"
#include "cmd/lockctl/crontab/account.h"

static bool matches_any(const char *patterns, const char *name)
{
    while (patterns && *patterns) {
        size_t size = strcspn(patterns, " ");

        if (!fnmatch(phrase_of("%.*s", (int)size, patterns).text, name, 0))
            return true;
        patterns += size + strspn(patterns + size, " ");
    }
    return false;
}

bool file_is_leftover(const struct hf_cron_kind *kind, const char *name)
{
    return matches_any(kind->leftovers, name);
}

static const char *judge_mode(struct hf_cron_mode rule, mode_t mode,
                              const char *otherwise)
{
    if ((mode & rule.mask) == rule.bits)
        return NULL;
    return mode & 022 ? "its group or others may write it" : otherwise;
}

static const char *judge_system_file(const struct hf_cron_kind *kind,
                                     const char *path, const struct stat *about)
{
    struct stat link;

    if (!kind->reads_system_files)
        return "this cron reads only the crontabs of users";
    if (matches_any(kind->bad_system_name, basename(path)))
        return "its name has other characters than letters, digits, _ and -";
    if (about->st_uid != 0 ||
        (kind->refuses_system_links && !lstat(path, &link) && link.st_uid != 0))
        return "it does not belong to root";
    if (kind->refuses_system_links && about->st_nlink != 1)
        return "it has another hard link";
    return judge_mode(kind->system_mode, about->st_mode, "its mode is not 644");
}

static const char *judge_user_file(const struct hf_cron_kind *kind,
                                   const char *path, const struct stat *about)
{
    const char *name = basename(path);
    struct account account;

    if (kind->spool &&
        strcmp(path, phrase_of("%s/%s", kind->spool, name).text) != 0)
        return "it is in the directory of another cron";
    if (matches_any(kind->bad_user_name, name))
        return "its name has a dot";
    if (about->st_uid != 0 && kind->needs_root_as_owner)
        return "it does not belong to root";
    if (about->st_uid != 0 && account_find(name, &account) &&
        account.uid != about->st_uid)
        return "it belongs to another user";
    if (kind->refuses_user_links && about->st_nlink != 1)
        return "it has another hard link";
    return judge_mode(kind->user_mode, about->st_mode, "its mode is not 600");
}

const char *file_why_ignored(const struct hf_cron_kind *kind, const char *path,
                             const struct stat *about, bool is_of_user)
{
    return is_of_user ? judge_user_file(kind, path, about)
                      : judge_system_file(kind, path, about);
}
