/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up keys and classes for completion, in a shell and in `lockctl
 * shell`. */
#ifndef LOCKCTL_SHELL_COMPLETE_H
#define LOCKCTL_SHELL_COMPLETE_H

#include "cmd/lockctl/context/lockctl.h"

/*
 * Appends the names that start with `prefix`, one per line. `offer` selects
 * either the keys in use or the classes. Keys in local/default/ are listed by
 * their name alone, unless `prefix` contains a slash. Opens and closes the
 * store, and ignores all errors.
 */
void lockctl_offer(struct lockctl *ctl, enum hf_opt_offer offer,
                   const char *prefix, struct hf_buf *to);

#endif
