/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl watch [PREFIX|KEY]` prints each change to the keys as it happens,
 * with its cause.
 */
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "api/fields.h"
#include "base/escape.h"
#include "cli/phrase.h"
#include "cli/terminal.h"
#include "client/call.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/print/hold.h"

/* The width of the column for the kind of change, which fits the longest
 * name. */
enum { CAUSE_WIDTH = 22 };
/* The interval at which we check that somebody still reads our output. */
enum { READER_CHECK_MS = 500 };

struct watching {
    struct lockctl *ctl;
    struct hf_request request;
    uint64_t printed; /* changes printed so far, for --count */
};

/* Returns the time of a change, or the present time if `wall_ms` is 0
 * (unknown). */
static int64_t time_of(const struct watching *watching, int64_t wall_ms)
{
    struct lockctl *ctl = watching->ctl;

    return wall_ms ? wall_ms : ctl->sys.wall(&ctl->sys).ns / 1000000;
}

/* ---- as text ------------------------------------------------------------- */

/*
 * Appends `name` and `text` to the line. Does nothing if `text` is empty, or if
 * the line would become wider than `width`. A `width` of 0 means no limit. The
 * caller adds the most important pieces first.
 */
static void add_piece(struct hf_buf *line, size_t width, const char *name,
                      const char *text)
{
    struct hf_buf piece = HF_BUF_INIT(4096);

    if (!*text)
        return;
    (void)hf_buf_printf(&piece, "  %s", name);
    (void)hf_escape_add(&piece, text, strlen(text));
    if (piece.failed)
        line->failed = piece.failed;
    else if (width == 0 ||
             text_width(line->data) + text_width(piece.data) <= width)
        (void)hf_buf_add(line, piece.data, piece.size);
    hf_buf_clear(&piece);
}

static void add_text(const struct watching *watching,
                     const struct hf_event *event)
{
    const struct hf_hold_info *info = &event->info;
    struct hf_buf *to = &watching->ctl->out;
    size_t width = terminal_width();
    struct hf_buf line = HF_BUF_INIT(8192);

    (void)hf_buf_printf(&line, "%s  %-*s  %s",
                        time_print(time_of(watching, event->wall_ms)).text,
                        CAUSE_WIDTH, hold_event_text(event->kind), info->key);
    if (!line.failed) {
        add_piece(&line, 0, "request ", event->force.id);
        add_piece(&line, 0, "by ", hold_force_text(&event->force).text);
        add_piece(&line, width, "pid ",
                  phrase_of("%" PRIu32, info->who.pid).text);
        if (hf_is_hold(info))
            add_piece(&line, width, "token ",
                      phrase_of("%" PRIu64, info->token).text);
        add_piece(&line, width, "", hf_holder_host(&info->who));
        add_piece(&line, width, "", info->who.program);
        add_piece(&line, width, "",
                  info->who.mode == HF_SHARED ? "shared" : "");
        add_piece(&line, width, "", info->who.note);
    }
    if (line.failed)
        to->failed = HF_ERR_NOMEM;
    else
        (void)hf_buf_printf(to, "%s\n", line.data);
    hf_buf_clear(&line);
}

/* ---- as JSON lines ------------------------------------------------------- */

static void add_json(const struct watching *watching, struct hf_event event)
{
    struct hf_json json;

    event.wall_ms = time_of(watching, event.wall_ms);
    hf_json_begin_line(&json, &watching->ctl->out);
    hf_json_fields(&json, hf_event_fields, &event);
    hf_json_end_line(&json);
}

/* Appends a JSON line about the watch itself: that it has started, or that it
 * has missed changes. */
static void add_state_json(const struct watching *watching, const char *state)
{
    struct hf_json json;

    hf_json_begin_line(&json, &watching->ctl->out);
    hf_json_text(&json, "event", state);
    hf_json_u64(&json, "revision", watching->request.in.watch.after);
    hf_json_i64(&json, "at_ms", time_of(watching, 0));
    hf_json_text(&json, "store", watching->ctl->transport->name);
    hf_json_end_line(&json);
}

/* ---- watching ------------------------------------------------------------ */

/* Makes the watch start at the store's current revision. */
static enum hf_err start_at_current_revision(struct watching *watching,
                                             struct hf_error *error)
{
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW};
    enum hf_err err;

    /* Each cluster has its own revisions, so ask the cluster that serves the
     * watched keys. */
    memcpy(epoch.key, watching->request.key, sizeof(epoch.key));
    epoch.exact_key = watching->request.exact_key;
    lockctl_address(watching->ctl, &watching->request);
    err = lockctl_call(watching->ctl, &epoch, error);
    watching->request.in.watch.after = epoch.out.epoch.store_revision;
    watching->request.in.watch.most =
        hf_call_page_size(watching->ctl->transport);
    hf_request_clear(&epoch);
    return err;
}

/* Prints the events of the answer. Returns false when the limit of --count is
 * reached. */
static bool print_events(struct watching *watching)
{
    const struct hf_request *request = &watching->request;
    const struct hf_opt_number *count = &watching->ctl->options.count;
    uint64_t most = count->is_given ? (uint64_t)count->number : UINT64_MAX;

    for (size_t i = 0;
         i < request->out.watch.event_count && watching->printed < most; i++) {
        if (watching->ctl->options.is_json)
            add_json(watching, request->out.watch.events[i]);
        else
            add_text(watching, &request->out.watch.events[i]);
        watching->printed++;
    }
    return watching->printed < most;
}

/* Called when the store no longer has the changes that we asked for. Tells the
 * user, and continues from the current revision. */
static enum hf_err restart_after_gap(struct watching *watching,
                                     struct hf_error *error)
{
    enum hf_err err = start_at_current_revision(watching, error);

    if (err)
        return err;
    if (watching->ctl->options.is_json)
        add_state_json(watching, "missed");
    else
        lockctl_note("note: changes were lost, because the store was restored "
                     "or no longer has them; run lockctl ls to see what is "
                     "held now");
    return HF_ERR_OK;
}

/* Whether the reader of our output has closed its end. A write would reveal
 * that too, but there may be nothing to write for hours. */
static bool is_reader_gone(void)
{
    struct pollfd out = {.fd = STDOUT_FILENO};

    return poll(&out, 1, 0) == 1 && out.revents & (POLLERR | POLLHUP);
}

/* Sends the watch request and waits for its answer. Returns false if nobody
 * reads our output any more. */
static bool wait_for_events(struct watching *watching)
{
    struct lockctl *ctl = watching->ctl;
    struct hf_request *request = &watching->request;

    hf_call_begin(&ctl->sys, ctl->transport, request);
    while (!hf_call_wait(&ctl->sys, ctl->transport, request,
                         hf_time_add(ctl->sys.steady(&ctl->sys),
                                     hf_duration_ms(READER_CHECK_MS)))) {
        if (!is_reader_gone())
            continue;
        hf_call_cancel(&ctl->sys, ctl->transport, request);
        return false;
    }
    return true;
}

static int watch(struct watching *watching)
{
    struct hf_request *request = &watching->request;
    struct hf_error error;
    bool wants_more = true;

    while (wants_more) {
        if (!lockctl_flush(watching->ctl))
            return hf_err_status(HF_ERR_UNAVAILABLE);
        if (!wait_for_events(watching)) {
            /* Die of SIGPIPE, as we would have at the next write. */
            (void)raise(SIGPIPE);
            return hf_err_status(HF_ERR_UNAVAILABLE);
        }
        if (request->answer == HF_ANSWER_FAILED)
            return lockctl_fail(&request->error);
        wants_more = print_events(watching);
        hf_call_next_page(request);
        if (request->out.watch.missed && restart_after_gap(watching, &error))
            return lockctl_fail(&error);
        hf_request_clear(request);
    }
    return 0;
}

int lockctl_watch(struct lockctl *ctl)
{
    struct watching watching = {.ctl = ctl,
                                .request = {.kind = HF_REQUEST_WATCH}};
    const char *what = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    struct hf_request *request = &watching.request;
    struct hf_error error;
    int status;

    if (operand_keys(ctl, what, request->key, &request->exact_key, &error) ||
        lockctl_open(ctl, true, &error) ||
        start_at_current_revision(&watching, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        add_state_json(&watching, "watching");
    else
        lockctl_note("watching %s; press ^C to stop", ctl->transport->name);
    status = watch(&watching);
    hf_request_clear(request);
    return status;
}
