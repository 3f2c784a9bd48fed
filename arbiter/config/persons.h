/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The settings "persons", "readers" and "proxies", which are about identities
 * (the authenticated names of clients). "persons" says which identities belong
 * to the same human being; this matters because ending somebody else's lock by
 * force needs two different people. "readers" lists the identities that have
 * read-only access.
 */
#ifndef ARBITER_PERSONS_H
#define ARBITER_PERSONS_H

#include "api/request.h"
#include "base/yaml.h"

/* The identity that all clients of a plain http: address share. */
#define ARBITER_ANONYMOUS "anonymous"

/* What the settings "persons" and "readers" say about one identity. */
struct arbiter_member {
    char identity[HF_IDENTITY_SIZE];
    char person[HF_PERSON_SIZE]; /* "" if no person has this identity */
    bool is_reader;
};

/* Check the value of the setting "persons". Error: CONFIG (with file, line and
 * column). */
enum hf_err arbiter_persons_check(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *persons,
                                  struct hf_error *error);
/* Check the value of the setting "readers". Error: CONFIG (with file, line and
 * column). */
enum hf_err arbiter_readers_check(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *readers,
                                  struct hf_error *error);
/* Convert the settings "persons" and "readers" into an array with one entry for
 * each identity. Each setting must have passed its check, or be NULL. *count
 * must be 0 on entry. The caller frees *list. Returns false if out of
 * memory. */
bool arbiter_members(const struct hf_yaml_node *persons,
                     const struct hf_yaml_node *readers,
                     struct arbiter_member **list, size_t *count);

/*
 * Return the name of the person whose identities include `identity` or one of
 * `names`. `names` lists the client's user and group names (see hf_names_of),
 * and may be NULL. The caller frees the returned string. Returns NULL if no
 * person matches, if several match, or if out of memory.
 */
char *arbiter_person(const struct arbiter_member *list, size_t count,
                     const char *identity, const char *names);
/* Is the identity listed in the setting "readers"? */
bool arbiter_is_reader(const struct arbiter_member *list, size_t count,
                       const char *identity);

/* Do the first `size` bytes of `name` have the form "cert:NAME" or
 * "spiffe://ID", without wildcards or blanks? */
bool arbiter_is_certificate_name(const char *name, size_t size);
/* Check the comma-separated setting "proxies". `list` may be NULL. Error:
 * CONFIG. */
enum hf_err arbiter_check_proxies(const char *list, struct hf_error *error);

#endif
