/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces bucket.c in a build without libcurl. */
#include "blob/blob.h"

struct hf_blob_store *hf_blob_bucket_open(struct hf_sys *sys, const char *url,
                                          struct hf_error *error)
{
    (void)sys;
    (void)url;
    hf_error_set(error, HF_ERR_UNAVAILABLE,
                 "this build was configured --enable-portable; use a folder");
    return NULL;
}
