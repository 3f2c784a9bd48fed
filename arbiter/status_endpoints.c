/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is answered without the lock service: the pages for people and programs
 * that watch over the arbiter, and requests that may not come any further.
 */
#include <stdio.h>
#include <string.h>

#include "arbiter/arbiter.h"
#include "base/hex.h"

enum { PAGE_MAX = 32 << 20, NONCE_BYTES = 16 };

/* The browser executes only what has the nonce of this answer, and speaks only
 * to this arbiter. */
#define POLICY                                                                 \
    "default-src 'none'; script-src 'nonce-%s'; style-src 'nonce-%s'; "        \
    "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; " \
    "frame-ancestors 'none'"

enum page { HTML, HEALTH, READY, RENEWING, METRICS, OPENAPI, PAGES };

static const struct {
    const char *path;
    const char *type;
} pages[PAGES] = {
    [HTML] = {"/", "text/html; charset=utf-8"},
    [HEALTH] = {"/healthz", "text/plain; charset=utf-8"},
    [READY] = {"/readyz", "text/plain; charset=utf-8"},
    [RENEWING] = {"/renewz", "text/plain; charset=utf-8"},
    [METRICS] = {"/metrics", "text/plain; version=0.0.4; charset=utf-8"},
    [OPENAPI] = {"/v1/openapi.json", "application/json"},
};

/* ---- pages --------------------------------------------------------------- */

static void print_html(const char *nonce, struct hf_buf *to)
{
    static const char mark[] = "NONCE";
    const char *at = arbiter_page;
    const char *next;

    while ((next = strstr(at, mark))) {
        (void)hf_buf_add(to, at, (size_t)(next - at));
        (void)hf_buf_add_str(to, nonce);
        at = next + strlen(mark);
    }
    (void)hf_buf_add_str(to, at);
}

/* Returns the status. */
static int print_page(const struct arbiter *arbiter, const struct hf_peer *peer,
                      enum page page, const char *nonce, struct hf_buf *to)
{
    struct hf_error why;

    if (page == READY && !arbiter_is_ready(arbiter, &why)) {
        (void)hf_buf_printf(to, "not ready: %s\n", why.text);
        return 503;
    }
    /* For load balancers. Overload must not drive running jobs away. */
    if (page == RENEWING && !arbiter_can_renew(arbiter, &why)) {
        (void)hf_buf_printf(to, "cannot renew: %s\n", why.text);
        return 503;
    }
    if (page == HTML)
        print_html(nonce, to);
    else if (page == METRICS)
        (void)arbiter_metrics_print(arbiter, peer->expires, to);
    else if (page == OPENAPI)
        (void)hf_wire_add_openapi(PACKAGE_VERSION, to);
    else
        (void)hf_buf_add_str(to, page == READY ? "ready\n" : "ok\n");
    return 200;
}

static void send_page(struct arbiter *arbiter, struct hf_exchange *exchange,
                      enum page page)
{
    char policy[512];
    const struct hf_http_header headers[] = {
        {"Content-Type", pages[page].type},
        {"Content-Security-Policy", policy},
        {"X-Content-Type-Options", "nosniff"},
        {"Referrer-Policy", "no-referrer"},
        {"Cache-Control", "no-store"},
        {NULL, NULL}};
    uint8_t random[NONCE_BYTES] = {0};
    char nonce[2 * NONCE_BYTES + 1];
    struct hf_buf body = HF_BUF_INIT(PAGE_MAX);
    int status;

    (void)arbiter->sys->random(arbiter->sys, random, sizeof(random));
    hf_hex(random, sizeof(random), nonce);
    (void)snprintf(policy, sizeof(policy), POLICY, nonce, nonce);
    status = print_page(arbiter, exchange->peer, page, nonce, &body);
    if (body.failed) {
        status = 503;
        hf_buf_reset(&body);
    }
    hf_exchange_answer(exchange, status, headers, body.data, body.size,
                       arbiter->now);
    hf_buf_clear(&body);
}

/* ---- refusals ------------------------------------------------------------ */

static void refuse(struct arbiter *arbiter, struct hf_exchange *exchange,
                   int status, enum hf_err code, const char *why)
{
    struct hf_error error;

    (void)hf_error_set(&error, code, "%s", why);
    arbiter_refuse(arbiter, exchange, status, &error);
}

/*
 * Somebody who forwards a port to their own machine, to see the page, has a
 * browser that other web sites can use too. A site that lets its own name lead
 * to this machine shows itself by that name, which has a dot; one that sends
 * requests from afar, by the header Origin.
 */
static bool is_foreign(const struct hf_exchange *exchange)
{
    const char *host = hf_http_header(exchange->request, "Host");
    const char *origin = hf_http_header(exchange->request, "Origin");

    if (origin) {
        const char *name = strstr(origin, "://");

        if (!host || !name || strcmp(name + strlen("://"), host) != 0)
            return true;
    }
    return exchange->peer->kind != HF_PEER_TLS && host && strchr(host, '.') &&
           (strncmp(host, "127.", 4) != 0 ||
            host[strspn(host, "0123456789.:")]);
}

bool arbiter_serve_status(struct arbiter *arbiter, struct hf_exchange *exchange)
{
    const struct hf_http_message *request = exchange->request;
    char identity[HF_IDENTITY_SIZE];
    struct hf_error error;

    if (is_foreign(exchange)) {
        refuse(arbiter, exchange, 421, HF_ERR_DENIED,
               "another web site has sent this request; use the name localhost "
               "with a Unix socket");
        return true;
    }
    for (enum page i = HTML; i < PAGES; i++) {
        if (strcmp(request->path, pages[i].path) != 0)
            continue;
        if (arbiter_authenticate(arbiter, exchange, identity, &error) == 403)
            arbiter_refuse(arbiter, exchange, 403, &error);
        else if (i == HTML && exchange->peer->kind == HF_PEER_UNIX)
            refuse(
                arbiter, exchange, 403, HF_ERR_DENIED,
                "do not forward this socket, since whoever reaches the port "
                "acts in your name; for the page, add http:127.0.0.1:7421 to "
                "\"listen\" and forward that");
        else if (strcmp(request->method, "GET") == 0 ||
                 strcmp(request->method, "HEAD") == 0)
            send_page(arbiter, exchange, i);
        else
            refuse(arbiter, exchange, 405, HF_ERR_USAGE,
                   "this page can only be read");
        return true;
    }
    if (strcmp(request->path, "/login") == 0 &&
        strcmp(request->method, "GET") == 0) {
        int status = arbiter_oidc_welcome(arbiter, exchange, &error);

        if (status)
            refuse(arbiter, exchange, status, error.code, error.text);
        return true;
    }
    return false;
}
