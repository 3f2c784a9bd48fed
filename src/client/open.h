/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The only place that decides which lock service a tool talks to: from --store,
 * or else from HOLDFAST_STORE, or else from the file of this machine
 * (client/config.h). Whoever opens one gets a transport, and does not
 * need to know where it leads.
 */
#ifndef HF_CLIENT_OPEN_H
#define HF_CLIENT_OPEN_H

#include <stdbool.h>

#include "base/err.h"
#include "base/sys.h"
#include "client/transport.h"

struct hf_open_options {
    /* The value of --store, or NULL: "sqlite:PATH", an absolute or relative
     * path, "unix:PATH" or "https://HOST:PORT". */
    const char *store;
    /* Directory of class files; NULL or empty: the compiled-in one. */
    const char *classes;
    /* How long to wait for access to the store; 0: 10 s. */
    struct hf_span lock_limit;
    bool read_only; /* create and change nothing */
    bool is_strict; /* as in hf_sqlite_options */
};

/* How the user named a store. */
struct hf_store_name {
    const char *text; /* NULL: not at all, so it is the user's default store */
    const char *from; /* "--store", "HOLDFAST_STORE" or NULL */
};

/* `given` is the value of --store, or NULL. Points into the environment. */
struct hf_store_name hf_store_name(const char *given);

/* Would hf_open lead to an arbiter? False also if it would fail to find out. */
bool hf_store_is_remote(struct hf_sys *sys, const char *given);
/*
 * For https, hf_open starts the program anew as another one (client/https.h).
 * A tool calls this first, so that this happens before it has changed signals
 * or descriptors, slept, or read input. Errors are left to hf_open.
 */
void hf_open_prepare(struct hf_sys *sys, const char *given);

/* Errors: USAGE (no such kind of store), CONFIG (it is in doubt which store is
 * meant), and those of the kind, such as UNAVAILABLE, DENIED, DAMAGED and
 * NOMEM. */
enum hf_err hf_open(struct hf_sys *sys, const struct hf_open_options *options,
                    struct hf_transport **transport, struct hf_error *error);

/* The path of the default store of a user. Except for root, its directory is
 * in HF_USER_STORES, with a name that ends with the user id. */
#define HF_USER_STORES "/var/tmp"
enum { HF_USER_STORE_SIZE = 64 };
void hf_store_of_user(uid_t uid, char path[HF_USER_STORE_SIZE]);

/* What the store found and repaired, for people: one notice for each call, or
 * NULL. */
const char *hf_open_notice(struct hf_transport *transport);
/* What was decided since the last call, and why; see hf_core_trace. NULL if the
 * service is an arbiter, which has a log. */
const char *hf_open_trace(struct hf_transport *transport);

#endif
