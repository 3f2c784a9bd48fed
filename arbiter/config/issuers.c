/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and checks the settings "oidc" and "kubernetes"; see issuers.h. */
#include "arbiter/config/issuers.h"

#include <string.h>

#include "api/class.h"
#include "base/words.h"

#define ALGORITHMS "RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512"

static bool is_https(const char *url)
{
    return url && hf_begins_with(url, "https://");
}

static bool is_algorithm(const char *name)
{
    return hf_word_index(ALGORITHMS, " ", name) >= 0;
}

static enum hf_err check_oidc(const struct arbiter_oidc_options *options,
                              const struct hf_yaml *yaml,
                              struct hf_yaml_mark mark, struct hf_error *error)
{
    if (!options->client || !is_https(options->issuer))
        return hf_yaml_error(
            yaml, mark, error,
            "oidc needs a client, and an issuer that starts with https://");
    if (!is_algorithm(options->algorithm))
        return hf_yaml_error(yaml, mark, error,
                             "oidc.algorithm is one of " ALGORITHMS);
    return HF_ERR_OK;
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

/* Return the member of `cluster` that stores the setting `name`, or NULL if
 * there is no such setting. */
static const char **member_of(struct arbiter_oidc_options *cluster,
                              const char *name)
{
    const char **const members[] = {&cluster->issuer, &cluster->client,
                                    &cluster->algorithm, &cluster->keys,
                                    &cluster->ca};
    int index = hf_word_index("issuer audience algorithm keys ca", " ", name);

    return index < 0 ? NULL : members[index];
}

static enum hf_err read_cluster(const struct hf_yaml *yaml,
                                const struct hf_yaml_node *node,
                                struct arbiter_oidc_options *to,
                                struct hf_error *error)
{
    *to = (struct arbiter_oidc_options){
        .name = node->name, .client = "holdfast", .algorithm = "RS256"};
    if (!is_label(node->name) || node->kind != HF_YAML_MAP)
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: a cluster has a name of small "
                             "letters, digits and dashes, and its settings");
    for (const struct hf_yaml_node *at = node->first; at; at = at->next) {
        const char **member = member_of(to, at->name);

        if (strcmp(at->name, "namespaces") == 0)
            to->namespaces = at;
        else if (member && at->kind == HF_YAML_SCALAR && at->size)
            *member = at->text;
        else
            return hf_yaml_error(yaml, at->name_mark, error,
                                 "kubernetes: a cluster has namespaces, and "
                                 "one value each for issuer, audience, "
                                 "algorithm, keys and ca");
    }
    if (!is_https(to->issuer) || (to->keys && !is_https(to->keys)))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: %s needs an issuer, and that and "
                             "keys start with https://",
                             to->name);
    if (!is_algorithm(to->algorithm))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: algorithm is one of " ALGORITHMS);
    if (!is_namespace_list(to->namespaces))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "kubernetes: %s needs the list of namespaces "
                             "whose pods may take locks, without patterns",
                             to->name);
    return HF_ERR_OK;
}

/* Is this issuer already configured? The issuer in a token selects the cluster
 * or provider that the token is checked against, so issuers must be unique. */
static bool has_issuer(const struct arbiter_options *options,
                       const char *issuer)
{
    for (size_t i = 0; i < options->kubernetes_count; i++) {
        if (strcmp(options->kubernetes[i].issuer, issuer) == 0)
            return true;
    }
    return options->oidc.issuer && strcmp(options->oidc.issuer, issuer) == 0;
}

enum hf_err arbiter_config_issuers(const struct hf_yaml *yaml,
                                   struct arbiter_options *options,
                                   struct hf_error *error)
{
    const struct hf_yaml_node *oidc = hf_yaml_find(yaml->root, "oidc");
    const struct hf_yaml_node *all = hf_yaml_find(yaml->root, "kubernetes");

    if (oidc && check_oidc(&options->oidc, yaml, oidc->name_mark, error))
        return error->code;
    if (!all)
        return HF_ERR_OK;
    if (all->kind != HF_YAML_MAP)
        return hf_yaml_error(yaml, all->mark, error,
                             "kubernetes takes a mapping of clusters");
    for (const struct hf_yaml_node *at = all->first; at; at = at->next) {
        struct arbiter_oidc_options cluster;

        if (read_cluster(yaml, at, &cluster, error))
            return error->code;
        if (options->kubernetes_count == ARBITER_KUBERNETES_MAX ||
            has_issuer(options, cluster.issuer))
            return hf_yaml_error(yaml, at->name_mark, error,
                                 "kubernetes takes up to %d clusters, each "
                                 "with an issuer of its own",
                                 ARBITER_KUBERNETES_MAX);
        options->kubernetes[options->kubernetes_count++] = cluster;
    }
    return HF_ERR_OK;
}
