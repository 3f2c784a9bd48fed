/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers the arbiters' addresses that this host has learned, so that the
 * next process begins with them. `store` is always the setting of that name:
 * what was learned under another value does not count. See
 * docs/internals/servers.md.
 */
#ifndef HF_CLIENT_DISCOVERY_H
#define HF_CLIENT_DISCOVERY_H

#include "base/buf.h"
#include "client/config.h"

enum { HF_DISCOVERY_BYTES_MAX = 16384 };

/* Does a client for `store` follow the arbiters? It does if the settings name
 * that store, and do not fix the order of its addresses. */
bool hf_discovery_is_on(const struct hf_config *config, const char *store);
/* Is this a list "NAME:PORT,..." of 1 to HF_ADDRESSES_MAX addresses? */
bool hf_discovery_is_list(const char *list);
/* Append the addresses with which a client for `store` begins, in the form of
 * `store`. They are those that were saved last. If none were saved, nothing is
 * appended. */
void hf_discovery_load(struct hf_sys *sys, const char *store,
                       struct hf_buf *to);
/* Save `list`, or "" to go back to `store`. It is saved for the whole host if
 * the user may do that, and otherwise for this user. Does not wait for the
 * disk. Returns 0 or an errno. */
int hf_discovery_save(struct hf_sys *sys, const char *store, const char *list);

#endif
