/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Functions with which other commands of lockctl ask about freezes. A freeze
 * temporarily prevents new jobs from starting if their key has a given prefix.
 * The store must be open for these functions, except for freeze_list.
 */
#ifndef LOCKCTL_FREEZE_H
#define LOCKCTL_FREEZE_H

#include <stdbool.h>

#include "cmd/lockctl/context/lockctl.h"

/*
 * If `key` is frozen, appends "frozen until TIME by WHO (WHY); " and returns
 * true. The text is not escaped. Returns false if the key is not frozen, or if
 * the store cannot be asked.
 */
bool freeze_explain(struct lockctl *ctl, const char *key, struct hf_buf *to);
/* Checks that all clusters of the arbiter have the same freezes. Errors: USAGE
 * if a freeze is missing in some cluster; those of lockctl_call. */
enum hf_err freeze_check_clusters(struct lockctl *ctl, struct hf_error *error);

/* Runs `lockctl ls --frozen`, and returns its exit status. */
int freeze_list(struct lockctl *ctl);

#endif
