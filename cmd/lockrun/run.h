/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One run of lockrun: it acquires the key (get_key.h), runs the job
 * (supervise.h) and releases the key. The session (client/session.h) makes all
 * decisions about the lease, and job.h all decisions about processes; the run
 * connects the two.
 */
#ifndef LOCKRUN_RUN_H
#define LOCKRUN_RUN_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "api/request.h"
#include "base/sys.h"
#include "client/open.h"
#include "client/session.h"
#include "client/state_file.h"
#include "cmd/lockrun/event.h"
#include "cmd/lockrun/hooks.h"
#include "cmd/lockrun/job.h"
#include "cmd/lockrun/oom.h"
#include "cmd/lockrun/options.h"
#include "cmd/lockrun/output.h"
#include "cmd/lockrun/say.h"
#include "cmd/lockrun/slots.h"
#include "cmd/lockrun/state_writer.h"
#include "cmd/lockrun/watch.h"
#include "job/program.h"
#include "job/signals.h"

struct run {
    struct hf_sys *sys;
    const struct lockrun_options *options;
    /* A bit mask that says which of the descriptors 0 to 2 lockrun's caller had
     * closed. Those descriptors now refer to /dev/null. */
    unsigned int closed;
    struct say say;
    struct events events;
    /* The reason why lockrun chose the exit status itself, as --json reports
     * it; NULL if the status is the command's. */
    const char *cause;
    /* The signal that ended the command or the wait for the key, or 0. */
    int ended_by;
    /* A signal that asked lockrun to end while it was closing a session or
     * waiting for output or hooks, or 0. */
    int late_signal;
    struct program program;
    struct signals signals;
    struct hf_open_options store;
    struct hf_transport *transport;
    struct hf_session *session;
    /* What the service is told of this run. It is the same in all sessions. */
    struct hf_job_run job_run;
    struct watch watch;
    /* The token of the job, or 0 before the grant. It is kept here because
     * --on-failure runs after the session has been freed. */
    uint64_t job_token;
    struct slots slots;
    struct state_writer state_writer;
    struct job job;
    struct output output;
    struct hf_time asked_at; /* when the key was requested */
    /* How long our earlier requests for the key have waited. There are earlier
     * requests if the rules of the class changed and we had to ask again. */
    int64_t spent_wait_ms;
    /* Why the run was refused or failed; "" if the exit status is all that we
     * know. */
    char reason[HF_ERROR_TEXT_MAX];
    struct hook hooks[HOOK_COUNT];
    char key[HF_KEY_SIZE];
    /* The rules of the lock's class. Their name is "" until they are known. */
    struct hf_class rules;
    bool is_unlocked; /* the job runs without a lock (unlocked.c) */
    bool is_stopping; /* the job is being ended because of its lease */
    /* The key was refused because it is taken, an operator has frozen it, or a
     * quota is used up. The flag stays false if the run was refused as a
     * duplicate: the job has had its run in this period. */
    bool was_refused;
    /* We have waited for the job of a killed holder to end, and have asked for
     * the key again. */
    bool has_seen_dying;
    /* We have had to wait for the key, and have reported that. */
    bool has_begun_waiting;
    struct hf_time max_run_at;
    struct hf_span run_time; /* how long the job took */
    bool is_over_max_run;
    struct oom_counter oom_counter; /* for --json */
    /* We have reported that the job was ended by the guardian, the helper
     * process that steps in if lockrun is stalled. */
    bool has_reported_guardian;
    /* We have recorded in the store that processes of the job have outlived the
     * command. */
    bool has_recorded_leftovers;
    /* The steady (monotonic) clock and the wall clock, as run_read_clocks last
     * read them. */
    struct hf_time now;
    struct hf_wall wall;
};

/*
 * Performs the run, or with --restart one run after the other, and then exits.
 * `closed` is the bit mask for run->closed. Not all memory is freed, because
 * the process ends anyway.
 */
_Noreturn void run_command(struct hf_sys *sys,
                           const struct lockrun_options *options,
                           unsigned int closed);

/* If --store or HOLDFAST_STORE named the store, returns the address or path of
 * the open store. Otherwise returns NULL. */
const char *run_named_store(const struct run *run);

/* Opens a session on the open store, and frees any earlier session. Returns 0,
 * or an exit status after printing the error. */
int run_open_session(struct run *run);

/* ---- helpers for the modules of a run ------------------------------------ */

enum { STATUS_MAX_RUN = 124, STATUS_SIGNAL = 128 };

/* Reads the clocks into run->now and run->wall. */
void run_read_clocks(struct run *run);
/* Returns the session's next event, without blocking. Reads the clocks before
 * and after. */
enum hf_session_event run_next_session_event(struct run *run);
/*
 * Sleeps until a signal arrives, a session needs attention, the job's cgroup
 * has an event on `events_fd` (which may be -1), or the time `at` has come.
 * Then reads the clocks.
 */
void run_wait(struct run *run, struct hf_time at, int events_fd);
/*
 * Waits until the session is over. Call this after hf_session_release or
 * hf_session_abandon. If signals ask lockrun to end in the meantime, the first
 * of them is kept in run->late_signal.
 */
void run_wait_for_session_end(struct run *run);
/*
 * Begins to read signals from a descriptor, so that they no longer have their
 * default effect. Does nothing if that has already begun. Returns 0, or an exit
 * status after printing the error.
 */
int run_capture_signals(struct run *run);
/* Returns the name of the job for messages: the key if the user chose it,
 * otherwise the program's path. Valid once the key has been requested. */
const char *run_name(const struct run *run);
/* Copies `text` to run->reason, truncating it if necessary. */
void run_set_reason(struct run *run, const char *text);
/* Prints the error, records it as the cause of the run's end, and returns its
 * exit status. */
int run_fail(struct run *run, const struct hf_error *error);
/*
 * Reads the signals that have arrived. Returns the first whose default action
 * is to end the process, or 0 if there is none. Stops lockrun if a stop signal
 * has arrived. Also reaps exited children, so call this only while no job runs.
 */
int run_take_ending_signal(struct run *run);

#endif
