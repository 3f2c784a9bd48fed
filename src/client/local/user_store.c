/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the default store of a user; see user_store.h. */
#include "client/local/user_store.h"

#include "store/sqlite/sqlite.h"

void hf_store_of_user(uid_t uid, char path[HF_USER_STORE_SIZE])
{
    (void)hf_sqlite_default_path(uid, path, HF_USER_STORE_SIZE);
}
