/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two settings about identities. `persons` says which are the same human being;
 * it takes two different ones to force a lock. `readers` may only look.
 */
#ifndef ARBITER_PERSONS_H
#define ARBITER_PERSONS_H

#include "api/request.h"
#include "base/yaml.h"

/* The identity of all clients of an http: address. */
#define ARBITER_ANONYMOUS "anonymous"

/* What the two settings say about one identity. */
struct arbiter_member {
    char identity[HF_IDENTITY_SIZE];
    char person[HF_PERSON_SIZE]; /* "": none */
    bool is_reader;
};

/* Errors of both: CONFIG with file, line and column. */
enum hf_err arbiter_persons_check(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *persons,
                                  struct hf_error *error);
enum hf_err arbiter_readers_check(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *readers,
                                  struct hf_error *error);
/* The settings, which were checked or are NULL, as a list that the caller
 * frees. *count is 0 before. False: out of memory. */
bool arbiter_members(const struct hf_yaml_node *persons,
                     const struct hf_yaml_node *readers,
                     struct arbiter_member **list, size_t *count);

/*
 * The person that has this identity, or one of the `names` of a Unix user
 * (hf_names_of; may be NULL). The caller frees the text. Returns NULL if there
 * is no such person, or more than one, or no memory.
 */
char *arbiter_person(const struct arbiter_member *list, size_t count,
                     const char *identity, const char *names);
bool arbiter_is_reader(const struct arbiter_member *list, size_t count,
                       const char *identity);

/* Are these `size` bytes "cert:NAME" or "spiffe://ID", and no pattern? */
bool arbiter_is_certificate_name(const char *name, size_t size);
/* Check the setting "proxies", which may be NULL. Errors: CONFIG. */
enum hf_err arbiter_check_proxies(const char *list, struct hf_error *error);

#endif
