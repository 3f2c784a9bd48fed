/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the settings "listen" and "tls" into listening sockets; see listen.h.
 */
#include "arbiter/daemon/listen.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "arbiter/config/paths.h"
#include "arbiter/net/tls_ca.h"

/* Every user on the machine may connect to the Unix socket, because the kernel
 * tells us who the client is. FIRST_INHERITED_FD is the first descriptor from
 * systemd. */
enum { SOCKET_MODE = 0666, FIRST_INHERITED_FD = 3 };

/* ---- certificates -------------------------------------------------------- */

static enum hf_err own_tls(const struct arbiter_options *options,
                           struct hf_tls **tls, struct hf_error *error)
{
    struct arbiter_address address;
    char folder[PATH_MAX];
    char own[PATH_MAX + sizeof(HF_TLS_OWN_FILE)];
    char ca[PATH_MAX + sizeof(HF_TLS_CA_FILE)];
    /* Client certificates are optional, because a host that enrolls with a join
     * token does not have one yet. */
    struct hf_tls_files files = {
        .chain = own, .key = own, .client_ca = ca, .is_required = false};
    enum hf_err err = arbiter_tls_folder(options, folder, error);

    if (!err)
        err = arbiter_public_address(options, &address, error);
    if (!err)
        err = hf_tls_ca_prepare(folder, address.name, error);
    if (err)
        return err;
    (void)snprintf(own, sizeof(own), "%s/" HF_TLS_OWN_FILE, folder);
    (void)snprintf(ca, sizeof(ca), "%s/" HF_TLS_CA_FILE, folder);
    return hf_tls_new(&files, tls, error);
}

enum hf_err arbiter_tls(const struct arbiter_options *options,
                        struct hf_tls **tls, struct hf_error *error)
{
    struct hf_tls_files files = {
        .chain = options->certificate,
        .key = options->key,
        .client_ca = options->client_ca,
        .is_required = true,
    };

    if (arbiter_has_own_tls(options))
        return own_tls(options, tls, error);
    if (!files.chain || !files.key || !files.client_ca)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "tls: give all three of certificate, key and "
                            "client_ca, or none of them");
    return hf_tls_new(&files, tls, error);
}

bool arbiter_needs_tls(const struct arbiter_options *options)
{
    return options->listen && (strncmp(options->listen, "https:", 6) == 0 ||
                               strstr(options->listen, ",https:"));
}

/* ---- sockets ------------------------------------------------------------- */

/* Listen on one address. If `server` is NULL, only check the address. */
static enum hf_err listen_at(struct hf_server *server, const char *place,
                             struct hf_tls *tls, struct hf_error *error)
{
    char address[ARBITER_ADDRESS_SIZE];
    bool is_https = strncmp(place, "https:", 6) == 0;
    uint16_t port;

    if (strncmp(place, "unix:", 5) == 0 && place[5]) {
        if (!server)
            return HF_ERR_OK;
        return hf_server_listen_unix(server, place + 5, SOCKET_MODE, error);
    }
    if (is_https || strncmp(place, "http:", 5) == 0) {
        const char *rest = place + (is_https ? 6 : 5);

        if (strlen(rest) < sizeof(address)) {
            memcpy(address, rest, strlen(rest) + 1);
            if (arbiter_split_address(address, &port)) {
                if (!server)
                    return hf_server_check_address(address, port, is_https,
                                                   error);
                return hf_server_listen_tls(server, address, port,
                                            is_https ? tls : NULL, error);
            }
        }
    }
    return hf_error_set(error, HF_ERR_USAGE,
                        "listen: \"%.200s\" must be one of unix:PATH, "
                        "https:IP:PORT and http:IP:PORT",
                        place);
}

static enum hf_err listen_all(struct hf_server *server, const char *list,
                              struct hf_tls *tls, struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;
    char *places = strdup(list);
    char *save = NULL;

    if (!places)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    for (char *place = strtok_r(places, ",", &save); place && !err;
         place = strtok_r(NULL, ",", &save))
        err = listen_at(server, place, tls, error);
    free(places);
    return err;
}

enum hf_err arbiter_check_listen(const struct arbiter_options *options,
                                 struct hf_error *error)
{
    struct arbiter_address address;
    enum hf_err err = arbiter_public_address(options, &address, error);

    for (const char *rest = options->arbiters; !err && rest && *rest;) {
        int size = (int)strcspn(rest, ",");

        (void)snprintf(address.name, sizeof(address.name), "%.*s", size, rest);
        if (strpbrk(address.name, "/ ") ||
            !arbiter_split_address(address.name, &address.port) ||
            !address.port)
            err =
                hf_error_set(error, HF_ERR_CONFIG,
                             "arbiters: \"%.*s\" is not NAME:PORT", size, rest);
        rest += size + (rest[size] == ',');
    }
    if (err || !options->listen)
        return err;
    return listen_all(NULL, options->listen, NULL, error);
}

static bool is_unix(int fd)
{
    struct sockaddr address;
    socklen_t size = sizeof(address);

    return getsockname(fd, &address, &size) == 0 &&
           address.sa_family == AF_UNIX;
}

static enum hf_err listen_inherited(struct hf_server *server, int count,
                                    const struct arbiter_options *options,
                                    struct hf_tls **tls, struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;

    for (int fd = FIRST_INHERITED_FD; fd < FIRST_INHERITED_FD + count && !err;
         fd++) {
        bool has_tls = !is_unix(fd);

        if (has_tls && !*tls)
            err = arbiter_tls(options, tls, error);
        if (!err)
            err = hf_server_listen_fd(server, fd, has_tls ? *tls : NULL, error);
    }
    return err;
}

enum hf_err arbiter_listen(struct hf_server *server, int handed,
                           const struct arbiter_options *options,
                           struct hf_tls **tls, struct hf_error *error)
{
    const char *list =
        options->listen ? options->listen : ARBITER_DEFAULT_LISTEN;
    enum hf_err err = HF_ERR_OK;

    if (arbiter_needs_tls(options))
        err = arbiter_tls(options, tls, error);
    if (!err)
        err = listen_inherited(server, handed, options, tls, error);
    if (err || (handed && !options->listen))
        return err;
    return listen_all(server, list, *tls, error);
}
