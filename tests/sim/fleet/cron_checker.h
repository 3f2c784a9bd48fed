/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the promises of holdfast-cron(7) against the plan (cron_plan.h) and
 * what the simulated hosts have done. A request may fail only if the plan has a
 * cause for that. Near each limit of time, both answers are accepted.
 *
 * The names of the checks, and when each fails:
 *   twice: two hosts run a job for one scheduled time.
 *   extra: a delayed run starts although its line has neither a period nor a
 *     key of its own, or although any run has started since its time.
 *   dropped: a time in or just after an outage, or in a freeze that delays,
 * gets no run, although a host has asked for it, and that has ended in time.
 *   skipped: an attempt does not run its job, although no other run, freeze or
 *     outage explains that.
 *   refused: a request fails or a job is stopped, although there is no outage.
 *   missed: a job is no problem, although a run is missing beyond the grace.
 *     For a job of one host, that host must have been heard since.
 *   hang: a job is no problem, although its run takes far too long.
 *   removed: a job is no problem, although no host has listed it for long.
 *   alarm: a job has a problem for which there is no cause.
 *   hasty: a job becomes overdue just after an outage.
 *   unlisted: an answer lacks a job or a host that has been listed.
 *   dead: a host is not shown as silent, although it has sent nothing for long.
 *   alive: a host is shown as silent too early.
 */
#ifndef TESTS_SIM_FLEET_CRON_CHECKER_H
#define TESTS_SIM_FLEET_CRON_CHECKER_H

#include "api/request.h"
#include "tests/sim/fleet/cron_plan.h"
#include "tests/sim/fleet/fleet.h"

/* This allows for wrong clocks, the arbiters' polls, and requests in flight. */
#define CRON_MARGIN (10 * SECOND)

/* One start of lockrun by cron. A time is NEVER until it has come. */
struct cron_attempt {
    const struct cron_line *line;
    size_t host;
    /* The last scheduled time when cron started it, by its host's clock. */
    int64_t time;
    int64_t begun_at;
    bool is_by_hand;
    bool is_delayed; /* lockrun has said so */
    bool has_died;
    int64_t asked_at;
    int64_t started_at;
    int64_t job_ended_at; /* NEVER if the job has died */
    int64_t ended_at;
    struct cron_attempt *earlier; /* of the same line */
};

/* Record an attempt that begins now. The checker owns it, and the caller sets
 * its other times and the flags. */
struct cron_attempt *cron_attempt_new(const struct cron_line *line,
                                      size_t host);
/* Return the last attempt of the line, or NULL. */
const struct cron_attempt *cron_last_attempt(const struct cron_line *line);
#define EACH_ATTEMPT(name, line)                                               \
    for (const struct cron_attempt *name = cron_last_attempt(line); name;      \
         name = name->earlier)

/* Return whether a request of the host may fail in this time. With HOSTS_MAX as
 * `host`, only the service counts. */
bool cron_may_fail_for(size_t host, int64_t from, int64_t until);
/* Return whether an outage or its death may have hidden how the attempt ended.
 */
bool cron_may_be_lost(const struct cron_attempt *attempt);
/* Return whether the job may be in the state `problem` at `at`. */
bool cron_has_cause(const struct cron_line *line, int problem, int64_t at);
/* Return whether all hosts of the line are ephemeral, and have left by `at`. */
bool cron_have_hosts_left(const struct cron_line *line, int64_t at);
/* Return whether the arbiters may still have an old schedule of the line. */
bool cron_is_edit_unsettled(const struct cron_line *line, int64_t at);

/* Report that the job starts. */
void cron_check_start(struct cron_attempt *attempt);
/* Report that something which began at `since` has just failed. */
void cron_check_failure(const struct host *host, int64_t since,
                        const struct hf_error *error);
/* Report the end of a CRON_SYNC with the crontab as it was at `sent_at`. */
void cron_note_sync(size_t host, int64_t sent_at, bool is_done);

/* Return by when an attempt that has just asked must have led to a run in spite
 * of an outage, or NEVER. At that time, call cron_check_made_up. */
int64_t cron_owed_by(const struct cron_attempt *attempt);
void cron_check_made_up(const struct cron_attempt *attempt);

/* Call these three CRON_MARGIN after the event, so that all that happened at
 * about the same time is known. `at` is the time of the answer. */
void cron_check_skip(const struct cron_attempt *attempt);
void cron_check_jobs(const struct hf_jobs_out *jobs, int64_t at);
void cron_check_hosts(const struct hf_cron_hosts_out *hosts, int64_t at);

#endif
