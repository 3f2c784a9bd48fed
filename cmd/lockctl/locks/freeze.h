/* SPDX-License-Identifier: Apache-2.0 */
/* What other commands must know about freezes. The store must be open. */
#ifndef LOCKCTL_LOCKS_FREEZE_H
#define LOCKCTL_LOCKS_FREEZE_H

#include "cmd/lockctl/lockctl.h"

/* If the key is frozen, append until when, by whom and why, as the start of a
 * sentence. The text is not escaped. Errors are silent. */
void freeze_explain(struct lockctl *ctl, const char *key, struct hf_buf *to);
/* Errors: USAGE if a cluster lacks a freeze of another; those of lockctl_call.
 */
enum hf_err freeze_check_clusters(struct lockctl *ctl, struct hf_error *error);

#endif
