/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/log.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"

/* systemd says which socket or pipe leads to the journal. */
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

void arbiter_log(enum arbiter_priority priority, const char *format, ...)
{
    char text[HF_ERROR_TEXT_MAX];
    struct hf_error line;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    (void)hf_error_set(&line, HF_ERR_OK, "%s", text); /* makes it safe */
    if (is_journal())
        fprintf(stderr, "<%d>%s\n", (int)priority, line.text);
    else
        fprintf(stderr, "arbiter: %s\n", line.text);
}
