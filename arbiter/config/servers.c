/* SPDX-License-Identifier: Apache-2.0 */
/* The list of servers, and the addresses that follow from it; see servers.h. */
#include "arbiter/config/servers.h"

#include <stdio.h>
#include <string.h>

#include "arbiter/config/paths.h"
#include "base/file.h"
#include "base/words.h"

void servers_print(const char *names, const char *prefix, unsigned int port,
                   struct hf_buf *to)
{
    for (const char *at = names; *at;) {
        (void)hf_buf_printf(to, "%s%s%.*s:%u", at == names ? "" : ",", prefix,
                            (int)strcspn(at, ",:"), at, port);
        at += strcspn(at, ",");
        at += *at == ',';
    }
}

/* Does `store` have a member at each host of `addresses`? With
 * `is_exact`, it must have no others. */
static bool has_members(const char *store, const char *addresses, bool is_exact)
{
    const char *members =
        hf_begins_with(store, "etcd:") ? store + strlen("etcd:") : NULL;
    struct hf_buf urls = HF_BUF_INIT(ARBITER_LIST_MAX);
    bool has_them;

    servers_print(addresses, "https://", 2379, &urls);
    has_them = members && urls.size &&
               (is_exact ? strcmp(members, urls.data) == 0
                         : hf_word_index(members, ",", urls.data) >= 0);
    hf_buf_clear(&urls);
    return has_them;
}

static const char *store_at(const struct arbiter_options *options, int index)
{
    return index ? options->stores[index] : options->store;
}

int servers_own_cluster(const struct arbiter_options *options)
{
    for (int i = 0; i < HF_CLUSTERS_MAX && store_at(options, i); i++) {
        if (options->address &&
            has_members(store_at(options, i), options->address, false))
            return i;
    }
    return -1;
}

bool servers_are_followed(const struct arbiter_options *options)
{
    return servers_own_cluster(options) >= 0;
}

bool servers_are_fixed(const struct arbiter_options *options)
{
    int own = servers_own_cluster(options);

    return options->arbiters &&
           (own < 0 ||
            hf_word_index(options->arbiters, ",", options->address) < 0 ||
            !has_members(store_at(options, own), options->arbiters, true));
}

static const char *path_of(const struct arbiter_options *options,
                           char to[PATH_MAX])
{
    snprintf(to, PATH_MAX, "%s/servers",
             options->etcd_state ? options->etcd_state : ARBITER_STATE);
    return to;
}

bool servers_load(const struct arbiter_options *options, struct hf_buf *to)
{
    char path[PATH_MAX];

    /* After a power cut, the file may be empty or full of zeros. */
    if (servers_are_followed(options) &&
        !hf_file_read(AT_FDCWD, path_of(options, path), to) && to->size &&
        strlen(to->data) == to->size)
        return true;
    hf_buf_reset(to);
    return false;
}

int servers_save(const struct arbiter_options *options, const char *names)
{
    struct hf_buf text = HF_BUF_INIT(ARBITER_LIST_MAX);
    char path[PATH_MAX];
    int errnum;

    (void)hf_buf_add_str(&text, names);
    errnum = hf_file_write(AT_FDCWD, path_of(options, path), &text, 0600, 0);
    hf_buf_clear(&text);
    return errnum;
}

enum hf_err servers_addresses(const struct arbiter_options *options,
                              const char *names, struct hf_buf *to,
                              struct hf_error *error)
{
    struct hf_buf saved = HF_BUF_INIT(ARBITER_LIST_MAX);
    struct arbiter_address address;

    if (arbiter_public_address(options, &address, error))
        return error->code;
    if (!address.port)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "other hosts cannot reach this arbiter: add an "
                            "address such as https:0.0.0.0:7420 to \"listen\" "
                            "in " ARBITER_CONFIG);
    if (!names)
        names = servers_load(options, &saved) ? saved.data : "";
    if (*names && !servers_are_fixed(options))
        servers_print(names, "", address.port, to);
    else if (options->arbiters)
        (void)hf_buf_add_str(to, options->arbiters);
    else if (strchr(address.name, ':'))
        (void)hf_buf_printf(to, "[%s]:%u", address.name, address.port);
    else
        (void)hf_buf_printf(to, "%s:%u", address.name, address.port);
    hf_buf_clear(&saved);
    return HF_ERR_OK;
}
