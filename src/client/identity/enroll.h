/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The host's side of enrollment: the host uses a join token to obtain a
 * certificate, and later renews the certificate. The private key is generated
 * on the host and is never sent. Both functions block. They use this machine's
 * configuration file (client/config.h) and files in the same folder. In a build
 * without libcurl, both fail with UNAVAILABLE.
 */
#ifndef HF_CLIENT_ENROLL_H
#define HF_CLIENT_ENROLL_H

#include "api/enrollment.h"
#include "client/config.h"

struct hf_enrolled {
    bool has_new_addresses; /* the host now uses the token's arbiters */
    bool has_changed;       /* a file was written, or would be in a dry run */
    bool replaces;      /* the earlier certificates of the name are revoked */
    int64_t expires_ms; /* when the certificate expires, or 0 if unknown */
    char path[HF_CREDENTIALS_PATH_SIZE]; /* the credentials file, or "" */
};

/*
 * Enroll this host under `name`. The credentials are made readable for `group`,
 * or only for their owner if `group` is (gid_t)-1. If the arbiter accepts the
 * credentials that the host already has, nothing is changed, unless the token
 * was made to replace them. A dry run changes nothing here or in the store.
 * After an error, a second call continues with the same private key.
 * Errors: CONFIG (the host is already configured differently), DENIED (the
 * token or the name was refused, or the server does not have the token's CA),
 * USAGE, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_enroll(struct hf_sys *sys, const struct hf_join_line *join_token,
                      const char *name, gid_t group, bool is_dry_run,
                      struct hf_enrolled *result, struct hf_error *error);
/*
 * Get a new certificate, and update the file that the setting `credentials`
 * names. The file keeps its key, owner and mode. This succeeds without a change
 * if there is no such setting, or if the certificate is not from the arbiter's
 * built-in CA. Errors: CONFIG, DENIED, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_renew_credentials(struct hf_sys *sys, struct hf_enrolled *result,
                                 struct hf_error *error);

#endif
