/* SPDX-License-Identifier: Apache-2.0 */
/* The settings "oidc", "kubernetes" and "proxies" as a value; see access.h. */
#include "arbiter/config/access.h"

#include <string.h>

#define TEXT(member) HF_FIELD(struct arbiter_issuer, member, TEXT, OPTIONAL)
const struct hf_field arbiter_issuer_fields[] = {
    TEXT(name),  TEXT(issuer), TEXT(client), TEXT(algorithm),  TEXT(ca),
    TEXT(claim), TEXT(scope),  TEXT(keys),   TEXT(namespaces), HF_FIELD_END,
};

bool arbiter_access_is_set(const struct arbiter_access *access)
{
    return access->has_oidc || access->has_kubernetes || access->has_proxies;
}

const struct arbiter_issuer *
arbiter_access_issuer(const struct arbiter_access *access, const char *name)
{
    for (size_t i = 0; i < access->issuer_count; i++) {
        if (strcmp(access->issuers[i].name, name) == 0)
            return &access->issuers[i];
    }
    return NULL;
}

bool arbiter_access_admits_pods(const struct arbiter_access *access)
{
    for (size_t i = 0; i < access->issuer_count; i++) {
        if (access->issuers[i].name[0])
            return true;
    }
    return false;
}

const char *arbiter_issuer_text(const struct arbiter_issuer *issuer,
                                const struct hf_field *field)
{
    return issuer ? (const char *)issuer + field->offset : "";
}

const char *arbiter_issuer_setting(const struct arbiter_issuer *issuer,
                                   const struct hf_field *field)
{
    bool is_audience = issuer->name[0] && strcmp(field->name, "client") == 0;

    return is_audience ? "audience" : field->name;
}

static enum hf_err refuse_omission(const char *setting, const char *empty,
                                   struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_CONFIG,
                        "the policy has the setting %s, but this server's "
                        "arbiter.yaml does not, so nothing was changed. Apply "
                        "the policy on the server whose files are current; or, "
                        "to remove the setting, write \"%s: %s\"",
                        setting, setting, empty);
}

enum hf_err arbiter_access_check_complete(const struct arbiter_access *current,
                                          const struct arbiter_access *next,
                                          struct hf_error *error)
{
    if (arbiter_access_issuer(current, "") && !next->has_oidc)
        return refuse_omission("oidc", "{}", error);
    if (arbiter_access_admits_pods(current) && !next->has_kubernetes)
        return refuse_omission("kubernetes", "{}", error);
    if (current->proxies[0] && !next->has_proxies)
        return refuse_omission("proxies", "[]", error);
    return HF_ERR_OK;
}
