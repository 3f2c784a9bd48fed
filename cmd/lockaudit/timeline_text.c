/* SPDX-License-Identifier: Apache-2.0 */
/* Draws a timeline in ASCII, which survives being pasted into a ticket. */
#include "cmd/lockaudit/timeline_text.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/phrase.h"
#include "cli/terminal.h"
#include "cmd/lockaudit/describe.h"
#include "cmd/lockaudit/timeline.h"

enum { LEFT = LABEL_BYTES + 3, COLUMNS_MIN = 50, COLUMNS_MAX = 400, TICK = 12 };

/*
 * Each of these characters stands for a kind of period or event. If several
 * fall into one cell of the picture, the character that comes later in this
 * list is shown.
 */
static const char ranks[] = " ?.=#[!X";

static int count_cells(void)
{
    const char *given = getenv("COLUMNS");
    long columns = given ? strtol(given, NULL, 10) : 0;
    struct winsize size = {0};

    if (columns <= 0 && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
        columns = size.ws_col;
    if (columns <= 0)
        columns = 80;
    if (columns < COLUMNS_MIN)
        columns = COLUMNS_MIN;
    return (int)(columns > COLUMNS_MAX ? COLUMNS_MAX : columns) - LEFT;
}

static void paint(char *cells, int first, int last, char with)
{
    for (int i = first; i <= last; i++) {
        if (strchr(ranks, with) > strchr(ranks, cells[i]))
            cells[i] = with;
    }
}

static void add_line(const char *label, const char *cells, int count,
                     struct hf_buf *out)
{
    /* printf pads by bytes, so add the extra bytes of multibyte characters. */
    int room = LEFT - 2 + (int)(strlen(label) - text_width(label));

    while (count && cells[count - 1] == ' ')
        count--;
    if (count)
        (void)hf_buf_printf(out, "  %-*s%.*s\n", room, label, count, cells);
}

static void add_lane(const struct timeline *timeline, size_t lane, int count,
                     struct hf_buf *out)
{
    const struct hf_span_list *found = &timeline->question.spans.found;
    const char *heading = timeline_heading(timeline, lane);
    char cells[COLUMNS_MAX];

    memset(cells, ' ', sizeof(cells));
    for (size_t i = 0; i < found->count; i++) {
        const struct hf_audit_span *span = &found->list[i];
        int first = timeline_offset(timeline, span->since_ms, count - 1);
        int last = timeline_offset(timeline, span->until_ms, count - 1);

        if (span->kind == HF_SPAN_GAP) {
            if (first < last)
                paint(cells, first, last, '?');
        } else if (timeline->lane_of[i] != lane) {
            continue;
        } else if (span->kind == HF_SPAN_WAIT) {
            paint(cells, first, last, '.');
        } else {
            paint(cells, first, last, span->who.mode == HF_SHARED ? '=' : '#');
            if (last - first > 1 && span->since_ms >= timeline->from_ms)
                paint(cells, first, first, '[');
            if (span->result.status && span->until_ms < timeline->until_ms)
                paint(cells, last, last, '!');
            if (timeline_is_lost(span) && span->until_ms < timeline->until_ms)
                paint(cells, last, last, 'X');
        }
    }
    if (heading)
        (void)hf_buf_printf(out, "%s\n", words_of("%s", heading).text);
    add_line(timeline_label(timeline, lane).text, cells, count, out);
}

static void add_axis(const struct timeline *timeline, int count,
                     struct hf_buf *out)
{
    char line[COLUMNS_MAX];
    char labels[COLUMNS_MAX];
    struct phrase label;

    memset(line, '-', sizeof(line));
    memset(labels, ' ', sizeof(labels));
    for (int64_t ms = 0; timeline_tick(timeline, count / TICK, &ms, &label);) {
        int at = timeline_offset(timeline, ms, count - 1);

        line[at] = '+';
        if (at + (int)strlen(label.text) <= count)
            memcpy(labels + at, label.text, strlen(label.text));
    }
    add_line("", line, count, out);
    add_line("", labels, count, out);
}

static void add_labels(const struct timeline *timeline, int count,
                       struct hf_buf *out)
{
    for (size_t i = 0; i < timeline->label_count; i++) {
        struct phrase text = words_of("%s", timeline->labels[i].text);
        int at =
            LEFT + timeline_offset(timeline, timeline->labels[i].ms, count - 1);
        int width = 1 + (int)text_width(text.text);

        if (width <= at)
            (void)hf_buf_printf(out, "%*s%s ^\n", at - width, "", text.text);
        else
            (void)hf_buf_printf(out, "%*s^ %s\n", at, "", text.text);
    }
}

void timeline_text(const struct timeline *timeline, struct hf_buf *out)
{
    const struct hf_span_list *found = &timeline->question.spans.found;
    int count = count_cells();

    (void)hf_buf_printf(out, "%s to %s\n",
                        hf_local_time_print(timeline->from_ms).text,
                        hf_local_time_print(timeline->until_ms - 1).text);
    for (size_t lane = 0; lane < timeline->lane_count; lane++)
        add_lane(timeline, lane, count, out);
    if (timeline->lane_count) {
        add_axis(timeline, count, out);
        add_labels(timeline, count, out);
        (void)hf_buf_add_str(out,
                             "[## held  [== shared  ... waiting  ! failed  "
                             "X expired or forced  ??? no history\n");
    } else {
        (void)hf_buf_add_str(out,
                             "no holds found; --since looks further back\n");
    }
    for (size_t i = 0; i < found->count; i++) {
        if (found->list[i].kind == HF_SPAN_GAP)
            (void)hf_buf_printf(out, "%s\n",
                                words_of_gap(&found->list[i]).text);
    }
}
