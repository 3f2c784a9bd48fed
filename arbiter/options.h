/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of the arbiter. */
#ifndef ARBITER_OPTIONS_H
#define ARBITER_OPTIONS_H

#include "cli/opts.h"

/* Its options fill a struct arbiter_options. */
extern const struct hf_tool arbiter_tool;

#endif
