/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the names by which the access rules of a lock class can refer to a
 * local user, such as "unix:1000 unix:alice group:100 group:users". Only
 * /etc/passwd and /etc/group are read. Other NSS sources can hang, and a static
 * program cannot use them.
 */
#ifndef HF_SERVICE_NAMES_H
#define HF_SERVICE_NAMES_H

#include <stddef.h>
#include <sys/types.h>

/*
 * Return the names for this user and its `count` groups, separated by blanks.
 * `gids` are the groups of the process according to the kernel. The caller
 * frees the string. Returns NULL if out of memory.
 */
char *hf_names_of(uid_t uid, const gid_t *gids, size_t count);

#endif
