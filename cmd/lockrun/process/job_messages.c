/* SPDX-License-Identifier: Apache-2.0 */
/* Messages and events about the processes of a job; see job_messages.h. */
#include "cmd/lockrun/process/job_messages.h"

#include "base/buf.h"
#include "base/proc.h"
#include "cmd/lockrun/messages/event.h"
#include "process/proc.h"

/* A message names at most NAMED_MAX processes, in at most NAMES_BYTES bytes. */
enum { NAMED_MAX = 5, NAMES_BYTES = 1024 };

static void name_process(struct tree *tree, pid_t pid, bool with_wait_channel,
                         struct hf_buf *to)
{
    struct hf_proc_status about;
    char channel[64];

    (void)hf_buf_printf(to, "pid %d", (int)pid);
    if (!tree_can_walk(tree) || !hf_proc_status(pid, &about))
        return;
    (void)hf_buf_printf(to, " (%s", about.name);
    if (with_wait_channel) {
        proc_wait_channel(pid, channel);
        (void)hf_buf_printf(to, ", state %c%s%s", about.state,
                            channel[0] ? ", waiting in " : "", channel);
    }
    (void)hf_buf_printf(to, ")");
}

/* Appends a list of the processes to `to`, and returns the text of `to`. */
static const char *name_processes(struct tree *tree, const struct pids *pids,
                                  bool with_wait_channel, struct hf_buf *to)
{
    for (size_t i = 0; i < pids->count && i < NAMED_MAX; i++) {
        if (i > 0)
            (void)hf_buf_add_str(to, ", ");
        name_process(tree, pids->list[i], with_wait_channel, to);
    }
    if (pids->count > NAMED_MAX)
        (void)hf_buf_printf(to, " and %zu more", pids->count - NAMED_MAX);
    /* If memory ran out, the message is still printed, without the names. */
    return to->data ? to->data : "?";
}

void job_report_refused(struct job *job, struct pids *refused)
{
    struct hf_buf names = HF_BUF_INIT(NAMES_BYTES);

    /* Print one line for the whole job, because a script that we cannot stop
     * keeps starting new processes. */
    if (refused->count > 0 && !job->has_reported_refusal) {
        job->has_reported_refusal = true;
        say(job->say,
            "could not stop %s: not permitted for processes of another user; "
            "run lockrun as that user, as in \"sudo lockrun ...\"",
            name_processes(&job->tree, refused, false, &names));
        hf_buf_clear(&names);
    }
    for (size_t i = 0; i < refused->count; i++)
        pids_add(&job->reported, refused->list[i]);
    pids_clear(refused);
}

void job_report_stuck(struct job *job)
{
    struct pids living = {.list = NULL};
    struct pids new = {.list = NULL};
    struct hf_buf names = HF_BUF_INIT(NAMES_BYTES);

    tree_list(&job->tree, &living);
    for (size_t i = 0; i < living.count; i++) {
        if (!pids_has(&job->reported, living.list[i])) {
            pids_add(&job->reported, living.list[i]);
            pids_add(&new, living.list[i]);
        }
    }
    if (new.count > 0) {
        say(job->say, "could not stop %s: still there 5s after SIGKILL",
            name_processes(&job->tree, &new, true, &names));
        hf_buf_clear(&names);
    } else if (!tree_can_walk(&job->tree)) {
        say(job->say,
            "could not stop the whole job: /proc does not show its processes");
    }
    pids_clear(&living);
    pids_clear(&new);
}

void job_event_ended(const struct job *job)
{
    struct event event;

    if (!event_begin(&event, job->say->events, EVENT_COMMAND_ENDED))
        return;
    hf_json_i64(&event.json, "status", job->status);
    event_end(&event);
}

static void event_leftovers(struct job *job, const struct pids *living)
{
    struct hf_proc_status about;
    struct event event;

    if (!event_begin(&event, job->say->events, EVENT_LEFTOVERS))
        return;
    hf_json_text(&event.json, "leftover", leftover_names[job->leftover]);
    hf_json_u64(&event.json, "count", living->count);
    hf_json_array(&event.json, "processes");
    for (size_t i = 0; i < living->count && i < NAMED_MAX; i++) {
        bool is_known =
            tree_can_walk(&job->tree) && !proc_is_hidden(living->list[i]);

        if (is_known && !hf_proc_status(living->list[i], &about))
            continue;
        hf_json_object(&event.json, NULL);
        hf_json_i64(&event.json, "pid", living->list[i]);
        if (is_known) {
            hf_json_text(&event.json, "state", (char[]){about.state, '\0'});
            hf_json_text(&event.json, "name", about.name);
        }
        hf_json_object_end(&event.json);
    }
    hf_json_array_end(&event.json);
    event_end(&event);
}

void job_event_leftovers(struct job *job)
{
    struct pids living = {.list = NULL};

    tree_list(&job->tree, &living);
    job->has_leftovers = living.count > 0;
    if (job->has_leftovers)
        event_leftovers(job, &living);
    pids_clear(&living);
}

void job_report_leftovers(struct job *job)
{
    struct pids living = {.list = NULL};
    struct hf_buf names = HF_BUF_INIT(NAMES_BYTES);

    tree_list(&job->tree, &living);
    if (living.count > 0) {
        const char *text = name_processes(&job->tree, &living, false, &names);
        bool is_one = living.count == 1;

        if (job->leftover == LEFTOVER_KILL)
            say_step(job->say, "the command left %s running: sent SIGTERM",
                     text);
        else
            say(job->say,
                "the command exited with %d, but %zu of its processes %s still "
                "running: %s; the lock is held until %s (see --leftover)",
                job->status, living.count, is_one ? "is" : "are", text,
                is_one ? "it exits" : "they exit");
        hf_buf_clear(&names);
    }
    pids_clear(&living);
}
