/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the owner, mode and extended attributes of a file. */
#include "fence/file_attr.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

/*
 * The kernel's limits, in bytes, for the list of a file's extended attributes
 * and for the value of one attribute.
 */
enum { LIST_MAX = 65536, VALUE_MAX = 65536 };

/* The attribute names and values of the old file, and (other_*) of the new. */
struct buffers {
    char list[LIST_MAX];
    char other_list[LIST_MAX];
    char value[VALUE_MAX];
    char other_value[VALUE_MAX];
};

static enum hf_err report_not_kept(const struct hf_fence_path *location,
                                   const char *what, int errnum,
                                   struct hf_error *error)
{
    return hf_fence_io_error(error, errnum,
                             "cannot keep %s of %s, so nothing was changed",
                             what, location->path);
}

static enum hf_err copy_owner(const struct hf_fence_path *location,
                              struct hf_sys *sys, int to,
                              struct hf_error *error)
{
    struct stat stat;
    int result = sys->fstat(sys, to, &stat);

    if (result < 0)
        return report_not_kept(location, "the owner", -result, error);
    if (stat.st_uid != location->stat.st_uid) {
        result = sys->fchown(sys, to, location->stat.st_uid, (gid_t)-1);
        if (result < 0)
            return report_not_kept(location, "the owner", -result, error);
    }
    if (stat.st_gid != location->stat.st_gid) {
        result = sys->fchown(sys, to, (uid_t)-1, location->stat.st_gid);
        if (result < 0)
            return report_not_kept(location, "the group", -result, error);
    }
    /* Set the mode last: changing the owner clears the set-id bits. */
    result = sys->fchmod(sys, to, location->stat.st_mode & 07777);
    return result < 0 ? report_not_kept(location, "the mode", -result, error)
                      : HF_ERR_OK;
}

/*
 * Return whether the extended attribute is a hash of the file's contents. Such
 * attributes are not copied: the kernel computes them for the new file.
 */
static bool is_content_hash(const char *name)
{
    return strcmp(name, "security.ima") == 0 ||
           strcmp(name, "security.evm") == 0;
}

/*
 * Return whether the extended attribute is a security label, such as that of
 * SELinux. A security module that uses labels gives one to every file. So we
 * overwrite labels, but never remove them.
 */
static bool is_label(const char *name)
{
    return strncmp(name, "security.", 9) == 0;
}

static bool is_listed(const char *list, size_t size, const char *name)
{
    for (size_t at = 0; at < size; at += strlen(list + at) + 1) {
        if (strcmp(list + at, name) == 0)
            return true;
    }
    return false;
}

/*
 * List the names of the extended attributes. Returns the size of the list in
 * bytes, or -errno. The size is 0 if the file system has no such attributes.
 */
static ssize_t list_names(int fd, char list[LIST_MAX])
{
    ssize_t size = flistxattr(fd, list, LIST_MAX);

    if (size < 0)
        return errno == ENOTSUP ? 0 : -errno;
    return size;
}

static int copy_value(struct buffers *buffers, int from, int to,
                      const char *name)
{
    ssize_t size = fgetxattr(from, name, buffers->value, VALUE_MAX);
    ssize_t other;

    if (size < 0)
        return errno == ENODATA ? 0 : -errno;
    /*
     * Skip a value that is already right, because setting some labels is
     * forbidden even if the value stays the same.
     */
    other = fgetxattr(to, name, buffers->other_value, VALUE_MAX);
    if (other == size &&
        memcmp(buffers->value, buffers->other_value, (size_t)size) == 0)
        return 0;
    return fsetxattr(to, name, buffers->value, (size_t)size, 0) ? -errno : 0;
}

static enum hf_err copy_xattrs(const struct hf_fence_path *location,
                               struct buffers *buffers, int from, int to,
                               struct hf_error *error)
{
    ssize_t size = list_names(from, buffers->list);
    ssize_t other = list_names(to, buffers->other_list);
    int result = 0;

    if (size < 0 || other < 0)
        return report_not_kept(location, "the extended attributes",
                               (int)-(size < 0 ? size : other), error);
    for (const char *name = buffers->other_list;
         name < buffers->other_list + other; name += strlen(name) + 1) {
        /*
         * Remove attributes that only the new file has, such as an ACL that it
         * inherited from the directory.
         */
        if (!is_label(name) && !is_listed(buffers->list, (size_t)size, name) &&
            fremovexattr(to, name) && errno != ENODATA)
            return report_not_kept(location, name, errno, error);
    }
    for (const char *name = buffers->list; name < buffers->list + size;
         name += strlen(name) + 1) {
        if (!is_content_hash(name))
            result = copy_value(buffers, from, to, name);
        if (result < 0)
            return report_not_kept(location, name, -result, error);
    }
    return HF_ERR_OK;
}

/*
 * Open the file to read its attributes. If the file is not readable, open it
 * for writing instead. O_PATH would need neither permission, but fgetxattr(2)
 * does not work on such a descriptor.
 */
static int open_for_attributes(const struct hf_fence_path *location,
                               struct hf_sys *sys)
{
    const int flags = O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
    int fd =
        sys->open(sys, location->folder, location->name, O_RDONLY | flags, 0);

    if (fd == -EACCES)
        fd = sys->open(sys, location->folder, location->name, O_WRONLY | flags,
                       0);
    return fd;
}

enum hf_err hf_fence_attr_copy(const struct hf_fence_path *location,
                               struct hf_sys *sys, int to,
                               struct hf_error *error)
{
    enum hf_err err = copy_owner(location, sys, to, error);
    struct buffers *buffers;
    int from;

    if (err)
        return err;
    buffers = malloc(sizeof(*buffers));
    if (!buffers)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    from = open_for_attributes(location, sys);
    if (from < 0) {
        err =
            report_not_kept(location, "the extended attributes", -from, error);
    } else {
        err = copy_xattrs(location, buffers, from, to, error);
        sys->close(sys, from);
    }
    free(buffers);
    return err;
}
