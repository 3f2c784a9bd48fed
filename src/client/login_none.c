/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The implementation of client/login.h for programs without libcurl. Its
 * functions always fail.
 */
#include "client/login.h"

enum hf_err hf_logout(const char *store, struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "%s: this program was built without libcurl", store);
}

enum hf_err hf_login(struct hf_sys *sys, const char *store,
                     hf_login_invite_fn *invite, struct hf_login_who *who,
                     struct hf_error *error)
{
    (void)sys;
    (void)invite;
    (void)who;
    return hf_logout(store, error);
}
