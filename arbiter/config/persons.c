/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and looks up the settings about identities; see persons.h. */
#include "arbiter/config/persons.h"

#include <stdlib.h>
#include <string.h>

#include "base/words.h"

/* Is this a valid name for a person? Only a few characters are allowed, so that
 * two different names cannot look alike in the audit history. */
static bool is_person_name(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._@-");

    return size > 0 && size < HF_PERSON_SIZE && !name[size];
}

/* Does the node name exactly one identity? Groups and wildcards are refused,
 * because several people could match them. */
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

static bool has_identity(const struct hf_yaml_node *person,
                         const char *identity)
{
    for (const struct hf_yaml_node *at = person->first; at; at = at->next) {
        if (strcmp(at->text, identity) == 0)
            return true;
    }
    return false;
}

static enum hf_err check_person(const struct hf_yaml *yaml,
                                const struct hf_yaml_node *persons,
                                const struct hf_yaml_node *person,
                                struct hf_error *error)
{
    if (!is_person_name(person->name))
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
            if (has_identity(other, at->text))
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

enum hf_err arbiter_readers_check(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *readers,
                                  struct hf_error *error)
{
    const struct hf_yaml_node *at = readers;

    if (readers->kind == HF_YAML_LIST) {
        at = readers->first;
        while (at && at->kind == HF_YAML_SCALAR &&
               arbiter_is_certificate_name(at->text, at->size))
            at = at->next;
    }
    if (!at)
        return HF_ERR_OK;
    return hf_yaml_error(yaml, at->mark, error,
                         "readers takes a list of exact names in "
                         "certificates, such as [cert:prometheus]");
}

/* Return the entry of `list` for this identity, appending an entry if there is
 * none. The list must have room for it. */
static struct arbiter_member *member_for(const struct hf_yaml_node *identity,
                                         struct arbiter_member *list,
                                         size_t *count)
{
    size_t i = 0;

    while (i < *count && strcmp(list[i].identity, identity->text) != 0)
        i++;
    if (i == *count)
        ++*count;
    memcpy(list[i].identity, identity->text, identity->size);
    return &list[i];
}

bool arbiter_members(const struct hf_yaml_node *persons,
                     const struct hf_yaml_node *readers,
                     struct arbiter_member **list, size_t *count)
{
    const struct hf_yaml_node *first = persons ? persons->first : NULL;
    const struct hf_yaml_node *person, *at;
    size_t room = 1 + (readers ? readers->count : 0);

    for (person = first; person; person = person->next)
        room += person->count;
    *list = calloc(room, sizeof(**list));
    if (!*list)
        return false;
    for (person = first; person; person = person->next)
        for (at = person->first; at; at = at->next)
            memcpy(member_for(at, *list, count)->person, person->name,
                   strlen(person->name));
    for (at = readers ? readers->first : NULL; at; at = at->next)
        member_for(at, *list, count)->is_reader = true;
    return true;
}

char *arbiter_person(const struct arbiter_member *list, size_t count,
                     const char *identity, const char *names)
{
    const char *found = NULL;

    for (size_t i = 0; i < count; i++) {
        if (!list[i].person[0] ||
            (strcmp(list[i].identity, identity) != 0 &&
             !(names && hf_names_match(list[i].identity, names))))
            continue;
        /* If two different people match, for example one by the user name and
         * the other by the uid, we cannot tell who the client is. */
        if (found && strcmp(found, list[i].person) != 0)
            return NULL;
        found = list[i].person;
    }
    return found ? strdup(found) : NULL;
}

bool arbiter_is_reader(const struct arbiter_member *list, size_t count,
                       const char *identity)
{
    for (size_t i = 0; i < count; i++)
        if (list[i].is_reader && strcmp(list[i].identity, identity) == 0)
            return true;
    return false;
}

bool arbiter_is_certificate_name(const char *name, size_t size)
{
    size_t prefix_size;

    if (hf_begins_with(name, "cert:"))
        prefix_size = strlen("cert:");
    else if (hf_begins_with(name, "spiffe://"))
        prefix_size = strlen("spiffe://");
    else
        return false;
    return prefix_size < size && size < HF_IDENTITY_SIZE &&
           strcspn(name, "* \t\n") >= size;
}

enum hf_err arbiter_check_proxies(const char *list, struct hf_error *error)
{
    while (list && *list) {
        size_t size = strcspn(list, ",");

        if (!arbiter_is_certificate_name(list, size))
            return hf_error_set(error, HF_ERR_CONFIG,
                                "proxies: \"%.*s\" is not the exact name in a "
                                "certificate; use cert:NAME or spiffe://ID",
                                (int)size, list);
        list += size + (list[size] == ',');
    }
    return HF_ERR_OK;
}
