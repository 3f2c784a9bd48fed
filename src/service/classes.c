/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens class files, checks who could have written them, and keeps the classes;
 * see service/classes.h.
 */
#include "service/classes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/yaml.h"
#include "service/class_file.h"

enum { PATH_SIZE = 4096 };
/* O_NONBLOCK keeps the open from hanging if the file is a FIFO. */
enum { OPEN_FLAGS = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY };

/*
 * Fail with CONFIG if anybody but root and the current user could have written
 * this file or directory.
 */
static enum hf_err check_writers(const struct stat *about, const char *path,
                                 struct hf_error *error)
{
    uid_t us = geteuid();

    if (about->st_uid != 0 && about->st_uid != us)
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "%s belongs to user %u: class files and their directory must "
            "belong to root or to the user who runs this (%u)",
            path, (unsigned)about->st_uid, (unsigned)us);
    if (about->st_mode & (S_IWGRP | S_IWOTH))
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "%s is writable by %s (mode %03o), who could change "
            "the rules of locks: run chmod go-w on it",
            path, about->st_mode & S_IWOTH ? "everybody" : "a group",
            (unsigned)about->st_mode & 0777);
    return HF_ERR_OK;
}

static enum hf_err cannot_read(struct hf_error *error, int result,
                               const char *path)
{
    if (result == -ELOOP)
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "%s is a symlink that does not lead to a file in its directory or "
            "one below: replace it with the file itself",
            path);
    return hf_error_set_errno(error, HF_ERR_CONFIG, -result, "cannot read %s",
                              path);
}

/*
 * Read and parse the file. This function reads up to one byte more than a class
 * file may have, so that the parser notices a file that is too long.
 */
static enum hf_err read_and_parse(struct hf_sys *sys, int fd, const char *path,
                                  const char *name,
                                  struct hf_class_reading *reading,
                                  struct hf_error *error)
{
    size_t room = HF_YAML_BYTES_MAX + 1;
    char *bytes = malloc(room);
    enum hf_err err;
    ssize_t size;

    if (!bytes)
        return hf_error_set(error, HF_ERR_NOMEM,
                            "out of memory while reading %s", path);
    size = sys->pread(sys, fd, bytes, room, 0);
    if (size < 0)
        err = cannot_read(error, (int)size, path);
    else
        err = hf_class_parse(name, path, bytes, (size_t)size, &reading->class,
                             &reading->omission, error);
    free(bytes);
    return err;
}

/*
 * Return whether the folder is on a read-only mount. Write permissions in the
 * folder's mode are then harmless. For example, Kubernetes mounts a ConfigMap
 * with mode 777, but read-only.
 */
static bool is_read_only(const char *folder)
{
    struct statvfs about;

    return statvfs(folder, &about) == 0 && (about.f_flag & ST_RDONLY);
}

/*
 * Open the target of the symlink `path`. The target must be in `folder`, or in
 * a direct subdirectory that passes check_writers. Kubernetes keeps the files
 * of a ConfigMap in such a subdirectory, and replaces it as a whole. Any other
 * target is refused, since other users might be able to write to a directory on
 * the way. Returns a descriptor or -errno. -ENOENT means that the link dangles,
 * or that its target has just been replaced.
 */
static int open_link(struct hf_sys *sys, const char *folder, const char *path)
{
    char top[PATH_MAX], target[PATH_MAX];
    struct hf_error ignored;
    struct stat about;
    size_t size;
    char *slash;

    if (!realpath(folder, top) || !realpath(path, target))
        return -errno;
    size = strlen(top);
    if (strncmp(target, top, size) != 0 || target[size] != '/')
        return -ELOOP;
    slash = strchr(target + size + 1, '/');
    if (slash) {
        int result;

        *slash = '\0';
        result = sys->lstat(sys, AT_FDCWD, target, &about);
        if (result < 0)
            return result;
        if (strchr(slash + 1, '/') || check_writers(&about, target, &ignored))
            return -ELOOP;
        *slash = '/';
    }
    return sys->open(sys, AT_FDCWD, target, OPEN_FLAGS, 0);
}

/*
 * Open a class file, and return a descriptor or -errno. A dangling symlink
 * gives -ELOOP, because after -ENOENT the caller would silently use a built-in
 * class.
 */
static int open_class(struct hf_sys *sys, const char *folder, const char *path)
{
    int fd = sys->open(sys, AT_FDCWD, path, OPEN_FLAGS, 0);

    if (fd != -ELOOP)
        return fd;
    fd = open_link(sys, folder, path);
    if (fd == -ENOENT)
        fd = open_link(sys, folder, path);
    return fd == -ENOENT ? -ELOOP : fd;
}

/* `fd` is the open file at `path`. Check it and its directory, then read it. */
static enum hf_err read_file(struct hf_sys *sys, const char *folder,
                             const char *path, const char *name, int fd,
                             bool even_so, struct hf_class_reading *reading,
                             struct hf_error *error)
{
    struct stat about;
    struct stat above;
    int at = sys->open(sys, AT_FDCWD, folder, O_PATH | O_DIRECTORY, 0);
    int result;

    if (at < 0)
        return cannot_read(error, at, folder);
    result = sys->fstat(sys, at, &above);
    (void)sys->close(sys, at);
    if (result < 0)
        return cannot_read(error, result, folder);
    result = sys->fstat(sys, fd, &about);
    if (result < 0)
        return cannot_read(error, result, path);
    if (!S_ISREG(about.st_mode))
        return hf_error_set(error, HF_ERR_CONFIG, "%s is not a regular file",
                            path);
    if ((above.st_mode & (S_IWGRP | S_IWOTH)) && is_read_only(folder))
        above.st_mode &= ~(mode_t)(S_IWGRP | S_IWOTH);
    if (!check_writers(&above, folder, &reading->distrust))
        (void)check_writers(&about, path, &reading->distrust);
    if (reading->distrust.code && !even_so) {
        if (error)
            *error = reading->distrust;
        return reading->distrust.code;
    }
    return read_and_parse(sys, fd, path, name, reading, error);
}

/*
 * Check that a directory which the user has named exists. Otherwise the
 * built-in classes would silently apply, and a job might lock a different key
 * from the one that its class file specifies.
 */
static enum hf_err check_folder(const char *folder, struct hf_error *error)
{
    if (strcmp(folder, HF_CLASSES_FOLDER) == 0 || !access(folder, F_OK))
        return HF_ERR_OK;
    return hf_error_set_errno(error, HF_ERR_CONFIG, errno,
                              "cannot read the class directory %s (named by "
                              "HOLDFAST_CLASSES or --classes)",
                              folder);
}

/*
 * The class has no file NAME.yaml. Before a built-in class is used instead,
 * check that the user did not mean to override it. Fail with CONFIG if there is
 * a file NAME.yml, which has the wrong ending. Also fail if the directory does
 * not exist, unless it is the default directory, HF_CLASSES_FOLDER.
 */
static enum hf_err check_no_file(struct hf_sys *sys, const char *folder,
                                 const char *name, struct hf_error *error)
{
    char path[PATH_SIZE];
    struct stat about;

    if (snprintf(path, sizeof(path), "%s/%s.yml", folder, name) < PATH_SIZE &&
        !sys->lstat(sys, AT_FDCWD, path, &about))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s: only files that end in .yaml are read", path);
    return check_folder(folder, error);
}

enum hf_err hf_class_read(struct hf_sys *sys, const char *folder,
                          const char *name, bool even_so,
                          struct hf_class_reading *reading,
                          struct hf_error *error)
{
    char path[PATH_SIZE];
    enum hf_err err = hf_class_check_name(name, error);
    int fd;

    if (err)
        return err;
    memset(reading, 0, sizeof(*reading));
    if (snprintf(path, sizeof(path), "%s/%s.yaml", folder, name) >= PATH_SIZE)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the path of the class directory is too long");
    fd = open_class(sys, folder, path);
    if (fd == -ENOENT && hf_class_built_in(name)) {
        reading->class = *hf_class_built_in(name);
        reading->is_built_in = true;
        return check_no_file(sys, folder, name, error);
    }
    if (fd == -ENOENT)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "unknown class \"%s\": there is no %s", name, path);
    if (fd < 0)
        return cannot_read(error, fd, path);
    err = read_file(sys, folder, path, name, fd, even_so, reading, error);
    (void)sys->close(sys, fd);
    return err;
}

void hf_classes_init(struct hf_classes *classes, struct hf_sys *sys,
                     const char *folder)
{
    memset(classes, 0, sizeof(*classes));
    classes->sys = sys;
    classes->folder = folder ? folder : HF_CLASSES_FOLDER;
    classes->known.list = classes->list;
}

void hf_classes_clear(struct hf_classes *classes)
{
    for (size_t i = 0; i < classes->known.count; i++) {
        if (classes->list[i] != hf_class_built_in(classes->list[i]->name))
            free((void *)(uintptr_t)classes->list[i]);
    }
    classes->known.count = 0;
    classes->omission.code = HF_ERR_OK;
}

/*
 * Return a pointer that outlives `reading`: the built-in class itself, or an
 * allocated copy. Returns NULL if out of memory.
 */
static const struct hf_class *keep(const struct hf_class_reading *reading)
{
    struct hf_class *copy;

    if (reading->is_built_in)
        return hf_class_built_in(reading->class.name);
    copy = malloc(sizeof(*copy));
    if (copy)
        *copy = reading->class;
    return copy;
}

const struct hf_class *hf_classes_find(const struct hf_classes *classes,
                                       const char *name)
{
    return hf_core_find_class(&classes->known, name);
}

bool hf_classes_have_rules(const struct hf_classes *classes)
{
    for (size_t i = 0; i < classes->known.count; i++) {
        if (classes->list[i]->allow[0] || classes->list[i]->operators[0])
            return true;
    }
    return false;
}

static enum hf_err append(struct hf_classes *classes,
                          const struct hf_class_reading *reading,
                          struct hf_error *error)
{
    const struct hf_class *class;

    if (classes->known.count == HF_CLASSES_MAX)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "more than %d classes in one process",
                            HF_CLASSES_MAX);
    class = keep(reading);
    if (!class)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for a class");
    classes->list[classes->known.count++] = class;
    if (!classes->omission.code)
        classes->omission = reading->omission;
    return HF_ERR_OK;
}

enum hf_err hf_classes_need(struct hf_classes *classes, const char *name,
                            struct hf_error *error)
{
    struct hf_class_reading reading;
    enum hf_err err;

    if (hf_classes_find(classes, name))
        return HF_ERR_OK;
    err = hf_class_read(classes->sys, classes->folder, name, false, &reading,
                        error);
    return err ? err : append(classes, &reading, error);
}

/* ---- files that a client has sent ---------------------------------------- */

/* `file` has the name, a newline and the text, in `size` bytes. */
static enum hf_err parse_one(struct hf_classes *classes, const char *file,
                             size_t size, struct hf_error *error)
{
    const char *newline = memchr(file, '\n', size);
    struct hf_class_reading reading = {.is_built_in = false};
    char name[HF_CLASS_NAME_SIZE + 1] = "";
    char path[PATH_SIZE];

    if (newline)
        snprintf(name, sizeof(name), "%.*s", (int)(newline - file), file);
    if (!newline || hf_class_check_name(name, NULL) ||
        hf_classes_find(classes, name))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "each class file needs a valid name of its own");
    snprintf(path, sizeof(path), "%s/%s.yaml", classes->folder, name);
    if (hf_class_parse(name, path, newline + 1, size - strlen(name) - 1,
                       &reading.class, &reading.omission, error))
        return error->code;
    return append(classes, &reading, error);
}

enum hf_err hf_classes_parse_all(struct hf_classes *classes, const char *files,
                                 struct hf_error *error)
{
    while (*files++) {
        size_t size = (size_t)(strchrnul(files, HF_POLICY_FILE_MARK) - files);

        if (parse_one(classes, files, size, error))
            return error->code;
        files += size;
    }
    for (size_t i = 0; hf_classes_built_in[i]; i++) {
        const struct hf_class_reading reading = {
            .class = *hf_classes_built_in[i], .is_built_in = true};

        if (!hf_classes_find(classes, reading.class.name) &&
            append(classes, &reading, error))
            return error->code;
    }
    return HF_ERR_OK;
}

/* ---- reading the whole directory ---------------------------------------- */

static bool has_ending(const char *file, const char *ending)
{
    const char *dot = strrchr(file, '.');

    return dot && strcmp(dot, ending) == 0;
}

/*
 * If `file` ends in ".yaml", copy the name before that to `name` and return
 * true.
 */
static bool is_class_file(const char *file, char name[HF_CLASS_NAME_SIZE])
{
    size_t size;

    if (!has_ending(file, ".yaml"))
        return false;
    size = strlen(file) - strlen(".yaml");
    /* If the name is too long, return an empty name, which hf_class_check_name
     * then refuses. */
    if (size >= HF_CLASS_NAME_SIZE)
        size = 0;
    memcpy(name, file, size);
    name[size] = '\0';
    return true;
}

static enum hf_err add(struct hf_classes *classes, const char *name,
                       struct hf_error *error)
{
    if (!hf_class_check_name(name, error))
        return hf_classes_need(classes, name, error);
    error->code = HF_ERR_CONFIG;
    return hf_error_wrap(error, "%s/%s.yaml", classes->folder, name);
}

static enum hf_err read_folder(struct hf_classes *classes, DIR *folder,
                               struct hf_buf *findings, struct hf_error *error)
{
    char name[HF_CLASS_NAME_SIZE];
    const struct dirent *entry;
    enum hf_err first = HF_ERR_OK;

    while ((entry = readdir(folder))) {
        struct hf_error one;

        if (!hf_class_file_is_meant(entry->d_name))
            continue;
        if (!is_class_file(entry->d_name, name))
            (void)hf_error_set(&one, HF_ERR_CONFIG,
                               "%s/%s: only files that end in .yaml are read",
                               classes->folder, entry->d_name);
        else if (!add(classes, name, &one))
            continue;
        if (findings)
            (void)hf_buf_printf(findings, "%s\n", one.text);
        if (!first)
            *error = one;
        first = error->code;
    }
    return first;
}

enum hf_err hf_classes_read_all(struct hf_classes *classes,
                                struct hf_buf *findings, struct hf_error *error)
{
    struct hf_classes fresh;
    DIR *folder;
    enum hf_err err;

    hf_classes_init(&fresh, classes->sys, classes->folder);
    folder = opendir(classes->folder);
    if (folder) {
        err = read_folder(&fresh, folder, findings, error);
        (void)closedir(folder);
    } else {
        err = errno == ENOENT ? check_folder(classes->folder, error)
                              : cannot_read(error, -errno, classes->folder);
        if (err && findings)
            (void)hf_buf_printf(findings, "%s\n", error->text);
    }
    for (size_t i = 0; !err && hf_classes_built_in[i]; i++)
        err = hf_classes_need(&fresh, hf_classes_built_in[i]->name, error);
    if (err) {
        hf_classes_clear(&fresh);
        return err;
    }
    hf_classes_clear(classes);
    classes->known.count = fresh.known.count;
    classes->omission = fresh.omission;
    memcpy(classes->list, fresh.list, sizeof(classes->list));
    return HF_ERR_OK;
}
