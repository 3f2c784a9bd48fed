/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Closes descriptors in the helper processes that lockrun forks: the guardian
 * and the one that supervises a hook. They keep only what they need; the rest
 * belongs to the caller or to lockrun.
 */
#ifndef HF_JOB_DESCRIPTORS_H
#define HF_JOB_DESCRIPTORS_H

#include <stddef.h>

/* `kept` is in any order; negative entries are ignored. */
void descriptors_close_all_but(const int *kept, size_t count);

#endif
