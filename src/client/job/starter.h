/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out from /proc and the environment what has started this process. */
#ifndef HF_CLIENT_STARTER_H
#define HF_CLIENT_STARTER_H

#include <stdbool.h>
#include <sys/types.h>

struct hf_starter {
    bool is_cron;    /* Some ancestor is a cron or anacron. */
    bool is_anacron; /* It is anacron. */
    bool is_unit;    /* We are a systemd unit's own command, shells aside. */
    bool is_timer;   /* A timer has started our unit; systemd 251 tells that. */
    bool is_hidden;  /* /proc hides an ancestor, so the above may be wrong. */
};

/* This reads a file in /proc for each ancestor. */
struct hf_starter hf_starter_find(void);

/* Return whether our parent is cron, shells aside. If /proc hides the parent,
 * the result is `if_hidden`. */
bool hf_cron_is_parent(bool if_hidden);

/* Return whether a process, which has this name in /proc, is a cron. */
bool hf_process_is_cron(pid_t pid, const char *name);

#endif
