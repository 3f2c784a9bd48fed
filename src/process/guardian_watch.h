/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The code that runs in the guardian. lockrun's interface to the guardian is
 * guardian.h.
 */
#ifndef HF_PROCESS_GUARDIAN_WATCH_H
#define HF_PROCESS_GUARDIAN_WATCH_H

#include "process/guardian_page.h"

/*
 * The main function of the guardian process, which must be a child of the
 * process `lockrun`. Starts the command, detaches from the session and the
 * descriptors of lockrun's caller, watches the job, and then exits.
 */
void guardian_watch(struct guardian_page *page,
                    const struct guardian_options *options,
                    const struct spawn *spawn, struct tree *tree, pid_t lockrun)
    __attribute__((noreturn));

#endif
