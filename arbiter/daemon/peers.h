/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out whether the other arbiters are running, and have our store, by
 * opening a TCP connection to each of them every few seconds. The result is
 * only reported; no lock depends on it. An arbiter that hangs still accepts
 * connections, and is left to the watchdog of systemd. No function blocks.
 */
#ifndef ARBITER_DAEMON_PEERS_H
#define ARBITER_DAEMON_PEERS_H

#include "api/health.h"
#include "arbiter/config/config.h"
#include "arbiter/net/tls.h"

struct peers;

/* Set *peers to a new object for `addresses` ("NAME:PORT,..."), or to NULL if
 * that is NULL. The other functions accept NULL. `own_address` may be NULL, and
 * must outlive the object. Call peers_free also after an error. Errors: CONFIG,
 * NOMEM. */
enum hf_err peers_new(const char *addresses, const char *own_address,
                      struct peers **peers, struct hf_error *error);
void peers_free(struct peers *peers);
/* Do the work that is due. Without `tls`, stores are not compared. Returns when
 * to call this again. */
struct hf_time peers_tick(struct peers *peers, struct hf_tls *tls,
                          struct hf_time now);
/* Add the checks "arbiters" and "store", and the server of each arbiter.
 * `proxies` lists those of the addresses at which a proxy listens instead, and
 * may be "". */
void peers_check(const struct peers *peers, const char *proxies,
                 struct hf_health *health);

#endif
