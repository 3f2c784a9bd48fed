/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Closes inherited descriptors in the helper processes that lockrun forks. A
 * helper keeps only the descriptors that it needs, so that it holds no pipe or
 * lock of lockrun or of lockrun's caller open.
 */
#ifndef HF_PROCESS_DESCRIPTORS_H
#define HF_PROCESS_DESCRIPTORS_H

#include <stddef.h>

/* Closes every descriptor except the `count` descriptors in `kept`. They may be
 * in any order, and negative entries are ignored. */
void descriptors_close_all_but(const int *kept, size_t count);

#endif
