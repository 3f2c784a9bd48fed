/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the default SQLite store of any user of this machine. */
#ifndef HF_CLIENT_USER_STORE_H
#define HF_CLIENT_USER_STORE_H

#include <sys/types.h>

#define HF_USER_STORES "/var/tmp"
enum { HF_USER_STORE_SIZE = 64 };

/* Write the path of a user's default store. For users other than root, the
 * store is in a subdirectory of HF_USER_STORES whose name ends with the uid. */
void hf_store_of_user(uid_t uid, char path[HF_USER_STORE_SIZE]);

#endif
