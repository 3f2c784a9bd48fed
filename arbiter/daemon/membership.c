/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the members of etcd, and announces them; see membership.h. */
#include "arbiter/daemon/membership.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "arbiter/config/paths.h"
#include "arbiter/log/log.h"
#include "base/words.h"
#include "store/batch/batch.h"
#include "store/etcd/net/connection.h"
#include "store/etcd/net/open.h"

static struct hf_store *own_store(const struct daemon *daemon)
{
    return daemon->stores[daemon->own_cluster < 0 ? 0 : daemon->own_cluster]
        .store;
}

static struct hf_store *etcd_of(const struct daemon *daemon)
{
    return hf_batch_inner(own_store(daemon));
}

const char *membership_store(const struct arbiter_options *options,
                             struct hf_buf *room)
{
    struct hf_buf saved = HF_BUF_INIT(ARBITER_LIST_MAX);
    struct hf_endpoint_list endpoints;
    struct hf_error ignored;

    if (servers_load(options, &saved)) {
        (void)hf_buf_add_str(room, "etcd:");
        servers_print(saved.data, "https://", 2379, room);
    }
    hf_buf_clear(&saved);
    if (!room->size || room->failed ||
        hf_endpoints_read(room->data + strlen("etcd:"), &endpoints, &ignored))
        return options->store;
    return room->data;
}

static enum hf_err set_endpoints(struct daemon *daemon, struct hf_error *error)
{
    struct hf_buf urls = HF_BUF_INIT(ARBITER_LIST_MAX);
    enum hf_err err;

    servers_print(daemon->servers, "https://", 2379, &urls);
    err = urls.failed
              ? hf_error_set(error, HF_ERR_NOMEM, "out of memory")
              : hf_etcd_set_endpoints(etcd_of(daemon), urls.data, error);
    hf_buf_clear(&urls);
    return err;
}

/* Begin to watch the `addresses` that hosts use. If those belong to a proxy,
 * which hides a dead arbiter, watch the servers `names` too. */
static enum hf_err watch_servers(const struct arbiter_options *options,
                                 const char *names, const char *addresses,
                                 struct peers **peers, struct hf_error *error)
{
    struct hf_buf all = HF_BUF_INIT(ARBITER_LIST_MAX);
    struct arbiter_address own;
    enum hf_err err;

    if (!servers_are_fixed(options) ||
        hf_word_index(options->arbiters, ",", options->address) >= 0)
        return peers_new(addresses, options->address, peers, error);
    if (arbiter_public_address(options, &own, error))
        return error->code;
    servers_print(names, "", own.port, &all);
    if (hf_buf_printf(&all, ",%s", options->arbiters))
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    else
        err = peers_new(all.data, options->address, peers, error);
    hf_buf_clear(&all);
    return err;
}

static void use_servers(struct daemon *daemon, const char *names)
{
    const struct arbiter_options *options = daemon->options;
    struct hf_buf addresses = HF_BUF_INIT(sizeof(daemon->arbiters) - 1);
    struct peers *peers = NULL;
    struct hf_error error;

    snprintf(daemon->servers, sizeof(daemon->servers), "%s", names);
    if (set_endpoints(daemon, &error) ||
        servers_addresses(options, names, &addresses, &error) ||
        watch_servers(options, names, addresses.data, &peers, &error)) {
        arbiter_log(ARBITER_ERROR, "cannot use the servers %s: %s", names,
                    error.text);
        peers_free(peers);
    } else {
        arbiter_log(ARBITER_NOTICE, "the servers are %s", names);
        peers_free(daemon->peers);
        daemon->peers = peers;
        /* A removed server names itself too, because a firewall or missing DNS
         * names may keep its clients from all the others. */
        if (!addresses.failed &&
            hf_word_index(addresses.data, ",", options->address) < 0)
            (void)hf_buf_printf(&addresses, ",%s", options->address);
        if (!servers_are_fixed(options) && !addresses.failed)
            snprintf(daemon->arbiters, sizeof(daemon->arbiters), "%s",
                     addresses.data);
    }
    hf_buf_clear(&addresses);
}

enum hf_err membership_start(struct daemon *daemon, struct hf_error *error)
{
    const struct arbiter_options *options = daemon->options;
    struct hf_buf saved = HF_BUF_INIT(sizeof(daemon->servers) - 1);

    if (peers_new(options->arbiters, options->address, &daemon->peers, error))
        return error->code;
    daemon->own_cluster = servers_own_cluster(options);
    /* Fixed addresses that lack our own are those of a proxy. A client that has
     * come to us directly was meant to avoid that proxy. */
    if (servers_are_fixed(options) && options->address &&
        hf_word_index(options->arbiters, ",", options->address) >= 0)
        snprintf(daemon->arbiters, sizeof(daemon->arbiters), "%s",
                 options->arbiters);
    if (servers_load(options, &saved))
        use_servers(daemon, saved.data);
    hf_buf_clear(&saved);
    return HF_ERR_OK;
}

void membership_follow(struct daemon *daemon)
{
    const char *names =
        daemon->own_cluster >= 0 ? hf_etcd_servers(etcd_of(daemon)) : "";
    int errnum;

    if (!*names || strcmp(names, daemon->servers) == 0)
        return;
    use_servers(daemon, names);
    errnum = servers_save(daemon->options, names);
    if (errnum)
        arbiter_log(ARBITER_WARNING,
                    "cannot save the list of servers: %s; arbiter enroll may "
                    "give hosts old addresses",
                    strerror(errnum));
}

/* An arbiter that has no contact with etcd may have an old list. */
static bool is_in_service(const struct daemon *daemon)
{
    const struct hf_store_traits *traits = &own_store(daemon)->traits;

    return !daemon->is_on_etcd || (traits->is_connected(traits->context) &&
                                   !traits->checks->failed[0]);
}

const char *membership_announcement(const struct daemon *daemon,
                                    const struct hf_exchange *exchange,
                                    int status)
{
    const char *host;

    if (!daemon->arbiters[0] || exchange->peer->kind != HF_PEER_TLS ||
        (status >= 300 && status != 409) || !is_in_service(daemon))
        return NULL;
    /* A client that uses another name for us, or comes through a proxy, may be
     * unable to reach the servers by their own names. */
    host = hf_http_header(exchange->request, "Host");
    if (!host || strcasecmp(host, daemon->options->address) != 0 ||
        hf_http_header(exchange->request, "X-Forwarded-Client-Cert"))
        return NULL;
    return daemon->arbiters;
}
