/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the environment of the job or of a hook; see environment.h. A *hook*
 * is the shell command of --on-busy, --on-doubt or --on-failure.
 */
#include "cmd/lockrun/process/environment.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/token.h"

/*
 * The variables that lockrun sets or removes. In a hook's environment, lockrun
 * controls all of them. In the job's environment, lockrun controls only the
 * first JOB_NAME_COUNT, and passes the others on unchanged from its caller.
 */
static const char *const names[] = {
    "LOCK_TOKEN",       "LOCK_KEY",          "LOCK_CLASS",
    "LOCK_SESSION",     "LOCK_EPOCH",        "LOCK_REVISION",
    "LOCK_STATE",       "LOCK_STORE",        "LOCK_SLOT",
    "LOCK_SHARED",      "LOCK_EVENT",        "LOCK_REASON",
    "LOCK_STATUS",      "LOCK_PID",          "LOCK_HOLDER_PID",
    "LOCK_HOLDER_UID",  "LOCK_HOLDER_HOST",  "LOCK_HOLDER_PROGRAM",
    "LOCK_HOLDER_NOTE", "LOCK_HOLDER_SINCE", "LOCK_CAUSE",
    "LOCK_JOB_TOKEN",   "LOCK_OUTPUT",       "LOCK_PROGRAM",
    "LOCK_LINE",
};
enum {
    NAME_COUNT = sizeof(names) / sizeof(names[0]),
    JOB_NAME_COUNT = 10,
    LINE_SIZE = 1001, /* Cron itself accepts no longer line. */
    BYTES_MAX = 16384
};

/* Whether `entry` sets one of the first `name_count` variables of `names`. An
 * entry without '=' sets no variable, and so never matches. */
static bool is_lock_variable(const char *entry, size_t name_count)
{
    if (strncmp(entry, "LOCK_", 5) != 0)
        return false;
    for (size_t i = 0; i < name_count; i++) {
        size_t size = strlen(names[i]);

        if (strncmp(entry, names[i], size) == 0 && entry[size] == '=')
            return true;
    }
    return false;
}

static void add_text(struct hf_buf *text, const char *name, const char *value)
{
    (void)hf_buf_printf(text, "%s=%s", name, value);
    (void)hf_buf_add(text, "", 1);
}

static void add_number(struct hf_buf *text, const char *name, uint64_t value)
{
    (void)hf_buf_printf(text, "%s=%" PRIu64, name, value);
    (void)hf_buf_add(text, "", 1);
}

static void add_hold(struct hf_buf *text,
                     const struct environment_values *words)
{
    add_number(text, "LOCK_TOKEN", words->token);
    add_text(text, "LOCK_SESSION", words->session);
    add_number(text, "LOCK_EPOCH", hf_token_epoch(words->token));
    add_number(text, "LOCK_REVISION", hf_token_revision(words->token));
    if (hf_key_slot(words->key))
        add_number(text, "LOCK_SLOT", hf_key_slot(words->key));
    if (words->is_shared)
        add_text(text, "LOCK_SHARED", "1");
    if (words->state)
        add_text(text, "LOCK_STATE", words->state);
    if (words->store)
        add_text(text, "LOCK_STORE", words->store);
}

static void add_holder(struct hf_buf *text, const struct hf_holder *who,
                       const char *since)
{
    add_number(text, "LOCK_HOLDER_PID", who->pid);
    add_number(text, "LOCK_HOLDER_UID", who->uid);
    add_text(text, "LOCK_HOLDER_HOST", hf_holder_where(who));
    add_text(text, "LOCK_HOLDER_PROGRAM", who->program);
    add_text(text, "LOCK_HOLDER_NOTE", who->note);
    add_text(text, "LOCK_HOLDER_SINCE", since);
}

static void add_line(struct hf_buf *text, const char *line)
{
    char start[LINE_SIZE];

    snprintf(start, sizeof(start), "%s", line);
    add_text(text, "LOCK_LINE", start);
}

static void add_event(struct hf_buf *text,
                      const struct environment_event *event)
{
    add_text(text, "LOCK_EVENT", event->name);
    add_text(text, "LOCK_REASON", event->reason);
    if (event->status >= 0)
        add_number(text, "LOCK_STATUS", (uint64_t)event->status);
    if (event->cause)
        add_text(text, "LOCK_CAUSE", event->cause);
    if (event->job_token)
        add_number(text, "LOCK_JOB_TOKEN", event->job_token);
    if (event->output)
        add_text(text, "LOCK_OUTPUT", event->output);
    if (event->program)
        add_text(text, "LOCK_PROGRAM", event->program);
    if (event->line)
        add_line(text, event->line);
    if (event->lockrun)
        add_number(text, "LOCK_PID", event->lockrun);
    if (event->holder)
        add_holder(text, &event->holder->who, event->since);
}

enum hf_err environment_make(struct environment *environment,
                             char *const *given,
                             const struct environment_values *words,
                             struct hf_error *error)
{
    struct hf_buf *text = &environment->text;
    size_t name_count = words->event ? NAME_COUNT : JOB_NAME_COUNT;
    size_t count = 0;
    size_t used = 0;

    environment->added = 0;
    hf_buf_init(text, BYTES_MAX);
    add_text(text, "LOCK_KEY", words->key);
    add_text(text, "LOCK_CLASS", words->class_name);
    if (words->token)
        add_hold(text, words);
    if (words->event)
        add_event(text, words->event);
    while (given[count])
        count++;
    environment->list = calloc(count + name_count + 1, sizeof(char *));
    if (text->failed || !environment->list) {
        environment_clear(environment);
        return hf_error_set(error, HF_ERR_NOMEM,
                            "out of memory for the environment");
    }
    for (size_t i = 0; i < count; i++) {
        if (!is_lock_variable(given[i], name_count))
            environment->list[used++] = given[i];
    }
    for (size_t at = 0; at < text->size; at += strlen(text->data + at) + 1) {
        environment->list[used++] = text->data + at;
        environment->added += sizeof(char *);
    }
    environment->added += text->size;
    return HF_ERR_OK;
}

void environment_clear(struct environment *environment)
{
    free(environment->list);
    environment->list = NULL;
    hf_buf_clear(&environment->text);
}
