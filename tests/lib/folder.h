/* SPDX-License-Identifier: Apache-2.0 */
/* Temporary directories for unit tests. */
#ifndef HF_TESTS_FOLDER_H
#define HF_TESTS_FOLDER_H

/*
 * Create a directory in $TMPDIR or /tmp, and return its absolute path. Pass the
 * path to folder_free at the end.
 */
char *folder_new(void);
/* Remove the directory with everything in it, and free `path`. */
void folder_free(char *path);
/* The number of entries in a directory, including "." and "..". */
unsigned int folder_count(const char *path);

#endif
