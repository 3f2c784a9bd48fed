/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements --output-on-failure. The job writes into a pipe. A child of
 * lockrun, the *collector*, copies the first and the last 512 KiB of that
 * output to a deleted temporary file. Because the collector is a separate
 * process, a slow disk or reader never delays a renewal, and the output is
 * printed even if lockrun is killed. Output that cannot be stored is printed
 * immediately. For "keep_output: all", the collector can also pass everything
 * on, and only remember the end.
 */
#ifndef LOCKRUN_OUTPUT_H
#define LOCKRUN_OUTPUT_H

#include <stdbool.h>
#include <sys/types.h>

#include "api/request.h"
#include "cmd/lockrun/messages/say.h"

struct output {
    pid_t pid;    /* of the collector, or 0 if there is none */
    bool is_held; /* It holds the output back. */
    /* A socket that the collector closes when it has finished printing. The
     * caller closes our end. */
    int fd;
    /* After output_read_tail: the end of the output, as hf_escape_tail writes
     * it. It is "" if the job has printed nothing, or the collector was killed.
     */
    char tail[HF_OUTPUT_SIZE];
};

/*
 * Starts the collector; call this with signals blocked. Returns the descriptor
 * to which the job should write, and which the caller closes. After an error,
 * prints a message and returns 0.
 */
int output_start(struct output *output, bool is_held, const struct say *say);
/* Tells the collector that the job has ended, and whether to print or discard
 * the output. Does not wait. */
void output_decide(const struct output *output, bool prints);
/* Sets output->tail, if the collector sends it within `wait_ms`. It does so
 * after output_decide, and before it prints. */
void output_read_tail(struct output *output, int wait_ms);

#endif
