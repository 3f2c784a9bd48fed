/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and changes the members of etcd with etcdctl, for the commands "add",
 * "join" and "remove". A server's name is the host in its peer URL. All
 * functions block. Unless noted, their errors are those of etcdctl_run, and
 * NOMEM.
 */
#ifndef ARBITER_SETUP_MEMBERS_H
#define ARBITER_SETUP_MEMBERS_H

#include "subprocess/etcdctl.h"

enum { MEMBERS_PATH_SIZE = 32 };

/* Initialize this struct with zeros, and do not move it. */
struct members {
    struct etcdctl_members list; /* from the last members_list */
    struct hf_buf servers; /* the names of those to ask, separated by commas */
    struct hf_buf split_off; /* likewise, from members_find_split_brain */
    struct hf_buf urls;      /* the endpoints of `etcdctl` */
    char ca[MEMBERS_PATH_SIZE];
    char client[MEMBERS_PATH_SIZE];
    struct etcdctl etcdctl;
    struct child child; /* of the last members_etcdctl */
    pid_t locker;       /* the process of members_lock, or 0 */
};

/* Prepare to use etcd with a certificate from `authority`, which is etcd's CA
 * with its key, as PEM. No file is written. The caller then fills in `servers`,
 * and calls members_close even after an error. Errors: CONFIG, NOMEM. */
enum hf_err members_open(struct members *members, const char *authority,
                         struct hf_error *error);
/* Release the lock, if it is held, and free the buffers. */
void members_close(struct members *members);

/* Run etcdctl with `words`. If `server` is NULL, it may use any
 * server; otherwise it uses only that one, with a short timeout. */
enum hf_err members_etcdctl(struct members *members, const char *server,
                            const char *const *words, struct hf_error *error);
/* Read the list of members, and ask its voting members from now on. */
enum hf_err members_list(struct members *members, struct hf_error *error);
/* Find those of `servers` whose etcd is a cluster of its own. They are not
 * asked any more, and count as not answering. Call this before members_list.
 * Error: NOMEM. */
enum hf_err members_find_split_brain(struct members *members,
                                     struct hf_error *error);
/* Has members_find_split_brain found this server? */
bool members_is_split_off(const struct members *members, const char *name);
/* Return the member `name`, in any case of letters, or NULL. */
const struct etcdctl_member *members_find(const struct members *members,
                                          const char *name);
/* Does this server's etcd answer, and is it in contact with a majority? */
bool members_answers(struct members *members, const char *name);
/* Check that one more member can be added: there is room, no other server is
 * joining, and all members answer. Further error: CONFIG. */
enum hf_err members_check_room(struct members *members, struct hf_error *error);
/* Wait until no other command on any server changes the members, and keep them
 * from doing so until members_close or the end of this process. */
enum hf_err members_lock(struct members *members, struct hf_error *error);
/*
 * Call `step` once a second until it succeeds or `seconds` have passed, and
 * return its last result. Only UNAVAILABLE is retried. If the first call fails,
 * this prints that it waits for `what`.
 */
enum hf_err members_await(enum hf_err (*step)(void *context,
                                              struct hf_error *error),
                          void *context, const char *what, int seconds,
                          struct hf_error *error);

#endif
