/* SPDX-License-Identifier: Apache-2.0 */
/* Finds exit statuses that mislead; see exit_status.h. */
#include "cmd/lockctl/crontab/exit_status.h"

#include <string.h>

#include "cli/phrase.h"
#include "cli/shell_line.h"
#include "cmd/lockrun/verdict/plan.h"

/* The programs with which people report or dismiss a failure. */
#define REPORTERS ": echo logger mail mailx printf sendmail true"
#define PREPARATIONS ". [ cd export set sleep source test umask"

static bool is_status_replaced(const char *line)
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
            has_work |= !shell_scan_is(&scan, PREPARATIONS);
            runs_anyway = is_replaced = false;
        }
    }
    return is_replaced;
}

/* Whether the line has a pipeline whose first program may fail. */
static bool has_fallible_pipe(const char *line)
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

/* Whether such a pipeline is in a loop, or in the line of a shell's -c. */
static bool has_enclosed_pipe(const char *line)
{
    struct shell_scan scan = {.rest = line};
    bool has_shell = false, is_inner_line = false;

    while (shell_scan_next(&scan) && !shell_scan_is(&scan, "pipefail")) {
        const char *done =
            shell_scan_is(&scan, "do") ? strstr(scan.rest, "done") : NULL;

        if (is_inner_line && scan.size > 2 && strchr("'\"", *scan.text) &&
            has_fallible_pipe(
                phrase_of("%.*s", (int)scan.size - 2, scan.text + 1).text))
            return true;
        if (done &&
            has_fallible_pipe(
                phrase_of("%.*s", (int)(done - scan.rest), scan.rest).text))
            return true;
        has_shell |= shell_scan_is(&scan, "bash dash flock sh su zsh");
        is_inner_line = has_shell && shell_scan_is(&scan, "-c -lc");
    }
    return false;
}

/* Whether more work follows other work after a plain ; */
static bool has_sequence(const char *line)
{
    struct shell_scan scan = {.rest = line};
    bool has_work = false, follows_work = false;

    while (shell_scan_next(&scan) &&
           !shell_scan_is(&scan, "case for if until while")) {
        if (scan.kind == SHELL_SEPARATOR && shell_scan_is(&scan, ";"))
            follows_work = has_work;
        if (scan.kind != SHELL_PROGRAM ||
            shell_scan_is(&scan, PREPARATIONS " " REPORTERS " } date exit"))
            continue;
        if (follows_work)
            return !strstr(line, "set -e") && !strstr(line, "$?");
        has_work = true;
    }
    return false;
}

static bool runs_in_background(const char *line)
{
    struct shell_scan scan = {.rest = line};

    while (shell_scan_next(&scan)) {
        if (scan.kind == SHELL_SEPARATOR && shell_scan_is(&scan, "&") &&
            (scan.text == line || scan.text[-1] != '|'))
            return true;
    }
    return false;
}

struct hidden_failures exit_status_hides(const char *line, const char *shell)
{
    struct verdict_plan plan;
    bool is_judged =
        plan_make(&plan, line, shell_dialect_of(*shell ? shell : "sh"));

    return (struct hidden_failures){
        .by_ending = plan.job_status == PROBE_NONE && is_status_replaced(line),
        .by_sequence = has_sequence(line),
        .by_pipe =
            has_enclosed_pipe(line) || (!is_judged && has_fallible_pipe(line)),
        .by_background = runs_in_background(line),
    };
}
