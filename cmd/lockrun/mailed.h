/* SPDX-License-Identifier: Apache-2.0 */
/* Cron mails whatever a job prints, so lockrun prints less there. */
#ifndef LOCKRUN_MAILED_H
#define LOCKRUN_MAILED_H

#include <stdbool.h>

/* Do standard output and standard error lead to one pipe or nameless file, as
 * they do under cron? */
bool is_output_mailed(void);

#endif
