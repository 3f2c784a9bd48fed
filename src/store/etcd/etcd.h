/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The implementation of store.h on an etcd cluster. It is used by the arbiter
 * and by tests. Several arbiters may use one cluster at the same time.
 * docs/internals/etcd-store.md describes how it works.
 *
 * No function blocks, except to read the credentials and to write the state
 * file, a local file in which the handle remembers what it has seen of the
 * cluster. A request waits a few seconds for a connection and is then FAILED.
 */
#ifndef HF_STORE_ETCD_ETCD_H
#define HF_STORE_ETCD_ETCD_H

#include "base/durable_file.h"
#include "base/sys.h"
#include "store/store.h"

struct hf_dialer;

/*
 * The settings of a store. A NULL pointer means "none" or the default. All
 * strings are copied.
 */
struct hf_etcd_options {
    /* The prefix of all keys in etcd. The default is "/holdfast/". */
    const char *prefix;
    /* The login for a cluster that has authentication enabled. */
    const char *user;
    /* The password is the first line of this file, which is read again for each
     * login. */
    const char *password_file;
    /* The storage quota to assume if the cluster does not report its own. 0
     * means etcd's default. */
    int64_t quota_bytes;
    /* How often to compact by age. 0 means five minutes. Shorter periods are
     * only for tests, because they weaken the checks for lost data. */
    struct hf_duration compact_every;
    /* Accept versions of etcd that are known to break locks. */
    bool allow_unsafe;
    /*
     * The name of this machine, or NULL. The store keeps a list of its arbiters
     * (seal/roster.h). An arbiter with a new state file counts as the
     * replacement of a listed arbiter if both have the same `host` and the same
     * path for their state file.
     */
    const char *host;

    /* The remaining members are used only by hf_etcd_open. */
    /* Members of one cluster, which are tried in turn, separated by commas:
     * "http://192.0.2.1:2379,http://192.0.2.2:2379". All http or all https. */
    const char *endpoints;
    /* Paths of PEM files, for https. Without `ca`, the system's root
     * certificates are trusted. */
    const char *ca;
    const char *certificate;
    const char *key;
    /* The path of the state file. The file is created if necessary, and is
     * locked while the handle is open. */
    const char *state;
};

/*
 * Create a handle that reaches etcd through `dialer`. `state` is the open state
 * file, or NULL. The handle owns both, and closes them if this function fails.
 * The caller owns *store and closes it with ops->close. This function does not
 * contact etcd yet. net/open.h opens a store with real sockets and files.
 *
 * Errors: USAGE (invalid prefix), UNAVAILABLE (no random bytes), CONFIG and
 * DENIED (password file, state file), DAMAGED (state file), NOMEM.
 */
enum hf_err hf_etcd_new(struct hf_sys *sys,
                        const struct hf_etcd_options *options,
                        struct hf_dialer *dialer, struct hf_durable_file *state,
                        struct hf_store **store, struct hf_error *error);

/* Return the dialer of hf_etcd_new, which the handle still owns. */
struct hf_dialer *hf_etcd_dialer(struct hf_store *store);

/*
 * Read the credentials and look up the host names again. Calls in flight are
 * not affected. Errors: CONFIG, DENIED, NOMEM. A credential that could not be
 * read keeps its old value.
 */
enum hf_err hf_etcd_reload(struct hf_store *store, struct hf_error *error);
/*
 * Return when the client certificate expires, in seconds since 1970, or 0 if
 * the store has no client certificate.
 */
int64_t hf_etcd_certificate_expires(const struct hf_store *store);

/*
 * Return a message for the log about something that was found on the cluster,
 * such as an old version of etcd or a restored snapshot, or NULL. Each message
 * is returned once, and is valid until the next call of any function of this
 * store.
 */
const char *hf_etcd_notice(struct hf_store *store);

enum { HF_ETCD_SERVERS_SIZE = 1024 };

/*
 * Return the names of etcd's voting members, separated by commas, as they were
 * when the store was last found in service. Returns "" if that has not happened
 * yet, or if the peer URL of a member NAME is not https://NAME:2380, which
 * means that "arbiter join" has not set it up. The text changes in place.
 */
const char *hf_etcd_servers(const struct hf_store *store);

enum { HF_ETCD_SECRET_SIZE = 16 };

/*
 * Return the store's secret: random bytes that all handles of one store share.
 * If the data in etcd turns out to have a different secret, the bytes are
 * replaced in place before any request is answered from that data. The bytes
 * may be outdated while traits.is_connected returns false.
 */
const uint8_t *hf_etcd_secret(const struct hf_store *store);

/*
 * Returns whether the handle has met a problem that needs an operator: an etcd
 * member ran an unsafe version, held a different store, had an unreadable value
 * in the key PREFIX/store, or rejected the user or the password.
 */
bool hf_etcd_is_unusable(const struct hf_store *store);

/* Return how many commits this handle has caused since it was opened. */
uint64_t hf_etcd_commits(const struct hf_store *store);

/*
 * Returns false if this version of etcd, such as "3.4.23", has a bug that lets
 * a lock be granted twice.
 */
bool hf_etcd_is_safe_version(const char *version);

#endif
