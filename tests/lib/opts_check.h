/* SPDX-License-Identifier: Apache-2.0 */
#ifndef HF_TESTS_OPTS_CHECK_H
#define HF_TESTS_OPTS_CHECK_H

#include "cli/opts.h"

/*
 * Check the tables of a tool, for its unit test: duplicate letters, names and
 * commands, missing or malformed help, members of the wrong type, empty ranges.
 * Error: INTERNAL with a sentence that names the row.
 */
enum hf_err hf_opts_check(const struct hf_tool *tool, struct hf_error *error);

#endif
