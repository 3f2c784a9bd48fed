/* SPDX-License-Identifier: Apache-2.0 */
/* The libcurl options that all users of libcurl in this project share. */
#ifndef HF_HTTP_CURL_H
#define HF_HTTP_CURL_H

#include <curl/curl.h>

#include "base/buf.h"
#include "base/time.h"

struct hf_curl_options {
    const char *url;
    bool allows_http;    /* allow plain http as well as https */
    const char *ca_file; /* NULL or "" selects the system's CAs */
    /* These two buffers must outlive the transfers. */
    /* Receives the body. If NULL, the caller must set its own write
     * callback. */
    struct hf_buf *answer;
    char *why; /* an error buffer of CURL_ERROR_SIZE bytes */
};

/*
 * Configure `easy` with these options. It then uses HTTP/1.1, verifies
 * certificates, follows no redirects, uses no signals, and does not wait for a
 * DNS lookup that has timed out. Returns false if `easy` is NULL, or if out of
 * memory.
 */
bool hf_curl_set_up(CURL *easy, const struct hf_curl_options *options);
/* Create a pool of connections for hf_curl_renew, for use by one thread. Free
 * it with curl_share_cleanup, after its handles. Returns NULL if out of memory.
 */
CURLSH *hf_curl_pool_new(void);
/*
 * Replace *easy by a new handle that has the same options, and that keeps its
 * connections in `pool`. Returns false if out of memory; *easy is still valid
 * then.
 *
 * No handle may serve two requests. Before version 8.1, libcurl would use
 * freed memory if the first header of the second answer began with a blank
 * (https://github.com/curl/curl/pull/11103).
 */
bool hf_curl_renew(CURL **easy, CURLSH *pool);
/* Return the most specific message for a failed transfer: the text in the error
 * buffer `why`, or else libcurl's text for `result`. */
const char *hf_curl_why(CURLcode result, const char *why);

/* Return the pause that the last answer asks for with Retry-After, as seconds
 * or as a date. It is 0 without that header, and at most a day. */
struct hf_duration hf_curl_retry_after(CURL *easy);

#endif
