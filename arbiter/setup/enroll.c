/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/setup/commands.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "arbiter/config/paths.h"
#include "arbiter/config/persons.h"
#include "arbiter/daemon/listen.h"
#include "arbiter/log/log.h"
#include "arbiter/net/tls_ca.h"
#include "base/file.h"
#include "base/utc.h"

enum { FILE_MAX = 65536 };

/* ---- the files ----------------------------------------------------------- */

static void add_settings(const struct arbiter_options *options,
                         const struct arbiter_address *address,
                         const char *host, struct hf_buf *to)
{
    bool is_v6 = strchr(address->name, ':') != NULL;
    const char *rest = options->arbiters;

    (void)hf_buf_printf(to,
                        "# The settings of the host %s. Install this file "
                        "there as\n# /etc/holdfast/holdfast.yaml, with %s.pem "
                        "beside it.\nstore: ",
                        host, host);
    if (!rest)
        (void)hf_buf_printf(to, "https://%s%s%s:%u", is_v6 ? "[" : "",
                            address->name, is_v6 ? "]" : "", address->port);
    while (rest && *rest) {
        int size = (int)strcspn(rest, ",");

        (void)hf_buf_printf(to, "https://%.*s%s", size, rest,
                            rest[size] ? "," : "");
        rest += size + (rest[size] == ',');
    }
    (void)hf_buf_printf(to, "\ncredentials: %s.pem\n", host);
}

static enum hf_err refuse_existing(const char *path, struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_CONFIG,
                        "%s already exists; move it away to make a new one",
                        path);
}

static enum hf_err write_file(const char *path, const struct hf_buf *text,
                              mode_t mode, struct hf_error *error)
{
    int errnum = hf_file_write(AT_FDCWD, path, text, mode,
                               HF_FILE_DURABLE | HF_FILE_EXCLUSIVE);

    if (errnum == EEXIST)
        return refuse_existing(path, error);
    return errnum ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                       "cannot write %s", path)
                  : HF_ERR_OK;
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
                        struct hf_buf *pem, int64_t *expires,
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
        err = hf_tls_ca_enroll(folder, host, pem, expires, error);
    if (seteuid(uid) != 0 || setegid(gid) != 0)
        return hf_error_set_errno(error, HF_ERR_INTERNAL, errno,
                                  "cannot become user %u again", uid);
    return err;
}

static enum hf_err check(const struct arbiter_options *options,
                         const struct arbiter_address *address,
                         struct hf_error *error)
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
    if (arbiter_cluster(options) && !options->arbiters)
        arbiter_log(ARBITER_WARNING,
                    "the host gets one address, and no failover: list all "
                    "arbiters as \"arbiters\", and give them the same CA");
    return arbiter_check_listen(options, error);
}

enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error)
{
    struct arbiter_address address;
    char yaml_path[128], pem_path[128];
    struct hf_buf yaml, pem;
    int64_t expires = 0;
    enum hf_err err = arbiter_public_address(options, &address, error);

    if (err || check(options, &address, error))
        return error->code;
    (void)snprintf(yaml_path, sizeof(yaml_path), "%.64s.yaml", host);
    (void)snprintf(pem_path, sizeof(pem_path), "%.64s.pem", host);
    if (access(yaml_path, F_OK) == 0)
        return refuse_existing(yaml_path, error);
    hf_buf_init(&yaml, FILE_MAX);
    hf_buf_init(&pem, FILE_MAX);
    add_settings(options, &address, host, &yaml);
    err = sign(options, host, &address, &pem, &expires, error);
    if (!err)
        err = write_file(pem_path, &pem, 0600, error);
    if (!err && write_file(yaml_path, &yaml, 0644, error)) {
        err = error->code;
        (void)unlink(pem_path);
    }
    if (!err)
        printf("%s: copy it to %s as /etc/holdfast/holdfast.yaml, unless that "
               "names %s already\n"
               "%s: copy it to %s as /etc/holdfast/%s; secret, and valid until "
               "%.10s\n",
               yaml_path, host, pem_path, pem_path, host, pem_path,
               hf_utc_print_ms(expires * 1000, 0).text);
    hf_buf_clear(&yaml);
    hf_tls_pem_clear(&pem);
    return err;
}
