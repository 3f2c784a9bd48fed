/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements line.h without a line editor. This file is built if configure
 * was given --without-readline or --enable-portable.
 */
#include "cmd/lockctl/shell/line.h"

#include "cmd/lockctl/shell/line_plain.h"

bool line_begin(line_offer_fn *offer, void *with)
{
    (void)offer;
    (void)with;
    return false;
}

char *line_read(const char *prompt)
{
    return line_plain(prompt);
}

void line_remember(const char *line)
{
    (void)line;
}
