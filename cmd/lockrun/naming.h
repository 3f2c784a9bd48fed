/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The default key of a command, and the description of the holder that others
 * can read.
 */
#ifndef LOCKRUN_NAMING_H
#define LOCKRUN_NAMING_H

#include "api/request.h"
#include "cmd/lockrun/options.h"
#include "job/program.h"

/*
 * The key from --key, or from the class's template. The latter is the command
 * line as written, so that one line never runs twice at once: all arguments
 * count, and so does the working directory, unless the command and every
 * argument that is no option are absolute paths. What exists at the moment does
 * not matter. Errors: USAGE, NOMEM, UNAVAILABLE.
 */
enum hf_err naming_key(const struct lockrun_options *options,
                       const struct program *program,
                       const struct hf_class *class, char key[HF_KEY_SIZE],
                       struct hf_error *error);
void naming_holder(const struct lockrun_options *options,
                   const struct program *program, struct hf_holder *holder);
/* The name of this host, as the record of a holder has it. */
void naming_host(char host[HF_HOST_SIZE]);

#endif
