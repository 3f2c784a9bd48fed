/* SPDX-License-Identifier: Apache-2.0 */
/* Where a store is, and whether its file system can be trusted. Only for
 * src/store/sqlite; errors stick as in db.h, and false means an error. */
#ifndef HF_STORE_SQLITE_PATH_H
#define HF_STORE_SQLITE_PATH_H

#include "store/sqlite/db.h"

enum { HF_SQLITE_PATH_MAX = 3584, HF_SQLITE_HOLDER_SIZE = 32 };

struct hf_sqlite_paths {
    bool is_default; /* derived from the user id, not named by the caller */
    char *database;
    char *folder;     /* its directory */
    const char *name; /* its last component */
    char sibling[256];
};

/* Fill in `paths` and db->path. `path` NULL: the default. Errors: USAGE, NOMEM.
 * Call hf_sqlite_paths_clear even after an error. */
bool hf_sqlite_paths_find(struct hf_db *db, struct hf_sqlite_paths *paths,
                          const char *path);
void hf_sqlite_paths_clear(struct hf_sqlite_paths *paths);
/* The name of the database with a suffix; valid until the next call. */
const char *hf_sqlite_name(struct hf_sqlite_paths *paths, const char *suffix);
/*
 * Check every directory on the path without waiting for any file server. Refuse
 * remote file systems (UNAVAILABLE) and, unless the caller `trusts`,
 * directories in which others could replace the store (DENIED).
 */
bool hf_sqlite_check_path(struct hf_db *db, bool trusts);
/* Refuse a file system whose locks are not known to work. UNAVAILABLE. */
bool hf_sqlite_check_fs(struct hf_db *db, int fd, const char *path);
/* Can a file be trusted because of its owner alone? */
bool hf_sqlite_is_ours(uid_t uid);
/* DENIED, with owner and mode. `remedy` may be NULL. */
bool hf_sqlite_distrust(struct hf_db *db, const char *path,
                        const struct stat *about, const char *why,
                        const char *remedy);
/* If `got` is -errno, fail with "cannot WHAT PATH: reason". */
bool hf_sqlite_check_call(struct hf_db *db, ssize_t got, const char *what,
                          const char *path);
/* Who has a flock on this file: "process N" or "another process". Slow: to list
 * its locks, the kernel stops everybody who wants to take one. */
const char *hf_sqlite_lock_holder(struct hf_sys *sys, int fd,
                                  char who[HF_SQLITE_HOLDER_SIZE]);
/* Close it, if it is open, and set it to -1. */
void hf_sqlite_close_fd(struct hf_sys *sys, int *fd);

#endif
