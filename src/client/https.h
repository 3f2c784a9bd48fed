/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP clients for https. libcurl would double the time that lockrun needs to
 * start, so lockrun links https_other.c instead of https.c. There, this
 * function replaces the process with lockrun-https.
 */
#ifndef HF_CLIENT_HTTPS_H
#define HF_CLIENT_HTTPS_H

#include "client/config.h"
#include "client/http.h"

/*
 * `store` is a list of "https://HOST:PORT" with commas. Takes over the texts of
 * `config` if it succeeds. Errors: USAGE, CONFIG, NOMEM, UNAVAILABLE (the other
 * program is not installed).
 */
enum hf_err hf_https_client_new(const char *store, struct hf_config *config,
                                struct hf_http_client **made,
                                struct hf_error *error);
/* Replace the process now, if the function above would. Reports no error. */
void hf_https_prepare(void);

#endif
