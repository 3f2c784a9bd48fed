/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a line without a line editor; see line_plain.h. */
#include "cmd/lockctl/shell/line_plain.h"

#include <stdio.h>
#include <stdlib.h>

#include "cmd/lockctl/shell/line.h"

char *line_plain(const char *prompt)
{
    char *line = NULL;
    size_t size = 0;
    ssize_t got;

    (void)fputs(prompt, stdout);
    (void)fflush(stdout);
    got = getline(&line, &size, stdin);
    if (got < 0) {
        /* Clear the error flag, so that the caller can read again if a signal
         * interrupted this read. */
        clearerr(stdin);
        free(line);
        return NULL;
    }
    if (got > 0 && line[got - 1] == '\n')
        line[got - 1] = '\0';
    return line;
}
