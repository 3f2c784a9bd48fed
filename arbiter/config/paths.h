/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives from the settings where the arbiter keeps its files, and at which
 * addresses other hosts reach it.
 */
#ifndef ARBITER_PATHS_H
#define ARBITER_PATHS_H

#include <limits.h>
#include <stdint.h>

#include "arbiter/config/config.h"
#include "base/buf.h"

enum { ARBITER_ADDRESS_SIZE = 256 };

/*
 * Write the absolute path of the database in the setting "store: sqlite:PATH"
 * to `to`. Error: USAGE (the store has another form, or the path is too long).
 */
enum hf_err arbiter_database(const struct arbiter_options *options,
                             char to[PATH_MAX], struct hf_error *error);
/* Return the member URLs in the setting "store: etcd:URL,...", or NULL if the
 * store is not etcd. The result points into `options`. */
const char *arbiter_cluster(const struct arbiter_options *options);
/*
 * Write the path of the folder of the built-in CA to `to`. The folder is next
 * to the SQLite database. If the store is etcd, there is no database, and the
 * folder is next to the default path of the database, ARBITER_DATABASE. Error:
 * USAGE.
 */
enum hf_err arbiter_tls_folder(const struct arbiter_options *options,
                               char to[PATH_MAX], struct hf_error *error);
/* Does the arbiter use its built-in CA? It does unless the settings name
 * certificate files from an external CA. */
bool arbiter_has_own_tls(const struct arbiter_options *options);

/* Split "192.0.2.1:443", "[2001:db8::1]:443" or "NAME:443" in place: `address`
 * is left with the host part, without brackets, and *port is set. Returns false
 * if the text has none of these forms. */
bool arbiter_split_address(char *address, uint16_t *port);

struct arbiter_address {
    char name[ARBITER_ADDRESS_SIZE];
    /* 0 if there is neither --address nor an https address in --listen */
    uint16_t port;
};

/* Find the name and port at which other hosts reach this arbiter. They come
 * from --address, or else from the host name and the first https address in
 * --listen. Error: CONFIG. */
enum hf_err arbiter_public_address(const struct arbiter_options *options,
                                   struct arbiter_address *address,
                                   struct hf_error *error);

#endif
