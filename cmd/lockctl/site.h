/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A site says where the members, snapshots and witnesses of one etcd cluster
 * are. It is an entry of clusters.yaml, see lockctl-cluster(8).
 */
#ifndef LOCKCTL_SITE_H
#define LOCKCTL_SITE_H

#include "base/yaml.h"
#include "cmd/lockctl/child.h"
#include "cmd/lockctl/lockctl.h"

enum { SITE_MEMBERS_MAX = 9, SITE_WITNESSES_MAX = 5 };

struct site_member {
    const char *name;
    const char *client; /* URL */
    const char *peer;   /* URL */
    const char *data;   /* etcd's --data-dir */
    const char *ssh;    /* NULL: it is on this machine */
};

/* Start with zeros. The strings belong to `yaml`. */
struct site {
    struct hf_yaml yaml;
    const char *name;
    const char *snapshots; /* a place (place.h), like the witnesses */
    size_t keep;           /* snapshots; 0 in S3, where none are removed */
    const char *witnesses[SITE_WITNESSES_MAX];
    size_t witness_count;
    struct site_member members[SITE_MEMBERS_MAX];
    size_t member_count;
    struct hf_span longest_ttl;
    const char *start; /* a shell command */
    const char *prefix;
    const char *ca; /* these three may be NULL */
    const char *certificate;
    const char *key;
    bool is_scratch; /* of a drill */
};

/* Has this machine got the file? */
bool site_file_exists(void);
/*
 * Read the entry `name`, or the only one if that is NULL. Clear the site
 * afterwards in any case. Errors: CONFIG, NOMEM; USAGE: no such entry.
 */
enum hf_err site_read(struct site *site, const char *name,
                      struct hf_error *error);
void site_clear(struct site *site);

/* Run etcdctl with up to 6 `words` against one member, or any if NULL.
 * Errors: UNAVAILABLE; CONFIG: etcd answers, but refuses the user. */
enum hf_err site_etcdctl(const struct site *site,
                         const struct site_member *member, struct child *child,
                         const char *const *words, struct hf_error *error);
/* Ask the arbiter for the epoch, on a new connection. CONFIG: it serves
 * something else. */
enum hf_err site_epoch(const struct site *site, struct lockctl *ctl,
                       struct hf_epoch_info *info, struct hf_error *error);

#endif
