/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The password with which the store logs in to etcd. Only for src/store/etcd.
 */
#ifndef HF_STORE_ETCD_CREDENTIALS_H
#define HF_STORE_ETCD_CREDENTIALS_H

#include "base/err.h"

struct hf_etcd;

/*
 * Read the password from the first line of the password file, if one is
 * configured. Errors: CONFIG, DENIED. After an error the old password stays in
 * use.
 */
enum hf_err hf_etcd_read_password(struct hf_etcd *etcd, struct hf_error *error);
#endif
