/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates an HTTP client for https. Loading libcurl would double the start-up
 * time of lockrun, so lockrun links https_other.c instead of https.c. In that
 * implementation, hf_https_client_new calls execv to run the program
 * lockrun-https, which does link libcurl.
 */
#ifndef HF_CLIENT_HTTPS_H
#define HF_CLIENT_HTTPS_H

#include "client/config.h"
#include "client/remote/http.h"

/*
 * Create a client for `store`, a comma-separated list of "https://HOST:PORT".
 * It begins with `addresses`, which has the same form. On success it takes over
 * the strings of `config`, and leaves *config empty. Errors: USAGE, CONFIG,
 * NOMEM, UNAVAILABLE (lockrun-https is not installed).
 */
enum hf_err hf_https_client_new(const char *store, const char *addresses,
                                struct hf_config *config,
                                struct hf_http_client **made,
                                struct hf_error *error);
/* In a program without libcurl, call execv now, as hf_https_client_new would. A
 * failure is not reported. In other programs, turn off OpenSSL's cleanup at
 * exit. That affects the whole process, so a library must not call this. */
void hf_https_prepare(void);

#endif
