/* SPDX-License-Identifier: Apache-2.0 */
/* The password and the certificate that the store shows to etcd. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "store/etcd/etcd.h"
#include "store/etcd/state.h"

enum hf_err hf_etcd_read_password(struct hf_etcd *etcd, struct hf_error *error)
{
    char line[sizeof(etcd->password)] = "";
    const char *path = etcd->password_file;
    FILE *file;

    if (!path)
        return HF_ERR_OK;
    file = fopen(path, "re");
    if (!file)
        return hf_error_set_errno(
            error, errno == EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG, errno,
            "cannot read %s", path);
    if (!fgets(line, sizeof(line), file))
        line[0] = '\0';
    (void)fclose(file);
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
