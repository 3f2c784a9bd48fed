/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the command of lockfence pg run, and sees to it that the command gets
 * each signal once. */
#ifndef LOCKFENCE_PG_CHILD_H
#define LOCKFENCE_PG_CHILD_H

#include <stdbool.h>

#include "cmd/lockfence/frame.h"

/*
 * Run run->operands and wait for the end. Returns the exit status as a shell
 * would; if the command cannot be run, says why. Sets *is_cut if the command
 * never ran, was killed, or was told to end with SIGTERM or SIGHUP.
 */
int child_run(const struct lockfence_run *run, bool *is_cut);

#endif
