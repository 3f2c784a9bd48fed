/* SPDX-License-Identifier: Apache-2.0 */
/* Reads an input line of `lockctl shell` without a line editor. */
#ifndef LOCKCTL_SHELL_LINE_PLAIN_H
#define LOCKCTL_SHELL_LINE_PLAIN_H

/*
 * Prints the prompt and reads a line, which the caller frees. Returns NULL at
 * the end of input.
 */
char *line_plain(const char *prompt);

#endif
