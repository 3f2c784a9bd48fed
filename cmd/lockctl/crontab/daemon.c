/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the cron of this machine; see daemon.h. */
#include "cmd/lockctl/crontab/daemon.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/proc.h"
#include "base/words.h"
#include "cli/phrase.h"
#include "client/job/cron.h"
#include "client/job/starter.h"

#define PATH_OF_SERVICES                                                       \
    "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
enum { FILE_BYTES_MAX = 32 << 20, ZONE_NAME_MAX = 100 };

/* ---- the process --------------------------------------------------------- */

/* Returns the path of a file of the daemon in /proc, or "" if none runs. */
static struct phrase proc_file(const char *name)
{
    struct hf_proc_status about;
    char text[16];
    pid_t pid = 0;

    if (hf_proc_read("/run/crond.pid", text, sizeof(text)) > 0)
        pid = (pid_t)strtol(text, NULL, 10);
    if (pid <= 0 || !hf_proc_status(pid, &about) ||
        !hf_process_is_cron(pid, about.name))
        return (struct phrase){.text = ""};
    return phrase_of("/proc/%d/%s", (int)pid, name);
}

/* Returns the first entry with this beginning in the daemon's environ or
 * cmdline, or NULL. It points into `entries`, which must be empty. */
static char *find_entry(const char *file, const char *start,
                        struct hf_buf *entries)
{
    if (hf_file_read(AT_FDCWD, proc_file(file).text, entries))
        return NULL;
    for (size_t at = 0; at < entries->size;
         at += strlen(entries->data + at) + 1) {
        if (hf_begins_with(entries->data + at, start))
            return entries->data + at;
    }
    return NULL;
}

/* Ubuntu starts its cron with -P, and cronie has that option too. */
bool cron_daemon_passes_path(const struct hf_cron_kind *kind, char to[PATH_MAX])
{
    struct hf_buf arguments = HF_BUF_INIT(FILE_BYTES_MAX);
    struct hf_buf variables = HF_BUF_INIT(FILE_BYTES_MAX);
    bool passes = !kind->path || find_entry("cmdline", "-P", &arguments);
    const char *path = find_entry("environ", "PATH=", &variables);

    snprintf(to, PATH_MAX, "%s",
             path ? path + strlen("PATH=") : PATH_OF_SERVICES);
    hf_buf_clear(&arguments);
    hf_buf_clear(&variables);
    return passes;
}

/* ---- its kind ------------------------------------------------------------ */

/* Returns what follows `mark` in the bytes of a file, or NULL. */
static const char *after(const struct hf_buf *file, const char *mark)
{
    const char *found =
        file->size ? memmem(file->data, file->size, mark, strlen(mark)) : NULL;

    return found ? found + strlen(mark) : NULL;
}

/* Only the list of packages has the version of Debian's cron. */
static enum hf_cron_id find_debian_version(void)
{
    struct hf_buf packages = HF_BUF_INIT(FILE_BYTES_MAX);
    const char *at;
    long revision = 0;

    (void)hf_file_read(AT_FDCWD, "/var/lib/dpkg/status", &packages);
    at = after(&packages, "Package: cron\n");
    at = at ? strstr(at - 1, "\nVersion: ") : NULL;
    if (at && hf_accept(&at, "\nVersion: 3.0pl1-"))
        revision = strtol(at, NULL, 10);
    hf_buf_clear(&packages);
    return revision >= 187 ? HF_CRON_DEBIAN_187 : HF_CRON_DEBIAN;
}

/* Sets `to` to the daemon's program, or to "" if there is none. Returns a path
 * by which it can be opened even after an upgrade has replaced it. */
static struct phrase find_program(char to[PATH_MAX])
{
    static const char *const places[] = {"/usr/sbin/crond", "/sbin/crond",
                                         "/usr/sbin/cron"};
    struct phrase running = proc_file("exe");
    ssize_t size = readlink(running.text, to, PATH_MAX - 1);

    if (size > 0) {
        to[size] = '\0';
        to[strcspn(to, " ")] = '\0'; /* before "(deleted)" */
        return running;
    }
    for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
        if (realpath(places[i], to))
            return phrase_of("%s", places[i]);
    }
    *to = '\0';
    return (struct phrase){.text = ""};
}

static bool has_systemd_timers(void)
{
    glob_t found = {.gl_pathc = 0};
    bool has_timers =
        !glob("/run/systemd/generator/cron-*.timer", GLOB_NOSORT, NULL, &found);

    globfree(&found);
    return has_timers;
}

/* Returns the kind that the program's own texts tell, or NULL. */
static const struct hf_cron_kind *kind_in(const struct hf_buf *program)
{
    const char *version = after(program, "cronie ");

    if (after(program, "crond (busybox "))
        return &hf_cron_kinds[HF_CRON_BUSYBOX];
    if (!version)
        return NULL;
    return &hf_cron_kinds[strverscmp(version, "1.8") < 0 ? HF_CRON_CRONIE
                                                         : HF_CRON_CRONIE_1_8];
}

struct cron_daemon cron_daemon_find(void)
{
    struct cron_daemon daemon = {.is_systemd = has_systemd_timers()};
    struct hf_buf bytes = HF_BUF_INIT(FILE_BYTES_MAX);
    char program[PATH_MAX];
    struct phrase path = find_program(program);
    /* SUSE gives cronie that name too. */
    bool may_be_debians =
        !*program || strcmp(basename(program),
                            hf_cron_kinds[HF_CRON_DEBIAN].process_name) == 0;

    if (may_be_debians && !access("/etc/debian_version", F_OK)) {
        daemon.kind = &hf_cron_kinds[find_debian_version()];
    } else if (!hf_file_read(AT_FDCWD, path.text, &bytes)) {
        daemon.kind = kind_in(&bytes);
        daemon.is_unknown = !daemon.kind && !may_be_debians;
    }
    hf_buf_clear(&bytes);
    if (!daemon.kind)
        daemon.kind = &hf_cron_kinds[HF_CRON_CRONIE];
    return daemon;
}

/* ---- zones --------------------------------------------------------------- */

/* `variable` is "TZ=...", or NULL for the zone of the machine. */
static void print_zone(char *variable, int64_t now_ms,
                       char to[HF_ZONE_TEXT_SIZE])
{
    char *only[] = {variable, NULL};
    char **ours = environ;
    struct hf_zone zone;

    environ = only;
    hf_zone_read(now_ms, &zone);
    environ = ours;
    tzset();
    hf_zone_print(&zone, to);
}

void cron_host_zone(int64_t now_ms, char to[HF_ZONE_TEXT_SIZE])
{
    struct hf_buf variables = HF_BUF_INIT(FILE_BYTES_MAX);

    print_zone(find_entry("environ", "TZ=", &variables), now_ms, to);
    hf_buf_clear(&variables);
}

bool cron_zone_is_safe(const char *name)
{
    (void)hf_accept(&name, ":");
    (void)hf_accept(&name, "/usr/share/zoneinfo/");
    return !strchr("/:.", *name) && !strstr(name, "..") &&
           strlen(name) <= ZONE_NAME_MAX;
}

void cron_named_zone(const char *name, int64_t now_ms,
                     char to[HF_ZONE_TEXT_SIZE])
{
    struct phrase variable = phrase_of("TZ=%s", name);

    print_zone(variable.text, now_ms, to);
}
