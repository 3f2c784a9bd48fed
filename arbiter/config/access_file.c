/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and checks the settings "oidc", "kubernetes" and "proxies"; see
 * access_file.h. */
#include "arbiter/config/access_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/config/persons.h"
#include "base/file.h"
#include "base/words.h"

#define ALGORITHMS "RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512"
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define PEM_END "-----END CERTIFICATE-----"

/* ---- values -------------------------------------------------------------- */

static bool is_https(const char *url)
{
    return hf_begins_with(url, "https://");
}

static bool is_algorithm(const char *name)
{
    return hf_word_index(ALGORITHMS, " ", name) >= 0;
}

/* Is this a valid name for a Kubernetes namespace? The check is strict because
 * the name becomes part of an identity. */
static bool is_label(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");

    return size > 0 && size <= 63 && !name[size];
}

static bool is_namespace_list(const struct hf_yaml_node *list)
{
    if (!list || list->kind != HF_YAML_LIST || !list->first)
        return false;
    for (const struct hf_yaml_node *at = list->first; at; at = at->next) {
        if (at->kind != HF_YAML_SCALAR || !is_label(at->text))
            return false;
    }
    return true;
}

/* Copy a text, or a list of texts with commas in between, to `to`, which has
 * `room` bytes. */
static enum hf_err copy_value(const struct hf_yaml *yaml,
                              const struct hf_yaml_node *node, char *to,
                              size_t room, struct hf_error *error)
{
    bool is_list = node->kind == HF_YAML_LIST;
    size_t size = 0;

    memset(to, 0, room);
    for (const struct hf_yaml_node *at = is_list ? node->first : node; at;
         at = is_list ? at->next : NULL) {
        if (at->kind != HF_YAML_SCALAR || !at->size)
            return hf_yaml_error(yaml, node->name_mark, error,
                                 "%s needs a text as its value", node->name);
        size += (size_t)snprintf(to + size, room - size, "%s%s",
                                 size ? "," : "", at->text);
        if (size >= room)
            return hf_yaml_error(yaml, at->mark, error,
                                 "%s has more than %zu bytes", node->name,
                                 room - 1);
    }
    return HF_ERR_OK;
}

/* ---- issuers ------------------------------------------------------------- */

/* Read the mapping `map`, which may have the `settings`, into `to`. */
static enum hf_err read_issuer(const struct hf_yaml *yaml,
                               const struct hf_yaml_node *map,
                               const char *settings, struct arbiter_issuer *to,
                               struct hf_error *error)
{
    if (map->kind != HF_YAML_MAP)
        return hf_yaml_error(yaml, map->mark, error,
                             "%s takes a mapping of settings", map->name);
    for (const struct hf_yaml_node *at = map->first; at; at = at->next) {
        const struct hf_field *field = arbiter_issuer_fields;

        if (hf_word_index(settings, ", ", at->name) < 0)
            return hf_yaml_error(
                yaml, at->name_mark, error,
                "\"%.64s\" is not a setting of %s; there are: %s", at->name,
                map->name, settings);
        if (at->kind != HF_YAML_SCALAR && strcmp(at->name, "namespaces") != 0)
            return hf_yaml_error(yaml, at->mark, error, "%s takes one value",
                                 at->name);
        while (strcmp(arbiter_issuer_setting(to, field), at->name) != 0)
            field++;
        if (copy_value(yaml, at, (char *)to + field->offset, field->size,
                       error))
            return error->code;
    }
    return HF_ERR_OK;
}

static enum hf_err read_oidc(const struct hf_yaml *yaml,
                             const struct hf_yaml_node *node,
                             struct arbiter_issuer *to, struct hf_error *error)
{
    *to = (struct arbiter_issuer){
        .algorithm = "RS256", .claim = "sub", .scope = "openid profile email"};
    if (read_issuer(
            yaml, node,
            "issuer, client, client_secret, algorithm, claim, scope, ca", to,
            error))
        return error->code;
    if (!to->client[0] || !is_https(to->issuer))
        return hf_yaml_error(
            yaml, node->name_mark, error,
            "oidc needs a client, and an issuer that starts with https://");
    if (!is_algorithm(to->algorithm))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "oidc.algorithm is one of " ALGORITHMS);
    return HF_ERR_OK;
}

static enum hf_err read_cluster(const struct hf_yaml *yaml,
                                const struct hf_yaml_node *node,
                                struct arbiter_issuer *to,
                                struct hf_error *error)
{
    *to = (struct arbiter_issuer){.client = "holdfast", .algorithm = "RS256"};
    if (!is_label(node->name) || node->kind != HF_YAML_MAP)
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: a cluster has a name of small "
                             "letters, digits and dashes, and its settings");
    snprintf(to->name, sizeof(to->name), "%s", node->name);
    if (read_issuer(yaml, node,
                    "issuer, audience, algorithm, keys, ca, namespaces", to,
                    error))
        return error->code;
    if (!is_https(to->issuer) || (to->keys[0] && !is_https(to->keys)))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: %s needs an issuer, and that and "
                             "keys start with https://",
                             to->name);
    if (!is_algorithm(to->algorithm))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: algorithm is one of " ALGORITHMS);
    if (!is_namespace_list(hf_yaml_find(node, "namespaces")))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: %s needs the list of namespaces "
                             "whose pods may take locks, without patterns",
                             to->name);
    return HF_ERR_OK;
}

/* Is this issuer already configured? The issuer in a token selects the cluster
 * or provider that the token is checked against, so issuers must be unique. */
static bool has_issuer(const struct arbiter_access *access, const char *issuer)
{
    for (size_t i = 0; i < access->issuer_count; i++) {
        if (strcmp(access->issuers[i].issuer, issuer) == 0)
            return true;
    }
    return false;
}

static enum hf_err read_clusters(const struct hf_yaml *yaml,
                                 const struct hf_yaml_node *all,
                                 struct arbiter_access *to,
                                 struct hf_error *error)
{
    if (all->kind != HF_YAML_MAP || all->count > ARBITER_KUBERNETES_MAX)
        return hf_yaml_error(yaml, all->mark, error,
                             "kubernetes takes a mapping of up to %d clusters",
                             ARBITER_KUBERNETES_MAX);
    for (const struct hf_yaml_node *at = all->first; at; at = at->next) {
        struct arbiter_issuer *cluster = &to->issuers[to->issuer_count];

        if (read_cluster(yaml, at, cluster, error))
            return error->code;
        if (has_issuer(to, cluster->issuer))
            return hf_yaml_error(
                yaml, at->name_mark, error,
                "kubernetes: each cluster needs an issuer of its own");
        to->issuer_count++;
    }
    return HF_ERR_OK;
}

static enum hf_err read_file(const struct hf_yaml *yaml,
                             struct arbiter_access *to, struct hf_error *error)
{
    const struct hf_yaml_node *oidc = hf_yaml_find(yaml->root, "oidc");
    const struct hf_yaml_node *clusters =
        hf_yaml_find(yaml->root, "kubernetes");
    const struct hf_yaml_node *proxies = hf_yaml_find(yaml->root, "proxies");

    to->has_oidc = oidc != NULL;
    to->has_kubernetes = clusters != NULL;
    to->has_proxies = proxies != NULL;
    if (proxies &&
        copy_value(yaml, proxies, to->proxies, sizeof(to->proxies), error))
        return error->code;
    if (!oidc && !clusters)
        return HF_ERR_OK;
    to->issuers = calloc(ARBITER_ISSUERS_MAX, sizeof(*to->issuers));
    if (!to->issuers)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (oidc && (oidc->kind != HF_YAML_MAP || oidc->count) &&
        read_oidc(yaml, oidc, &to->issuers[to->issuer_count++], error))
        return error->code;
    return clusters ? read_clusters(yaml, clusters, to, error) : HF_ERR_OK;
}

enum hf_err arbiter_access_read(const struct hf_yaml *yaml, const char *proxies,
                                struct arbiter_access *to,
                                struct hf_error *error)
{
    if (yaml->root && read_file(yaml, to, error))
        return error->code;
    if (proxies) {
        if (strlen(proxies) >= sizeof(to->proxies))
            return hf_error_set(error, HF_ERR_CONFIG, "--proxies is too long");
        memcpy(to->proxies, proxies, strlen(proxies) + 1);
        to->has_proxies = true;
    }
    return arbiter_check_proxies(to->proxies, error);
}

/* ---- CAs ----------------------------------------------------------------- */

/* Append only the certificates in `pem`, because a private key in the same file
 * must not get into the policy. */
static void add_certificates(const char *pem, struct hf_buf *to)
{
    const char *begin;

    while ((begin = strstr(pem, PEM_BEGIN)) && (pem = strstr(begin, PEM_END)))
        (void)hf_buf_printf(to, "%.*s" PEM_END "\n", (int)(pem - begin), begin);
}

static enum hf_err load_ca(struct arbiter_issuer *issuer,
                           struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(1 << 20);
    struct hf_buf found = HF_BUF_INIT(sizeof(issuer->ca) - 1);
    int errnum = hf_file_read(AT_FDCWD, issuer->ca, &text);
    enum hf_err err = HF_ERR_OK;

    add_certificates(text.size ? text.data : "", &found);
    if (errnum) {
        err = hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                 "ca: cannot read %.300s", issuer->ca);
    } else if (found.failed || !found.size) {
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "ca: %.300s must have certificates in PEM, of up to "
                           "16 KB; for the system's CAs, leave the setting out",
                           issuer->ca);
    } else {
        memset(issuer->ca, 0, sizeof(issuer->ca));
        memcpy(issuer->ca, found.data, found.size);
    }
    hf_buf_clear(&text);
    hf_buf_clear(&found);
    return err;
}

enum hf_err arbiter_access_load_cas(struct arbiter_access *access,
                                    struct hf_error *error)
{
    for (size_t i = 0; i < access->issuer_count; i++) {
        struct arbiter_issuer *issuer = &access->issuers[i];

        if (issuer->ca[0] && !hf_begins_with(issuer->ca, PEM_BEGIN) &&
            load_ca(issuer, error))
            return error->code;
    }
    return HF_ERR_OK;
}

enum hf_err arbiter_access_check_no_paths(const struct arbiter_access *access,
                                          struct hf_error *error)
{
    for (size_t i = 0; i < access->issuer_count; i++) {
        const char *ca = access->issuers[i].ca;

        if (*ca && !hf_begins_with(ca, PEM_BEGIN))
            return hf_error_set(error, HF_ERR_CONFIG,
                                HF_POLICY_SETTINGS_FILE
                                ": ca must have the certificates themselves, "
                                "as a block after \"ca: |\", and not a path");
    }
    return HF_ERR_OK;
}
