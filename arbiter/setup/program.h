/* SPDX-License-Identifier: Apache-2.0 */
/* Runs other programs, such as etcdctl and systemctl, for the set-up commands.
 */
#ifndef ARBITER_SETUP_PROGRAM_H
#define ARBITER_SETUP_PROGRAM_H

#include "base/buf.h"

#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Run a program and wait for it. Afterwards `output` has its standard output
 * and standard error, without the final newline. Errors: UNAVAILABLE (it has
 * failed; the message has its last line), NOMEM. */
enum hf_err program_run(struct hf_buf *output, const char *const *argv,
                        struct hf_error *error);

#endif
