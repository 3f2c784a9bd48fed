/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The implementation of struct hf_dialer (grpc/dialer.h) for the real network,
 * and the function that opens the etcd store with it. See open.h.
 */
#include "store/etcd/net/open.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "store/etcd/net/channel.h"
#include "store/etcd/net/connection_tls.h"
#include "store/etcd/net/resolver.h"

struct tcp_dialer {
    struct hf_dialer dialer; /* must be the first member */
    struct hf_resolver *resolver;
    struct hf_resolver *left_out_resolver; /* NULL if none is left out */
    bool has_new_endpoints;        /* since the last call of `resolve` */
    struct hf_connection_tls *tls; /* NULL for plain HTTP */
};

static struct tcp_dialer *tcp_of(struct hf_dialer *dialer)
{
    return (struct tcp_dialer *)dialer;
}

static struct hf_channel *dial(struct hf_dialer *dialer,
                               const struct hf_endpoint *endpoint,
                               struct hf_rpc_list *ready,
                               char why[HF_CHANNEL_WHY_SIZE])
{
    return hf_channel_dial(endpoint, tcp_of(dialer)->tls, dialer->fd, ready,
                           why);
}

static bool resolve(struct hf_dialer *dialer, struct hf_time now)
{
    struct tcp_dialer *tcp = tcp_of(dialer);
    bool has_new = tcp->has_new_endpoints;

    tcp->has_new_endpoints = false;
    if (tcp->left_out_resolver)
        (void)hf_resolver_step(tcp->left_out_resolver, &dialer->left_out, now);
    return hf_resolver_step(tcp->resolver, &dialer->endpoints, now) || has_new;
}

static struct hf_time resolve_at(const struct hf_dialer *dialer)
{
    const struct tcp_dialer *tcp = (const struct tcp_dialer *)dialer;
    struct hf_time at = hf_resolver_wake_at(tcp->resolver);

    if (!tcp->left_out_resolver)
        return at;
    return hf_time_min(at, hf_resolver_wake_at(tcp->left_out_resolver));
}

static void refresh(struct hf_dialer *dialer)
{
    hf_resolver_refresh(tcp_of(dialer)->resolver);
}

static bool set_left_out(struct hf_dialer *dialer, const char *urls)
{
    struct tcp_dialer *tcp = tcp_of(dialer);
    struct hf_error ignored;

    hf_resolver_free(tcp->left_out_resolver);
    tcp->left_out_resolver = NULL;
    if (hf_endpoints_read(urls, &dialer->left_out, &ignored)) {
        dialer->left_out.count = 0;
        return true;
    }
    tcp->left_out_resolver = hf_resolver_new(&dialer->left_out, dialer->fd);
    return tcp->left_out_resolver != NULL;
}

static enum hf_err reload(struct hf_dialer *dialer, struct hf_error *error)
{
    struct hf_connection_tls *tls = tcp_of(dialer)->tls;

    return tls ? hf_connection_tls_reload(tls, error) : HF_ERR_OK;
}

static int64_t certificate_expires(const struct hf_dialer *dialer)
{
    const struct tcp_dialer *tcp = (const struct tcp_dialer *)dialer;

    return tcp->tls ? hf_connection_tls_expires(tcp->tls) : 0;
}

static void close_dialer(struct hf_dialer *dialer)
{
    hf_resolver_free(tcp_of(dialer)->resolver);
    hf_resolver_free(tcp_of(dialer)->left_out_resolver);
    hf_connection_tls_free(tcp_of(dialer)->tls);
    if (dialer->fd >= 0)
        (void)close(dialer->fd);
    free(dialer);
}

static const struct hf_dialer_ops tcp_ops = {
    .dial = dial,
    .resolve = resolve,
    .resolve_at = resolve_at,
    .refresh = refresh,
    .set_left_out = set_left_out,
    .reload = reload,
    .certificate_expires = certificate_expires,
    .close = close_dialer,
};

static enum hf_err no_memory(struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_NOMEM,
                        "no memory for a connection to etcd");
}

static enum hf_err set_up(struct tcp_dialer *tcp,
                          const struct hf_etcd_options *options,
                          struct hf_error *error)
{
    struct hf_endpoint_list *endpoints = &tcp->dialer.endpoints;
    enum hf_err err = hf_endpoints_read(
        options->endpoints ? options->endpoints : "", endpoints, error);

    if (!err && endpoints->is_https)
        err = hf_connection_tls_new(options->ca, options->certificate,
                                    options->key, &tcp->tls, error);
    if (err)
        return err;
    tcp->dialer.fd = epoll_create1(EPOLL_CLOEXEC);
    if (tcp->dialer.fd >= 0)
        tcp->resolver = hf_resolver_new(endpoints, tcp->dialer.fd);
    return tcp->resolver ? HF_ERR_OK : no_memory(error);
}

enum hf_err hf_dialer_open(const struct hf_etcd_options *options,
                           struct hf_dialer **dialer, struct hf_error *error)
{
    struct tcp_dialer *tcp = calloc(1, sizeof(*tcp));
    enum hf_err err;

    *dialer = NULL;
    if (!tcp)
        return no_memory(error);
    tcp->dialer.ops = &tcp_ops;
    tcp->dialer.fd = -1;
    err = set_up(tcp, options, error);
    if (err)
        close_dialer(&tcp->dialer);
    else
        *dialer = &tcp->dialer;
    return err;
}

static enum hf_err open_state(const char *path, struct hf_durable_file **state,
                              struct hf_error *error)
{
    int errnum = path ? hf_durable_file_open(path, true, state) : 0;

    if (errnum == EWOULDBLOCK)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the state file %s is in use; each arbiter needs "
                            "its own for each cluster",
                            path);
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                  "cannot write the state file %s", path);
    return HF_ERR_OK;
}

enum hf_err hf_etcd_open(struct hf_sys *sys,
                         const struct hf_etcd_options *options,
                         struct hf_store **store, struct hf_error *error)
{
    struct hf_durable_file *state = NULL;
    struct hf_dialer *dialer;
    enum hf_err err = hf_dialer_open(options, &dialer, error);

    *store = NULL;
    if (!dialer)
        return err;
    err = open_state(options->state, &state, error);
    if (!err)
        return hf_etcd_new(sys, options, dialer, state, store, error);
    dialer->ops->close(dialer);
    return err;
}

enum hf_err hf_etcd_set_endpoints(struct hf_store *store, const char *endpoints,
                                  struct hf_error *error)
{
    struct tcp_dialer *tcp = tcp_of(hf_etcd_dialer(store));
    struct hf_endpoint_list given;

    if (hf_endpoints_read(endpoints, &given, error))
        return error->code;
    if (!hf_resolver_replace(&tcp->resolver, &given, &tcp->dialer.endpoints))
        return no_memory(error);
    tcp->has_new_endpoints = true;
    return HF_ERR_OK;
}
