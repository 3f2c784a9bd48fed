/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The login of a person: the device flow of RFC 8628, and the file that keeps
 * its tokens, one for each `store` ("https://..."). All calls block. In
 * programs without libcurl they fail; hf_open of such a store starts one that
 * has it.
 */
#ifndef HF_CLIENT_LOGIN_H
#define HF_CLIENT_LOGIN_H

#include "api/request.h"
#include "base/sys.h"

/* The head of a request to the arbiter has 16 KB at most. */
enum { HF_LOGIN_TOKEN_SIZE = 12 * 1024 };

/* Who the arbiter says that we are. */
struct hf_login_who {
    char identity[HF_IDENTITY_SIZE];
    char person[HF_PERSON_SIZE]; /* "": it is not among the persons */
};

/* Tell the user where to go. Both texts are the provider's: escape them. */
typedef void hf_login_invite_fn(const char *url, const char *code);

/* Errors: CONFIG (the arbiter has no provider), DENIED, UNAVAILABLE, NOMEM. */
enum hf_err hf_login(struct hf_sys *sys, const char *store,
                     hf_login_invite_fn *invite, struct hf_login_who *who,
                     struct hf_error *error);
/* Remove the file, if there is one, and tell the provider. Errors: UNAVAILABLE.
 */
enum hf_err hf_logout(const char *store, struct hf_error *error);
/*
 * For client/https: the ID token, a new one if possible; "" if nobody has
 * logged in. `trouble` starts zeroed, and remembers a provider that did not
 * answer, so that later calls do not wait for it again. Errors: DENIED (the
 * login has ended, or others can read the file), SUSPENDED (the token has
 * expired, and the provider is unreachable), UNAVAILABLE.
 */
enum hf_err hf_login_token(const char *store, struct hf_error *trouble,
                           char to[HF_LOGIN_TOKEN_SIZE],
                           struct hf_error *error);

#endif
