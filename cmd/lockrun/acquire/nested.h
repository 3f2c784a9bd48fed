/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles a lockrun that runs inside the job of another lockrun, the *outer*
 * one, and asks for the same key. Waiting would never end, so the inner lockrun
 * either refuses to run or joins the outer hold. A holder counts as the outer
 * lockrun if its process is an ancestor of ours, or if our LOCK_SESSION names
 * its session.
 */
#ifndef LOCKRUN_NESTED_H
#define LOCKRUN_NESTED_H

#include <stdbool.h>

#include "api/request.h"
#include "cmd/lockrun/options/options.h"

struct run;

/* Returns the hold of an outer lockrun among the records in `who`, which is an
 * answered SHOW or LIST request. Returns NULL if there is no such hold. */
const struct hf_hold_info *nested_among(const struct hf_request *who);
/*
 * Checks whether the command may run under the hold `outer`. We must be a
 * descendant of the outer lockrun. If the outer hold is shared, our request
 * must be shared too. If the outer hold is exclusive, --nested=join must have
 * been given. Errors: USAGE.
 */
enum hf_err nested_check(const struct lockrun_options *options, const char *key,
                         const struct hf_hold_info *outer,
                         struct hf_error *error);
/*
 * Call this when the store has answered that the key is busy. Returns true, and
 * sets *outer, if an outer lockrun holds the key. May open a second connection
 * to the store.
 */
bool nested_find(struct run *run, struct hf_hold_info *outer);
/* Like nested_find, but always asks the store. Use this after an answer that
 * names no holder. */
bool nested_look_up(struct run *run, struct hf_hold_info *outer);
/*
 * Ends a run whose key is held by the outer lockrun `info`. If nested_check
 * refuses, the run fails. Otherwise replaces
 * this process with the command, which runs under the outer hold. If the
 * command cannot be executed, the run fails too. A
 * shared hold can be joined only with --shared.
 */
void nested_end(struct run *run, const struct hf_hold_info *info);

#endif
