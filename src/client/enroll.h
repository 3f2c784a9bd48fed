/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host gets its credentials with a join token, and renews them. Its private
 * key is made here and never sent. Both functions block, and work on the
 * configuration file of this machine (client/config.h) and beside it. A build
 * without libcurl fails both with UNAVAILABLE.
 */
#ifndef HF_CLIENT_ENROLL_H
#define HF_CLIENT_ENROLL_H

#include "api/enrollment.h"
#include "client/config.h"

struct hf_enrolled {
    bool has_changed;                    /* a file was written */
    int64_t expires_ms;                  /* of the certificate; 0: not known */
    char path[HF_CREDENTIALS_PATH_SIZE]; /* of the credentials, or "" */
};

/*
 * Enroll this host as `name`, and let `group` read the credentials; (gid_t)-1:
 * nobody else. If the host has valid credentials of that name and CA, nothing
 * is asked or changed. After an error, another call goes on with the same key.
 * Errors: CONFIG (it is set up differently), DENIED (the token, the name, or a
 * server that is not the token's), USAGE, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_enroll(struct hf_sys *sys, const struct hf_join_line *token,
                      const char *name, gid_t group, struct hf_enrolled *result,
                      struct hf_error *error);
/*
 * Replace the certificates in the file of `credentials`, which keeps its key,
 * owner and mode. It is no error if there is no such setting, or the arbiter
 * did not issue them. Errors: CONFIG, DENIED, UNAVAILABLE, NOMEM.
 */
enum hf_err hf_renew_credentials(struct hf_sys *sys, struct hf_enrolled *result,
                                 struct hf_error *error);

#endif
