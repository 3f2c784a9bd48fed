/* SPDX-License-Identifier: Apache-2.0 */
/* Formats short texts; see phrase.h. */
#include "cli/phrase.h"

#include <stdarg.h>
#include <stdio.h>

struct phrase phrase_of(const char *format, ...)
{
    struct phrase phrase;
    va_list args;

    va_start(args, format);
    vsnprintf(phrase.text, sizeof(phrase.text), format, args);
    va_end(args);
    return phrase;
}
