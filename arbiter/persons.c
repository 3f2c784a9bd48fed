/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/persons.h"

#include <string.h>

#include "api/request.h"

/* Two names must not look alike in a history, so there are few characters. */
static bool is_name(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._@-");

    return size > 0 && size < HF_PERSON_SIZE && !name[size];
}

/* A group or a pattern could be anybody. */
static bool is_identity(const struct hf_yaml_node *node)
{
    static const char *const kinds[] = {"unix:", "cert:", "oidc:", "spiffe://"};

    if (node->kind != HF_YAML_SCALAR || node->size >= HF_IDENTITY_SIZE ||
        strpbrk(node->text, "* \t\n"))
        return false;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strncmp(node->text, kinds[i], strlen(kinds[i])) == 0)
            return node->size > strlen(kinds[i]);
    }
    return false;
}

static bool has(const struct hf_yaml_node *person, const char *identity,
                const char *names)
{
    for (const struct hf_yaml_node *at = person->first; at; at = at->next) {
        if (strcmp(at->text, identity) == 0 ||
            (names && hf_class_names(at->text, names)))
            return true;
    }
    return false;
}

static enum hf_err check_person(const struct hf_yaml *yaml,
                                const struct hf_yaml_node *persons,
                                const struct hf_yaml_node *person,
                                struct hf_error *error)
{
    if (!is_name(person->name))
        return hf_yaml_error(yaml, person->name_mark, error,
                             "persons: a name has 1 to %d of a-z 0-9 . _ @ -",
                             HF_PERSON_SIZE - 1);
    if (person->kind != HF_YAML_LIST || !person->first)
        return hf_yaml_error(yaml, person->mark, error,
                             "persons: %s takes a list of identities, such as "
                             "[unix:alice, cert:alice-laptop]",
                             person->name);
    for (const struct hf_yaml_node *at = person->first; at; at = at->next) {
        if (!is_identity(at))
            return hf_yaml_error(
                yaml, at->mark, error,
                "persons: an identity is unix:USER, oidc:NAME, cert:NAME "
                "or spiffe://..., and no group or pattern");
        for (const struct hf_yaml_node *other = persons->first; other != person;
             other = other->next) {
            if (has(other, at->text, NULL))
                return hf_yaml_error(yaml, at->mark, error,
                                     "persons: %s belongs to %s already; leave "
                                     "out an identity that people share",
                                     at->text, other->name);
        }
    }
    return HF_ERR_OK;
}

enum hf_err arbiter_persons_check(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *persons,
                                  struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;

    if (persons->kind != HF_YAML_MAP)
        return hf_yaml_error(
            yaml, persons->mark, error,
            "persons takes a mapping, such as \"alice: [unix:alice]\"");
    for (const struct hf_yaml_node *at = persons->first; at && !err;
         at = at->next)
        err = check_person(yaml, persons, at, error);
    return err;
}

const char *arbiter_person(const struct hf_yaml_node *persons,
                           const char *identity, const char *names)
{
    const char *found = NULL;

    for (const struct hf_yaml_node *at = persons ? persons->first : NULL; at;
         at = at->next) {
        if (!has(at, identity, names))
            continue;
        /* One has the name of the user, and another its number. */
        if (found)
            return NULL;
        found = at->name;
    }
    return found;
}
