/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends HTTP answers. Most come from "the caller", which is the code that uses
 * the server (hf_exchange_* in server.h). The server gives the others by itself
 * (exchange.h).
 */
#include "arbiter/net/exchange.h"

#include <string.h>
#include <sys/socket.h>

#include "arbiter/net/conn.h"
#include "arbiter/net/ready.h"
#include "base/json.h"

/* The scratch buffer is freed after an answer that made it larger than this,
 * since such answers are rare. */
enum { SCRATCH_KEPT = 65536 };

/* Send the contents of the server's scratch buffer, and empty the buffer. */
static void send_scratch(struct hf_conn *conn, struct hf_time now)
{
    struct hf_buf *scratch = &conn->server->scratch;

    if (scratch->failed)
        hf_conn_close(conn);
    else if (scratch->size > 0)
        hf_conn_send(conn, scratch, now);
    if (scratch->capacity > SCRATCH_KEPT)
        hf_buf_clear(scratch);
    hf_buf_reset(scratch);
}

static void send_answer(struct hf_conn *conn, int status,
                        const struct hf_http_header *headers, const void *body,
                        size_t body_size, struct hf_time now)
{
    const struct hf_http_message *request = conn->exchange.request;
    bool has_body = status != 204 && status != 304 &&
                    (!request || strcmp(request->method, "HEAD") != 0);

    if (!request || !request->is_kept || conn->server->is_draining)
        conn->is_last = true;
    /* USAGE means that a header contains a byte such as a newline, which is a
     * bug in the caller. */
    hf_assert(hf_http_add_response(&conn->server->scratch, status, headers,
                                   body_size, !conn->is_last) != HF_ERR_USAGE);
    if (has_body)
        (void)hf_buf_add(&conn->server->scratch, body, body_size);
    send_scratch(conn, now);
}

/* The caller has answered the request. Mark the request as finished, so that
 * the connection can read its next request. */
static void finish_exchange(struct hf_conn *conn, struct hf_time now)
{
    conn->is_with_caller = false;
    conn->may_wait = false;
    conn->exchange.request = NULL;
    conn->exchange.pending = NULL;
    hf_conn_update_state(conn, now);
    hf_conn_set_ready(conn);
}

void hf_exchange_answer(struct hf_exchange *exchange, int status,
                        const struct hf_http_header *headers, const void *body,
                        size_t body_size, struct hf_time now)
{
    struct hf_conn *conn = hf_conn_of(exchange);

    hf_assert(conn->is_with_caller);
    send_answer(conn, status, headers, body, body_size, now);
    finish_exchange(conn, now);
}

void hf_exchange_mark_long_poll(struct hf_exchange *exchange,
                                struct hf_time now)
{
    struct hf_conn *conn = hf_conn_of(exchange);
    struct hf_server *server = conn->server;

    hf_assert(conn->is_with_caller);
    conn->may_wait = true;
    hf_http_reader_drop_body(&conn->reader);
    if (!conn->is_lost)
        (void)hf_table_add(&server->waited, exchange->connection, conn);
    hf_conn_update_state(conn, now);
    if (server->count.waiting > 0 &&
        server->count.waiting + server->options.connections_reserve >
            server->options.connections_max)
        hf_conn_shed(server->states[HF_CONN_WAITING].first, now);
}

bool hf_exchange_count(struct hf_exchange *exchange, unsigned int *counter,
                       unsigned int most)
{
    struct hf_conn *conn = hf_conn_of(exchange);

    if (!conn->counter && !conn->is_lost && *counter < most) {
        conn->counter = counter;
        ++*counter;
    }
    conn->is_last |= !conn->counter;
    return conn->counter != NULL;
}

/* ---- answers of the server itself --------------------------------------- */

static enum hf_err error_of_status(int status)
{
    if (status == 403)
        return HF_ERR_DENIED;
    if (status < 500)
        return HF_ERR_USAGE;
    if (status == 503)
        return HF_ERR_OVERLOADED;
    return HF_ERR_UNAVAILABLE;
}

void hf_exchange_refuse(struct hf_conn *conn, int status, const char *why,
                        struct hf_time now)
{
    static const struct hf_http_header headers[] = {
        {"Content-Type", "application/problem+json"}, {0}};
    static const struct hf_http_header retry_headers[] = {
        {"Content-Type", "application/problem+json"},
        {"Retry-After", "1"},
        {0}};
    const char *code = hf_err_name(error_of_status(status));
    struct hf_buf body = HF_BUF_INIT(1024);
    struct hf_json json;

    /* The body has the same JSON members as the errors that the arbiter
     * sends. */
    hf_json_begin(&json, &body);
    hf_json_object(&json, NULL);
    hf_json_text(&json, "title", code);
    hf_json_u64(&json, "status", (uint64_t)status);
    hf_json_text(&json, "detail", why);
    hf_json_text(&json, "code", code);
    hf_json_object_end(&json);
    conn->is_last = true;
    if (hf_json_end(&json)) {
        hf_conn_close(conn);
    } else {
        send_answer(conn, status, status == 503 ? retry_headers : headers,
                    body.data, body.size, now);
        hf_conn_set_ready(conn);
    }
    hf_buf_clear(&body);
}

void hf_exchange_continue(struct hf_conn *conn, struct hf_time now)
{
    (void)hf_buf_add_str(&conn->server->scratch,
                         "HTTP/1.1 100 Continue\r\n\r\n");
    send_scratch(conn, now);
}

void hf_conn_shed(struct hf_conn *conn, struct hf_time now)
{
    if (conn->state != HF_CONN_ENDING)
        conn->server->count.shed++;
    if (conn->is_with_caller)
        hf_exchange_refuse(conn, 503, "too many clients are waiting", now);
    hf_conn_close(conn);
}

size_t hf_exchange_groups(const struct hf_exchange *exchange, gid_t *to,
                          size_t max)
{
    const struct hf_conn *conn = (const struct hf_conn *)exchange;
    socklen_t size = (socklen_t)(max * sizeof(*to));

    if (conn->peer.kind != HF_PEER_UNIX ||
        getsockopt(conn->fd, SOL_SOCKET, SO_PEERGROUPS, to, &size))
        return 0;
    return size / sizeof(*to);
}
