/* SPDX-License-Identifier: Apache-2.0 */
/* File paths and network addresses that follow from the settings. */
#include "arbiter/config/paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum hf_err arbiter_database(const struct arbiter_options *options,
                             char to[PATH_MAX], struct hf_error *error)
{
    static const char scheme[] = "sqlite:";
    const char *path = options->store + strlen(scheme);
    char folder[PATH_MAX] = "";

    if (strncmp(options->store, scheme, strlen(scheme)) != 0 || !*path)
        return hf_error_set(error, HF_ERR_USAGE,
                            "store: \"%.200s\" is unknown; use sqlite:PATH, "
                            "the database of this arbiter, or "
                            "etcd:http://HOST:PORT, a cluster",
                            options->store);
    if ((*path != '/' && !getcwd(folder, sizeof(folder))) ||
        snprintf(to, PATH_MAX, "%s%s%s", folder, *folder ? "/" : "", path) >=
            PATH_MAX)
        return hf_error_set(error, HF_ERR_USAGE,
                            "store: use an absolute path that is shorter");
    return HF_ERR_OK;
}

const char *arbiter_cluster(const struct arbiter_options *options)
{
    static const char scheme[] = "etcd:";

    return strncmp(options->store, scheme, strlen(scheme)) == 0
               ? options->store + strlen(scheme)
               : NULL;
}

enum hf_err arbiter_tls_folder(const struct arbiter_options *options,
                               char to[PATH_MAX], struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;
    char *slash;

    if (arbiter_cluster(options))
        memcpy(to, ARBITER_DATABASE, sizeof(ARBITER_DATABASE));
    else
        err = arbiter_database(options, to, error);
    if (err)
        return err;
    slash = strrchr(to, '/');
    if (slash - to + sizeof("/tls") > PATH_MAX)
        return hf_error_set(error, HF_ERR_USAGE, "store: the path is too long");
    memcpy(slash, "/tls", sizeof("/tls"));
    return HF_ERR_OK;
}

bool arbiter_has_own_tls(const struct arbiter_options *options)
{
    return !options->certificate && !options->key && !options->client_ca;
}

bool arbiter_split_address(char *address, uint16_t *port)
{
    char *colon = strrchr(address, ':');
    char *end;
    unsigned long number;

    if (!colon || colon == address || !colon[1])
        return false;
    number = strtoul(colon + 1, &end, 10);
    *colon = '\0';
    if (*end || colon[1] < '0' || colon[1] > '9' || number > UINT16_MAX)
        return false;
    *port = (uint16_t)number;
    if (address[0] == '[') {
        size_t size = strlen(address);

        if (address[size - 1] != ']')
            return false;
        address[size - 1] = '\0';
        memmove(address, address + 1, size - 1);
    }
    return true;
}

/* Return the port of the first https address in `listen`, or 0 if there is no
 * such address. */
static uint16_t https_port(const char *listen)
{
    const char *at = listen ? strstr(listen, "https:") : NULL;
    char address[ARBITER_ADDRESS_SIZE];
    uint16_t port = 0;
    size_t size;

    if (!at)
        return 0;
    at += strlen("https:");
    size = strcspn(at, ",");
    if (size >= sizeof(address))
        return 0;
    memcpy(address, at, size);
    address[size] = '\0';
    return arbiter_split_address(address, &port) ? port : 0;
}

enum hf_err arbiter_public_address(const struct arbiter_options *options,
                                   struct arbiter_address *address,
                                   struct hf_error *error)
{
    memset(address, 0, sizeof(*address));
    if (!options->address) {
        address->port = https_port(options->listen);
        if (gethostname(address->name, sizeof(address->name) - 1) != 0)
            return hf_error_set(error, HF_ERR_CONFIG,
                                "this host has no name; set \"address\"");
        return HF_ERR_OK;
    }
    if (strlen(options->address) < sizeof(address->name)) {
        memcpy(address->name, options->address, strlen(options->address) + 1);
        if (arbiter_split_address(address->name, &address->port) &&
            address->port)
            return HF_ERR_OK;
    }
    return hf_error_set(error, HF_ERR_CONFIG,
                        "address: \"%.200s\" is not NAME:PORT",
                        options->address);
}
