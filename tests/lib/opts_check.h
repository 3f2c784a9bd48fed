/* SPDX-License-Identifier: Apache-2.0 */
/* A consistency check of option tables, for the unit tests of the tools. */
#ifndef HF_TESTS_OPTS_CHECK_H
#define HF_TESTS_OPTS_CHECK_H

#include "cli/opts.h"

/*
 * Check the option and command tables of a tool for duplicate letters, names
 * and commands, missing or malformed help, members of the wrong type, and empty
 * ranges. Fails with HF_ERR_INTERNAL and a message that names the faulty row.
 */
enum hf_err hf_opts_check(const struct hf_tool *tool, struct hf_error *error);

#endif
