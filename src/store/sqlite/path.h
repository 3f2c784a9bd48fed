/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The paths of a store, and the checks of its directories and its file system.
 * Only for src/store/sqlite. Errors are sticky, as db.h describes, and a result
 * of false means an error unless a comment says otherwise.
 */
#ifndef HF_STORE_SQLITE_PATH_H
#define HF_STORE_SQLITE_PATH_H

#include "store/sqlite/db.h"

enum { HF_SQLITE_PATH_MAX = 3584, HF_SQLITE_HOLDER_SIZE = 32 };

struct hf_sqlite_paths {
    bool is_default; /* this is the default path of the current user */
    char *database;
    char *folder;     /* the directory that contains the database */
    const char *name; /* the file name of the database */
    char sibling[256];
};

/* Fill in `paths` and db->path from `path`, or from the default path if `path`
 * is NULL. Errors: USAGE, NOMEM.
 * Call hf_sqlite_paths_clear even after an error. */
bool hf_sqlite_paths_find(struct hf_db *db, struct hf_sqlite_paths *paths,
                          const char *path);
/* Free what hf_sqlite_paths_find has allocated in `paths`. */
void hf_sqlite_paths_clear(struct hf_sqlite_paths *paths);
/*
 * Return the file name of the database followed by `suffix`. The result is
 * valid until the next call.
 */
const char *hf_sqlite_name(struct hf_sqlite_paths *paths, const char *suffix);
/*
 * Check every directory on the path of the database, without waiting for any
 * file server. Remote file systems are refused with UNAVAILABLE. Unless
 * `skips_owner_checks` is set, directories in which other users could replace
 * the store are refused with DENIED.
 */
bool hf_sqlite_check_path(struct hf_db *db, bool skips_owner_checks);
/*
 * Fail with UNAVAILABLE unless `fd` is on a file system whose locks are known
 * to work.
 */
bool hf_sqlite_check_fs(struct hf_db *db, int fd, const char *path);
/*
 * Returns whether `uid` is root or our own user, whose files are trusted. False
 * is not an error.
 */
bool hf_sqlite_is_ours(uid_t uid);
/*
 * Fail with DENIED because the file `path` is not trusted. The message gives
 * the reason `why`, the owner and mode from `about`, and the advice `remedy`.
 * If `remedy` is NULL, the advice is to fix or remove the file.
 */
bool hf_sqlite_distrust(struct hf_db *db, const char *path,
                        const struct stat *about, const char *why,
                        const char *remedy);
/*
 * Check the result of a system call. If `got` is -errno, fail with the message
 * "cannot WHAT PATH: reason".
 */
bool hf_sqlite_check_call(struct hf_db *db, ssize_t got, const char *what,
                          const char *path);
/*
 * Return who holds a flock on this file, as "process N" or "another process".
 * This is expensive: while the kernel lists its locks, no process can take one.
 */
const char *hf_sqlite_lock_holder(struct hf_sys *sys, int fd,
                                  char who[HF_SQLITE_HOLDER_SIZE]);
/* Close *fd if it is open, and set it to -1. */
void hf_sqlite_close_fd(struct hf_sys *sys, int *fd);

#endif
