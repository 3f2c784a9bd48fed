/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the files that `lockctl policy apply` sends to the arbiter. */
#ifndef LOCKCTL_CLASS_FOLDER_H
#define LOCKCTL_CLASS_FOLDER_H

#include "api/request.h"
#include "base/buf.h"

/* The texts for struct hf_policy_in. */
struct policy_texts {
    struct hf_buf settings;
    struct hf_buf classes;
    struct hf_buf webhooks;
};

/* Initializes *to, and reads a policy's folder and a file of webhooks. Either
 * may be NULL, and `webhooks` may be "-". Clear *to even after an error.
 * Errors: CONFIG, NOMEM. */
enum hf_err policy_texts_read(struct policy_texts *to, const char *folder,
                              const char *webhooks, struct hf_error *error);
void policy_texts_clear(struct policy_texts *texts);

#endif
