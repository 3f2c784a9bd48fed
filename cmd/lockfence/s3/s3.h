/* SPDX-License-Identifier: Apache-2.0 */
/* What the s3 commands share: the store that options and environment select. */
#ifndef LOCKFENCE_S3_S3_H
#define LOCKFENCE_S3_S3_H

#include "cmd/lockfence/frame.h"
#include "fence/s3_object.h"

/* One store, and the object that the first operand names. */
struct s3_session {
    struct hf_s3_config config;
    struct hf_s3_name name;
    char url[HF_S3_BUCKET_MAX + HF_S3_KEY_MAX +
             16]; /* of `name`, for messages */
    struct hf_s3 *s3;
};

extern const char s3_user_agent[];

/*
 * `key_may_be_empty`: the operand may be a bucket or a directory. Errors:
 * USAGE, CONFIG, NOMEM, UNAVAILABLE. After success, call s3_close.
 */
enum hf_err s3_open(const struct lockfence_run *run, bool key_may_be_empty,
                    struct s3_session *session);
void s3_close(struct s3_session *session);

#endif
