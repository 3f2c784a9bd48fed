/* SPDX-License-Identifier: Apache-2.0 */
/* The threads that write and read the trail; see disk.h. The writer thread
 * copies the changes of the store to the trail. */
#include "arbiter/trail/disk.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* Have the event loop submit a request to the lock service, and block until the
 * request has been answered. */
static enum hf_err submit_and_wait(struct hf_follow *follow,
                                   struct hf_request *request,
                                   struct hf_error *error)
{
    struct trail_writer *writer = (struct trail_writer *)follow;

    request->caller =
        (struct hf_caller){.identity = "arbiter", .sees_all = true};
    writer->wanted = request;
    writer->made.offset_ms = follow->offset_ms;
    if (!writer->worker->ops->park(writer->worker))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the arbiter is stopping");
    if (request->answer != HF_ANSWER_FAILED)
        return HF_ERR_OK;
    *error = request->error;
    return error->code;
}

/* Rename a damaged file to *.damaged, so that an operator can recover its rows.
 * The writer then starts a new file. */
static void rename_damaged_file(struct trail_writer *writer)
{
    static const char *const endings[] = {"", "-wal", "-shm"};
    struct hf_sys *sys = writer->follow.sys;
    char from[sizeof(writer->file->path) + 16],
        to[sizeof(writer->file->path) + 16];

    for (size_t i = 0; i < sizeof(endings) / sizeof(*endings); i++) {
        snprintf(from, sizeof(from), "%s%s", writer->file->path, endings[i]);
        snprintf(to, sizeof(to), "%s.damaged%s", writer->file->path,
                 endings[i]);
        (void)sys->rename(sys, AT_FDCWD, from, AT_FDCWD, to);
    }
    writer->made.health.gaps++;
}

static enum hf_err open_file(struct trail_writer *writer,
                             struct hf_error *error)
{
    struct hf_sys *sys = writer->follow.sys;
    char folder[sizeof(writer->file->path)];

    for (const char *at = writer->file->path; (at = strchr(at + 1, '/'));) {
        snprintf(folder, sizeof(folder), "%.*s", (int)(at - writer->file->path),
                 writer->file->path);
        (void)sys->mkdir(sys, AT_FDCWD, folder, 0700);
    }
    if (hf_history_open(HF_HISTORY_TRAIL, writer->file->path, false,
                        &writer->history, error))
        return error->code;
    writer->follow.sink = hf_history_sink(writer->history);
    if (hf_history_newest_ms(writer->history, &writer->follow.resumed_ms,
                             error))
        return error->code;
    writer->clock.offset_ms = 0;
    if (!sys->boot_id(sys, writer->clock.boot_id) &&
        hf_history_load_clock(writer->history, &writer->clock, error))
        return error->code;
    if (!writer->follow.offset_ms)
        writer->follow.offset_ms = writer->clock.offset_ms;
    return HF_ERR_OK;
}

/*
 * Save the offset between the wall clock and the monotonic clock if it differs
 * from the saved offset by at least HF_AUDIT_SKEW_MS / 10. The next arbiter
 * process compares the saved offset with its own, to detect that the clock was
 * stepped between the two runs.
 */
static enum hf_err save_clock(struct trail_writer *writer,
                              struct hf_error *error)
{
    if (llabs(writer->follow.offset_ms - writer->clock.offset_ms) <
        HF_AUDIT_SKEW_MS / 10)
        return HF_ERR_OK;
    writer->clock.offset_ms = writer->follow.offset_ms;
    return hf_history_save_clock(writer->history, &writer->clock, error);
}

static enum hf_err trim_file(struct trail_writer *writer,
                             struct hf_error *error)
{
    const struct hf_follow_store_state *look = &writer->follow.latest;
    /* Take the earlier of two times: the wall clock, and the time that the wall
     * clock would show if it had not jumped since the arbiter started.
     * Otherwise a forward jump of the wall clock would make us delete rows too
     * early. */
    int64_t now_ms = MIN(look->ms, look->at.ns / 1000000 + writer->offset_ms);
    struct hf_history_trim trim = {.from_ms = now_ms - writer->keep_ms,
                                   .bytes_max = writer->bytes_max};

    do {
        if (hf_history_trim(writer->history, &trim, error))
            return error->code;
        writer->made.health.bytes = trim.bytes;
    } while (trim.has_deleted && trim.bytes > trim.bytes_max &&
             !writer->file->is_closing);
    return HF_ERR_OK;
}

/* Copy one batch of changes to the file. A problem with the file is returned as
 * an error. A problem with the store is not, because the shard's health probe
 * already reports it. *must_pause is set after either kind of problem. */
static enum hf_err write_batch(struct trail_writer *writer, bool *must_pause,
                               struct hf_error *error)
{
    struct hf_follow *follow = &writer->follow;
    struct trail_progress *made = &writer->made;
    bool is_done;

    *must_pause = true;
    if (!follow->sink && open_file(writer, error))
        return error->code;
    if (hf_follow_step(follow, &is_done, error))
        return follow->has_sink_failed ? error->code : HF_ERR_OK;
    if (save_clock(writer, error) || trim_file(writer, error))
        return error->code;
    for (size_t i = 0; i < follow->count; i++)
        made->health.gaps += follow->rows[i].kind == HF_ROW_MISSED;
    if (is_done) {
        made->epoch = follow->watermark.store.epoch;
        made->revision = follow->watermark.store.store_revision;
        made->watermark_ms = follow->watermark.ms;
        made->health.watermark_at = follow->watermark.at;
    }
    *must_pause = false;
    return HF_ERR_OK;
}

void trail_write(struct arbiter_worker *worker, void *argument)
{
    struct trail_writer *writer = argument;
    struct hf_error error;

    writer->worker = worker;
    writer->follow.sys = worker->sys;
    writer->follow.ask = submit_and_wait;
    while (!writer->file->is_closing) {
        bool must_pause;

        if (write_batch(writer, &must_pause, &error)) {
            writer->made.health.trouble = error;
            hf_follow_close_sink(&writer->follow);
            writer->made.epoch = 0;
            if (error.code == HF_ERR_DAMAGED)
                rename_damaged_file(writer);
        } else if (!must_pause) {
            writer->made.health.trouble.code = HF_ERR_OK;
        }
        writer->wanted = NULL;
        if (must_pause)
            (void)writer->worker->ops->park(writer->worker);
    }
    hf_follow_close_sink(&writer->follow);
}

void trail_read(struct arbiter_worker *worker, void *argument)
{
    struct trail_reader *reader = argument;
    struct hf_request *page = &reader->page;

    while (worker->ops->park(worker)) {
        struct hf_history *history;

        if (!hf_history_open(HF_HISTORY_TRAIL, reader->file->path, true,
                             &history, &page->error))
            (void)hf_history_answer(history, page, &page->error);
        hf_history_close(history);
    }
}
