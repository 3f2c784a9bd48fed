/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes a line to a descriptor that other processes share, without ever
 * blocking on a slow reader or dying of SIGPIPE.
 */
#ifndef LOCKRUN_WRITE_LINE_H
#define LOCKRUN_WRITE_LINE_H

#include <stdbool.h>
#include <stddef.h>

/* Writes the `size` bytes of `line` to `fd`. A write to a pipe is atomic for up
 * to PIPE_BUF bytes. Returns false if the line was not written completely. */
bool put_line(int fd, const char *line, size_t size);

#endif
