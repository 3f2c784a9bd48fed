/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One run of lockrun: acquires the key (get_key.c), runs the job (supervise.c)
 * and releases the key. The session (client/session.h) makes all decisions
 * about the lease, and job.h all about processes; this part connects the two.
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
#include "cmd/lockrun/job.h"
#include "cmd/lockrun/options.h"
#include "cmd/lockrun/say.h"
#include "job/program.h"
#include "job/signals.h"

struct run;

/*
 * hook.c: a hook: the command line of --on-busy, --on-doubt or --on-lost.
 * /bin/sh runs it in a session of its own, with its output on standard error,
 * no other descriptor open, and a time limit. A child of lockrun supervises it.
 * Neither the hook nor what it starts is part of the job, holds a key or
 * changes lockrun's exit status. hooks.c, the only caller, decides when to run
 * it.
 */

/* The time limit for a hook and all that it starts. */
#define HOOK_LIMIT hf_span_ms(30000)

struct hook {
    int fd;    /* readable when it has ended; -1: none */
    pid_t pid; /* of its supervisor */
};

enum hook_end {
    HOOK_RUNS,
    HOOK_ENDED,   /* by itself: *status as in a shell's $? */
    HOOK_KILLED,  /* it exceeded HOOK_LIMIT */
    HOOK_NO_WORD, /* its supervisor was killed */
    HOOK_NONE     /* none, or its end was already reported */
};

/* Starts the hook with this environment. Returns 0 or an errno. */
int hook_start(struct hook *hook, const char *line, char *const *envp,
               struct hf_sys *sys, const struct signals *signals);
/* The state of the hook; does not wait. Its end is reported once. */
enum hook_end hook_look(struct hook *hook, int *status);

/*
 * oom.c: detects whether the kernel's OOM killer struck while the job ran:
 * reads the count of OOM kills in the control group in which lockrun started
 * (version 1 or 2; in version 2 including its descendants). Works only if the
 * memory controller is enabled for that group.
 */

struct memory {
    char *path;    /* the file with the count; kept because we may be moved to
                      another group; NULL: none */
    int64_t kills; /* the count at memory_begin */
};

void memory_begin(struct memory *memory);
void memory_clear(struct memory *memory);
/* Whether there were OOM kills since memory_begin. */
bool memory_ran_out(const struct memory *memory);

/*
 * --output-on-failure. The job writes into a pipe, and a child of lockrun, the
 * collector, copies that to a nameless file: the first and the last 512 KiB. So
 * a slow disk or reader never delays a renewal, and the output is printed even
 * if lockrun is killed. Output that cannot be kept is printed immediately.
 */

struct output {
    pid_t pid; /* of the collector; 0: there is none */
    int fd; /* readable when it has printed everything; the caller closes it */
};

/* Call this with signals blocked. Returns the descriptor for the job, which the
 * caller closes; or 0 after an error, which was reported. */
int output_start(struct output *output, const struct say *say);
/* The job has ended: have its output printed, or dropped. Does not wait. */
void output_decide(const struct output *output, bool prints);
/* When output->fd is readable: has the job printed nothing at all? */
bool output_was_empty(const struct output *output);

/*
 * state_writer.c: keeps the state file (client/state_file.h) up to date: writes
 * it only when its content has changed.
 */

struct keeper {
    bool is_new;     /* true initially: nothing was written yet */
    bool has_failed; /* the last write failed, which was reported */
    struct hf_state_file written;
};

/* Brings the file up to date with the session. If that fails, the job cannot
 * read its deadline but continues; the failure is reported once. */
void keeper_write(struct keeper *keeper, const struct hf_session *session,
                  struct hf_sys *sys, const struct say *say);
/* The job has ended: records that for anybody who still reads the file. */
void keeper_close(struct keeper *keeper, const struct hf_session *session,
                  struct hf_sys *sys);

/*
 * `lockrun --watch`: while waiting, reports who holds the key: at the start,
 * when the holder changes, and every minute. Polls once a second, through a
 * read-only handle of its own; that is enough for a person.
 */

struct watch {
    struct hf_transport *transport; /* NULL: --watch is off */
    struct hf_time next_at;
    struct hf_time tell_at;
    uint8_t grant[HF_GRANT_ID_SIZE]; /* of the last holder that was reported */
};

/* Errors: those of hf_open. */
enum hf_err watch_start(struct watch *watch, struct hf_sys *sys,
                        const struct hf_open_options *store,
                        struct hf_error *error);
/* When to call watch_tick; NEVER if not watching. */
struct hf_time watch_wake_at(const struct watch *watch);
/* Checks the holder and reports it, if due. */
void watch_tick(struct watch *watch, const char *key, struct hf_sys *sys,
                const struct say *say);
void watch_stop(struct watch *watch);

/*
 * --slots: tells get_key.c which key to ask for next. Each slot is an ordinary
 * exclusive key (api/key.h), so nothing here can cause one holder too many.
 *
 * A job that finds no slot free queues for a *turn*, which is a key as well.
 * Only the job whose turn it is polls the slots, and it passes the turn on when
 * it has one. See docs/internals/slots.md.
 */

/* Leaves room for the segment of a slot or a turn. */
enum { SLOTS_KEY_SIZE = 401 };
/* In the order in which they are taken. */
enum turn_kind { TURN_OF_HOST, TURN_OF_ALL, TURN_COUNT };

/* Both NULL unless it is our turn. */
struct turn {
    struct hf_transport *transport;
    struct hf_session *session;
};

/* Start with all zero. */
struct slots {
    unsigned count; /* 0: this run uses no slots */
    bool is_one_per_host;
    char key[SLOTS_KEY_SIZE];
    char host[HF_HOST_SIZE];
    struct hf_time until; /* the end of the wait; set by the caller */
    bool is_choosing;     /* the session waits for a key; set by the caller */
    struct hf_time look_at;
    struct turn turns[TURN_COUNT];
    struct turn *asked_turn; /* NULL: we asked for a slot */
    /* If the key that we asked for is busy, give up for this reason. NULL: ask
     * for another. */
    const char *why_busy;
    bool was_refused;             /* then only the first in line keeps trying */
    bool tried[HF_SLOTS_MAX + 1]; /* since the last pause */
};

/* Errors: USAGE (the key is too long). */
enum hf_err slots_init(struct slots *slots,
                       const struct lockrun_options *options,
                       const struct hf_class *rules, const char *key,
                       struct hf_error *error);
/* Read the records of all slots. The caller clears `list`, also after an error.
 * Errors: those of hf_call. */
enum hf_err slots_list(const struct slots *slots, struct hf_sys *sys,
                       struct hf_transport *transport, struct hf_request *list,
                       struct hf_error *error);
/* The record in that list which blocks the slot, or NULL. */
const struct hf_hold_info *slots_holder(const struct hf_request *list,
                                        unsigned slot);

/* Call it whenever the session has no news. It renews our turns, and may ask
 * for a key. Returns 0, or an exit status; the error was reported. */
int slots_tick(struct run *run);
/* When slots_tick is due, and the descriptors (or -1) that make it so. */
struct hf_time slots_wake_at(const struct slots *slots);
int slots_fd(const struct slots *slots, enum turn_kind kind);
/* After HF_NEWS_GRANTED. Unless *is_held, the run goes on with a new session.
 * Returns as slots_tick does. */
int slots_granted(struct run *run, bool *is_held);
/* After HF_NEWS_FAILED: should the run go on with a new session? */
bool slots_may_retry(struct run *run);
/* Pass on the turns that we have, and wait until that is done. */
void slots_end_turns(struct run *run);

/* The hooks (hooks.c). */
enum hook_kind { HOOK_BUSY, HOOK_DOUBT, HOOK_LOST, HOOK_FAILURE, HOOK_COUNT };

struct run {
    struct hf_sys *sys;
    const struct lockrun_options *options;
    /* Bit mask of the descriptors 0 to 2 that the caller had closed; they are
     * /dev/null now. */
    unsigned int closed;
    struct say say;
    struct events events;
    /* Why the exit status is lockrun's own, for --json; NULL: it is the
     * command's. */
    const char *cause;
    /* The signal that ended the command, or the wait; 0: none did. */
    int ended_by;
    /* One that came when the session was ending; 0: none did. */
    int late_signal;
    struct program program;
    struct signals signals;
    struct hf_open_options store;
    struct hf_transport *transport;
    struct hf_session *session;
    struct watch watch;
    struct slots slots;
    struct keeper keeper;
    struct job job;
    struct output output;
    struct hf_time asked_at; /* for the key */
    /* Why the run was refused or failed; "": the exit status tells. */
    char reason[HF_ERROR_TEXT_MAX];
    struct hook hooks[HOOK_COUNT];
    char key[HF_KEY_SIZE];
    struct hf_class rules; /* without a name until they are known */
    bool is_unlocked;      /* the job runs without a lock (unlocked.c) */
    bool is_stopping;      /* the job is being ended because of its lease */
    bool was_told_to_end;  /* SIGTERM or SIGINT came while the job ran */
    int last_signal;       /* that came while the job ran; 0: none */
    bool was_refused;      /* the key was taken, frozen or over a quota */
    bool has_seen_dying;   /* the holder was dying, and is gone now */
    bool knows_holder;     /* the holder was checked once while waiting */
    struct hf_time max_run_at;
    struct hf_span run_time; /* how long the job took */
    bool is_over_max_run;
    struct memory memory;   /* for --json */
    bool told_of_guardian;  /* that the guardian ended the job was reported */
    bool told_of_leftovers; /* leftovers were recorded in the store */
    /* The clocks, read once per turn of the loop. */
    struct hf_time now;
    struct hf_wall wall;
};

/* Does everything and exits. The process is not needed afterwards, so memory is
 * not freed piece by piece. */
_Noreturn void run_command(struct hf_sys *sys,
                           const struct lockrun_options *options,
                           unsigned int closed);

/* Waits for the key. Returns 0 with *is_held true (but see is_unlocked), or an
 * exit status; the error was reported. */
int run_get_key(struct run *run, bool *is_held);
/* The path of the open store, or NULL if it is the default one of the user. */
const char *run_named_store(const struct run *run);

/* Opens a session on the open store, replacing an expired one. Returns 0, or an
 * exit status; the error was reported. */
int run_open_session(struct run *run);
/* Opens the store and records that the command cannot be executed. Errors are
 * shown only with --verbose: the exit status stays that of the command. */
void run_record_not_started(struct run *run, int status);
/* Records --expect-every, and a success or `was_refused`, while the session has
 * no request out. An error is reported, and changes nothing else. */
void run_expect(struct run *run, bool has_succeeded);
/* Runs the job under the key, and releases the key. Returns the exit status. */
int run_job(struct run *run);

/* ---- for get_key.c and supervise.c -----------------------------------------
 */

enum { STATUS_MAX_RUN = 124, STATUS_SIGNAL = 128 };

/* Reads the clocks. */
void run_turn(struct run *run);
/* The session's next news; reads the clocks before and after. */
enum hf_news run_next_news(struct run *run);
/* Waits for a signal, for the session, for a cgroup event on `events_fd` (or
 * -1), or until `at`. */
void run_wait(struct run *run, struct hf_time at, int events_fd);
/* After hf_session_release or hf_session_abandon: waits until the session is
 * over. */
void run_see_session_out(struct run *run);
/* From now on signals are read, and have no default effect. Returns 0, or an
 * exit status; the error was reported. */
int run_take_signals(struct run *run);
/* What people call this job, once it has asked for its key: the key if they
 * have chosen it, otherwise the program. */
const char *run_name(const struct run *run);
/* Keeps the start of the text as run->reason. */
void run_set_reason(struct run *run, const char *text);
/* Reports the error and returns its exit status. */
int run_fail(struct run *run, const struct hf_error *error);
/* The number of an arrived signal whose default action is to end the process,
 * or 0. Stops the process if a stop signal has arrived. */
int run_take_ending_signal(struct run *run);

/* ---- report.c and restart.c ---------------------------------------------- */

/* Tells of a run that went wrong: --log, --on-failure, --output-on-failure.
 * Call it for every run, when no key is held any more. Starts the hook, and
 * waits until the output is printed or a signal arrives (run->late_signal). */
void report_end(struct run *run, int status);

/*
 * --restart. After a run that ended with *status: pauses, and returns true if
 * the next one is to begin. *pause is the back-off so far; 0 at first. A signal
 * that ends the pause changes *status.
 */
bool restart_pause(struct run *run, struct hf_span *pause, int *status);

/* ---- instead of a run ---------------------------------------------------- */

/* --dry-run: appends what a run would do, from the class to the command, and
 * whether the key is free. Changes nothing. Returns 0, or an exit status with a
 * message in `error`. */
int dry_run(struct hf_sys *sys, const struct lockrun_options *options,
            struct hf_buf *out, struct hf_error *error);

/* --explain: appends what the exit status `code` (0 to 255) means. Errors:
 * those of `out`. */
enum hf_err explain(int code, struct hf_buf *out);

/*
 * nested.c: handles a lockrun that runs inside another one and asks for the
 * same key: refuses or joins the outer hold, instead of waiting forever. A
 * holder is an outer lockrun if its process is an ancestor of ours, or if the
 * environment says that we run in its session.
 */

/* The hold in the list under which we run, or NULL. */
const struct hf_hold_info *nested_among(const struct hf_request *who);
/* Checks whether the command may run under this hold, because of --nested or
 * because both are shared. If not, returns USAGE with a message. */
enum hf_err nested_judge(const struct lockrun_options *options, const char *key,
                         const struct hf_hold_info *outer,
                         struct hf_error *error);
/* For a key that is busy or waited for: finds a hold under which we run. May
 * open the store a second time. */
bool nested_find(const struct run *run, struct hf_hold_info *outer);
/* The same after an answer that names no holder: asks the store. */
bool nested_look_up(const struct run *run, struct hf_hold_info *outer);
/*
 * Does what --nested says. Refuse: reports that and returns the exit status.
 * Join: replaces this process by the command, under the outer hold, and returns
 * only if that failed (126 or 127, reported). A shared hold can be joined only
 * with --shared.
 */
int nested_end(struct run *run, const struct hf_hold_info *info);

/*
 * unlocked.c: classes with `quorum_loss: open`: while no arbiter can decide,
 * their jobs run without a lock. An answer that refuses (taken, sealed, not
 * permitted) is always obeyed.
 */

/* run->rules have just arrived: remember them, or forget older ones. */
void unlocked_learn(struct run *run);
/* The session failed before a grant. May the job start all the same? Then
 * run->rules are set, from memory if need be. */
bool unlocked_may_start(struct run *run);
/* May the job that has the lock outlive its deadline, as things stand? */
bool unlocked_may_go_on(const struct run *run);
/* From now on the job has no lock: say so, and record it. */
void unlocked_begin(struct run *run);

/*
 * run_event.c: the --json events about a run and its lease; job_messages.c has
 * those about processes. Members have the same names as in lockctl's --json.
 * Used by the files of a run only.
 */

/* An event without further members. */
void run_event(const struct run *run, enum event_kind kind);
/* WAITING or BUSY, with the holder of the key; `holder` may be NULL. */
void run_event_busy(const struct run *run, enum event_kind kind,
                    const struct hf_hold_info *holder);
void run_event_granted(const struct run *run);
void run_event_started(const struct run *run);
/* DOUBT, LOST. */
void run_event_reason(const struct run *run, enum event_kind kind,
                      const char *reason);
void run_event_stopping(const struct run *run, const char *reason,
                        struct hf_span left);
/* The last one. */
void run_event_ended(const struct run *run, int status);

/*
 * hooks.c: runs the hooks --on-busy, --on-doubt, --on-lost and --on-failure,
 * and reports their failures. See hook.c, above, for how. lockrun waits for
 * them only after it has released the key.
 */

/* The key is not available and lockrun is about to exit with `status`. `holder`
 * has the key, or is NULL; `reason` is the message for people. */
void hooks_busy(struct run *run, const struct hf_hold_info *holder,
                const char *reason, int status);
/* The lease could not be renewed. Does nothing while the previous --on-doubt is
 * running. */
void hooks_doubt(struct run *run, const char *reason);
/* lockrun has ended the job, or could not end all of it. */
void hooks_lost(struct run *run, const char *reason, int status);
/* The run has failed, and the key is no longer held. */
void hooks_failure(struct run *run, const char *reason, int status);

/* Whether a hook is still running. */
bool hooks_run(const struct run *run);
/* Reports hooks that have failed. */
void hooks_look(struct run *run);
/* Waits until all hooks have ended, or until a signal arrives that would end
 * lockrun; the hooks then continue without it. Returns that signal, or 0. */
int hooks_finish(struct run *run);

#endif
