/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the S3 store that the options and the environment select. All s3
 * commands of lockfence use this. */
#ifndef LOCKFENCE_S3_S3_H
#define LOCKFENCE_S3_S3_H

#include "cmd/lockfence/frame.h"
#include "fence/s3_object.h"

/* One store, and the object that the first operand names. */
struct s3_remote {
    struct hf_s3_config config;
    struct hf_s3_name name;
    /* `name` as an s3:// URL, for messages. */
    char url[HF_S3_BUCKET_MAX + HF_S3_KEY_MAX + 16];
    struct hf_s3 *s3;
};

extern const char s3_user_agent[];

/*
 * Parse the first operand, find the credentials, and create the S3 client. With
 * `key_may_be_empty`, the operand may name just a bucket. Errors: USAGE,
 * CONFIG, NOMEM, UNAVAILABLE. After success, call s3_close.
 */
enum hf_err s3_open(const struct lockfence_run *run, bool key_may_be_empty,
                    struct s3_remote *remote);
/* Free the client and the credentials. */
void s3_close(struct s3_remote *remote);

#endif
