/* SPDX-License-Identifier: Apache-2.0 */
/* Where the arbiter keeps its files, and where others reach it. */
#ifndef ARBITER_PATHS_H
#define ARBITER_PATHS_H

#include <limits.h>
#include <stdint.h>

#include "arbiter/config/config.h"
#include "base/buf.h"

enum { ARBITER_ADDRESS_SIZE = 256 };

/* The absolute path of the database of sqlite:PATH. Error: USAGE. */
enum hf_err arbiter_database(const struct arbiter_options *options,
                             char to[PATH_MAX], struct hf_error *error);
/* The members of etcd:URL,...; NULL: the store is no cluster. */
const char *arbiter_cluster(const struct arbiter_options *options);
/* The folder of the arbiter's own certificates, beside the database, or where
 * that would be by default. */
enum hf_err arbiter_tls_folder(const struct arbiter_options *options,
                               char to[PATH_MAX], struct hf_error *error);
/* Does it use them, and not the files of somebody else's CA? */
bool arbiter_has_own_tls(const struct arbiter_options *options);

/* Split "192.0.2.1:443", "[2001:db8::1]:443" or "NAME:443": *address becomes
 * the first part, without brackets. False if it is none of them. */
bool arbiter_split(char *address, uint16_t *port);

struct arbiter_address {
    char name[ARBITER_ADDRESS_SIZE];
    uint16_t port; /* 0: there is no https */
};

/* How other hosts reach the arbiter: see --address. Error: CONFIG. */
enum hf_err arbiter_public_address(const struct arbiter_options *options,
                                   struct arbiter_address *address,
                                   struct hf_error *error);
/* Append the addresses that a host is given, as "NAME:PORT,NAME:PORT": those of
 * all arbiters, or else that of this one. Error: CONFIG. */
enum hf_err arbiter_all_addresses(const struct arbiter_options *options,
                                  struct hf_buf *to, struct hf_error *error);

#endif
