/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out how text can be shown on the terminal of standard output. */
#ifndef HF_CLI_TERMINAL_H
#define HF_CLI_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>

/* Returns the width of a UTF-8 text, counting each character as one column. */
size_t text_width(const char *text);
/* Returns the value of COLUMNS, or else the width of the terminal on standard
 * output, or 0 if neither is known. */
size_t terminal_width(void);
/*
 * Whether we may write escape sequences for styles. That requires standard
 * output to be a terminal, TERM to be set and not "dumb", and NO_COLOR to be
 * unset or empty.
 */
bool terminal_is_styled(void);

#endif
