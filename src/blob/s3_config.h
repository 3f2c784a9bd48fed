/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds credentials, region and endpoint of an S3 store where the AWS tools do:
 * in options, environment, ~/.aws/credentials and ~/.aws/config with their
 * profiles. Sources that need the network or run a program (container and
 * instance metadata, SSO, assumed roles, credential_process) are not supported;
 * if no other credentials are found, the error message says so. Used by
 * `lockfence s3` and by the blob store in S3 (blob.h). Reads files, but does
 * not use the network.
 */
#ifndef HF_BLOB_S3_CONFIG_H
#define HF_BLOB_S3_CONFIG_H

#include "base/err.h"
#include "base/sys.h"

enum hf_s3_style { HF_S3_STYLE_AUTO, HF_S3_STYLE_PATH, HF_S3_STYLE_VIRTUAL };

/* Values from the command line, borrowed; NULL if not given. */
struct hf_s3_choices {
    const char *profile;
    const char *region;
    const char *endpoint;
};

/* The struct owns all of its strings. A setting that is not set is NULL. */
struct hf_s3_config {
    char *access_key;
    char *secret_key;
    char *session_token;
    char *region;   /* never NULL after success; the default is us-east-1 */
    char *endpoint; /* NULL means AWS */
    char *ca_bundle;
    enum hf_s3_style style;
};

/*
 * Fill in *config. `environment` is a list as in environ(7). Errors: CONFIG (an
 * unknown profile, incomplete or missing keys, or an error in reading a file),
 * NOMEM. A file that is missing, or that the user may not read, is skipped.
 * Call hf_s3_config_clear after success.
 */
enum hf_err hf_s3_config_find(struct hf_sys *sys,
                              const struct hf_s3_choices *choices,
                              char *const *environment,
                              struct hf_s3_config *config,
                              struct hf_error *error);
/* Erase the secret key, and free all strings. */
void hf_s3_config_clear(struct hf_s3_config *config);

#endif
