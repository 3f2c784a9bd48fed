/* SPDX-License-Identifier: Apache-2.0 */
/* HTTP/2 for gRPC calls, with nghttp2. See h2.h. */
#include "store/etcd/net/h2.h"

#include <stdlib.h>
#include <string.h>

#include <nghttp2/nghttp2.h>

/*
 * The flow-control windows for one call and for the whole connection. With the
 * default of 64 KB, long lists would arrive very slowly.
 */
enum { CALL_WINDOW = 4 * 1024 * 1024, WINDOW = 16 * 1024 * 1024 };

struct hf_h2 {
    nghttp2_session *session;
    struct hf_rpc_list *ready;
    const char *authority;
    bool is_https;
    bool is_ending;
};

static struct hf_rpc *call_of(nghttp2_session *session, int32_t stream)
{
    return nghttp2_session_get_stream_user_data(session, stream);
}

/* ---- callbacks of nghttp2 ------------------------------------------------ */

static int on_header(nghttp2_session *session, const nghttp2_frame *frame,
                     const uint8_t *name, size_t name_size,
                     const uint8_t *value, size_t size, uint8_t flags,
                     void *user)
{
    struct hf_rpc *call = call_of(session, frame->hd.stream_id);

    (void)flags;
    (void)user;
    if (call)
        hf_rpc_add_header(call, (const char *)name, name_size,
                          (const char *)value, size);
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream,
                   const uint8_t *data, size_t size, void *user)
{
    struct hf_h2 *h2 = user;
    struct hf_rpc *call = call_of(session, stream);

    (void)flags;
    if (!call)
        return 0;
    if (!hf_rpc_add_data(call, data, size))
        (void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream,
                                        NGHTTP2_PROTOCOL_ERROR);
    else
        hf_rpc_set_ready(h2->ready, call);
    return 0;
}

static int on_close(nghttp2_session *session, int32_t stream, uint32_t code,
                    void *user)
{
    struct hf_h2 *h2 = user;
    struct hf_rpc *call = call_of(session, stream);

    if (!call)
        return 0;
    call->stream = -1;
    hf_rpc_close(call, code == NGHTTP2_REFUSED_STREAM);
    hf_rpc_set_ready(h2->ready, call);
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame,
                    void *user)
{
    struct hf_h2 *h2 = user;

    (void)session;
    if (frame->hd.type == NGHTTP2_GOAWAY)
        h2->is_ending = true;
    return 0;
}

/* ---- the connection ------------------------------------------------------ */

static bool create_session(struct hf_h2 *h2)
{
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, CALL_WINDOW},
    };
    nghttp2_session_callbacks *callbacks;
    int status;

    if (nghttp2_session_callbacks_new(&callbacks))
        return false;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks,
                                                              on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    status = nghttp2_session_client_new(&h2->session, callbacks, h2);
    nghttp2_session_callbacks_del(callbacks);
    return !status &&
           !nghttp2_submit_settings(h2->session, NGHTTP2_FLAG_NONE, settings,
                                    sizeof(settings) / sizeof(settings[0])) &&
           !nghttp2_session_set_local_window_size(h2->session,
                                                  NGHTTP2_FLAG_NONE, 0, WINDOW);
}

struct hf_h2 *hf_h2_new(struct hf_rpc_list *ready, const char *authority,
                        bool is_https)
{
    struct hf_h2 *h2 = calloc(1, sizeof(*h2));

    if (!h2)
        return NULL;
    *h2 = (struct hf_h2){
        .ready = ready, .authority = authority, .is_https = is_https};
    if (create_session(h2))
        return h2;
    hf_h2_free(h2);
    return NULL;
}

void hf_h2_free(struct hf_h2 *h2)
{
    if (h2)
        nghttp2_session_del(h2->session);
    free(h2);
}

/* ---- calls --------------------------------------------------------------- */

static ssize_t give_body(nghttp2_session *session, int32_t stream, uint8_t *to,
                         size_t room, uint32_t *flags,
                         nghttp2_data_source *source, void *user)
{
    struct hf_rpc *call = call_of(session, stream);
    size_t left;

    (void)source;
    (void)user;
    if (!call) /* the call was cancelled */
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    left = call->out.size - call->sent;
    if (left > room)
        left = room;
    else if (call->is_out_over)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    else if (!left)
        return NGHTTP2_ERR_DEFERRED;
    if (left)
        memcpy(to, call->out.data + call->sent, left);
    call->sent += left;
    if (call->sent == call->out.size) {
        hf_buf_reset(&call->out);
        call->sent = 0;
    }
    return (ssize_t)left;
}

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                        .value = (uint8_t *)(uintptr_t)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

bool hf_h2_start(struct hf_h2 *h2, struct hf_rpc *call, const char *token)
{
    const nghttp2_nv headers[] = {
        header(":method", "POST"),
        header(":scheme", h2->is_https ? "https" : "http"),
        header(":path", call->path),
        header(":authority", h2->authority),
        header("te", "trailers"),
        header("content-type", "application/grpc"),
        header("user-agent", "holdfast"),
        header("token", token), /* left out if the token is empty */
    };
    size_t count = sizeof(headers) / sizeof(headers[0]) - !*token;
    const nghttp2_data_provider body = {.read_callback = give_body};

    if (h2->is_ending)
        return false;
    call->stream =
        nghttp2_submit_request(h2->session, NULL, headers, count, &body, call);
    return call->stream > 0;
}

void hf_h2_resume(struct hf_h2 *h2, struct hf_rpc *call)
{
    if (call->stream > 0)
        (void)nghttp2_session_resume_data(h2->session, call->stream);
}

void hf_h2_cancel(struct hf_h2 *h2, struct hf_rpc *call)
{
    if (call->stream <= 0)
        return;
    (void)nghttp2_session_set_stream_user_data(h2->session, call->stream, NULL);
    (void)nghttp2_submit_rst_stream(h2->session, NGHTTP2_FLAG_NONE,
                                    call->stream, NGHTTP2_CANCEL);
    call->stream = -1;
}

void hf_h2_ping(struct hf_h2 *h2)
{
    (void)nghttp2_submit_ping(h2->session, NGHTTP2_FLAG_NONE, NULL);
}

/* ---- bytes --------------------------------------------------------------- */

bool hf_h2_take(struct hf_h2 *h2, const uint8_t *data, size_t size)
{
    return nghttp2_session_mem_recv(h2->session, data, size) == (ssize_t)size;
}

ssize_t hf_h2_give(struct hf_h2 *h2, const uint8_t **data)
{
    ssize_t size = nghttp2_session_mem_send(h2->session, data);

    return size < 0 ? -1 : size;
}

bool hf_h2_is_ending(const struct hf_h2 *h2)
{
    return h2->is_ending || (!nghttp2_session_want_read(h2->session) &&
                             !nghttp2_session_want_write(h2->session));
}
