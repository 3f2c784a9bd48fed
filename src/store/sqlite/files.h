/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens and creates the files of an embedded store, and checks their owners and
 * modes. Only hf_sqlite_quarantine needs the store lock. embedded.h has more on
 * the terms, and says how errors are reported.
 *
 * PATH is the database file. RUN is the directory for the files that need not
 * survive a reboot, such as those that describe leases.
 */
#ifndef HF_STORE_SQLITE_FILES_H
#define HF_STORE_SQLITE_FILES_H

#include "store/sqlite/embedded.h"

/* How to open a file. */
enum hf_sqlite_how {
    HF_SQLITE_IF_THERE,  /* a missing file is not an error */
    HF_SQLITE_IF_USABLE, /* on any failure, return -1 without an error */
    HF_SQLITE_OR_CREATE, /* create it if missing, unless read-only */
    HF_SQLITE_NEW        /* create it; it must not exist */
};

/*
 * Open the store's directory as sq->folder_fd, and choose the path of RUN. For
 * a read-only handle, a missing directory gives false without an error.
 */
bool hf_sqlite_open_folder(struct hf_sqlite *sq);

/*
 * Open RUN as sq->run_fd. If RUN is missing and is not created, this returns
 * false without an error.
 */
bool hf_sqlite_open_run(struct hf_sqlite *sq, enum hf_sqlite_how how);

/*
 * Open the file `name` in `dir`, which is sq->folder_fd or sq->run_fd. It must
 * be a regular file with one link and a trusted owner. Returns a descriptor
 * that the caller closes, or -1 if the file is missing or after an error.
 * `about` gets the status of the file, and may be NULL.
 */
int hf_sqlite_open_file(struct hf_sqlite *sq, int dir, const char *name,
                        enum hf_sqlite_how how, struct stat *about);

/*
 * Give a new file the mode and the group of the store, and update `about`.
 * Returns 0 or -errno.
 */
int hf_sqlite_set_mode(struct hf_sqlite *sq, int fd, struct stat *about);

/*
 * Move the contents of the database aside, to PATH.WHY-DATE, so that a new
 * database can be created. `why` is the word for WHY in that name. `what`
 * describes the problem in the notice for the user. This may close all files of
 * the handle, as hf_sqlite_detach does.
 */
void hf_sqlite_quarantine(struct hf_sqlite *sq, const char *why,
                          const char *what);

#endif
