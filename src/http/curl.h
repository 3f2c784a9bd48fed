/* SPDX-License-Identifier: Apache-2.0 */
/* The options of libcurl that all its users here share. */
#ifndef HF_HTTP_CURL_H
#define HF_HTTP_CURL_H

#include <curl/curl.h>

#include "base/buf.h"

struct hf_curl_options {
    const char *url;
    bool allows_http;    /* besides https */
    const char *ca_file; /* NULL or "": the certificates of the system */
    /* These two must outlive the transfers. */
    struct hf_buf *answer; /* gets the body; NULL: the caller sets a callback */
    char *why;             /* CURL_ERROR_SIZE bytes, for hf_curl_why */
};

/* HTTP/1.1, verified certificates, no redirections, no signals, and no wait for
 * a name look-up that was given up. False: `easy` is NULL, or out of memory. */
bool hf_curl_set_up(CURL *easy, const struct hf_curl_options *options);
/* The best text for a transfer that failed. */
const char *hf_curl_why(CURLcode result, const char *why);

#endif
