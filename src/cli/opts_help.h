/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes exit statuses, both for --help-all (opts_help.c) and for the
 * manuals (opts_dump.c). Not for use outside this folder.
 */
#ifndef HF_CLI_OPTS_HELP_H
#define HF_CLI_OPTS_HELP_H

#include "cli/opts.h"

/* The size limit for the buffer of hf_opts_reasons. */
enum { HF_OPTS_REASONS_MAX = 1 << 16 };

/*
 * Replaces the contents of `to` with all meanings of an exit status, separated
 * by `between`; the meanings from the tool's `errors` come first. Returns false
 * if the tool does not use that status.
 */
bool hf_opts_reasons(const struct hf_tool *tool, int status,
                     const char *between, struct hf_buf *to);

#endif
