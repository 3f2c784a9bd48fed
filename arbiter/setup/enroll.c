/* SPDX-License-Identifier: Apache-2.0 */
/* The command "arbiter enroll HOST"; see enroll.h. */
#include "arbiter/setup/enroll.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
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
#include "base/words.h"
#include "client/call.h"

enum { FILE_MAX = 65536, FILE_NAME_SIZE = 128, ATTEMPTS_MAX = 3 };

struct enrollment {
    const struct arbiter_options *options;
    const char *host;
    char yaml_path[FILE_NAME_SIZE];
    char pem_path[FILE_NAME_SIZE];
    struct hf_buf yaml;
    struct hf_buf pem;
    bool had_pem; /* the credentials existed before the command */
    struct hf_host record;
    /* Why no arbiter was ready to register the host; the code is OK if one was.
     */
    struct hf_error unregistered;
};

static bool is_proxy(const struct arbiter_options *options, const char *host)
{
    char identity[HF_IDENTITY_SIZE];

    (void)snprintf(identity, sizeof(identity), "cert:%s", host);
    return hf_word_index(options->access->proxies, ",", identity) >= 0;
}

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

/* Write a new file. Fails if the file exists. */
static enum hf_err write_file(const char *path, const struct hf_buf *text,
                              mode_t mode, struct hf_error *error)
{
    int errnum = hf_file_write(AT_FDCWD, path, text, mode,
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
        err =
            hf_tls_ca_enroll(folder, host, is_proxy(options, host), pem, error);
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

/*
 * Register the host with the running arbiter, which revokes the earlier
 * certificates of its name. Hosts may be enrolled before the arbiter has been
 * started or its cluster initialized, so those two cases only give a warning.
 * The error DENIED means that the arbiter does not accept the certificate.
 */
static enum hf_err record_host(struct enrollment *enrollment,
                               struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_HOST_RECORD};
    struct hf_transport *transport;
    struct hf_sys sys;

    request.in.enrollment.host = enrollment->record;
    hf_sys_init_real(&sys);
    if (!arbiter_connect(enrollment->options, &sys, &transport, error)) {
        enum hf_err err = hf_call(&sys, transport, &request, error);

        transport->ops->close(transport);
        hf_request_clear(&request);
        if (err != HF_ERR_SEALED)
            return err;
    }
    enrollment->unregistered = *error;
    return HF_ERR_OK;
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

static enum hf_err read_existing(struct enrollment *enrollment,
                                 struct hf_error *error)
{
    int errnum = hf_file_read(AT_FDCWD, enrollment->pem_path, &enrollment->pem);

    if (!errnum && !enrollment->pem.size)
        errnum = ENODATA;
    if (errnum && errnum != ENOENT)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                  "cannot read %s", enrollment->pem_path);
    enrollment->had_pem = !errnum;
    return HF_ERR_OK;
}

/* The files are written first, so that no certificate is revoked unless its
 * successor is on disk. */
static enum hf_err write_and_record(struct enrollment *enrollment,
                                    struct hf_error *error)
{
    for (int attempt = 1;; attempt++) {
        if (ensure_credentials(enrollment->options, enrollment->host,
                               &enrollment->pem, &enrollment->record, error) ||
            (!enrollment->had_pem &&
             write_file(enrollment->pem_path, &enrollment->pem, 0600, error)) ||
            (!is_proxy(enrollment->options, enrollment->host) &&
             access(enrollment->yaml_path, F_OK) != 0 &&
             write_file(enrollment->yaml_path, &enrollment->yaml, 0644, error)))
            return error->code;
        if (!record_host(enrollment, error))
            return HF_ERR_OK;
        if (error->code != HF_ERR_DENIED)
            return hf_error_wrap(error,
                                 "%s is not registered yet, so run this again",
                                 enrollment->pem_path);
        if (enrollment->had_pem)
            return hf_error_wrap(error, "move %s away to make a new one",
                                 enrollment->pem_path);
        /* The name may have been enrolled or revoked in this very second. A
         * certificate of the next second can be told from the earlier ones. */
        (void)unlink(enrollment->pem_path);
        hf_tls_pem_clear(&enrollment->pem);
        hf_buf_init(&enrollment->pem, FILE_MAX);
        if (attempt == ATTEMPTS_MAX)
            return error->code;
        (void)poll(NULL, 0, 1000);
    }
}

static void print_result(const struct enrollment *enrollment)
{
    const char *host = enrollment->host;
    const char *pem_path = enrollment->pem_path;

    if (is_proxy(enrollment->options, host))
        printf("%s: give it to the proxy %s", pem_path, host);
    else
        printf("%s: copy it to %s as /etc/holdfast/holdfast.yaml, unless that "
               "names %s already\n"
               "%s: copy it to %s as /etc/holdfast/%s",
               enrollment->yaml_path, host, pem_path, pem_path, host, pem_path);
    printf("; secret, and valid until %.10s%s\n",
           hf_utc_print_ms(enrollment->record.expires_ms, 0).text,
           enrollment->had_pem ? "; it existed already" : "");
    (void)fflush(stdout);
    if (enrollment->unregistered.code)
        arbiter_log(
            ARBITER_WARNING,
            "%s is not in the list of hosts, so its earlier certificates "
            "stay valid, and a join token could get its name; run this "
            "again when the arbiter is ready (%s)",
            enrollment->host, enrollment->unregistered.text);
}

/* Print the host's present enrollment, if the arbiter has a record of one. */
static enum hf_err print_present(const struct enrollment *enrollment,
                                 struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_HOST_LIST};
    const struct hf_enrollment_out *page = &list.out.enrollment;
    struct hf_transport *transport;
    enum hf_err err = HF_ERR_OK;
    struct hf_sys sys;

    hf_sys_init_real(&sys);
    if (arbiter_connect(enrollment->options, &sys, &transport, error))
        return error->code;
    for (bool more = true; more; hf_request_clear(&list)) {
        err = hf_call(&sys, transport, &list, error);
        for (size_t i = 0; !err && i < page->host_count; i++) {
            const struct hf_host *host = &page->hosts[i];

            memcpy(list.in.enrollment.after, host->name, HF_HOST_NAME_SIZE);
            if (strcasecmp(host->name, enrollment->host) == 0)
                printf("%s has a certificate of %s, which is %s\n", host->name,
                       hf_utc_print_ms(host->issued_ms, 0).text,
                       hf_enrollment_state_names[host->state]);
        }
        more = !err && page->more;
    }
    transport->ops->close(transport);
    return err;
}

static void print_plan(const struct enrollment *enrollment)
{
    struct hf_error error;

    if (print_present(enrollment, &error))
        arbiter_log(ARBITER_WARNING, "cannot tell whether %s is enrolled: %s",
                    enrollment->host, error.text);
    printf("would %s %s, and revoke all earlier certificates of %s\n",
           enrollment->had_pem ? "check and register" : "write",
           enrollment->pem_path, enrollment->host);
}

enum hf_err arbiter_enroll(const struct arbiter_options *options,
                           const char *host, struct hf_error *error)
{
    struct enrollment enrollment = {.options = options,
                                    .host = host,
                                    .yaml = HF_BUF_INIT(FILE_MAX),
                                    .pem = HF_BUF_INIT(FILE_MAX)};
    enum hf_err err = HF_ERR_OK;

    (void)snprintf(enrollment.yaml_path, FILE_NAME_SIZE, "%s.yaml", host);
    (void)snprintf(enrollment.pem_path, FILE_NAME_SIZE, "%s.pem", host);
    if (check_arguments(options, host, error) ||
        read_existing(&enrollment, error) ||
        add_settings(options, host, &enrollment.yaml, error) ||
        (!options->is_dry_run && write_and_record(&enrollment, error)))
        err = error->code;
    else if (options->is_dry_run)
        print_plan(&enrollment);
    else
        print_result(&enrollment);
    hf_buf_clear(&enrollment.yaml);
    hf_tls_pem_clear(&enrollment.pem);
    return err;
}
