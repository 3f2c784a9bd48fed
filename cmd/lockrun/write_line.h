/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes a line to a shared descriptor without ever blocking on a slow reader
 * or dying of SIGPIPE.
 */
#ifndef LOCKRUN_WRITE_LINE_H
#define LOCKRUN_WRITE_LINE_H

#include <stdbool.h>
#include <stddef.h>

/* Writes to a pipe are atomic for lines up to PIPE_BUF bytes. False: the line
 * was not written, or not completely. */
bool put_line(int fd, const char *line, size_t size);

#endif
