/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the words of a crontab line that may be in its name (proposal.h). */
#ifndef LOCKCTL_CRON_PROPOSAL_WORDS_H
#define LOCKCTL_CRON_PROPOSAL_WORDS_H

#include "cmd/lockctl/cron/proposal.h"

/* How much a word says about its line; the lower, the more. */
enum rank { MAIN, DETAIL, CONTEXT, RANKS };

/* Fills line->words from line->command. Each word occurs once, and none is
 * empty. */
void proposal_find_words(struct proposal *line);

#endif
