/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The implementation of client/enroll.h for programs without libcurl. Both
 * functions always fail.
 */
#include "client/enroll.h"

enum hf_err hf_enroll(struct hf_sys *sys, const struct hf_join_line *token,
                      const char *name, gid_t group, struct hf_enrolled *result,
                      struct hf_error *error)
{
    (void)token;
    (void)name;
    (void)group;
    return hf_renew_credentials(sys, result, error);
}

enum hf_err hf_renew_credentials(struct hf_sys *sys, struct hf_enrolled *result,
                                 struct hf_error *error)
{
    (void)sys;
    (void)result;
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "this needs https, but Holdfast was configured "
                        "--enable-portable");
}
