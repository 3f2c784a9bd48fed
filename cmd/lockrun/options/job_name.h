/* SPDX-License-Identifier: Apache-2.0 */
/* The name of a crontab line, which is its final comment "# job: NAME". */
#ifndef LOCKRUN_OPTIONS_JOB_NAME_H
#define LOCKRUN_OPTIONS_JOB_NAME_H

#include "base/err.h"

enum { JOB_NAME_SIZE = 65 };

/* Gets the name of `line`, or "" if it has none. The message of an error quotes
 * nothing of the line. Errors: USAGE. */
enum hf_err job_name_read(const char *line, char name[JOB_NAME_SIZE],
                          struct hf_error *error);

/* Checks the value of --namespace. Errors: USAGE. */
enum hf_err job_namespace_check(const char *namespace, struct hf_error *error);

#endif
