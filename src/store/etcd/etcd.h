/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lock store on an etcd cluster, for the arbiter. Several arbiters may use
 * one cluster at the same time. docs/internals/etcd-store.md describes how it
 * works. Used by the arbiter and by tests.
 *
 * Nothing blocks, except reads of the credentials and the
 * write of the state file, about once a second. A request waits some seconds
 * for a connection and is then FAILED.
 */
#ifndef HF_STORE_ETCD_ETCD_H
#define HF_STORE_ETCD_ETCD_H

#include "base/durable_file.h"
#include "base/sys.h"
#include "store/store.h"

struct hf_dialer;

/* NULL stands for "none" or for the default. Everything is copied. */
struct hf_etcd_options {
    /* All keys begin with it; "/holdfast/" by default. */
    const char *prefix;
    /* For a cluster with authentication. */
    const char *user;
    const char *password_file; /* its first line, read for each login */
    /* The quota of a cluster that does not report it; 0: etcd's default. */
    int64_t quota_bytes;
    /* 0: five minutes. Less is for tests: it weakens the checks for lost data.
     */
    struct hf_span compact_every;
    /* Use versions of etcd that are known to break locks. */
    bool allow_unsafe;
    /* The name of this machine, or NULL. A new state file with the same host
     * and path as an earlier one counts as its replacement. */
    const char *host;

    /* The rest is only for hf_etcd_open. */
    /* Members of one cluster, which are tried in turn, separated by commas:
     * "http://192.0.2.1:2379,http://192.0.2.2:2379". All http or all https. */
    const char *endpoints;
    /* PEM files, for https. Without `ca`, the system's roots count. */
    const char *ca;
    const char *certificate;
    const char *key;
    /* The file that remembers the cluster between runs. It is created, and
     * locked while the handle is open. */
    const char *state;
};

/*
 * Make a handle on this network. `state` is the file that remembers the cluster
 * between runs, or NULL. The handle takes over both, also if this fails. The
 * caller owns *store and closes it with ops->close. Whether etcd answers is not
 * known yet. net/open.h does the same with real sockets and files.
 *
 * Errors: USAGE (invalid prefix), UNAVAILABLE (no random bytes), CONFIG and
 * DENIED (password file, state file), DAMAGED (state file), NOMEM.
 */
enum hf_err hf_etcd_new(struct hf_sys *sys,
                        const struct hf_etcd_options *options,
                        struct hf_dialer *dialer, struct hf_durable_file *state,
                        struct hf_store **store, struct hf_error *error);

/* Read the credentials and look up the names again. No call is disturbed.
 * Errors: CONFIG, DENIED, NOMEM; what could not be read stays as it was. */
enum hf_err hf_etcd_reload(struct hf_store *store, struct hf_error *error);
/* In seconds since 1970; 0: the store has no certificate. */
int64_t hf_etcd_certificate_expires(const struct hf_store *store);

/*
 * Return a sentence for the log about what was found on the cluster (an old
 * version of etcd, a restored snapshot), or NULL. Each is returned once, and is
 * valid until the next call of any function of this store.
 */
const char *hf_etcd_notice(struct hf_store *store);

/*
 * Random bytes that all handles of one store share. They change in place when
 * the cluster turns out to have other data, before any request is answered from
 * it. They may be outdated unless traits.is_connected says yes.
 */
enum { HF_ETCD_SECRET_SIZE = 16 };
const uint8_t *hf_etcd_secret(const struct hf_store *store);

/* Has a member had an unsafe version or another store, or refused the user or
 * the password? */
bool hf_etcd_is_unusable(const struct hf_store *store);

/* How many commits have written something since the store was opened. */
uint64_t hf_etcd_commits(const struct hf_store *store);

/* False if this version of etcd, such as "3.4.23", can grant a lock twice. */
bool hf_etcd_is_safe_version(const char *version);

#endif
