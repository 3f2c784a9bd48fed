/* SPDX-License-Identifier: Apache-2.0 */
/* Writes log lines to standard error without ever blocking; see log.h. */
#include "arbiter/log/log.h"

#include <poll.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"

/* How many lines were dropped, and how many of those drops have been reported
 * in the log itself. */
static uint64_t dropped, reported;

/* Is standard error the journal? systemd puts the device and inode numbers of
 * the journal's stream into JOURNAL_STREAM. */
static bool is_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat about;
    char ours[64];

    if (!stream || fstat(STDERR_FILENO, &about) != 0)
        return false;
    (void)snprintf(ours, sizeof(ours), "%ju:%ju", (uintmax_t)about.st_dev,
                   (uintmax_t)about.st_ino);
    return strcmp(stream, ours) == 0;
}

/* Write a line if that is possible without blocking. A line is shorter than
 * PIPE_BUF, so it fits whenever poll reports any room. We use poll because
 * O_NONBLOCK would also affect other processes that share the open file
 * description. */
static bool write_line(enum arbiter_priority priority, const char *text)
{
    struct pollfd log = {.fd = STDERR_FILENO, .events = POLLOUT};

    if (poll(&log, 1, 0) != 1)
        return false;
    if (is_journal())
        return fprintf(stderr, "<%d>%s\n", (int)priority, text) > 0;
    return fprintf(stderr, "arbiter: %s\n", text) > 0;
}

void arbiter_log(enum arbiter_priority priority, const char *format, ...)
{
    char text[HF_ERROR_TEXT_MAX];
    struct hf_error line;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    /* hf_error_set replaces control characters. */
    (void)hf_error_set(&line, HF_ERR_OK, "%s", text);
    if (dropped > reported) {
        (void)snprintf(
            text, sizeof(text),
            "%ju lines of the log were dropped, because nobody read them",
            (uintmax_t)(dropped - reported));
        if (write_line(ARBITER_WARNING, text))
            reported = dropped;
    }
    dropped += !write_line(priority, line.text);
}

uint64_t arbiter_log_dropped(void)
{
    return dropped;
}
