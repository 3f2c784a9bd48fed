/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/enroll.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "arbiter/net/tls_ca.h"
#include "arbiter/paths.h"
#include "base/utc.h"

enum { FILE_MAX = 65536 };

/* ---- the file ------------------------------------------------------------ */

static void add_block(struct hf_buf *to, const char *name,
                      const struct hf_buf *text)
{
    (void)hf_buf_printf(to, "%s: |\n", name);
    for (const char *line = text->data; *line;) {
        size_t size = strcspn(line, "\n");

        (void)hf_buf_printf(to, "  %.*s\n", (int)size, line);
        line += size + (line[size] == '\n');
    }
}

static enum hf_err compose(const char *host,
                           const struct arbiter_address *address,
                           const struct hf_tls_enrolled *enrolled,
                           const char *until, struct hf_buf *to)
{
    bool is_v6 = strchr(address->name, ':') != NULL;

    (void)hf_buf_printf(to,
                        "# Lets the host %s use the locks of an arbiter. "
                        "Install this file there "
                        "as\n"
                        "# /etc/holdfast/holdfast.yaml. Whoever can read it "
                        "can take locks as %s:\n"
                        "# it contains a private key. Valid until %s.\n"
                        "store: https://%s%s%s:%u\n",
                        host, host, until, is_v6 ? "[" : "", address->name,
                        is_v6 ? "]" : "", address->port);
    add_block(to, "ca", &enrolled->ca);
    add_block(to, "certificate", &enrolled->certificate);
    add_block(to, "key", &enrolled->key);
    return to->failed;
}

static enum hf_err write_file(const char *path, const struct hf_buf *text,
                              struct hf_error *error)
{
    int fd =
        open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    int errnum = errno;

    if (fd < 0 && errnum == EEXIST)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s already exists; move it away to make a new one",
                            path);
    if (fd < 0)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                  "cannot create %s", path);
    errno = ENOSPC; /* after a short write */
    if (write(fd, text->data, text->size) == (ssize_t)text->size &&
        fsync(fd) == 0) {
        (void)close(fd);
        return HF_ERR_OK;
    }
    errnum = errno;
    (void)close(fd);
    (void)unlink(path);
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                              "cannot write %s", path);
}

/* ---- the authority ------------------------------------------------------- */

/* Root works in the folder of the arbiter as its owner, so that the arbiter can
 * read what is created, and cannot lead root elsewhere. */
static enum hf_err become_owner(const char *folder, struct hf_error *error)
{
    char parent[PATH_MAX];
    struct stat about;

    (void)snprintf(parent, sizeof(parent), "%s", folder);
    *strrchr(parent, '/') = '\0';
    if (stat(*parent ? parent : "/", &about) != 0)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errno,
                                  "there is no directory %s; start the arbiter "
                                  "once, or create it",
                                  parent);
    if (geteuid() == 0 && about.st_uid != 0 &&
        (setegid(about.st_gid) != 0 || seteuid(about.st_uid) != 0))
        return hf_error_set_errno(error, HF_ERR_DENIED, errno,
                                  "cannot act as the owner of %s", parent);
    return HF_ERR_OK;
}

static enum hf_err sign(const struct arbiter_options *options, const char *host,
                        const struct arbiter_address *address,
                        struct hf_tls_enrolled *enrolled,
                        struct hf_error *error)
{
    uid_t uid = geteuid();
    gid_t gid = getegid();
    char folder[PATH_MAX];
    enum hf_err err = arbiter_tls_folder(options, folder, error);

    if (err)
        return err;
    err = become_owner(folder, error);
    if (!err)
        err = hf_tls_ca_prepare(folder, address->name, error);
    if (!err)
        err = hf_tls_ca_enroll(folder, host, enrolled, error);
    if (seteuid(uid) != 0 || setegid(gid) != 0)
        return hf_error_set_errno(error, HF_ERR_INTERNAL, errno,
                                  "cannot become user %u again", uid);
    return err;
}

static enum hf_err check(const struct arbiter_options *options,
                         const struct arbiter_address *address,
                         const char *path, struct hf_error *error)
{
    if (!arbiter_has_own_tls(options))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "this arbiter uses the certificates of another CA "
                            "(tls.client_ca); ask that one to sign for hosts");
    if (!address->port)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "other hosts cannot reach this arbiter: add an "
                            "address such as https:0.0.0.0:7420 to \"listen\" "
                            "in " ARBITER_CONFIG);
    if (access(path, F_OK) == 0)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s already exists; move it away to make a new one",
                            path);
    return HF_ERR_OK;
}

enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error)
{
    struct hf_tls_enrolled enrolled = {.expires = 0};
    struct arbiter_address address;
    char path[128];
    char until[32];
    struct hf_buf text;
    enum hf_err err = arbiter_public_address(options, &address, error);

    (void)snprintf(path, sizeof(path), "%.64s.yaml", host);
    if (!err)
        err = check(options, &address, path, error);
    if (!err)
        err = sign(options, host, &address, &enrolled, error);
    hf_buf_init(&text, FILE_MAX);
    if (!err) {
        struct hf_wall end = {enrolled.expires * INT64_C(1000000000)};

        (void)snprintf(until, sizeof(until), "%.10s",
                       hf_utc_print(end, 0).text);
        err = compose(host, &address, &enrolled, until, &text)
                  ? hf_error_set(error, HF_ERR_NOMEM, "out of memory")
                  : write_file(path, &text, error);
    }
    if (!err)
        printf("%s: copy it to %s as /etc/holdfast/holdfast.yaml; valid until "
               "%s\n",
               path, host, until);
    if (text.data)
        explicit_bzero(text.data, text.size);
    hf_buf_clear(&text);
    hf_tls_enrolled_clear(&enrolled);
    return err;
}
