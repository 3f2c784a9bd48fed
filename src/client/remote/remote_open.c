/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the remote transport with a real HTTP client and real files. The rest
 * of that transport is in remote.c, which the simulator also uses.
 */
#include "client/remote/remote_open.h"

#include <string.h>
#include <sys/un.h>

#include "client/identity/owner_id.h"
#include "client/remote/discovery.h"
#include "client/remote/epoch_file.h"
#include "client/remote/https.h"
#include "client/remote/remote.h"
#include "client/remote/socket.h"

static enum hf_err connect_socket(const char *store,
                                  struct hf_http_client **http,
                                  struct hf_error *error)
{
    const char *path = store + strlen("unix:");

    if (!*path || strlen(path) >= sizeof(((struct sockaddr_un *)0)->sun_path))
        return hf_error_set(error, HF_ERR_USAGE,
                            "store \"%.200s\": use unix:PATH, the socket of an "
                            "arbiter; the path may have %zu bytes at most",
                            store,
                            sizeof(((struct sockaddr_un *)0)->sun_path) - 1);
    if (strchr(path, ','))
        return hf_error_set(error, HF_ERR_USAGE,
                            "store \"%.200s\": only https addresses can form a "
                            "list; name one socket, without a comma",
                            store);
    *http = hf_socket_client_new(path);
    return *http ? HF_ERR_OK
                 : hf_error_set(error, HF_ERR_NOMEM,
                                "out of memory or file descriptors");
}

/* Spread the hosts over the arbiters, although they all have the same list. */
static void begin_at_random_address(struct hf_sys *sys,
                                    struct hf_endpoints *endpoints)
{
    uint32_t number;

    if (endpoints->count > 1 && !sys->random(sys, &number, sizeof(number)))
        endpoints->current = number % endpoints->count;
}

static enum hf_err connect_https(struct hf_sys *sys,
                                 const struct hf_open_options *options,
                                 struct hf_http_client **http,
                                 struct hf_error *error)
{
    struct hf_config config;
    enum hf_err err = hf_config_read(sys, hf_config_file(), &config, error);
    bool is_ordered =
        options->keeps_order ||
        (config.store_order && strcmp(config.store_order, "listed") == 0);
    bool follows = !options->keeps_addresses &&
                   hf_discovery_is_on(&config, options->store);
    struct hf_buf saved = HF_BUF_INIT(HF_DISCOVERY_BYTES_MAX);

    if (!err)
        err = hf_config_read_credentials(hf_config_file(), &config, error);
    if (follows)
        hf_discovery_load(sys, options->store, &saved);
    if (!err)
        err = hf_https_client_new(options->store,
                                  saved.size ? saved.data : options->store,
                                  &config, http, error);
    if (!err)
        (*http)->follows_arbiters = follows;
    if (!err && !is_ordered)
        begin_at_random_address(sys, &(*http)->endpoints);
    hf_buf_clear(&saved);
    hf_config_clear(&config);
    return err;
}

static enum hf_err connect_store(struct hf_sys *sys,
                                 const struct hf_open_options *options,
                                 struct hf_http_client **http,
                                 struct hf_error *error)
{
    return strncmp(options->store, "https:", 6) == 0
               ? connect_https(sys, options, http, error)
               : connect_socket(options->store, http, error);
}

enum hf_err hf_remote_connect(struct hf_sys *sys, const char *store,
                              struct hf_http_client **http,
                              struct hf_error *error)
{
    const struct hf_open_options options = {.store = store,
                                            .keeps_order = true};

    return connect_store(sys, &options, http, error);
}

enum hf_err hf_remote_open(struct hf_sys *sys,
                           const struct hf_open_options *options,
                           struct hf_transport **transport,
                           struct hf_error *error)
{
    static const struct hf_remote_files files = {
        hf_lease_file_make, hf_lease_file_end, hf_owner_id_read,
        hf_epoch_file_load, hf_epoch_file_save};
    const char *store = options->store;
    struct hf_http_client *http = NULL;
    enum hf_err err = connect_store(sys, options, &http, error);

    if (!http)
        return err;
    err = hf_remote_new(sys, store, http, &files, transport, error);
    if (!err)
        hf_sys_count_suspension(sys);
    return err;
}
