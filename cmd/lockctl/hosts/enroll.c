/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl host enroll` and `lockctl host renew` obtain and renew the
 * certificate with which this host identifies itself to the arbiters.
 */
#include <ctype.h>
#include <grp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/utc.h"
#include "client/identity/enroll.h"
#include "client/job/host_mark.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/hosts/shared_jobs.h"

/* Returns the id of the group, or (gid_t)-1 if /etc/group does not list it. */
static gid_t find_group(const char *name)
{
    FILE *file = fopen("/etc/group", "re");
    const struct group *group;
    gid_t gid = (gid_t)-1;

    while (file && gid == (gid_t)-1 && (group = fgetgrent(file))) {
        if (strcmp(group->gr_name, name) == 0)
            gid = group->gr_gid;
    }
    if (file)
        (void)fclose(file);
    return gid;
}

static enum hf_err choose_name(const struct lockctl *ctl,
                               char name[HF_HOST_NAME_SIZE],
                               struct hf_error *error)
{
    if (ctl->options.name) {
        snprintf(name, HF_HOST_NAME_SIZE, "%s", ctl->options.name);
    } else if (gethostname(name, HF_HOST_NAME_SIZE) == 0) {
        for (char *at = name; *at; at++)
            *at = (char)tolower((unsigned char)*at);
    }
    if (hf_is_lower_host_name(name))
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_USAGE,
                        "\"%s\" cannot be the name of a host: give --name with "
                        "1 to 64 small letters, digits, dots and dashes",
                        name);
}

static void print_json(struct lockctl *ctl, const struct hf_enrolled *result)
{
    struct hf_json json;

    hf_json_begin_line(&json, &ctl->out);
    hf_json_bool(&json, "changed", result->has_changed);
    hf_json_text(&json, "credentials", result->path);
    if (result->has_changed)
        hf_json_i64(&json, "expires_ms", result->expires_ms);
    if (result->replaces)
        hf_json_bool(&json, "replaces", true);
    if (ctl->options.is_dry_run)
        hf_json_bool(&json, "dry_run", true);
    hf_json_end_line(&json);
}

static void print_enrolled(struct lockctl *ctl, const char *name,
                           const char *group, const struct hf_enrolled *result)
{
    if (!result->has_changed) {
        (void)hf_buf_printf(
            &ctl->out, "%s is enrolled already, and keeps its key\n", name);
        return;
    }
    if (result->replaces)
        (void)hf_buf_printf(&ctl->out,
                            "all earlier certificates of %s %s revoked\n", name,
                            ctl->options.is_dry_run ? "would be" : "are");
    if (ctl->options.is_dry_run) {
        (void)hf_buf_printf(&ctl->out, "%s would be enrolled\n", name);
        return;
    }
    (void)hf_buf_printf(&ctl->out,
                        "%s is enrolled until %.10s; its credentials are in "
                        "%s\n",
                        name, hf_utc_print_ms(result->expires_ms, 0).text,
                        result->path);
    if (group)
        (void)hf_buf_printf(&ctl->out,
                            "Jobs of other users need them too: usermod -aG %s "
                            "USER\n",
                            group);
    else
        (void)hf_buf_add_str(&ctl->out,
                             "Jobs of other users need them too: give the file "
                             "to their group, with mode 640\n");
}

/* This goes to standard error, so that it is seen with --json too. */
static void warn_of_shared_jobs(char *lines)
{
    lockctl_note("from now on, these jobs share their locks with all hosts, so "
                 "only one host may run them:");
    while (lines && *lines)
        lockctl_note("  %s", strsep(&lines, "\n"));
    lockctl_note("for a job that each host must run, such as its own backup, "
                 "use --class=default and no --key");
    lockctl_note("the arbiter does not know their earlier runs, so a job with "
                 "--once-per may run once more in this period");
}

static enum hf_err enroll(struct lockctl *ctl, const struct hf_join_line *token,
                          const char *name, gid_t gid,
                          struct hf_enrolled *result, struct hf_error *error)
{
    struct hf_buf shared = HF_BUF_INIT(1 << 20);
    enum hf_err err;

    err = shared_jobs_find(ctl, &shared, error);
    if (!err)
        err = hf_enroll(&ctl->sys, token, name, gid, ctl->options.is_dry_run,
                        result, error);
    if (!err && !ctl->options.is_dry_run)
        err = hf_enrolled_mark(error);
    if (!err && result->has_new_addresses)
        lockctl_note("this host now uses the arbiters %s", token->addresses);
    if (!err && result->has_changed && shared.size && !ctl->options.is_dry_run)
        warn_of_shared_jobs(shared.data);
    hf_buf_clear(&shared);
    return err;
}

/* A token has only visible ASCII characters, and no quotation marks. */
static bool may_be_in_token(char byte)
{
    return byte > ' ' && byte <= '~' && !strchr("\"'`", byte);
}

/* Reads the token into `to`, without what a mail, a chat or an editor may have
 * put around it or into it: white space, quotes, a byte order mark, and the
 * NULs of UTF-16. A token that is too long is cut. */
static void read_token(struct lockctl *ctl, char to[HF_JOIN_LINE_SIZE + 1])
{
    const char *text = ctl->opts.operands[0];
    const char *end = text + strlen(text);
    char input[4 * HF_JOIN_LINE_SIZE] = "";
    bool is_terminal = isatty(STDIN_FILENO);
    size_t size = 0;

    if (strcmp(text, "-") == 0) {
        text = input;
        if (is_terminal || ctl->is_in_shell) {
            (void)lockctl_ask(ctl, is_terminal ? "Join token: " : "", input,
                              sizeof(input));
            end = input + strlen(input);
        } else {
            end = input + fread(input, 1, sizeof(input), stdin);
        }
    }
    for (; text < end && size < HF_JOIN_LINE_SIZE; text++) {
        if (may_be_in_token(*text))
            to[size++] = *text;
    }
    to[size] = '\0';
}

int lockctl_host_enroll(struct lockctl *ctl)
{
    const char *group = ctl->options.group ? ctl->options.group : HF_LOCK_GROUP;
    char line[HF_JOIN_LINE_SIZE + 1];
    char name[HF_HOST_NAME_SIZE] = "";
    gid_t gid = find_group(group);
    struct hf_join_line token;
    struct hf_enrolled result;
    struct hf_error error;

    read_token(ctl, line);
    if (!hf_join_line_parse(line, &token))
        return lockctl_failf(HF_ERR_USAGE,
                             "this is not a whole join token; lockctl "
                             "join-token create prints one");
    if (ctl->options.group && gid == (gid_t)-1)
        return lockctl_failf(HF_ERR_USAGE, "/etc/group has no group \"%.64s\"",
                             group);
    /* Only root can give a file to any group it likes. So the credentials file
     * gets the default group only if we run as root. */
    if (!ctl->options.group && geteuid() != 0)
        gid = (gid_t)-1;
    if (choose_name(ctl, name, &error) ||
        enroll(ctl, &token, name, gid, &result, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        print_json(ctl, &result);
    else
        print_enrolled(ctl, name, gid == (gid_t)-1 ? NULL : group, &result);
    return 0;
}

int lockctl_host_renew(struct lockctl *ctl)
{
    struct hf_enrolled result;
    struct hf_error error;

    if (hf_renew_credentials(&ctl->sys, &result, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        print_json(ctl, &result);
    else if (result.has_changed)
        (void)hf_buf_printf(&ctl->out, "%s is valid until %.10s\n", result.path,
                            hf_utc_print_ms(result.expires_ms, 0).text);
    else
        (void)hf_buf_add_str(&ctl->out, "this host has no credentials that its "
                                        "arbiter renews\n");
    return 0;
}
