/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the command of `lockfence pg run`, and forwards signals to it, except
 * those that the terminal has sent to the command too.
 */
#ifndef LOCKFENCE_PG_CHILD_H
#define LOCKFENCE_PG_CHILD_H

#include <stdbool.h>

#include "cmd/lockfence/frame.h"

/*
 * Run the command in run->operands and wait until it exits. Returns its exit
 * status as a shell would, and prints an error if it cannot be run. Sets
 * *was_interrupted if the command never ran, was killed by a signal, or failed
 * after it was asked to end with SIGTERM or SIGHUP.
 */
int pg_child_run(const struct lockfence_run *run, bool *was_interrupted);

#endif
