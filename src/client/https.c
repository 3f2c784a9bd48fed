/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP over TLS, with libcurl: proxies, certificates and error texts are as its
 * users know them. Several addresses are tried in turn. Only the programs in
 * libexec link this file (https.h).
 */
#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "client/https.h"
#include "client/login.h"

enum { ADDRESSES_MAX = 16, CONNECT_MS = 3000, TELL_MS = 1000, READ_MS = 1000 };

struct https_client {
    struct hf_http_client client; /* first */
    CURLM *multi;
    int epoll;
    struct hf_time now;
    struct hf_time timer_at; /* when libcurl wants to be called */
    char *store;
    char *addresses; /* "https://a:1", NUL, "https://b:2", NUL */
    const char *list[ADDRESSES_MAX];
    size_t count;
    size_t current;
    struct hf_config config;
    struct hf_time read_at;     /* when to read that again */
    struct hf_http_call *first; /* answered */
    struct hf_http_call **end;
};

/* One request of libcurl. */
struct transfer {
    struct hf_http_call *call;
    CURL *easy;
    struct curl_slist *headers;
    size_t address; /* index in `list` */
    char why[CURL_ERROR_SIZE];
};

static struct https_client *own(struct hf_http_client *client)
{
    return (struct https_client *)client;
}

/* ---- callbacks of libcurl ------------------------------------------------ */

static size_t take_bytes(char *from, size_t size, size_t count, void *context)
{
    struct transfer *transfer = context;

    return hf_buf_add(&transfer->call->answer, from, size * count)
               ? 0
               : size * count;
}

static int watch_socket(CURL *easy, curl_socket_t fd, int what, void *context,
                        void *known)
{
    struct https_client *client = context;
    struct epoll_event event = {
        .events = (what & CURL_POLL_IN ? EPOLLIN : 0u) |
                  (what & CURL_POLL_OUT ? EPOLLOUT : 0u),
        .data.fd = fd,
    };

    (void)easy;
    if (what == CURL_POLL_REMOVE) {
        (void)epoll_ctl(client->epoll, EPOLL_CTL_DEL, fd, NULL);
        return 0;
    }
    (void)epoll_ctl(client->epoll, known ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd,
                    &event);
    curl_multi_assign(client->multi, fd, client);
    return 0;
}

static int set_timer(CURLM *multi, long ms, void *context)
{
    struct https_client *client = context;

    (void)multi;
    client->timer_at =
        ms < 0 ? HF_TIME_NEVER : hf_time_add(client->now, hf_span_ms(ms));
    return 0;
}

/* ---- requests ------------------------------------------------------------ */

/* A setting is PEM text, or the path of a file. */
static void set_pem(CURL *easy, CURLoption as_file, CURLoption as_text,
                    const char *value)
{
    struct curl_blob blob = {.flags = CURL_BLOB_COPY};

    if (!value)
        return;
    if (strncmp(value, "-----BEGIN", 10) != 0) {
        curl_easy_setopt(easy, as_file, value);
        return;
    }
    blob.data = (void *)(uintptr_t)value;
    blob.len = strlen(value);
    curl_easy_setopt(easy, as_text, &blob);
}

/* A job may outlive the certificate that it began with. A file that is being
 * replaced, is broken, or names another store changes nothing. */
static void read_certificates(struct https_client *client)
{
    struct hf_config config;
    struct hf_error error;
    struct hf_sys sys;

    if (!hf_time_reached(client->read_at, client->now))
        return;
    client->read_at = hf_time_add(client->now, hf_span_ms(READ_MS));
    hf_sys_init_real(&sys);
    if (hf_config_read(&sys, hf_config_file(), &config, &error))
        return;
    if (config.certificate && config.key && config.store &&
        client->config.store && !strcmp(config.store, client->config.store)) {
        hf_config_clear(&client->config);
        client->config = config;
    } else {
        hf_config_clear(&config);
    }
}

static void transfer_free(struct transfer *transfer)
{
    if (transfer->easy)
        curl_easy_cleanup(transfer->easy);
    curl_slist_free_all(transfer->headers);
    free(transfer);
}

static bool set_up(struct https_client *client, struct transfer *transfer)
{
    const struct hf_http_call *call = transfer->call;
    CURL *easy = transfer->easy;
    char *url;

    if (asprintf(&url, "%s%s", client->list[transfer->address],
                 call->target.data) < 0)
        return false;
    transfer->headers =
        curl_slist_append(NULL, "Content-Type: application/json");
    curl_easy_setopt(easy, CURLOPT_URL, url);
    free(url);
    curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, call->method);
    if (call->body.size) {
        curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE, (long)call->body.size);
        curl_easy_setopt(easy, CURLOPT_POSTFIELDS, call->body.data);
        curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer->headers);
    }
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "https");
    curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, transfer->why);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_bytes);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, transfer);
    curl_easy_setopt(easy, CURLOPT_PRIVATE, transfer);
    set_pem(easy, CURLOPT_CAINFO, CURLOPT_CAINFO_BLOB, client->config.ca);
    set_pem(easy, CURLOPT_SSLCERT, CURLOPT_SSLCERT_BLOB,
            client->config.certificate);
    set_pem(easy, CURLOPT_SSLKEY, CURLOPT_SSLKEY_BLOB, client->config.key);
    return transfer->headers != NULL;
}

/* NULL: out of memory. */
static struct transfer *transfer_new(struct https_client *client,
                                     struct hf_http_call *call)
{
    struct transfer *transfer = calloc(1, sizeof(*transfer));

    if (!transfer)
        return NULL;
    transfer->call = call;
    transfer->address = client->current;
    transfer->easy = curl_easy_init();
    if (transfer->easy && set_up(client, transfer))
        return transfer;
    transfer_free(transfer);
    return NULL;
}

static void answered(struct https_client *client, struct hf_http_call *call)
{
    call->link = NULL;
    *client->end = call;
    client->end = &call->link;
}

static enum hf_err add_login(const struct https_client *client,
                             struct transfer *transfer)
{
    char token[HF_LOGIN_TOKEN_SIZE];
    enum hf_err err =
        hf_login_token(client->store, token, &transfer->call->error);

    if (!err && token[0]) {
        curl_easy_setopt(transfer->easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(transfer->easy, CURLOPT_XOAUTH2_BEARER, token);
    }
    return err;
}

static void https_submit(struct hf_http_client *self, struct hf_http_call *call,
                         struct hf_time now)
{
    struct https_client *client = own(self);
    struct transfer *transfer;

    client->now = now;
    read_certificates(client);
    call->status = 0;
    call->sent_at = now;
    hf_buf_reset(&call->answer);
    transfer = transfer_new(client, call);
    if (transfer && call->as_person && add_login(client, transfer)) {
        transfer_free(transfer);
        answered(client, call);
        return;
    }
    call->conn = transfer;
    if (transfer &&
        curl_multi_add_handle(client->multi, transfer->easy) == CURLM_OK)
        return;
    if (transfer)
        transfer_free(transfer);
    call->conn = NULL;
    (void)hf_error_set(&call->error, HF_ERR_NOMEM, "out of memory");
    answered(client, call);
}

/* The next try goes to the next address. */
static void go_elsewhere(struct https_client *client,
                         const struct transfer *transfer)
{
    if (client->current == transfer->address)
        client->current = (client->current + 1) % client->count;
}

static void https_cancel(struct hf_http_client *self, struct hf_http_call *call)
{
    struct https_client *client = own(self);
    struct transfer *transfer = call->conn;
    struct hf_http_call **at = &client->first;

    if (transfer) {
        if (call->is_overdue)
            go_elsewhere(client, transfer);
        curl_multi_remove_handle(client->multi, transfer->easy);
        transfer_free(transfer);
        call->conn = NULL;
        return;
    }
    while (*at && *at != call)
        at = &(*at)->link;
    if (!*at)
        return;
    *at = call->link;
    if (!*at)
        client->end = at;
}

static void https_tell(struct hf_http_client *self, struct hf_http_call *call)
{
    struct transfer *transfer = transfer_new(own(self), call);

    if (!transfer)
        return;
    hf_buf_init(&call->answer, 1 << 16);
    curl_easy_setopt(transfer->easy, CURLOPT_TIMEOUT_MS, (long)TELL_MS);
    (void)curl_easy_perform(transfer->easy);
    hf_buf_clear(&call->answer);
    transfer_free(transfer);
}

/* ---- answers ------------------------------------------------------------- */

static void finish(struct https_client *client, struct transfer *transfer,
                   CURLcode result)
{
    struct hf_http_call *call = transfer->call;
    long status = 0;

    if (result == CURLE_OK) {
        curl_easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
    } else {
        (void)hf_error_set(&call->error, HF_ERR_UNAVAILABLE,
                           "cannot reach the arbiter at %s: %s",
                           client->list[transfer->address],
                           transfer->why[0] ? transfer->why
                                            : curl_easy_strerror(result));
    }
    if (status == 0 || status >= 500)
        go_elsewhere(client, transfer);
    call->status = (int)status;
    call->conn = NULL;
    curl_multi_remove_handle(client->multi, transfer->easy);
    transfer_free(transfer);
    answered(client, call);
}

static void pump(struct https_client *client)
{
    struct epoll_event event;
    int running;

    while (epoll_wait(client->epoll, &event, 1, 0) == 1) {
        int what = (event.events & EPOLLOUT ? CURL_CSELECT_OUT : 0) |
                   (event.events & ~(uint32_t)EPOLLOUT ? CURL_CSELECT_IN : 0);

        curl_multi_socket_action(client->multi, event.data.fd, what, &running);
    }
    if (hf_time_reached(client->timer_at, client->now)) {
        client->timer_at = HF_TIME_NEVER;
        curl_multi_socket_action(client->multi, CURL_SOCKET_TIMEOUT, 0,
                                 &running);
    }
}

static struct hf_http_call *https_next(struct hf_http_client *self,
                                       struct hf_time now)
{
    struct https_client *client = own(self);
    struct hf_http_call *call;
    CURLMsg *message;
    int left;

    client->now = now;
    pump(client);
    while ((message = curl_multi_info_read(client->multi, &left))) {
        CURLcode result = message->data.result;
        char *transfer;

        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
        finish(client, (struct transfer *)(void *)transfer, result);
    }
    call = client->first;
    if (!call)
        return NULL;
    client->first = call->link;
    if (!client->first)
        client->end = &client->first;
    return call;
}

static int https_fd(struct hf_http_client *self)
{
    return own(self)->epoll;
}

static struct hf_time https_wake_at(struct hf_http_client *self)
{
    if (own(self)->first)
        return (struct hf_time){INT64_MIN};
    return own(self)->timer_at;
}

static void https_close(struct hf_http_client *self)
{
    struct https_client *client = own(self);

    if (client->multi)
        curl_multi_cleanup(client->multi);
    if (client->epoll >= 0)
        close(client->epoll);
    hf_config_clear(&client->config);
    free(client->store);
    free(client->addresses);
    free(client);
}

static const struct hf_http_client_ops https_ops = {
    .submit = https_submit,
    .cancel = https_cancel,
    .next = https_next,
    .fd = https_fd,
    .wake_at = https_wake_at,
    .tell = https_tell,
    .close = https_close,
};

/* ---- opening ------------------------------------------------------------- */

static enum hf_err split(struct https_client *client, const char *store,
                         struct hf_error *error)
{
    char *save = NULL;

    client->addresses = strdup(store);
    client->store = strdup(store);
    if (!client->addresses || !client->store)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    for (char *address = strtok_r(client->addresses, ", ", &save); address;
         address = strtok_r(NULL, ", ", &save)) {
        size_t size = strlen(address);

        if (strncmp(address, "https://", 8) != 0 || !address[8] ||
            client->count == ADDRESSES_MAX)
            return hf_error_set(
                error, HF_ERR_USAGE,
                "store \"%.200s\": use https://HOST:PORT, or up "
                "to %d of them with commas in between",
                store, ADDRESSES_MAX);
        if (address[size - 1] == '/')
            address[size - 1] = '\0';
        client->list[client->count++] = address;
    }
    return HF_ERR_OK;
}

enum hf_err hf_https_client_new(const char *store, struct hf_config *config,
                                struct hf_http_client **made,
                                struct hf_error *error)
{
    struct https_client *client = calloc(1, sizeof(*client));
    enum hf_err err;

    if (!client)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    client->client.ops = &https_ops;
    client->end = &client->first;
    client->timer_at = HF_TIME_NEVER;
    client->epoll = epoll_create1(EPOLL_CLOEXEC);
    err = split(client, store, error);
    if (!err && client->epoll >= 0 &&
        curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK)
        client->multi = curl_multi_init();
    if (!err && !client->multi)
        err = hf_error_set(error, HF_ERR_UNAVAILABLE, "cannot start libcurl");
    if (err) {
        https_close(&client->client);
        return err;
    }
    curl_multi_setopt(client->multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
    curl_multi_setopt(client->multi, CURLMOPT_SOCKETDATA, client);
    curl_multi_setopt(client->multi, CURLMOPT_TIMERFUNCTION, set_timer);
    curl_multi_setopt(client->multi, CURLMOPT_TIMERDATA, client);
    client->config = *config;
    *config = (struct hf_config){.store = NULL};
    *made = &client->client;
    return HF_ERR_OK;
}

void hf_https_prepare(void)
{
    /* This program has libcurl already. */
}
