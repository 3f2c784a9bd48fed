/* SPDX-License-Identifier: Apache-2.0 */
/* The description of the arbiter's command line. */
#ifndef ARBITER_OPTIONS_H
#define ARBITER_OPTIONS_H

#include "cli/opts.h"

/* Parsing the command line with this description fills a struct
 * arbiter_options. */
extern const struct hf_tool arbiter_tool;

#endif
