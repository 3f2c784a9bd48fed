/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the etcd store on the real network. */
#ifndef HF_STORE_ETCD_NET_OPEN_H
#define HF_STORE_ETCD_NET_OPEN_H

#include "store/etcd/etcd.h"

/*
 * Create a dialer for options->endpoints, with the TLS files that the options
 * name. The caller owns *dialer. Errors: USAGE (invalid endpoints), CONFIG and
 * DENIED (TLS files), NOMEM.
 */
enum hf_err hf_dialer_open(const struct hf_etcd_options *options,
                           struct hf_dialer **dialer, struct hf_error *error);
/*
 * Open the store: call hf_etcd_new with a dialer from hf_dialer_open and with
 * the state file options->state. Errors: those of both functions, and CONFIG if
 * another process uses the state file.
 */
enum hf_err hf_etcd_open(struct hf_sys *sys,
                         const struct hf_etcd_options *options,
                         struct hf_store **store, struct hf_error *error);
/* Replace the endpoints of a store from hf_etcd_open with others of the same
 * scheme. Open connections stay in use. Errors: USAGE, NOMEM. */
enum hf_err hf_etcd_set_endpoints(struct hf_store *store, const char *endpoints,
                                  struct hf_error *error);

#endif
