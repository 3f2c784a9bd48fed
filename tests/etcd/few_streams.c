/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A library for LD_PRELOAD that makes each connection to etcd start with only
 * 100 HTTP/2 stream ids left, as if it had already made a billion calls.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <nghttp2/nghttp2.h>

int nghttp2_session_client_new(nghttp2_session **session,
                               const nghttp2_session_callbacks *callbacks,
                               void *user)
{
    int (*real)(nghttp2_session **, const nghttp2_session_callbacks *, void *) =
        dlsym(RTLD_NEXT, __func__);
    int status = real(session, callbacks, user);

    return status
               ? status
               : nghttp2_session_set_next_stream_id(*session, INT32_MAX - 200);
}
