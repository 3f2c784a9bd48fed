/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles a lockrun inside another lockrun's job; see nested.h. If that other
 * lockrun, the *outer* one, holds the key that we want, waiting would never
 * end. So we either fail, or *join* the outer hold, that is, run our command
 * under it.
 */
#include "cmd/lockrun/acquire/nested.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/proc.h"
#include "cmd/lockrun/holder/busy.h"
#include "cmd/lockrun/process/environment.h"
#include "cmd/lockrun/run/run.h"

/* This only bounds the loop; no real process has this many ancestors. */
enum { ANCESTORS_MAX = 4096 };

/* Whether the variable LOCK_SESSION names the session of this hold. */
static bool is_our_session(const struct hf_hold_info *info)
{
    const char *session = getenv("LOCK_SESSION");

    return session && strcmp(session, info->who.session) == 0;
}

/* Whether `pid` is an ancestor of this process. If /proc belongs to another pid
 * namespace, only our direct parent can be checked. */
static bool is_ancestor(pid_t pid)
{
    pid_t at = getppid();

    if (at == pid || !hf_proc_is_ours())
        return at == pid;
    for (int i = 0; at > 1 && i < ANCESTORS_MAX; i++) {
        struct hf_proc_status about;

        if (at == pid)
            return true;
        if (!hf_proc_status(at, &about))
            return false;
        at = about.parent;
    }
    return at == pid;
}

/* Whether the lockrun of this hold is running, as far as we can see. */
static bool is_running(const struct hf_hold_info *info)
{
    pid_t pid = (pid_t)info->who.pid;
    struct hf_proc_status about;

    if (!hf_proc_is_ours())
        return true;
    /* /proc may hide other users' processes (hidepid). */
    if (!hf_proc_status(pid, &about))
        return !kill(pid, 0) || errno != ESRCH;
    return !about.is_over && !hf_proc_is_younger(&about, info->age_ms);
}

/*
 * Whether the pid in the holder's record is credible. Another user of the lock
 * server's Unix socket could pose as our outer lockrun by claiming the pid of
 * one of our ancestors, such as cron. So if the holder is another user, and is
 * not root, the process with that pid must run as that user.
 */
static bool is_pid_owned_by_holder(const struct hf_hold_info *info)
{
    char path[32];
    char status[1024];
    const char *line;
    char *effective;

    if (!info->is_of_other || info->who.uid == 0)
        return true;
    snprintf(path, sizeof(path), "/proc/%u/status",
             (unsigned int)info->who.pid);
    if (!hf_proc_is_ours() || hf_proc_read(path, status, sizeof(status)) <= 0)
        return false;
    line = strstr(status, "\nUid:\t");
    effective = line ? strchr(line + strlen("\nUid:\t"), '\t') : NULL;
    return effective && strtoul(effective, NULL, 10) == info->who.uid;
}

/*
 * Whether the process that the holder's record names is plausibly a lockrun.
 * The holder reports its pid itself. So somebody on another machine, with a
 * copy of this host's certificate, could pose as our outer lockrun by reporting
 * the pid of one of our ancestors.
 *
 * For a holder that connects over the network, we therefore require one of two
 * things that cannot be arranged from another machine. Either our LOCK_SESSION
 * names the holder's session, or the process with that pid has the same process
 * name as we have. For any other holder, the result is true.
 */
static bool is_lockrun(const struct hf_hold_info *info)
{
    char path[32], ours[32], theirs[32];

    if (hf_holder_where(&info->who) != info->who.identity ||
        is_our_session(info))
        return true;
    snprintf(path, sizeof(path), "/proc/%u/comm", (unsigned int)info->who.pid);
    return hf_proc_is_ours() &&
           hf_proc_read(path, theirs, sizeof(theirs)) > 0 &&
           hf_proc_read("/proc/self/comm", ours, sizeof(ours)) > 0 &&
           strcmp(ours, theirs) == 0;
}

/* Whether the kernel confirms that we run inside the job of this hold. The
 * environment is no proof of that, because it is easily copied. */
static bool is_inside_job(const struct hf_hold_info *info)
{
    /* The holder's lockrun must be running. If it is dead, nobody renews its
     * lease, so the command must not run under its hold. */
    return busy_is_here(info) && is_running(info) &&
           is_pid_owned_by_holder(info) && is_lockrun(info) &&
           is_ancestor((pid_t)info->who.pid);
}

/*
 * Whether our environment comes from the job of this hold. If so, that job may
 * be waiting for us even if we are not its descendant. For example, the job may
 * have started us over ssh or in a container.
 */
static bool is_named_by_environment(const struct hf_hold_info *info)
{
    return is_our_session(info) && (!busy_is_here(info) || is_running(info));
}

static bool is_outer(const struct hf_hold_info *info)
{
    return hf_is_hold(info) &&
           (is_inside_job(info) || is_named_by_environment(info));
}

const struct hf_hold_info *nested_among(const struct hf_request *who)
{
    for (size_t i = 0; i < who->out.records.info_count; i++) {
        if (is_outer(&who->out.records.infos[i]))
            return &who->out.records.infos[i];
    }
    return NULL;
}

bool nested_find(struct run *run, struct hf_hold_info *outer)
{
    const struct hf_request *busy = hf_session_busy(run->fsm.session);

    /* The answer to a duplicate names no holder. Ask for the holders only
     * inside a job, since most runs of a fleet are duplicates. */
    if (busy->out.acquire.is_duplicate)
        return (getenv("LOCK_KEY") ||
                is_ancestor((pid_t)busy->out.acquire.earlier.pid)) &&
               nested_look_up(run, outer);
    if (busy->out.acquire.blockers.info_count == 0)
        return false;
    *outer = busy->out.acquire.blockers.infos[0];
    if (is_outer(outer))
        return true;
    /*
     * The store's answer names only the first record that blocks us. If that
     * record is a shared hold or a waiter, the key may have further holders,
     * and the outer lockrun may be one of them. So ask the store for all
     * holders.
     */
    if (outer->kind == HF_HOLD)
        return false;
    return nested_look_up(run, outer);
}

bool nested_look_up(struct run *run, struct hf_hold_info *outer)
{
    const struct hf_hold_info *found;
    struct hf_request all;

    run_show_key(run, &all);
    found = nested_among(&all);
    if (found)
        *outer = *found;
    hf_request_clear(&all);
    return found != NULL;
}

/* Warns about options that only the outer lockrun could apply. */
static void warn_of_ignored_options(const struct run *run,
                                    const struct hf_hold_info *info)
{
    const struct lockrun_options *options = run->options;
    const struct {
        const char *name;
        bool is_given;
    } rows[] = {
        {"--ttl", options->ttl.is_given},
        {"--grace", options->grace.is_given},
        {"--once-per", options->once_per_ms > 0},
        {"--max-run", options->max_run.is_given},
        {"--restart", options->restarts},
        {"--leftover", options->leftover_word.is_given},
        {"--on-doubt", options->on_doubt != NULL},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].is_given)
            say(&run->say,
                "%s has no effect with --nested=join: the outer lockrun (pid "
                "%u) holds the key",
                rows[i].name, (unsigned int)info->who.pid);
    }
}

static void join(struct run *run, const struct hf_hold_info *info)
{
    /* Set the LOCK_* variables of the outer hold again: something in between,
     * such as sudo, may have cleared the environment. */
    const struct environment_values words = {
        .token = info->token,
        .key = run->fsm.key,
        .class_name = info->who.class_name,
        .session = info->who.session,
        .is_shared = info->kind == HF_SHARE,
        .state = is_our_session(info) ? getenv("LOCK_STATE") : NULL,
        .store = run_named_store(run),
    };
    struct environment environment;
    struct hf_error error;
    int errnum;

    if (environment_make(&environment, environ, &words, &error)) {
        fsm_fail(&run->fsm, &error);
        return;
    }
    say_step(&run->say, "joining the outer lockrun's hold of %s", run->fsm.key);
    warn_of_ignored_options(run, info);
    for (int fd = 0; fd <= STDERR_FILENO; fd++) {
        if (run->closed & 1U << fd)
            close(fd);
    }
    signals_restore(&run->signals);
    execvpe(run->options->command[0], run->options->command, environment.list);
    errnum = errno;
    environment_clear(&environment);
    say(&run->say, "%s: %s", run->options->command[0], strerror(errnum));
    fsm_abort(&run->fsm, errnum == ENOENT ? 127 : 126, NULL);
}

enum hf_err nested_check(const struct lockrun_options *options, const char *key,
                         const struct hf_hold_info *outer,
                         struct hf_error *error)
{
    bool is_enough = outer->kind == HF_HOLD || options->mode == HF_SHARED;
    /*
     * A shared request inside a shared hold needs no --nested=join. Normally
     * the store simply grants it. But if an exclusive request is queued, ours
     * would have to wait behind that one. The exclusive request waits for the
     * outer job, and the outer job waits for us. To avoid this deadlock, we
     * join the outer hold.
     */
    bool both_share = outer->kind == HF_SHARE && options->mode == HF_SHARED;

    if (!is_inside_job(outer))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "%s is held by the lockrun (pid %u) of the job that LOCK_SESSION "
            "names; this command is not inside that job, or it cannot be seen "
            "here, so it cannot join it, and if the job waits for it, waiting "
            "would never end; to wait anyway, unset LOCK_SESSION",
            key, (unsigned int)outer->who.pid);
    if ((options->joins && is_enough) || both_share)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_USAGE,
                        "%s is held%s by the lockrun (pid %u) that runs this "
                        "command, so waiting would never end; remove one of "
                        "the two lockruns, give one a different --key, or %s",
                        key, outer->kind == HF_SHARE ? " (shared)" : "",
                        (unsigned int)outer->who.pid,
                        is_enough ? "use --nested=join"
                                  : "use -x for both, or -s for both");
}

void nested_end(struct run *run, const struct hf_hold_info *info)
{
    struct hf_error error;

    if (nested_check(run->options, run->fsm.key, info, &error))
        fsm_fail(&run->fsm, &error);
    else
        join(run, info);
}
