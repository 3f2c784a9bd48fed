/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the other arbiters are running; see peers.h. */
#include "arbiter/daemon/peers.h"

#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/words.h"
#include "store/etcd/net/resolver.h"

/* A connection has two halves of a round to be established. The next one
 * follows at once. In the second half it is offered our stores. */
#define HALF_ROUND hf_duration_ms(1000)
/* An arbiter is down after this many rounds in a row without a connection. The
 * first rounds after our start only look up the names. */
enum { MISSED_MAX = 3 };

struct peers {
    const char *own_address;               /* may be NULL */
    struct hf_endpoint_list named;         /* one entry for each arbiter */
    unsigned int missed[HF_ENDPOINTS_MAX]; /* in the order of `named` */
    /* For how many more rounds each counts as having another store. In the
     * order of `named`. */
    unsigned int differs[HF_ENDPOINTS_MAX];
    struct hf_endpoint_list resolved; /* one entry for each IP address */
    struct hf_connection connections[HF_ENDPOINTS_MAX]; /* to `resolved` */
    struct hf_tls_conn *offers[HF_ENDPOINTS_MAX];       /* on `connections` */
    struct hf_resolver *resolver;
    int epoll; /* for the resolver, whose answers are collected in each round */
    struct hf_time next_at;
    bool is_first_half;
};

static enum hf_err read_addresses(const char *list, struct hf_endpoint_list *to,
                                  struct hf_error *error)
{
    struct hf_buf urls = HF_BUF_INIT(sizeof(*to));
    enum hf_err err = HF_ERR_OK;

    (void)hf_buf_add_str(&urls, "https://");
    for (const char *at = list; *at; at++) {
        (void)hf_buf_add(&urls, at, 1);
        if (*at == ',')
            (void)hf_buf_add_str(&urls, "https://");
    }
    if (urls.failed || hf_endpoints_read(urls.data, to, error))
        err = hf_error_set(
            error, HF_ERR_CONFIG,
            "arbiters: give at most %d addresses of the form NAME:PORT",
            HF_ENDPOINTS_MAX);
    hf_buf_clear(&urls);
    return err;
}

enum hf_err peers_new(const char *addresses, const char *own_address,
                      struct peers **made, struct hf_error *error)
{
    struct peers *peers;

    *made = NULL;
    if (!addresses)
        return HF_ERR_OK;
    *made = peers = calloc(1, sizeof(*peers));
    if (!peers)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    peers->own_address = own_address;
    peers->epoll = epoll_create1(EPOLL_CLOEXEC);
    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++)
        peers->connections[i].fd = -1;
    if (read_addresses(addresses, &peers->named, error))
        return error->code;
    peers->resolved = peers->named;
    if (peers->epoll >= 0)
        peers->resolver = hf_resolver_new(&peers->named, peers->epoll);
    if (!peers->resolver)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return HF_ERR_OK;
}

static void close_connections(struct peers *peers)
{
    for (size_t i = 0; i < HF_ENDPOINTS_MAX; i++) {
        hf_tls_conn_free(peers->offers[i]);
        peers->offers[i] = NULL;
        hf_connection_close(&peers->connections[i]);
    }
}

void peers_free(struct peers *peers)
{
    if (!peers)
        return;
    close_connections(peers);
    hf_resolver_free(peers->resolver);
    if (peers->epoll >= 0)
        (void)close(peers->epoll);
    free(peers);
}

/* We do not connect to ourselves, since that may fail behind NAT. */
static bool is_own(const struct peers *peers, const char *address)
{
    return peers->own_address && strcmp(peers->own_address, address) == 0;
}

static bool is_connected(struct peers *peers, size_t i)
{
    char unused[1];

    return peers->connections[i].fd >= 0 &&
           hf_connection_ready(&peers->connections[i], unused,
                               sizeof(unused)) == 0;
}

/* Record what this round has shown of arbiter number `peer`, at any of its IP
 * addresses. */
static void judge(struct peers *peers, size_t peer)
{
    const char *address = peers->named.at[peer].authority;

    peers->missed[peer] += peers->missed[peer] < MISSED_MAX;
    peers->differs[peer] -= peers->differs[peer] > 0;
    if (is_own(peers, address))
        peers->missed[peer] = 0;
    for (size_t i = 0; i < peers->resolved.count; i++) {
        if (strcmp(peers->resolved.at[i].authority, address) != 0)
            continue;
        if (peers->offers[i] || is_connected(peers, i))
            peers->missed[peer] = 0;
        if (hf_tls_has_other_store(peers->offers[i]))
            peers->differs[peer] = MISSED_MAX;
    }
}

static void begin_round(struct peers *peers, struct hf_time now)
{
    for (size_t i = 0; i < peers->named.count; i++)
        judge(peers, i);
    close_connections(peers);
    (void)hf_resolver_step(peers->resolver, &peers->resolved, now);
    for (size_t i = 0; i < peers->resolved.count; i++) {
        const struct hf_endpoint *endpoint = &peers->resolved.at[i];

        if (endpoint->address_size && !is_own(peers, endpoint->authority))
            (void)hf_connection_open(&peers->connections[i], endpoint, NULL);
    }
}

static void offer_stores(struct peers *peers, struct hf_tls *tls)
{
    for (size_t i = 0; i < peers->resolved.count; i++) {
        if (is_connected(peers, i))
            peers->offers[i] =
                hf_tls_offer_stores(tls, peers->connections[i].fd);
    }
}

struct hf_time peers_tick(struct peers *peers, struct hf_tls *tls,
                          struct hf_time now)
{
    if (!peers)
        return HF_TIME_NEVER;
    if (!hf_time_reached(peers->next_at, now))
        return peers->next_at;
    peers->is_first_half = !peers->is_first_half;
    if (peers->is_first_half)
        begin_round(peers, now);
    else if (tls)
        offer_stores(peers, tls);
    peers->next_at = hf_time_add(now, HALF_ROUND);
    return peers->next_at;
}

void peers_check(const struct peers *peers, const char *proxies,
                 struct hf_health *health)
{
    hf_health_add_off(health, HF_CHECK_ARBITERS, "");
    hf_health_add_off(health, HF_CHECK_STORE, "");
    if (!peers)
        return;
    hf_health_add(health, HF_CHECK_STORE, "", HF_CHECK_OK, "",
                  "no arbiter has shown a different store");
    hf_health_add(health, HF_CHECK_ARBITERS, "", HF_CHECK_OK, "",
                  "none of %zu is down", peers->named.count);
    for (size_t i = 0; i < peers->named.count; i++) {
        const char *address = peers->named.at[i].authority;
        bool is_down = peers->missed[i] == MISSED_MAX;
        const char *trouble = NULL;

        if (peers->differs[i])
            hf_health_add(health, HF_CHECK_STORE, "", HF_CHECK_CRITICAL,
                          HF_OTHER_STORE_ADVICE,
                          "the arbiter at %s serves another store", address);
        if (is_down && hf_word_index(proxies, ",", address) >= 0) {
            trouble = "the proxy does not answer";
            hf_health_add(health, HF_CHECK_ARBITERS, "", HF_CHECK_WARNING,
                          "start the proxy there, and check that its port is "
                          "open to the servers",
                          "the proxy at %s does not answer", address);
        } else if (is_down) {
            trouble = "the arbiter does not answer";
            hf_health_add(health, HF_CHECK_ARBITERS, "", HF_CHECK_WARNING,
                          "see systemctl status holdfast-arbiter there, and "
                          "check that the port is open between the servers",
                          "the arbiter at %s does not answer", address);
        }
        hf_health_add_server(health, address, "", trouble,
                             hf_health_find(health, HF_CHECK_ARBITERS, ""));
    }
}
