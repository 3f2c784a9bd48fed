/* SPDX-License-Identifier: Apache-2.0 */
/* The password that the store shows to etcd. Only for src/store/etcd. */
#ifndef HF_STORE_ETCD_CREDENTIALS_H
#define HF_STORE_ETCD_CREDENTIALS_H

#include "base/err.h"

struct hf_etcd;

/* Read the first line of the password file. Errors: CONFIG, DENIED; then the
 * old password stays. */
enum hf_err hf_etcd_read_password(struct hf_etcd *etcd, struct hf_error *error);
#endif
