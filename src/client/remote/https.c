/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP client for https, implemented with libcurl's multi interface.
 * https.h says which programs link this file.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "api/enrollment.h"
#include "api/epochs.h"
#include "api/wire.h"
#include "base/escape.h"
#include "base/file.h"
#include "base/words.h"
#include "client/identity/login.h"
#include "client/remote/discovery.h"
#include "client/remote/https.h"
#include "client/remote/https_trust.h"
#include "http/curl.h"

#define PEM_BEGIN "-----BEGIN"

enum { READ_MS = 1000, PEM_MAX = 65536, URL_SIZE = 512 };

/* The configured addresses are asked for the arbiters if this many calls in a
 * row have had no answer, but not more often than every LOOK_EVERY. */
enum { UNANSWERED_MAX = 2 };
#define LOOK_EVERY hf_duration_ms(5000)

/* The state of one arbiter address. While DNS fails for its name, we connect to
 * the IP address that answered last, so that a job survives an outage of the
 * name servers. The certificate is still checked against the name. */
struct host {
    char url[URL_SIZE];
    char last_ip[64];  /* in the format of CURLOPT_CONNECT_TO, or "" */
    bool uses_last_ip; /* the next call skips DNS and uses last_ip */
};

struct host_list {
    struct host at[HF_ADDRESSES_MAX];
    size_t count;
};

struct https_client {
    struct hf_http_client client; /* must be first */
    CURLM *multi;
    CURLSH *pool; /* the connections of `multi` and of https_send_and_wait */
    struct hf_time now;
    /* `sys` measures how long libcurl has been running since `run_began_at`.
     * Its clock may differ from the caller's, which `now` is from. */
    struct hf_sys sys;
    struct hf_time run_began_at;
    char *store;
    struct host_list hosts;      /* behind client.addresses */
    struct host_list configured; /* those of `store` */
    /* The calls that ask `configured` for the arbiters, in the same order. */
    struct hf_http_call lookups[HF_ADDRESSES_MAX];
    struct hf_time look_at;  /* the earliest time for the next lookups */
    unsigned int unanswered; /* the calls since the last answer */
    struct hf_config config;
    struct hf_time read_at; /* when to read the configuration again */
    /* The setting arbiter_id as it was at the start. It is never reloaded,
     * because open connections point to it. */
    char *arbiter_id;
    /* Why the login provider could not be reached, if that has happened. Once
     * this error is set, hf_login_token does not try the provider again. */
    struct hf_error provider_trouble;
};

/* The libcurl state of one call. */
struct transfer {
    struct https_client *client;
    struct hf_http_call *call;
    struct host *host;
    CURL *easy;
    struct curl_slist *headers;
    struct curl_slist *connect_to; /* the IP address to use, or NULL for DNS */
    /* The SPIFFE IDs to accept, borrowed from the client. If NULL, the host
     * name is checked instead. */
    char *arbiter_id;
    bool has_proxy;
    char why[CURL_ERROR_SIZE];
};

static const struct hf_http_request lookup = {.method = "GET",
                                              .target = "/readyz"};

static struct https_client *https_client_of(struct hf_http_client *client)
{
    return (struct https_client *)client;
}

/* ---- addresses ----------------------------------------------------------- */

static enum hf_err read_hosts(const char *store, struct host_list *to,
                              struct hf_error *error)
{
    to->count = 0;
    for (const char *at = store; *at; at += strspn(at, ", ")) {
        size_t size = strcspn(at, ", ");

        if (!hf_begins_with(at, "https://") || size == strlen("https://") ||
            size >= URL_SIZE || to->count == HF_ADDRESSES_MAX)
            return hf_error_set(
                error, HF_ERR_USAGE,
                "store \"%.200s\": use https://HOST:PORT, or up "
                "to %d of them with commas in between",
                store, HF_ADDRESSES_MAX);
        to->at[to->count] = (struct host){.url = ""};
        memcpy(to->at[to->count++].url, at, size - (at[size - 1] == '/'));
        at += size;
    }
    return HF_ERR_OK;
}

static bool has_host(const struct host_list *list, const struct host *host)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->at[i].url, host->url) == 0)
            return true;
    }
    return false;
}

/* Use the hosts of `wanted`. Those that stay keep their state, and nearly all
 * keep their index. Returns whether anything has changed. */
static bool replace_hosts(struct https_client *client,
                          const struct host_list *wanted)
{
    struct hf_endpoints *endpoints = &client->client.endpoints;
    struct host_list *hosts = &client->hosts;
    bool has_changed = false;

    for (size_t i = hosts->count; i-- > 0;) {
        if (!has_host(wanted, &hosts->at[i])) {
            hosts->at[i] = hosts->at[--hosts->count];
            has_changed = true;
        }
    }
    for (size_t i = 0; i < wanted->count && hosts->count < HF_ADDRESSES_MAX;
         i++) {
        if (!has_host(hosts, &wanted->at[i])) {
            hosts->at[hosts->count++] = wanted->at[i];
            has_changed = true;
        }
    }
    endpoints->count = hosts->count;
    if (endpoints->current >= hosts->count)
        endpoints->current = 0;
    return has_changed;
}

/* Use the arbiters of `list` from now on, or the configured ones if it is "".
 */
static void follow(struct https_client *client, const char *list)
{
    struct hf_buf urls = HF_BUF_INIT(HF_DISCOVERY_BYTES_MAX);
    struct host_list wanted;
    struct hf_error ignored;

    hf_store_of_addresses(list, &urls);
    if (!urls.failed &&
        !read_hosts(*list ? urls.data : client->store, &wanted, &ignored) &&
        replace_hosts(client, &wanted)) {
        client->client.list_version++;
        /* If this fails, the next process learns the list again. */
        (void)hf_discovery_save(&client->sys, client->store, list);
    }
    hf_buf_clear(&urls);
}

/* ---- callbacks of libcurl ------------------------------------------------ */

/* Set the call's `progressed_at`. On a busy host the cryptography can take
 * seconds, so `now` alone would be too early. */
static void note_progress(struct transfer *transfer)
{
    struct https_client *client = transfer->client;
    struct hf_duration spent =
        hf_time_since(client->sys.steady(&client->sys), client->run_began_at);

    transfer->call->progressed_at = hf_time_add(client->now, spent);
}

static int before_look_up(void *resolver, void *reserved, void *context)
{
    struct transfer *transfer = context;

    (void)resolver;
    (void)reserved;
    transfer->call->stage = transfer->has_proxy
                                ? "the name look-up of the proxy"
                                : "the name look-up";
    transfer->host->uses_last_ip = true;
    return 0;
}

static int before_connect(void *context, curl_socket_t fd, curlsocktype type)
{
    struct transfer *transfer = context;

    (void)type;
    /* Keep the job from inheriting the socket. */
    (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
    transfer->call->stage = transfer->has_proxy
                                ? "the connection through the proxy"
                                : "the connection";
    transfer->host->uses_last_ip = false;
    return CURL_SOCKOPT_OK;
}

static CURLcode before_handshake(CURL *easy, void *tls, void *context)
{
    struct transfer *transfer = context;

    (void)easy;
    transfer->call->stage = "the TLS handshake";
    note_progress(transfer);
    if (transfer->arbiter_id)
        hf_require_spiffe_id(tls, transfer->arbiter_id);
    return CURLE_OK;
}

static int before_request(void *context, char *ip, char *own_ip, int port,
                          int own_port)
{
    struct transfer *transfer = context;
    struct hf_http_call *call = transfer->call;

    (void)ip;
    (void)own_ip;
    (void)port;
    (void)own_port;
    call->stage = "the connection";
    call->was_resent = call->is_sent;
    call->is_sent = true;
    note_progress(transfer);
    return CURL_PREREQFUNC_OK;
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
        (void)epoll_ctl(client->client.fd, EPOLL_CTL_DEL, fd, NULL);
        return 0;
    }
    (void)epoll_ctl(client->client.fd, known ? EPOLL_CTL_MOD : EPOLL_CTL_ADD,
                    fd, &event);
    curl_multi_assign(client->multi, fd, client);
    return 0;
}

static int set_timer(CURLM *multi, long ms, void *context)
{
    struct https_client *client = context;

    (void)multi;
    client->client.wake_at =
        ms < 0 ? HF_TIME_NEVER : hf_time_add(client->now, hf_duration_ms(ms));
    return 0;
}

/* ---- requests ------------------------------------------------------------ */

/* Pass a setting to libcurl, with the option `as_text` if the value is PEM
 * text, and with `as_file` if it is a path. */
static void set_pem(CURL *easy, CURLoption as_file, CURLoption as_text,
                    const char *value)
{
    struct curl_blob blob = {.flags = CURL_BLOB_COPY};

    if (!value)
        return;
    if (!hf_begins_with(value, PEM_BEGIN)) {
        curl_easy_setopt(easy, as_file, value);
        return;
    }
    blob.data = (void *)(uintptr_t)value;
    blob.len = strlen(value);
    curl_easy_setopt(easy, as_text, &blob);
}

/*
 * If a setting is a path, replace it with the PEM text in that file. libcurl
 * reuses a connection as long as its options are the same, so with a path it
 * would keep using a certificate that has been replaced in the file. Returns
 * false if the file does not contain PEM text at the moment.
 */
static bool load_pem(char **setting)
{
    struct hf_buf text = HF_BUF_INIT(PEM_MAX);
    const char *begin = NULL;
    char *pem;
    int errnum;

    if (!*setting || hf_begins_with(*setting, PEM_BEGIN))
        return true;
    errnum = hf_file_read(AT_FDCWD, *setting, &text);
    if (!errnum && text.size && strstr(text.data, "-----END"))
        begin = strstr(text.data, PEM_BEGIN);
    pem = begin ? strdup(begin) : NULL;
    hf_buf_clear(&text);
    if (pem) {
        free(*setting);
        *setting = pem;
    }
    /* A file that is too large, such as the system's CA bundle, is passed to
     * libcurl by its path. */
    return pem || errnum == EFBIG;
}

/*
 * Return whether `fresh`, the configuration that was just read, has a
 * certificate and a key that belong together. They might not, because their two
 * files are replaced one after the other. A pair that is the same as in `used`
 * is accepted without a check.
 */
static bool has_usable_pair(const struct hf_config *fresh,
                            const struct hf_config *used)
{
    if (!fresh->certificate || !fresh->key)
        return false;
    return (used->certificate && used->key &&
            strcmp(fresh->certificate, used->certificate) == 0 &&
            strcmp(fresh->key, used->key) == 0) ||
           hf_is_key_of(fresh->certificate, fresh->key);
}

/* Return whether two configurations are for the same installation. Its
 * addresses may be edited, and a CA may be added or removed at the same time.
 */
static bool is_same_installation(const struct hf_config *fresh,
                                 const struct hf_config *used)
{
    if (strcmp(fresh->store, used->store) == 0)
        return true;
    return fresh->ca && used->ca &&
           (strstr(fresh->ca, used->ca) || strstr(used->ca, fresh->ca));
}

/* Read the credentials again, since a job may run for longer than its
 * certificate is valid. The old credentials stay in use if the files are
 * incomplete or invalid, or if the configuration is now for another
 * installation. */
static void read_credentials(struct https_client *client)
{
    struct hf_config config;
    struct hf_error error;

    client->read_at = hf_time_add(client->now, hf_duration_ms(READ_MS));
    if (!client->config.store ||
        hf_config_read(&client->sys, hf_config_file(), &config, &error))
        return;
    if (config.store &&
        !hf_config_read_credentials(hf_config_file(), &config, &error) &&
        load_pem(&config.ca) && load_pem(&config.certificate) &&
        load_pem(&config.key) &&
        is_same_installation(&config, &client->config) &&
        has_usable_pair(&config, &client->config)) {
        hf_config_clear(&client->config);
        client->config = config;
    } else {
        hf_config_clear(&config);
    }
}

static void transfer_free(struct transfer *transfer)
{
    transfer->call->conn = NULL;
    curl_easy_cleanup(transfer->easy);
    curl_slist_free_all(transfer->headers);
    curl_slist_free_all(transfer->connect_to);
    free(transfer);
}

/* Set the options for reaching the arbiter: IP address, certificates and proxy.
 * Returns false if out of memory. */
static bool set_route(const struct hf_config *config, struct transfer *transfer)
{
    struct host *host = transfer->host;
    CURL *easy = transfer->easy;

    if (host->uses_last_ip && host->last_ip[0])
        transfer->connect_to = curl_slist_append(NULL, host->last_ip);
    host->uses_last_ip = false;
    curl_easy_setopt(easy, CURLOPT_CONNECT_TO, transfer->connect_to);
    /* If the name has several IP addresses, try them in random order. Otherwise
     * every attempt would wait for the same unresponsive address. */
    curl_easy_setopt(easy, CURLOPT_DNS_SHUFFLE_ADDRESSES, 1L);
    /* Clear the CA directory, or else libcurl would also trust the system's
     * CAs. */
    if (config->ca)
        curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    set_pem(easy, CURLOPT_CAINFO, CURLOPT_CAINFO_BLOB, config->ca);
    set_pem(easy, CURLOPT_SSLCERT, CURLOPT_SSLCERT_BLOB, config->certificate);
    set_pem(easy, CURLOPT_SSLKEY, CURLOPT_SSLKEY_BLOB, config->key);
    /* Ignore the variables https_proxy and no_proxy, which are meant for the
     * job and not for Holdfast's own connections. */
    transfer->has_proxy = config->proxy != NULL;
    return !curl_easy_setopt(easy, CURLOPT_PROXY,
                             config->proxy ? config->proxy : "") &&
           !curl_easy_setopt(easy, CURLOPT_NOPROXY, "");
}

static void set_stage_callbacks(struct transfer *transfer)
{
    CURL *easy = transfer->easy;

    transfer->call->stage = "the connection";
    curl_easy_setopt(easy, CURLOPT_RESOLVER_START_FUNCTION, before_look_up);
    curl_easy_setopt(easy, CURLOPT_RESOLVER_START_DATA, transfer);
    curl_easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, before_connect);
    curl_easy_setopt(easy, CURLOPT_SOCKOPTDATA, transfer);
    /* Turn off the host name check only if libcurl has accepted the callback
     * before_handshake, which checks the SPIFFE ID instead. */
    if (!curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, before_handshake) &&
        !curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, transfer) &&
        transfer->arbiter_id)
        curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, before_request);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, transfer);
}

static bool set_up_transfer(const struct https_client *client,
                            struct transfer *transfer)
{
    struct hf_http_call *call = transfer->call;
    const struct hf_http_request *request = call->request;
    struct hf_curl_options options = {.answer = &call->answer,
                                      .why = transfer->why};
    CURL *easy = transfer->easy;
    bool is_set;
    char *url;

    if (asprintf(&url, "%s%s", transfer->host->url, request->target) < 0)
        return false;
    options.url = url;
    is_set = hf_curl_set_up(easy, &options);
    free(url);
    if (!is_set || !set_route(&client->config, transfer) ||
        curl_easy_setopt(easy, CURLOPT_SHARE, client->pool) ||
        curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method))
        return false;
    set_stage_callbacks(transfer);
    curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT,
                     (long)client->client.reconnects[call->address]);
    curl_easy_setopt(easy, CURLOPT_PRIVATE, transfer);
    if (!request->body)
        return true;
    transfer->headers =
        curl_slist_append(NULL, "Content-Type: application/json");
    if (transfer->headers && request->epochs) {
        char line[sizeof(HF_EPOCHS_HEADER ": ") + HF_EPOCHS_TEXT_SIZE];

        snprintf(line, sizeof(line), HF_EPOCHS_HEADER ": %s", request->epochs);
        if (!curl_slist_append(transfer->headers, line))
            return false;
    }
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer->headers);
    return transfer->headers &&
           !curl_easy_setopt(easy, CURLOPT_COPYPOSTFIELDS, request->body);
}

/* Create the transfer for a call. Returns NULL if out of memory. */
static struct transfer *transfer_new(struct https_client *client,
                                     struct hf_http_call *call)
{
    struct transfer *transfer = calloc(1, sizeof(*transfer));

    if (!transfer)
        return NULL;
    call->conn = transfer;
    transfer->client = client;
    transfer->call = call;
    transfer->host = call->request == &lookup
                         ? &client->configured.at[call->address]
                         : &client->hosts.at[call->address];
    transfer->arbiter_id = client->arbiter_id;
    transfer->easy = curl_easy_init();
    if (set_up_transfer(client, transfer))
        return transfer;
    transfer_free(transfer);
    return NULL;
}

/* Read the service-account token of the Kubernetes pod in which we run. It is
 * read for every request, because Kubernetes replaces the file well before the
 * token expires. */
static enum hf_err read_pod_token(const char *path,
                                  char token[HF_LOGIN_TOKEN_SIZE],
                                  struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(HF_LOGIN_TOKEN_SIZE - 1);
    int errnum = hf_file_read(AT_FDCWD, path, &text);

    if (!errnum && !text.size)
        errnum = ENODATA;
    if (!errnum)
        snprintf(token, HF_LOGIN_TOKEN_SIZE, "%.*s",
                 (int)strcspn(text.data, "\r\n"), text.data);
    hf_buf_clear(&text);
    return errnum ? hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                       "cannot read the token_file %s", path)
                  : HF_ERR_OK;
}

/* Add a bearer token to the request: the pod's token if one is configured, or
 * else the user's login token if the request needs it. */
static enum hf_err add_token(struct https_client *client,
                             struct transfer *transfer)
{
    struct hf_http_call *call = transfer->call;
    char token[HF_LOGIN_TOKEN_SIZE] = "";
    enum hf_err err = HF_ERR_OK;

    if (client->config.token_file)
        err = read_pod_token(client->config.token_file, token, &call->error);
    else if (call->request->as_person)
        err = hf_login_token(client->store, &client->provider_trouble, token,
                             &call->error);
    if (!err && token[0]) {
        curl_easy_setopt(transfer->easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        curl_easy_setopt(transfer->easy, CURLOPT_XOAUTH2_BEARER, token);
    }
    return err;
}

static void start_call(struct https_client *client, struct hf_http_call *call)
{
    struct transfer *transfer;

    (void)hf_error_set(&call->error, HF_ERR_NOMEM, "out of memory");
    transfer = transfer_new(client, call);
    if (!transfer)
        return;
    if (add_token(client, transfer) ||
        curl_multi_add_handle(client->multi, transfer->easy) != CURLM_OK)
        transfer_free(transfer);
}

static void https_cancel(struct hf_http_client *self, struct hf_http_call *call)
{
    struct transfer *transfer = call->conn;

    curl_multi_remove_handle(https_client_of(self)->multi, transfer->easy);
    transfer_free(transfer);
}

static void end_lookups(struct https_client *client)
{
    for (size_t i = 0; i < client->configured.count; i++) {
        if (client->lookups[i].conn)
            https_cancel(&client->client, &client->lookups[i]);
        hf_buf_clear(&client->lookups[i].answer);
    }
}

/* Ask the configured addresses that are no longer in use where the arbiters
 * are. No request waits for them, because they are probably dead. */
static void begin_lookups(struct https_client *client)
{
    end_lookups(client);
    client->look_at = hf_time_add(client->now, LOOK_EVERY);
    for (size_t i = 0; i < client->configured.count; i++) {
        if (has_host(&client->hosts, &client->configured.at[i]))
            continue;
        client->lookups[i] =
            (struct hf_http_call){.request = &lookup, .address = i};
        hf_buf_init(&client->lookups[i].answer, 1 << 16);
        start_call(client, &client->lookups[i]);
    }
}

static void https_submit(struct hf_http_client *self, struct hf_http_call *call,
                         struct hf_time now)
{
    struct https_client *client = https_client_of(self);

    client->now = now;
    if (self->reconnects[call->address] ||
        hf_time_reached(client->read_at, now))
        read_credentials(client);
    start_call(client, call);
    if (self->follows_arbiters && client->unanswered++ >= UNANSWERED_MAX &&
        hf_time_reached(client->look_at, now))
        begin_lookups(client);
}

static bool https_send_and_wait(struct hf_http_client *self, size_t address,
                                const struct hf_http_request *request)
{
    struct hf_http_call call = {.request = request, .address = address};
    struct transfer *transfer = transfer_new(https_client_of(self), &call);
    long status = 0;

    if (!transfer)
        return false;
    hf_buf_init(&call.answer, 1 << 16);
    curl_easy_setopt(transfer->easy, CURLOPT_TIMEOUT_MS,
                     (long)HF_HTTP_SEND_WAIT_MS);
    if (!add_token(https_client_of(self), transfer) &&
        curl_easy_perform(transfer->easy) == CURLE_OK)
        curl_easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
    hf_buf_clear(&call.answer);
    transfer_free(transfer);
    return status && status < 500 && status != 401;
}

/* ---- answers ------------------------------------------------------------- */

static void handle_answer(struct transfer *transfer)
{
    struct host *host = transfer->host;
    long status = 0;
    char *ip = NULL, name[80];
    struct curl_header *header;

    if (curl_easy_header(transfer->easy, "Holdfast-Upstream", 0, CURLH_HEADER,
                         -1, &header) == CURLHE_OK)
        snprintf(transfer->call->upstream, sizeof(transfer->call->upstream),
                 " (arbiter %s)",
                 hf_escape_cut(name, sizeof(name), header->value,
                               strlen(header->value)));
    curl_easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(transfer->easy, CURLINFO_PRIMARY_IP, &ip);
    transfer->call->status = (int)status;
    transfer->call->retry_after = hf_curl_retry_after(transfer->easy);
    /* If the remembered IP address has worked, keep using it, so that its
     * connection is reused. */
    host->uses_last_ip = transfer->connect_to && status < 500;
    if (ip && *ip && !transfer->has_proxy)
        snprintf(host->last_ip, sizeof(host->last_ip),
                 strchr(ip, ':') ? "::[%s]:" : "::%s:", ip);
}

/* Follow the list of arbiters in an answer. A configured address that is ready
 * but has no list is the service again, such as a proxy that has taken over the
 * name. */
static void learn_from_answer(struct https_client *client,
                              const struct transfer *transfer)
{
    const struct hf_http_call *call = transfer->call;
    struct curl_header *header;

    client->client.has_had_answer = true;
    if (call->status >= 300 && call->status != 409)
        return;
    if (curl_easy_header(transfer->easy, HF_ARBITERS_HEADER, 0, CURLH_HEADER,
                         -1, &header) == CURLHE_OK) {
        if (hf_discovery_is_list(header->value))
            follow(client, header->value);
    } else if (call->request == &lookup && client->unanswered) {
        follow(client, "");
    }
    client->unanswered = 0;
}

/* Has the server dropped a new connection on which we presented an expired
 * certificate? Its alert is lost if the connection is reset while we are still
 * sending, and the refusal then looks like a failure of the network. */
static bool is_dropped_as_expired(const struct https_client *client,
                                  const struct transfer *transfer,
                                  CURLcode result)
{
    long connects = 0;

    if (result != CURLE_SEND_ERROR && result != CURLE_RECV_ERROR &&
        result != CURLE_GOT_NOTHING && result != CURLE_HTTP2)
        return false;
    curl_easy_getinfo(transfer->easy, CURLINFO_NUM_CONNECTS, &connects);
    return connects && client->config.certificate &&
           hf_has_expired(client->config.certificate);
}

static void handle_failure(const struct https_client *client,
                           struct transfer *transfer, CURLcode result)
{
    struct hf_http_call *call = transfer->call;
    const char *why = hf_curl_why(result, transfer->why);
    /* Detect that the server has rejected our certificate. With TLS 1.3 its
     * alert arrives after the handshake, and libcurl has no error code for it,
     * so we match the message. */
    const char *alert = strstr(why, " alert ");

    if (alert && (strstr(alert, "certificate") || strstr(alert, "unknown ca") ||
                  strstr(alert, "decrypt error"))) {
        call->is_sent = false;
        (void)hf_error_set(
            &call->error, HF_ERR_DENIED,
            "the arbiter refuses the TLS certificate of this host (%s); "
            "enroll the host again",
            why);
        return;
    }
    if (is_dropped_as_expired(client, transfer, result)) {
        (void)hf_error_set(&call->error, HF_ERR_DENIED,
                           "the TLS certificate of this host has expired; "
                           "enroll the host again");
        return;
    }
    if (transfer->arbiter_id && strstr(why, "application verification"))
        why =
            "the server does not have the SPIFFE ID in the setting arbiter_id";
    /* Trouble with certificates is no outage, since other hosts may be getting
     * locks. */
    if (result == CURLE_SSL_CERTPROBLEM || result == CURLE_SSL_CACERT_BADFILE)
        (void)hf_error_set(&call->error, HF_ERR_UNVERIFIED,
                           "reading the TLS certificates failed: %s", why);
    else if (result == CURLE_PEER_FAILED_VERIFICATION)
        (void)hf_error_set(
            &call->error, HF_ERR_UNVERIFIED,
            "%s failed: %s; if the CA has changed, enroll this host again",
            call->stage, why);
    else
        (void)hf_error_set(&call->error, HF_ERR_UNAVAILABLE, "%s failed: %s",
                           call->stage, why);
}

/* Let libcurl do its I/O, with all signals blocked. libcurl's resolver threads
 * inherit the signal mask and can outlive their requests. They must not receive
 * signals such as the SIGCHLD of the job. */
static void run_curl(struct https_client *client)
{
    struct epoll_event event;
    sigset_t all, before;
    int running;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    while (epoll_wait(client->client.fd, &event, 1, 0) == 1) {
        int what = (event.events & EPOLLOUT ? CURL_CSELECT_OUT : 0) |
                   (event.events & ~(uint32_t)EPOLLOUT ? CURL_CSELECT_IN : 0);

        curl_multi_socket_action(client->multi, event.data.fd, what, &running);
    }
    if (hf_time_reached(client->client.wake_at, client->now)) {
        client->client.wake_at = HF_TIME_NEVER;
        curl_multi_socket_action(client->multi, CURL_SOCKET_TIMEOUT, 0,
                                 &running);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
}

static void https_run(struct hf_http_client *self, struct hf_time now)
{
    struct https_client *client = https_client_of(self);
    CURLMsg *message;
    int left;

    client->now = now;
    client->run_began_at = client->sys.steady(&client->sys);
    run_curl(client);
    while ((message = curl_multi_info_read(client->multi, &left))) {
        struct transfer *transfer;
        char *private;

        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &private);
        transfer = (struct transfer *)(void *)private;
        if (message->data.result == CURLE_OK)
            handle_answer(transfer);
        else
            handle_failure(client, transfer, message->data.result);
        if (self->follows_arbiters && transfer->call->status)
            learn_from_answer(client, transfer);
        https_cancel(self, transfer->call);
    }
}

static void https_close(struct hf_http_client *self)
{
    struct https_client *client = https_client_of(self);

    end_lookups(client);
    if (client->multi)
        curl_multi_cleanup(client->multi);
    if (client->pool)
        curl_share_cleanup(client->pool);
    if (client->client.fd >= 0)
        close(client->client.fd);
    hf_config_clear(&client->config);
    free(client->arbiter_id);
    free(client->store);
    free(client);
}

static const struct hf_http_client_ops https_ops = {
    .submit = https_submit,
    .cancel = https_cancel,
    .run = https_run,
    .send_and_wait = https_send_and_wait,
    .close = https_close,
};

/* ---- opening ------------------------------------------------------------- */

static enum hf_err set_addresses(struct https_client *client, const char *store,
                                 const char *addresses, struct hf_error *error)
{
    client->store = strdup(store);
    if (!client->store)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (read_hosts(store, &client->configured, error) ||
        read_hosts(addresses, &client->hosts, error))
        return error->code;
    for (size_t i = 0; i < HF_ADDRESSES_MAX; i++)
        client->client.addresses[i] = client->hosts.at[i].url;
    client->client.endpoints.count = client->hosts.count;
    return HF_ERR_OK;
}

static enum hf_err copy_arbiter_id(struct https_client *client, const char *id,
                                   struct hf_error *error)
{
    if (!hf_can_check_spiffe_id())
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the setting arbiter_id needs a libcurl that uses "
                            "the same OpenSSL as Holdfast");
    client->arbiter_id = strdup(id);
    return client->arbiter_id
               ? HF_ERR_OK
               : hf_error_set(error, HF_ERR_NOMEM, "out of memory");
}

enum hf_err hf_https_client_new(const char *store, const char *addresses,
                                struct hf_config *config,
                                struct hf_http_client **made,
                                struct hf_error *error)
{
    struct https_client *client = calloc(1, sizeof(*client));
    enum hf_err err;

    if (!client)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    hf_sys_init_real(&client->sys);
    client->client.ops = &https_ops;
    client->client.wake_at = HF_TIME_NEVER;
    client->client.fd = epoll_create1(EPOLL_CLOEXEC);
    err = set_addresses(client, store, addresses, error);
    if (!err && client->client.fd >= 0 &&
        curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK)
        client->pool = hf_curl_pool_new();
    if (client->pool)
        client->multi = curl_multi_init();
    if (!err && !client->multi)
        err = hf_error_set(error, HF_ERR_UNAVAILABLE, "cannot start libcurl");
    if (!err && config->arbiter_id)
        err = copy_arbiter_id(client, config->arbiter_id, error);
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
    hf_skip_openssl_cleanup();
}
