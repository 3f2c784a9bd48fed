/* SPDX-License-Identifier: Apache-2.0 */
/*
 * --output-on-failure. The job writes into a pipe, and a child of lockrun, the
 * collector, copies that to a nameless file: the first and the last 512 KiB. So
 * a slow disk or reader never delays a renewal, and the output is printed even
 * if lockrun is killed. Output that cannot be kept is printed immediately.
 */
#ifndef LOCKRUN_OUTPUT_H
#define LOCKRUN_OUTPUT_H

#include <sys/types.h>

#include "cmd/lockrun/say.h"

struct output {
    pid_t pid; /* of the collector; 0: there is none */
    int fd; /* readable when it has printed everything; the caller closes it */
};

/* Call this with signals blocked. Returns the descriptor for the job, which the
 * caller closes; or 0 after an error, which was reported. */
int output_start(struct output *output, const struct say *say);
/* The job has ended: have its output printed, or dropped. Does not wait. */
void output_decide(const struct output *output, bool prints);

#endif
