/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives the default key from a command line, and builds the description of
 * the holder that other users can read.
 */
#ifndef LOCKRUN_NAMING_H
#define LOCKRUN_NAMING_H

#include "api/request.h"
#include "cmd/lockrun/options/options.h"
#include "process/program.h"

/*
 * Puts the run's key into `key`: that of --key, or else the expansion of the
 * key template in the rules of the lock's class. The template is expanded from
 * the command line as it was written, so that the same line never runs twice at
 * once. The key does not depend on which files exist at the moment.
 *
 * If the template uses {command path}, the key depends on all arguments and
 * usually on the working directory. The directory is left out if the command is
 * an absolute path and each argument is an option or an absolute path.
 *
 * Errors: USAGE, NOMEM, UNAVAILABLE.
 */
enum hf_err naming_key(const struct lockrun_options *options,
                       const struct program *program,
                       const struct hf_class *class, char key[HF_KEY_SIZE],
                       struct hf_error *error);
/* Fills in the host, pid, user, program and note of `holder` for this
 * process. */
void naming_holder(const struct lockrun_options *options,
                   const struct program *program, struct hf_holder *holder);

#endif
