/* SPDX-License-Identifier: Apache-2.0 */
/* Runs etcdctl, and reads its list of members. */
#ifndef HF_SUBPROCESS_ETCDCTL_H
#define HF_SUBPROCESS_ETCDCTL_H

#include "subprocess/child.h"

enum { ETCDCTL_MEMBERS_MAX = 16, ETCDCTL_HOST_SIZE = 64 };

/* How to reach etcd. The strings are borrowed. If one is NULL, etcdctl uses its
 * default, or its variable in the environment. */
struct etcdctl {
    const char *endpoints; /* URLs, separated by commas */
    const char *ca;
    const char *certificate;
    const char *key;
    const char *timeout; /* for each command, such as "2s" */
};

struct etcdctl_member {
    const char *id;    /* in hexadecimal */
    const char *name;  /* "" from its addition until its first start */
    const char *peers; /* URLs, separated by commas */
    char host[ETCDCTL_HOST_SIZE]; /* of the first peer URL */
    bool has_started;
    bool is_learner; /* it copies the data, but does not vote yet */
};

/* The strings point into `child`, so this struct must not be moved. */
struct etcdctl_members {
    struct child child;
    struct etcdctl_member at[ETCDCTL_MEMBERS_MAX];
    size_t count;
};

/* Runs etcdctl as child_run does. `words` has up to 6 arguments, and ends with
 * NULL. Errors: UNAVAILABLE; CONFIG if etcd answers but refuses the user. */
enum hf_err etcdctl_run(const struct etcdctl *etcdctl, struct child *child,
                        const char *const *words, struct hf_error *error);
/* Likewise, but as child_start does. */
pid_t etcdctl_start(const struct etcdctl *etcdctl, const struct child *child,
                    const char *const *words);
/* Lists at least one member, by running to->child, which the caller prepares.
 * After an error the list is empty. Errors: those of etcdctl_run, and CONFIG if
 * the list does not fit. */
enum hf_err etcdctl_list(const struct etcdctl *etcdctl,
                         struct etcdctl_members *to, struct hf_error *error);

#endif
