/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Proposes names for crontab lines. A name leaves the host, so it is made only
 * of programs and their tasks, names of files and options, and the hosts of
 * addresses. Any other word may be a password.
 */
#ifndef LOCKCTL_CRON_PROPOSAL_H
#define LOCKCTL_CRON_PROPOSAL_H

#include <stdbool.h>
#include <stddef.h>

#include "cmd/lockrun/options/job_name.h"

enum { PROPOSALS_MAX = 2000, PROPOSAL_WORDS_MAX = 24, PROPOSAL_WORD_SIZE = 48 };

struct proposal {
    /* The caller sets these. `command` is NULL for a line that needs no name,
     * and `name` is "" unless the line has one already. */
    const char *command;
    const char *schedule;
    char name[JOB_NAME_SIZE];

    /* The words that may be used, in the order of the line. */
    struct proposal_word {
        char text[PROPOSAL_WORD_SIZE];
        int rank; /* the lower, the more it says */
    } words[PROPOSAL_WORDS_MAX];
    size_t word_count;
    char stem[JOB_NAME_SIZE]; /* the name, if no other line were similar */
    bool needs_time; /* Only its schedule tells it from another line. */
    unsigned number; /* from 1, among the lines that would have one name */
};

/* Sets the name of each line that has a command. It differs from all other
 * names. `count` is at most PROPOSALS_MAX. Returns false if out of memory. */
bool proposals_name_all(struct proposal *lines, size_t count);

#endif
