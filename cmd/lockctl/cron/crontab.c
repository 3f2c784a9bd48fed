/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the crontabs of this machine; see crontab.h. */
#include "cmd/lockctl/cron/crontab.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/user.h"
#include "cmd/lockctl/cluster/child.h"

#define BLANKS " \t"
enum { FILE_BYTES_MAX = 1 << 20, TIME_FIELDS = 5 };

struct visitor {
    crontab_visit_fn *visit;
    void *context;
};

/* Ends the field at *rest with a NUL, returns it, and moves *rest to the next.
 */
static char *take_field(char **rest)
{
    char *field = *rest;
    char *end = field + strcspn(field, BLANKS);

    *rest = end + strspn(end, BLANKS);
    *end = '\0';
    return field;
}

/* Removes the blanks around a variable's value, and then a pair of quotes. */
static char *trim_value(char *value)
{
    size_t size;

    value += strspn(value, BLANKS);
    size = strlen(value);
    while (size && strchr(BLANKS, value[size - 1]))
        value[--size] = '\0';
    if (size < 2 || !strchr("'\"", *value) || value[size - 1] != *value)
        return value;
    value[size - 1] = '\0';
    return value + 1;
}

/* Applies `text` to `line` if it sets a variable. Returns false if it does not.
 */
static bool read_variable(char *text, struct crontab_line *line)
{
    char *end = text + strcspn(text, BLANKS "=");
    char *sign = end + strspn(end, BLANKS);
    const char *value;

    if (*sign != '=')
        return false;
    *end = '\0';
    value = trim_value(sign + 1);
    if (strcmp(text, "SHELL") == 0) {
        line->shell = value;
        line->has_lockrun_as_shell = strcmp(basename(value), "lockrun") == 0;
        if (!line->has_lockrun_as_shell)
            line->replaced_shell = value;
    } else if (strcmp(text, "LOCKRUN_SHELL") == 0) {
        line->real_shell = value;
    } else if (strcmp(text, "LOCKRUN_OPTIONS") == 0) {
        line->options = value;
    } else if (strcmp(text, "HOME") == 0) {
        line->home = value;
    }
    return true;
}

/* Cuts off what cron sends to the command's standard input, and replaces each
 * \% by %. */
static void cut_input(char *command)
{
    char *to = command;

    while (*command && *command != '%') {
        if (command[0] == '\\' && command[1] == '%')
            command++;
        else if (command[0] == '\\' && command[1])
            *to++ = *command++;
        *to++ = *command++;
    }
    *to = '\0';
}

/* `user` is NULL for a system crontab, in which each line names its user. */
static void visit_text(const struct visitor *visitor, const char *file,
                       const char *user, char *rest)
{
    char where[PATH_MAX + 16];
    struct crontab_line line = {.where = where,
                                .shell = "/bin/sh",
                                .replaced_shell = "/bin/sh",
                                .real_shell = "",
                                .options = "",
                                .home = ""};

    for (unsigned number = 1; rest; number++) {
        char *text = strsep(&rest, "\n");
        const char *first;

        text += strspn(text, BLANKS);
        if (!*text || *text == '#' || read_variable(text, &line))
            continue;
        first = take_field(&text);
        for (int i = 1; *first != '@' && i < TIME_FIELDS; i++)
            (void)take_field(&text);
        snprintf(where, sizeof(where), "%s:%u", file, number);
        line.is_at_reboot = strcmp(first, "@reboot") == 0;
        line.user = user ? user : take_field(&text);
        cut_input(text);
        line.command = text;
        visitor->visit(visitor->context, &line);
    }
}

/* Cron ignores the copies that editors and package managers leave behind. */
static bool is_backup(const char *name)
{
    return strchr(name, '~') || strstr(name, ".dpkg-") || strstr(name, ".rpm");
}

static void visit_files(const struct visitor *visitor, const char *pattern,
                        bool are_of_users)
{
    glob_t found = {.gl_pathc = 0};

    (void)glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];
        struct hf_buf text = HF_BUF_INIT(FILE_BYTES_MAX);
        struct stat about;

        if (!is_backup(basename(path)) && !stat(path, &about) &&
            S_ISREG(about.st_mode) && !hf_file_read(AT_FDCWD, path, &text))
            visit_text(visitor, path, are_of_users ? basename(path) : NULL,
                       text.data);
        hf_buf_clear(&text);
    }
    globfree(&found);
}

static void visit_own_crontab(const struct visitor *visitor)
{
    struct child child = {.out = memfd_create("crontab", MFD_CLOEXEC)};
    struct hf_buf text = HF_BUF_INIT(FILE_BYTES_MAX);
    struct hf_error ignored;

    if (child.out < 0)
        return;
    if (!child_run(&child, CHILD_ARGV("crontab", "-l"), &ignored) &&
        lseek(child.out, 0, SEEK_SET) == 0 && !hf_read_all(child.out, &text))
        visit_text(visitor, "your crontab", hf_user_name(geteuid()).text,
                   text.data);
    hf_buf_clear(&text);
    (void)close(child.out);
}

void crontabs_visit(crontab_visit_fn *visit, void *context)
{
    const struct visitor visitor = {visit, context};

    visit_files(&visitor, "/etc/crontab", false);
    visit_files(&visitor, "/etc/cron.d/*", false);
    if (geteuid() != 0) {
        visit_own_crontab(&visitor);
        return;
    }
    /* These are the directories of Debian and BusyBox, Red Hat, and SUSE. */
    visit_files(&visitor, "/var/spool/cron/crontabs/*", true);
    visit_files(&visitor, "/var/spool/cron/*", true);
    visit_files(&visitor, "/var/spool/cron/tabs/*", true);
}
