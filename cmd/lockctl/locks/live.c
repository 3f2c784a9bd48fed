/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `lockctl ls --live`; see live.h. */
#include "cmd/lockctl/locks/live.h"

#include <inttypes.h>
#include <string.h>

#include "base/escape.h"
#include "cli/terminal.h"
#include "client/call.h"
#include "cmd/lockctl/locks/hold.h"
#include "cmd/lockctl/locks/list.h"
#include "cmd/lockctl/locks/screen.h"
#include "cmd/lockctl/main.h"

/* The number of rows above the list: two header lines, an empty line, and the
 * column titles. */
enum { HEAD_ROWS = 4 };
enum { EVERY_MS = 1000 };

struct live_view {
    struct lockctl *ctl;
    const char *prefix;
    enum list_order order;
    size_t first; /* first visible line */
    struct screen screen;
};

static int64_t every_ms(const struct live_view *view)
{
    const struct hf_opt_span *every = &view->ctl->options.every;

    return every->is_given ? hf_span_to_ms_up(every->span) : EVERY_MS;
}

static const char *bold_sequence(bool is_on)
{
    if (!terminal_is_styled())
        return "";
    return is_on ? "\033[1m" : "\033[0m";
}

static size_t count_held(const struct list *list)
{
    size_t held = 0;

    for (size_t i = 0; i < list->count; i++)
        held += hf_is_hold(list->lines[i].info);
    return list->request.out.records.more
               ? (size_t)list->request.out.records.held
               : held;
}

/* Appends the two header lines and the empty line after them. */
static void add_head(const struct live_view *view, const struct list *list,
                     struct hf_buf *to)
{
    struct lockctl *ctl = view->ctl;
    const char *store_name = ctl->transport->name;

    (void)hf_buf_printf(to, "%s  %s%zu held, %" PRIu64 " waiting%s  ",
                        time_print(ctl->sys.wall(&ctl->sys).ns / 1000000).text,
                        bold_sequence(true), count_held(list),
                        list->request.out.records.waiting,
                        bold_sequence(false));
    (void)hf_escape_add(to, store_name, strlen(store_name));
    (void)hf_buf_printf(to, "\nq quit  s sort (%s first)  arrows scroll",
                        list_order_names[view->order]);
    if (list->request.out.records.more)
        (void)hf_buf_printf(
            to, "  (the first %zu by name: use a longer PREFIX)", list->count);
    (void)hf_buf_add_str(to, "\n\n");
}

/* Appends the table's titles and rows, without the rows that are scrolled off
 * the top. */
static void add_rows(const struct live_view *view, const struct hf_buf *table,
                     struct hf_buf *to)
{
    const char *end = table->data + table->size;
    const char *titles = memchr(table->data, '\n', table->size);
    const char *at = titles ? titles + 1 : end;

    (void)hf_buf_add(to, table->data, (size_t)(at - table->data));
    for (size_t i = 0; i < view->first && at < end; i++)
        at = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1;
    (void)hf_buf_add(to, at, (size_t)(end - at));
}

static void make_picture(struct live_view *view, struct list *list,
                         struct hf_buf *to)
{
    struct lockctl *ctl = view->ctl;
    size_t room =
        view->screen.rows > HEAD_ROWS ? view->screen.rows - HEAD_ROWS : 1;

    if (list->count <= room)
        view->first = 0;
    else if (view->first > list->count - room)
        view->first = list->count - room;
    add_head(view, list, to);
    if (list->count == 0) {
        (void)hf_buf_add_str(to, "Nothing is held.\n");
        return;
    }
    list_text(ctl, list, view->screen.columns);
    if (ctl->out.data && !ctl->out.failed)
        add_rows(view, &ctl->out, to);
}

/* Reads the list and draws it. If the store cannot be read, draws the error
 * instead. */
static void draw(struct live_view *view)
{
    struct hf_error error;
    struct hf_buf picture = HF_BUF_INIT(16 << 20);
    struct list list;

    hf_buf_reset(&view->ctl->out);
    if (list_read_all(view->ctl, view->prefix, &list, &error)) {
        (void)hf_buf_printf(&picture, "%s\n", error.text);
    } else {
        list_sort(&list, view->order);
        make_picture(view, &list, &picture);
        list_clear(&list);
    }
    if (!picture.failed)
        screen_draw(&view->screen, &picture);
    hf_buf_reset(&view->ctl->out);
    hf_buf_clear(&picture);
}

static int run_full_screen(struct live_view *view)
{
    enum screen_event event = SCREEN_NOTHING;
    struct hf_error error;
    int signal = 0;

    if (screen_init(&view->screen, &error))
        return lockctl_fail(&error);
    /* Notes on standard error would garble the screen. */
    view->ctl->is_quiet = true;
    while (event != SCREEN_QUIT && event != SCREEN_SIGNAL) {
        draw(view);
        event = screen_wait(&view->screen, (int)every_ms(view), &signal);
        if (event == SCREEN_SORT)
            view->order = list_order_names[view->order + 1] ? view->order + 1
                                                            : LIST_BY_KEY;
        else if (event == SCREEN_DOWN)
            view->first++;
        else if (event == SCREEN_UP && view->first > 0)
            view->first--;
    }
    screen_clear(&view->screen);
    if (event == SCREEN_SIGNAL)
        screen_die(signal);
    return 0;
}

/* Prints the list once, as plain text or as one line of JSON. */
static int print_once(struct live_view *view, bool is_first)
{
    struct lockctl *ctl = view->ctl;
    struct hf_error error;
    struct list list;

    if (list_read_all(ctl, view->prefix, &list, &error))
        return lockctl_fail(&error);
    list_sort(&list, view->order);
    if (ctl->options.is_json) {
        list_json(ctl, &list);
    } else {
        (void)hf_buf_printf(
            &ctl->out, "%s%s  %zu held, %" PRIu64 " waiting\n",
            is_first ? "" : "\n",
            time_print(ctl->sys.wall(&ctl->sys).ns / 1000000).text,
            count_held(&list), list.request.out.records.waiting);
        list_text(ctl, &list, terminal_width());
    }
    list_clear(&list);
    return lockctl_flush(ctl) ? 0 : hf_err_status(HF_ERR_UNAVAILABLE);
}

static int run_batch(struct live_view *view)
{
    const struct lockctl_options *options = &view->ctl->options;
    struct lockctl *ctl = view->ctl;
    struct hf_request never = {.kind = HF_REQUEST_LIST};
    uint64_t count = UINT64_MAX;

    if (options->count.is_given)
        count = (uint64_t)options->count.number;
    for (uint64_t round = 1;; round++) {
        int status = print_once(view, round == 1);

        if (status || round == count)
            return status;
        /* The request `never` is not sent and so gets no answer. Therefore this
         * call only sleeps until the timeout. */
        (void)hf_call_wait(&ctl->sys, ctl->transport, &never,
                           hf_time_add(ctl->sys.steady(&ctl->sys),
                                       hf_span_ms(every_ms(view))));
    }
}

int live_show(struct lockctl *ctl, const char *prefix)
{
    struct live_view view = {
        .ctl = ctl,
        .prefix = prefix,
        .order = (enum list_order)ctl->options.sort.index,
    };

    return ctl->options.is_batch ? run_batch(&view) : run_full_screen(&view);
}
