/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces client/local/local.c in the library, which therefore always needs an
 * arbiter. The embedded SQLite store uses SIGALRM and configures SQLite for the
 * whole process, and a library must do neither.
 */
#include "client/local/local.h"

enum hf_err hf_local_open(struct hf_sys *sys,
                          const struct hf_open_options *options,
                          struct hf_transport **transport,
                          struct hf_error *error)
{
    (void)sys;
    (void)options;
    (void)transport;
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "libholdfast needs an arbiter: name one as unix:PATH or "
        "https://HOST:PORT, in HOLDFAST_STORE or holdfast.yaml");
}

const char *hf_local_notice(struct hf_transport *transport)
{
    (void)transport;
    return NULL;
}

const char *hf_local_trace(struct hf_transport *transport)
{
    (void)transport;
    return NULL;
}
