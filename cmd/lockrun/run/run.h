/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the steps of the shell share during one run. The state machine
 * (fsm/fsm.h) makes the decisions. The folders prepare, acquire, supervise and
 * finish perform its actions; no other module gets a struct run.
 */
#ifndef LOCKRUN_RUN_H
#define LOCKRUN_RUN_H

#include <stdbool.h>

#include "base/sys.h"
#include "client/open.h"
#include "cmd/lockrun/fsm/fsm.h"
#include "cmd/lockrun/messages/event.h"
#include "cmd/lockrun/messages/say.h"
#include "cmd/lockrun/process/hooks.h"
#include "cmd/lockrun/process/job.h"
#include "cmd/lockrun/process/oom.h"
#include "cmd/lockrun/process/output.h"
#include "cmd/lockrun/process/probes.h"
#include "cmd/lockrun/process/rewind.h"
#include "cmd/lockrun/process/state_writer.h"
#include "process/program.h"
#include "process/signals.h"

struct run {
    struct fsm fsm;
    struct hf_sys *sys;
    const struct lockrun_options *options;
    /* A bit mask that says which of the descriptors 0 to 2 lockrun's caller had
     * closed. Those descriptors now refer to /dev/null. */
    unsigned int closed;
    struct say say;
    struct events events;
    struct program program;
    struct signals signals;
    struct hf_open_options store;
    struct hf_hold_info outer; /* the hold of an outer lockrun (nested.h) */
    struct state_writer state_writer;
    bool may_start_too_late; /* as in struct hf_cron_line */
    struct probes probes;
    struct rewind rewind; /* only with --retry */
    struct job job;
    int clock_fd; /* from clock_watch_open, or -1 */
    struct output output;
    bool is_released;     /* The store has recorded how the job ended. */
    bool follows_failure; /* The job's last run is known to have failed too. */
    struct hooks hooks;
    /* Why the run was refused or failed; "" if the exit status is all that we
     * know. */
    char reason[HF_ERROR_TEXT_MAX];
    struct oom_counter oom_counter; /* for --json */
    /* We have reported that the job was ended by the guardian. */
    bool has_reported_guardian;
    /* We have recorded in the store that processes of the job have outlived the
     * command. */
    bool has_recorded_leftovers;
};

/* If --store or HOLDFAST_STORE named the store, returns the address or path of
 * the open store. Otherwise returns NULL. */
const char *run_named_store(const struct run *run);
/* Whether the key is a name that tells a person which job this is. */
bool run_is_named(const struct run *run);
/* Whether a freeze has refused an attempt of cron. That is no failure, because
 * somebody has paused the job on purpose. */
bool run_is_paused(const struct run *run);
/* Returns the name of the job for messages: the key if the user chose it,
 * otherwise the program's path. Valid once the key has been requested. */
const char *run_name(const struct run *run);
/* Reads the clocks, and tells the state machine the time. */
void run_read_clocks(struct run *run);
/*
 * Sleeps until a signal arrives, the state machine or the job needs attention,
 * or the time `at` has come. Then reads the clocks.
 */
void run_wait(struct run *run, struct hf_time at);
/* Like run_wait while no job runs, but watches only `fd` (or -1) for the
 * poll(2) `events`, and then calls run_take_signal. Returns whether `fd` is
 * ready. */
bool run_wait_for(struct run *run, int fd, short events, struct hf_time at);
/* Like hf_call on the run's store, while no job runs. A signal that asks for
 * the end cancels the call, and may change the phase of the state machine. */
enum hf_err run_call(struct run *run, struct hf_request *request,
                     struct hf_error *error);
/*
 * Asks the store who holds the run's key. Fills request->out.records with all
 * holders and at least the first waiter; the list is empty if the store does
 * not answer. This opens a second connection to the store, because the first is
 * in use for lockrun's own request for the key. The caller clears *request.
 */
void run_show_key(struct run *run, struct hf_request *request);
/* Passes a signal that asks for the end, if one has arrived, to the state
 * machine. Call this only while no job runs. */
void run_take_signal(struct run *run);
/* With --verbose, prints the lock service's trace of what it has decided and
 * why. */
void run_print_trace(const struct run *run);
/* Prints the store's notice, if it has a new one. */
void run_print_store_notice(struct run *run);
/* Copies `text` to run->reason, truncating it if necessary. */
void run_set_reason(struct run *run, const char *text);
/* Tells the state machine that the run fails. Returns the error's exit status.
 */
int run_fail(struct run *run, const struct hf_error *error);
/* Performs ACTION_REPORT_ERROR. */
void run_report_error(struct run *run);

#endif
