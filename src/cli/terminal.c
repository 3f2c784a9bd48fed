/* SPDX-License-Identifier: Apache-2.0 */
/* Examines the terminal; see terminal.h. */
#include "cli/terminal.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/utf8.h"

size_t text_width(const char *text)
{
    size_t left = strlen(text);
    size_t width = 0;

    while (left > 0) {
        uint32_t code;
        size_t size =
            (uint8_t)*text < 0x80 ? 1 : hf_utf8_read(text, left, &code);

        if (size == 0)
            size = 1;
        text += size;
        left -= size;
        width++;
    }
    return width;
}

size_t terminal_width(void)
{
    const char *named = getenv("COLUMNS");
    struct winsize size;

    if (named && *named) {
        char *end;
        unsigned long columns = strtoul(named, &end, 10);

        if (*end == '\0' && columns > 0 && columns < 100000)
            return columns;
    }
    if (isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
        return size.ws_col;
    return 0;
}

bool terminal_is_styled(void)
{
    const char *plain = getenv("NO_COLOR");
    const char *kind = getenv("TERM");

    return isatty(STDOUT_FILENO) && !(plain && *plain) && kind && *kind &&
           strcmp(kind, "dumb") != 0;
}
