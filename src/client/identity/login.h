/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Logs a user in at the arbiter's OpenID Connect provider, with the device flow
 * of RFC 8628. The tokens are kept in one file for each `store`
 * ("https://..."). All functions block. They fail in a program that was built
 * without libcurl. If such a program calls hf_open or hf_open_prepare for an
 * https store, that call execs another program, which has libcurl (see
 * client/remote/https.h).
 */
#ifndef HF_CLIENT_LOGIN_H
#define HF_CLIENT_LOGIN_H

#include "api/request.h"
#include "base/sys.h"

/* A token must fit into the headers of a request, which the arbiter limits to
 * 16 KB. */
enum { HF_LOGIN_TOKEN_SIZE = 12 * 1024 };

/* The user's identity, as the arbiter reports it. */
struct hf_login_who {
    char identity[HF_IDENTITY_SIZE];
    /* The name that the arbiter's setting "persons" gives to this identity, or
     * "". */
    char person[HF_PERSON_SIZE];
};

/*
 * A callback that tells the user which URL to open and which code to enter
 * there. Both strings come from the provider, so escape them before printing.
 */
typedef void hf_login_invite_fn(const char *url, const char *code);

/* Log in, wait until the user has confirmed the code, and save the tokens.
 * Errors: CONFIG (the arbiter has no provider), DENIED, UNAVAILABLE, NOMEM. */
enum hf_err hf_login(struct hf_sys *sys, const char *store,
                     hf_login_invite_fn *invite, struct hf_login_who *who,
                     struct hf_error *error);
/* Remove the token file if it exists, and ask the provider to revoke the
 * refresh token. Error: UNAVAILABLE. */
enum hf_err hf_logout(const char *store, struct hf_error *error);
/*
 * Get the user's ID token for client/remote/https.c, refreshing it if possible.
 * `to` is set to "" if the user has not logged in. Initialize *trouble with
 * zeros and pass it to every call: it remembers that the provider did not
 * answer, so that later calls do not wait for it again. Errors: DENIED (the
 * login has ended, or other users can read the file), SUSPENDED (the token has
 * expired and the provider is unreachable), UNAVAILABLE.
 */
enum hf_err hf_login_token(const char *store, struct hf_error *trouble,
                           char to[HF_LOGIN_TOKEN_SIZE],
                           struct hf_error *error);

#endif
