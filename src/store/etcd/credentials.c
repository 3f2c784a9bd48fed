/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reading and reloading the password and the certificate with which the store
 * authenticates to etcd.
 */
#include "store/etcd/credentials.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "store/etcd/etcd.h"
#include "store/etcd/state.h"

enum hf_err hf_etcd_read_password(struct hf_etcd *etcd, struct hf_error *error)
{
    char line[sizeof(etcd->password)] = "";
    const char *path = etcd->password_file;
    struct hf_sys *sys = etcd->sys;
    int fd;

    if (!path)
        return HF_ERR_OK;
    fd = sys->open(sys, AT_FDCWD, path, O_RDONLY, 0);
    if (fd < 0)
        return hf_error_set_errno(error,
                                  fd == -EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG,
                                  -fd, "cannot read %s", path);
    (void)sys->pread(sys, fd, line, sizeof(line) - 1, 0);
    (void)sys->close(sys, fd);
    line[strcspn(line, "\r\n")] = '\0';
    if (!line[0])
        return hf_error_set(error, HF_ERR_CONFIG, "%s: there is no password",
                            path);
    memcpy(etcd->password, line, sizeof(line));
    explicit_bzero(line, sizeof(line));
    return HF_ERR_OK;
}

enum hf_err hf_etcd_reload(struct hf_store *store, struct hf_error *error)
{
    struct hf_etcd *etcd = (struct hf_etcd *)store;
    enum hf_err err = hf_grpc_reload(etcd->grpc, error);

    return err ? err : hf_etcd_read_password(etcd, error);
}

int64_t hf_etcd_certificate_expires(const struct hf_store *store)
{
    return hf_grpc_certificate_expires(((const struct hf_etcd *)store)->grpc);
}
