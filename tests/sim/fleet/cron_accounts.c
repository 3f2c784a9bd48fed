/* SPDX-License-Identifier: Apache-2.0 */
/* Accounts for each scheduled time; see cron_accounts.h. */
#include "tests/sim/fleet/cron_accounts.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/words.h"
#include "tests/sim/fleet/cron_checker.h"
#include "tests/sim/fleet/verdict.h"

#define HOUR (60 * MINUTE)
#define GRACE (10 * MINUTE)
/* A poster that has died is replaced within this time. */
#define TELLING (3 * MINUTE)
/* A host's own job waits for that host's silence, or for its return. */
#define SILENCE (15 * MINUTE)

#define EACH_ITEM(name)                                                        \
    for (const struct chat_item *name = chat_last_item(); name;                \
         name = name->earlier)

/* ---- reading the chat ---- */

static bool has_label(const struct chat_item *item, const char *label)
{
    return strcmp(item->label.text, label) == 0;
}

/* The last segment of the key is in the name of a host's own job too. */
static const char *name_of(const struct cron_line *line)
{
    return strrchr(line->key, '/') + 1;
}

static const struct cron_line *line_of(const struct chat_item *item)
{
    for (size_t i = 0; i < CRON_LINES; i++) {
        if (hf_begins_with(item->subject.text, "job ") &&
            strstr(item->subject.text, name_of(&cron_plan.lines[i])))
            return &cron_plan.lines[i];
    }
    return NULL;
}

static bool is_outage(const struct chat_item *item)
{
    return strcmp(item->subject.text, "outage") == 0;
}

static bool is_count(const struct chat_item *item)
{
    return hf_begins_with(item->subject.text, "scheduled times");
}

static int count_in(const struct chat_item *item, const struct cron_line *line)
{
    const char *name = strstr(item->text.text, name_of(line));

    return name ? (int)strtol(strchr(name, '(') + 1, NULL, 10) : 0;
}

static int last_count(const struct cron_line *line)
{
    EACH_ITEM(item)
    {
        if (is_count(item))
            return count_in(item, line);
    }
    return 0;
}

/* Whether the chat had a problem of the job, or of the host whose own job it
 * is, open at some moment of this time. */
static bool was_problem_told(const struct cron_line *line, int64_t from,
                             int64_t until)
{
    bool is_job_over = false;

    EACH_ITEM(item)
    {
        bool is_of_host = line->kind == LINE_OF_HOST &&
                          strcmp(item->subject.text, "host web1") == 0;

        if ((line_of(item) != line && !is_of_host) ||
            has_label(item, "SKIPPED") || item->at > until)
            continue;
        if (item->at >= from)
            return true;
        if (!is_of_host && !is_job_over && !has_label(item, "OVER") &&
            !has_label(item, "WAS A PROBLEM"))
            return true;
        is_job_over |= !is_of_host;
        if (is_of_host && has_label(item, "PROBLEM"))
            return true;
    }
    return false;
}

static bool was_skip_told(const struct cron_line *line, int64_t time)
{
    EACH_ITEM(item)
    {
        if (item->at < time)
            break;
        if (has_label(item, "SKIPPED") && line_of(item) == line &&
            chat_date_in(item->text.text, 0) <= time + CRON_MARGIN)
            return true;
    }
    return false;
}

static bool was_outage_told(int64_t from, int64_t until)
{
    EACH_ITEM(item)
    {
        if (is_outage(item) &&
            chat_date_in(item->text.text, 0) <= until + CRON_MARGIN &&
            chat_date_in(item->text.text, 1) >= from - CRON_MARGIN)
            return true;
    }
    return false;
}

/* ---- what the hosts have done ---- */

/* A run by hand stands for the last scheduled time before it. */
static bool has_run(const struct cron_line *line, int64_t time,
                    bool must_be_known)
{
    EACH_ATTEMPT(run, line)
    {
        if (run->time == time && run->started_at != NEVER &&
            !(must_be_known && cron_may_be_lost(run)))
            return true;
    }
    return false;
}

/* Return when the first run for a later time has started, or NEVER. */
static int64_t next_start(const struct cron_line *line, int64_t time)
{
    int64_t at = NEVER;

    EACH_ATTEMPT(run, line)
    {
        if (run->time > time)
            at = MIN(at, run->started_at);
    }
    return at;
}

/* Whether an earlier run may have had the key when the job was due. */
static bool was_busy(const struct cron_line *line, int64_t time)
{
    EACH_ATTEMPT(run, line)
    {
        if (run->time < time && run->started_at != NEVER &&
            run->ended_at >= time - CRON_MARGIN)
            return true;
    }
    return false;
}

static bool may_be_frozen(const struct cron_line *line, int64_t time)
{
    return interval_meets(line->freeze, time - CRON_MARGIN,
                          time + line->jitter + MINUTE + CRON_MARGIN);
}

/* ---- no alarm without a cause ---- */

static bool had_cause(const struct cron_line *line, int problem, int64_t at)
{
    /* A change of a job that keeps changing is held back. */
    for (; at > 0; at -= CRON_MARGIN) {
        if (cron_has_cause(line, problem, at))
            return true;
    }
    return false;
}

static int problem_in(const struct chat_item *item)
{
    for (int state = HF_JOB_OVERDUE; hf_job_is_problem(state); state++) {
        if (hf_begins_with(item->text.text, hf_job_state_names[state]))
            return state;
    }
    return HF_JOB_FAILED;
}

/* After a long jitter or a pause of cron, a time's run may come after that of a
 * later time, which has counted it already. */
static bool is_overtaken(const struct cron_line *line, int64_t time)
{
    EACH_ATTEMPT(run, line)
    {
        if (run->time == time && run->started_at < next_start(line, time))
            return false;
    }
    return true;
}

static void check_count(const struct chat_item *item,
                        const struct cron_line *line)
{
    int most = 0;

    for (int64_t time = cron_next_time(line, 0); time < item->at;
         time = cron_next_time(line, time))
        most += !has_run(line, time, true) || is_overtaken(line, time);
    /* An old schedule may have had a time that the line no longer has. */
    if (count_in(item, line) > most + (line->edited_at != NEVER))
        verdict_fail("noise", "%s has missed at most %d times, but: %s",
                     line->key, most, item->text.text);
}

/* The poster keeps its lock through a short restart of its own arbiter, and
 * cannot see whether the others have served. It tells of that time only if a
 * job has missed a run in it. */
static bool was_poster_blind(int64_t from, int64_t until)
{
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        if (until - from < MINUTE &&
            interval_meets(cron_plan.restarts[i], from, until))
            return true;
    }
    return false;
}

static bool is_justified(const struct chat_item *item)
{
    const struct cron_line *line = line_of(item);

    if (is_outage(item)) {
        int64_t from = chat_date_in(item->text.text, 0);
        int64_t until = chat_date_in(item->text.text, 1);

        return cron_may_fail_for(HOSTS_MAX, from, until) ||
               was_poster_blind(from, until);
    }
    if (!line || has_label(item, "OVER"))
        return true;
    if (has_label(item, "SKIPPED")) {
        int64_t time = chat_date_in(item->text.text, 0);

        return may_be_frozen(line, time);
    }
    return had_cause(line, problem_in(item), item->at);
}

void cron_accounts_check_item(const struct chat_item *item)
{
    if (cron_plan.outage_kind == ETCD_RESTORED)
        return;
    if (!is_justified(item))
        verdict_fail("noise", "there is no cause for: %s %s: %s",
                     item->label.text, item->subject.text, item->text.text);
    for (size_t i = 0; is_count(item) && i < CRON_LINES; i++)
        check_count(item, &cron_plan.lines[i]);
}

/* ---- no time without an account ---- */

/* Return by when it must be told that `time` has had no run. */
static int64_t told_by(const struct cron_line *line, int64_t time)
{
    int64_t at = time + line->jitter + GRACE;

    /* A host that is late or cut off delays what is known about its own jobs,
     * and a host that leaves what is known about all of its jobs. */
    if (line->kind == LINE_OF_HOST || cron_plan.hosts[0].leaves)
        at += SILENCE;
    /* A pause or an outage puts the news off, and one may follow the other. */
    for (int i = 0; i < 2; i++) {
        if (interval_meets(line->freeze, time, at + TELLING))
            at = MAX(at, line->freeze.until + 2 * MINUTE);
        if (interval_meets(cron_plan.outage, time - SILENCE, at + TELLING))
            at = MAX(at, cron_plan.outage.until + SILENCE);
    }
    for (size_t i = 0; i < fleet.plan.server_count; i++) {
        if (interval_meets(cron_plan.restarts[i], time, at + TELLING))
            at = MAX(at, cron_plan.restarts[i].until + SILENCE);
    }
    return at + TELLING;
}

/* Whether the line may have been gone or changed before `time` could be judged.
 */
static bool is_excused(const struct cron_line *line, int64_t time, int64_t by)
{
    if (time >= line->removed_at || cron_is_edit_unsettled(line, time) ||
        (time < line->edited_at && line->edited_at <= by))
        return true;
    return line->kind == LINE_OF_HOST && cron_have_hosts_left(line, by);
}

/* Whether it is enough that the summary counts `time`. */
static bool may_be_counted(const struct cron_line *line, int64_t time,
                           int64_t by)
{
    return next_start(line, time) <= by || was_busy(line, time) ||
           (may_be_frozen(line, time) &&
            cron_next_time(line, line->freeze.until) <=
                line->freeze.until + HOUR + TELLING);
}

static void check_cost_of_outage(const struct cron_line *line, int64_t time)
{
    /* An arbiter may answer a request that has waited through a short outage.
     */
    if (line->jitter || was_busy(line, time) || may_be_frozen(line, time) ||
        !interval_meets(cron_plan.outage, time + CRON_MARGIN,
                        time - CRON_MARGIN) ||
        next_start(line, time) > cron_plan.outage.until + MINUTE ||
        !has_run(line, cron_next_time(line, time), true) ||
        was_outage_told(time, time))
        return;
    verdict_fail("outage",
                 "%s has had no run for %.0f s, and no outage is told",
                 line->key, seconds(time));
}

static void check_line(const struct cron_line *line)
{
    int to_count = 0;

    /* All hosts send their first list within the first minute. */
    for (int64_t time = cron_next_time(line, MINUTE); time < CRON_SUMMARY_AT;
         time = cron_next_time(line, time)) {
        int64_t by = told_by(line, time);

        if (has_run(line, time, false) || is_excused(line, time, by))
            continue;
        check_cost_of_outage(line, time);
        if (was_problem_told(line, time, by) || was_skip_told(line, time) ||
            was_outage_told(time, time + line->jitter))
            continue;
        if (may_be_counted(line, time, by))
            to_count += next_start(line, time) < CRON_SUMMARY_AT - MINUTE &&
                        next_start(line, time) < line->removed_at;
        else if (by < world.now && line->removed_at > by)
            verdict_fail("untold",
                         "%s has had no run for %.0f s, and nothing is told",
                         line->key, seconds(time));
    }
    if (last_count(line) < to_count)
        verdict_fail(
            "uncounted",
            "%s has missed %d times in silence, but the summary has %d",
            line->key, to_count, last_count(line));
}

void cron_accounts_check(void)
{
    struct interval outage = cron_plan.outage;

    /* A restored store forgets what has happened. */
    if (cron_plan.outage_kind == ETCD_RESTORED)
        return;
    if (outage.until - outage.from >= MINUTE + CRON_MARGIN &&
        !was_outage_told(outage.from, outage.until))
        verdict_fail("outage", "the outage from %.0f to %.0f s is not told",
                     seconds(outage.from), seconds(outage.until));
    for (size_t i = 0; i < CRON_LINES; i++)
        check_line(&cron_plan.lines[i]);
}
