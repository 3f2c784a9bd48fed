/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the state machine (fsm/fsm.h) with real processes, files and clocks. */
#ifndef LOCKRUN_SHELL_H
#define LOCKRUN_SHELL_H

#include "base/sys.h"
#include "cmd/lockrun/options/options.h"

/*
 * Performs the run, or with --restart one run after the other, and then exits.
 * `closed` is the bit mask for run->closed. Not all memory is freed, because
 * the process ends anyway.
 */
_Noreturn void run_command(struct hf_sys *sys,
                           const struct lockrun_options *options,
                           unsigned int closed);

#endif
