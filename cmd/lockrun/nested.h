/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles a lockrun that runs inside another one and asks for the same key:
 * refuses or joins the outer hold, instead of waiting forever. A holder is an
 * outer lockrun if its process is an ancestor of ours, or if the environment
 * says that we run in its session.
 */
#ifndef LOCKRUN_NESTED_H
#define LOCKRUN_NESTED_H

#include <stdbool.h>

#include "cmd/lockrun/run.h"

/* The hold in the list under which we run, or NULL. */
const struct hf_hold_info *nested_among(const struct hf_request *who);
/* Checks whether the command may run under this hold, because of --nested or
 * because both are shared. If not, returns USAGE with a message. */
enum hf_err nested_judge(const struct lockrun_options *options, const char *key,
                         const struct hf_hold_info *outer,
                         struct hf_error *error);
/* For a key that is busy or waited for: finds a hold under which we run. May
 * open the store a second time. */
bool nested_find(const struct run *run, struct hf_hold_info *outer);
/* The same after an answer that names no holder: asks the store. */
bool nested_look_up(const struct run *run, struct hf_hold_info *outer);
/*
 * Does what --nested says. Refuse: reports that and returns the exit status.
 * Join: replaces this process by the command, under the outer hold, and returns
 * only if that failed (126 or 127, reported). A shared hold can be joined only
 * with --shared.
 */
int nested_end(struct run *run, const struct hf_hold_info *info);

#endif
