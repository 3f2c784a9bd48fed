/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the names of a local user that the rules of classes can match, such as
 * "unix:1000 unix:alice group:100 group:users". Only /etc/passwd and /etc/group
 * are read. Other NSS sources can hang, and a static program cannot use them.
 */
#ifndef HF_SERVICE_NAMES_H
#define HF_SERVICE_NAMES_H

#include <stddef.h>
#include <sys/types.h>

enum { HF_NAMES_SIZE = 2048 };

/*
 * Write the names for this user and its `count` groups to `to`, separated by
 * blanks. `gids` are the groups of the process according to the kernel. Names
 * that do not fit are left out.
 */
void hf_names_of(uid_t uid, const gid_t *gids, size_t count,
                 char to[HF_NAMES_SIZE]);

#endif
