/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and describes the command's program; see program.h. */
#include "process/program.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Where execvp(3) looks when there is no PATH. */
#define FOLDERS_WITHOUT_PATH "/bin:/usr/bin"

/* Programs that have their work done by a daemon or by another machine. */
static const char *const front_ends[] = {
    "docker", "podman", "nerdctl", "kubectl", "systemd-run", "ssh",
    "at",     "batch",  "tmux",    "screen",  NULL};

const char *program_next(const char *folders, const char *name,
                         char path[PATH_MAX])
{
    size_t name_size = strlen(name) + 1;

    while (folders) {
        const char *end = strchrnul(folders, ':');
        size_t size = (size_t)(end - folders);
        const char *this = folders;

        folders = *end ? end + 1 : NULL;
        /* Skip a directory that would make the path too long. */
        if (size + 1 + name_size > PATH_MAX)
            continue;
        /* An empty entry means the working directory. */
        memcpy(path, this, size);
        if (size > 0)
            path[size++] = '/';
        memcpy(path + size, name, name_size);
        return this;
    }
    return NULL;
}

/* Returns the rest of `folders` after its first entry, or NULL if that entry is
 * the last. */
static const char *skip_folder(const char *folders)
{
    const char *end = strchrnul(folders, ':');

    return *end ? end + 1 : NULL;
}

/* ---- the absolute path -------------------------------------------------- */

/* Removes "." components and repeated slashes from an absolute path. ".." is
 * kept, because its meaning depends on symbolic links. */
static void normalize_path(char *path)
{
    char *to = path;
    const char *from = path;

    while (*from) {
        while (*from == '/')
            from++;
        if (from[0] == '.' && (from[1] == '/' || !from[1])) {
            from++;
            continue;
        }
        if (!*from)
            break;
        *to++ = '/';
        while (*from && *from != '/')
            *to++ = *from++;
    }
    if (to == path)
        *to++ = '/';
    *to = '\0';
}

/* Whether `folder` is an absolute path of the working directory. PWD can be
 * stale, because a parent that changes the directory need not update it. */
static bool is_working_directory(const char *folder)
{
    struct stat named;
    struct stat here;

    return folder && folder[0] == '/' && strlen(folder) < PATH_MAX &&
           !stat(folder, &named) && !stat(".", &here) &&
           named.st_dev == here.st_dev && named.st_ino == here.st_ino;
}

bool program_folder(char to[PATH_MAX])
{
    const char *named = getenv("PWD");

    if (!is_working_directory(named))
        return getcwd(to, PATH_MAX) != NULL;
    memcpy(to, named, strlen(named) + 1);
    return true;
}

bool program_join(const char *folder, const char *path, char absolute[PATH_MAX])
{
    size_t size = path[0] == '/' ? 0 : strlen(folder) + 1;

    if (size + strlen(path) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return false;
    }
    if (size) {
        memmove(absolute, folder, size - 1);
        absolute[size - 1] = '/';
    }
    memcpy(absolute + size, path, strlen(path) + 1);
    normalize_path(absolute);
    return true;
}

static bool make_absolute(const char *path, char absolute[PATH_MAX])
{
    if (path[0] == '/')
        return program_join("", path, absolute);
    return program_folder(absolute) && program_join(absolute, path, absolute);
}

/* ---- finding ------------------------------------------------------------ */

/* Whether `name` looks like a lock file rather than a command. Users who know
 * flock(1) may pass a lock file as the first argument. */
static bool is_like_lock_file(const char *name, int errnum)
{
    const char *end = strrchr(name, '.');
    struct stat about;

    if (errnum == ENOENT)
        return end && (!strcmp(end, ".lock") || !strcmp(end, ".lck"));
    return errnum == EACCES && strchr(name, '/') && !stat(name, &about) &&
           S_ISREG(about.st_mode) && about.st_size == 0;
}

static int report_not_found(const char *name, int errnum,
                            struct hf_error *error)
{
    static const char hint[] =
        "for a shell line, a builtin or a variable in front, use -c";
    bool exists = errnum != ENOENT && errnum != ENOTDIR && errnum != ELOOP &&
                  errnum != ENAMETOOLONG;

    if (is_like_lock_file(name, errnum))
        (void)hf_error_set(error, HF_ERR_USAGE,
                           "%s: %s (if this is a lock file: the first argument "
                           "is the command, use --key=NAME for the lock)",
                           name, strerror(errnum));
    else if (errnum == ENOENT && !strchr(name, '/'))
        (void)hf_error_set(error, HF_ERR_USAGE, "%s: command not found (%s)",
                           name, hint);
    else if (errnum == ENOENT && (strchr(name, ' ') || strchr(name, '=')))
        (void)hf_error_set(error, HF_ERR_USAGE, "%s: %s (%s)", name,
                           strerror(errnum), hint);
    else
        (void)hf_error_set_errno(error, HF_ERR_USAGE, errnum, "%s", name);
    return exists ? 126 : 127;
}

/* Puts the program's path into `path`. Returns 0, or an exit status with a
 * message in `error`. */
static int look_up(struct program *program, const char *folders,
                   char path[PATH_MAX], struct hf_error *error)
{
    const char *name = program->name;
    const char *found = NULL;
    int errnum = ENOENT;

    if (strchr(name, '/')) {
        if (strlen(name) >= PATH_MAX)
            return report_not_found(name, ENAMETOOLONG, error);
        memcpy(path, name, strlen(name) + 1);
        return access(name, X_OK) ? report_not_found(name, errno, error) : 0;
    }
    if (!folders)
        folders = FOLDERS_WITHOUT_PATH;
    while (*name && (found = program_next(folders, name, path))) {
        if (!access(path, X_OK))
            break;
        /* If no executable file is found later, report "permission denied"
         * rather than "not found". */
        if (errno == EACCES)
            errnum = EACCES;
        folders = skip_folder(found);
    }
    if (!found || !*name)
        return report_not_found(name, errnum, error);
    program->folders = found;
    return 0;
}

int program_find(struct program *program, const char *name, const char *folders,
                 struct hf_error *error)
{
    char path[PATH_MAX];
    char absolute[PATH_MAX];
    int status;

    *program = (struct program){.name = name};
    status = look_up(program, folders, path, error);
    if (status) {
        if (!strchr(name, '/'))
            program->absolute = strdup(name);
        else if (make_absolute(name, absolute))
            program->absolute = strdup(absolute);
        return status;
    }
    program->path = strdup(path);
    if (program->path && make_absolute(program->path, absolute)) {
        program->absolute = strdup(absolute);
        if (program->absolute)
            return 0;
    }
    if (errno == ENOMEM)
        return hf_err_status(hf_error_set(
            error, HF_ERR_NOMEM, "out of memory for the command's path"));
    if (errno == ERANGE || errno == ENAMETOOLONG)
        (void)hf_error_set(error, HF_ERR_USAGE,
                           "%s: its absolute path is longer than %d bytes",
                           name, PATH_MAX - 1);
    else
        (void)hf_error_set_errno(
            error, HF_ERR_USAGE, errno,
            "cannot find the path of the working directory");
    return 126;
}

bool program_is_folder(const char *path, struct hf_error *error)
{
    struct stat about;

    if (stat(path, &about) || !S_ISDIR(about.st_mode))
        return false;
    (void)hf_error_set(error, HF_ERR_USAGE, "%s: is a directory", path);
    return true;
}

void program_clear(struct program *program)
{
    free(program->path);
    free(program->absolute);
    *program = (struct program){.name = program->name};
}

/* ---- describing the program --------------------------------------------- */

static bool is_one_of(const char *absolute, const char *const *known)
{
    const char *name = strrchr(absolute, '/') + 1;

    while (*known && strcmp(*known, name) != 0)
        known++;
    return *known != NULL;
}

bool program_runs_work_elsewhere(const char *absolute)
{
    return is_one_of(absolute, front_ends);
}

bool program_is_setsid(const char *absolute)
{
    return is_one_of(absolute, (const char *const[]){"setsid", NULL});
}

/* Whether the argument names a regular file, such as the script of an
 * interpreter or the program's input. */
static bool is_file(const char *argument)
{
    struct stat about;

    return argument && argument[0] != '-' && !stat(argument, &about) &&
           S_ISREG(about.st_mode);
}

void program_describe(const struct program *program, char *const *argv,
                      char to[HF_PROGRAM_SIZE])
{
    const char *path = program->absolute;
    size_t size = strlen(path);
    const char *script = NULL;
    size_t script_size = 0;

    if (is_file(argv[1])) {
        script = argv[1];
        script_size = strlen(script) + 1;
    }
    /* If the text is too long, cut off the start of each path, because the end
     * of a path is more informative. */
    if (script_size > HF_PROGRAM_SIZE / 2) {
        script += script_size - HF_PROGRAM_SIZE / 2;
        script_size = HF_PROGRAM_SIZE / 2;
    }
    if (size + script_size > HF_PROGRAM_SIZE - 1) {
        size_t kept = HF_PROGRAM_SIZE - 1 - script_size;

        path += size - kept;
        size = kept;
    }
    memcpy(to, path, size);
    if (script) {
        to[size] = ' ';
        memcpy(to + size + 1, script, script_size - 1);
    }
    to[size + script_size] = '\0';
}
