/* SPDX-License-Identifier: Apache-2.0 */
/* Finds exit statuses that mislead; see exit_status.h. */
#include "cmd/lockctl/crontab/exit_status.h"

#include <string.h>

#include "cli/shell_line.h"

/* The programs with which people report or dismiss a failure. */
#define REPORTERS ": echo logger mail mailx printf sendmail true"

bool exit_status_is_replaced(const char *line)
{
    struct shell_scan scan = {.rest = line};
    bool has_work = false, runs_anyway = false, is_replaced = false;

    while (shell_scan_next(&scan)) {
        if (scan.kind == SHELL_SEPARATOR && shell_scan_is(&scan, "|| ;")) {
            runs_anyway = has_work;
        } else if (scan.kind != SHELL_PROGRAM || shell_scan_is(&scan, "}")) {
            continue;
        } else if (shell_scan_is(&scan, REPORTERS)) {
            is_replaced = runs_anyway;
        } else {
            has_work |= !shell_scan_is(
                &scan, ". [ cd export set sleep source test umask");
            runs_anyway = is_replaced = false;
        }
    }
    return is_replaced;
}

bool exit_status_is_lost_in_pipe(const char *line)
{
    struct shell_scan scan = {.rest = line};
    bool may_fail = false;

    while (shell_scan_next(&scan) && !shell_scan_is(&scan, "pipefail")) {
        if (scan.kind == SHELL_PROGRAM)
            may_fail = !shell_scan_is(&scan, "echo printf yes");
        if (may_fail && scan.kind == SHELL_SEPARATOR &&
            shell_scan_is(&scan, "|"))
            return true;
    }
    return false;
}
