/* SPDX-License-Identifier: Apache-2.0 */
/* The command "arbiter enroll HOST"; see enroll.h. */
#include "arbiter/setup/enroll.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "arbiter/config/paths.h"
#include "arbiter/config/persons.h"
#include "arbiter/config/servers.h"
#include "arbiter/daemon/listen.h"
#include "arbiter/log/log.h"
#include "arbiter/net/tls_ca.h"
#include "arbiter/setup/connect.h"
#include "base/file.h"
#include "base/utc.h"
#include "client/call.h"

enum { FILE_MAX = 65536 };

/* ---- the files ----------------------------------------------------------- */

static enum hf_err add_settings(const struct arbiter_options *options,
                                const char *host, struct hf_buf *to,
                                struct hf_error *error)
{
    struct hf_buf addresses = HF_BUF_INIT(FILE_MAX);
    enum hf_err err = servers_addresses(options, NULL, &addresses, error);

    (void)hf_buf_printf(to,
                        "# The settings of the host %s. Install this file "
                        "there as\n# /etc/holdfast/holdfast.yaml, with %s.pem "
                        "beside it.\nstore: ",
                        host, host);
    if (addresses.size)
        hf_store_of_addresses(addresses.data, to);
    (void)hf_buf_printf(to, "\ncredentials: %s.pem\n", host);
    hf_buf_clear(&addresses);
    return err;
}

/* Write the file, unless it already exists. */
static enum hf_err write_file(const char *path, const struct hf_buf *text,
                              mode_t mode, struct hf_error *error)
{
    int errnum = 0;

    if (access(path, F_OK) != 0)
        errnum = hf_file_write(AT_FDCWD, path, text, mode,
                               HF_FILE_DURABLE | HF_FILE_EXCLUSIVE);
    return errnum ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                       "cannot write %s", path)
                  : HF_ERR_OK;
}

/* ---- the authority ------------------------------------------------------- */

/* If we are root, switch to the user who owns the arbiter's state directory.
 * The arbiter can then read the files that we create, and that user cannot
 * redirect root's writes with symbolic links. */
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

/* Create the host's credentials in `pem`, unless `pem` already contains
 * credentials. Then check the credentials, and describe them in `record`. */
static enum hf_err ensure_credentials(const struct arbiter_options *options,
                                      const char *host, struct hf_buf *pem,
                                      struct hf_host *record,
                                      struct hf_error *error)
{
    uid_t uid = geteuid();
    gid_t gid = getegid();
    struct arbiter_address address;
    char folder[PATH_MAX];
    enum hf_err err;

    if (arbiter_tls_folder(options, folder, error) ||
        arbiter_public_address(options, &address, error))
        return error->code;
    err = become_owner(folder, error);
    if (!err)
        err = hf_tls_ca_prepare(folder, address.name, error);
    if (!err && !pem->size)
        err = hf_tls_ca_enroll(folder, host, pem, error);
    if (!err && (hf_tls_ca_read_host(folder, pem->data, record, error) ||
                 strcmp(record->name, host) != 0))
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "%s.pem exists, but is not a valid certificate of "
                           "this CA for %s; move it away to make a new one",
                           host, host);
    if (seteuid(uid) != 0 || setegid(gid) != 0)
        return hf_error_set_errno(error, HF_ERR_INTERNAL, errno,
                                  "cannot become user %u again", uid);
    return err;
}

/* ---- the command --------------------------------------------------------- */

/* Register the host with the running arbiter, so that no other machine can
 * enroll itself under the same name with a join token. */
static enum hf_err record_host(const struct arbiter_options *options,
                               const struct hf_host *host,
                               struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_HOST_RECORD};
    struct hf_transport *transport;
    struct hf_sys sys;
    enum hf_err err;

    request.in.enrollment.host = *host;
    hf_sys_init_real(&sys);
    if (arbiter_connect(options, &sys, &transport, error))
        return error->code;
    err = hf_call(&sys, transport, &request, error);
    transport->ops->close(transport);
    hf_request_clear(&request);
    return err;
}

static enum hf_err check_arguments(const struct arbiter_options *options,
                                   const char *host, struct hf_error *error)
{
    if (!arbiter_has_own_tls(options))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "this arbiter uses the certificates of another CA "
                            "(tls.client_ca); ask that one to sign for hosts");
    if (!hf_is_host_name(host))
        return hf_error_set(error, HF_ERR_USAGE,
                            "\"%.80s\" cannot be the name of a host: use 1 to "
                            "64 letters, digits, dots and dashes",
                            host);
    if (arbiter_cluster(options) && !options->arbiters &&
        !servers_are_followed(options))
        arbiter_log(ARBITER_WARNING,
                    "the host gets one address, and no failover: list all "
                    "arbiters as \"arbiters\", and give them the same CA");
    return arbiter_check_listen(options, error);
}

static enum hf_err write_files(const struct arbiter_options *options,
                               const char *host, struct hf_buf *yaml,
                               struct hf_buf *pem, struct hf_host *record,
                               struct hf_error *error)
{
    char yaml_path[128], pem_path[128];
    int errnum;

    (void)snprintf(yaml_path, sizeof(yaml_path), "%s.yaml", host);
    (void)snprintf(pem_path, sizeof(pem_path), "%s.pem", host);
    errnum = hf_file_read(AT_FDCWD, pem_path, pem);
    if (!errnum && !pem->size)
        errnum = ENODATA;
    if (errnum && errnum != ENOENT)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                  "cannot read %s", pem_path);
    if (add_settings(options, host, yaml, error) ||
        ensure_credentials(options, host, pem, record, error) ||
        write_file(pem_path, pem, 0600, error) ||
        write_file(yaml_path, yaml, 0644, error))
        return error->code;
    printf("%s: copy it to %s as /etc/holdfast/holdfast.yaml, unless that "
           "names %s already\n"
           "%s: copy it to %s as /etc/holdfast/%s; secret, and valid until "
           "%.10s%s\n",
           yaml_path, host, pem_path, pem_path, host, pem_path,
           hf_utc_print_ms(record->expires_ms, 0).text,
           errnum ? "" : "; it existed already");
    (void)fflush(stdout);
    return HF_ERR_OK;
}

enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error)
{
    struct hf_buf yaml = HF_BUF_INIT(FILE_MAX);
    struct hf_buf pem = HF_BUF_INIT(FILE_MAX);
    struct hf_host record = {.issued_ms = 0};
    enum hf_err err = check_arguments(options, host, error);

    if (!err)
        err = write_files(options, host, &yaml, &pem, &record, error);
    /* This failure is only a warning, because hosts may be enrolled before the
     * arbiter has ever been started. */
    if (!err && record_host(options, &record, error))
        arbiter_log(ARBITER_WARNING,
                    "%s is not in the list of hosts until its first renewal, "
                    "so a join token could get its name; run this again when "
                    "the arbiter is ready (%s)",
                    host, error->text);
    hf_buf_clear(&yaml);
    hf_tls_pem_clear(&pem);
    return err;
}
