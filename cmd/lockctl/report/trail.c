/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/report/trail.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/launch.h"

bool trail_is_named(void)
{
    const char *sink = getenv("HOLDFAST_AUDIT");

    return sink && *sink;
}

void trail_open(struct trail *trail, const char *prefix, int64_t from_ms)
{
    int ends[2];
    char since[32];

    snprintf(since, sizeof(since), "--since=@%" PRId64,
             from_ms > 0 ? from_ms / 1000 : 0);
    *trail = (struct trail){.has_failed = true};
    if (pipe2(ends, O_CLOEXEC))
        return;
    trail->pid = fork();
    if (trail->pid == 0) {
        if (dup2(ends[1], STDOUT_FILENO) >= 0)
            hf_exec_tool((const char *[]){"lockaudit", "export", since, "--",
                                          prefix, NULL});
        lockctl_note("cannot run lockaudit: %s", strerror(errno));
        _exit(127);
    }
    (void)close(ends[1]);
    trail->rows = trail->pid > 0 ? fdopen(ends[0], "r") : NULL;
    trail->has_failed = !trail->rows;
    if (!trail->rows)
        (void)close(ends[0]);
}

bool trail_next(struct trail *trail)
{
    char line[HF_AUDIT_LINE_MAX + 1];
    struct hf_error error;

    if (!trail->rows || !fgets(line, sizeof(line), trail->rows))
        return false;
    if (hf_audit_row_read(line, strlen(line), &trail->row, &error)) {
        lockctl_note("lockaudit export: %s", error.text);
        trail->has_failed = true;
    }
    return !trail->has_failed;
}

bool trail_event(const struct hf_audit_row *row, struct hf_event *event)
{
    *event = (struct hf_event){
        .revision = row->at.revision,
        .wall_ms = row->time_ms,
        .info = {.kind = HF_WAITER, .who = row->who, .token = row->token},
        .force = row->force,
        .result = row->result};
    if (row->token)
        event->info.kind = row->who.mode == HF_SHARED ? HF_SHARE : HF_HOLD;
    memcpy(event->info.key, row->key, sizeof(row->key));
    for (; hf_event_names[event->kind]; event->kind++) {
        if (strcmp(hf_event_names[event->kind], row->change) == 0)
            return true;
    }
    return false;
}

void trail_close(struct trail *trail)
{
    int status = 0;

    if (trail->rows) {
        trail->has_failed |= ferror(trail->rows) != 0;
        (void)fclose(trail->rows);
    }
    while (trail->pid > 0 && waitpid(trail->pid, &status, 0) < 0 &&
           errno == EINTR)
        continue;
    if (trail->has_failed || status)
        lockctl_note("the history is incomplete: cannot read the audit trail "
                     "in HOLDFAST_AUDIT");
}
