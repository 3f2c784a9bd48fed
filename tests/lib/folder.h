/* SPDX-License-Identifier: Apache-2.0 */
/* Temporary directories for unit tests. */
#ifndef HF_TESTS_FOLDER_H
#define HF_TESTS_FOLDER_H

/*
 * Create a directory below $TMPDIR or /tmp, and return its absolute path. Pass
 * the path to folder_free at the end.
 *
 * The directory has a parent of its own, because a store takes liveness locks
 * on that parent too. In a shared parent, a new store would now and then take
 * the locks of another test for its own, and begin with a grace period.
 */
char *folder_new(void);
/* Remove a directory from folder_new with its parent, and free `path`. */
void folder_free(char *path);
/* Remove any directory with everything in it. */
void folder_remove(const char *path);
/* The number of entries in a directory, including "." and "..". */
unsigned int folder_count(const char *path);

#endif
