/* SPDX-License-Identifier: Apache-2.0 */
/* Draws a timeline as SVG, without scripts or links. Sizes are in pixels. */
#include "cmd/lockaudit/timeline_svg.h"

#include <inttypes.h>
#include <string.h>

#include "cli/phrase.h"
#include "cmd/lockaudit/describe.h"
#include "cmd/lockaudit/timeline.h"

enum {
    WIDTH = 960,
    MARGIN = 16,
    LEFT = 190,
    AXIS = WIDTH - LEFT - 36,
    TOP = 58,
    ROW = 28,
    BAR = 20,
    LETTER = 7 /* a little more than the average width of a letter */
};

/* Okabe and Ito's colours, which colour-blind readers can tell apart. */
enum category { HELD, SHARED, LOST, WAITING, GAP, CATEGORIES };
static const struct {
    const char *name;
    const char *colour;
} categories[] = {
    [HELD] = {"held", "#0072b2"},
    [SHARED] = {"shared", "#009e73"},
    [LOST] = {"expired or forced", "#d55e00"},
    [WAITING] = {"waiting", "#e69f00"},
    [GAP] = {"no history", "#dddddd"},
};

static void add_escaped(struct hf_buf *out, const char *text)
{
    for (const char *at = text; *at; at++) {
        /* Drop U+FFFE and U+FFFF, which XML forbids. */
        if (!strncmp(at, "\xef\xbf\xbe", 3) || !strncmp(at, "\xef\xbf\xbf", 3))
            at += 2;
        else if (strchr("<>&", *at))
            (void)hf_buf_printf(out, "&#%d;", *at);
        else
            (void)hf_buf_add(out, at, 1);
    }
}

static void add_text(struct hf_buf *out, int x, int y, const char *style,
                     const char *text)
{
    (void)hf_buf_printf(out, "<text x='%d' y='%d'%s>", x, y + 14, style);
    add_escaped(out, text);
    (void)hf_buf_add_str(out, "</text>\n");
}

/* Add a rectangle. A browser shows `title` as its tooltip. */
static void add_box(struct hf_buf *out, int x, int y, int width, int height,
                    enum category category, const char *title)
{
    (void)hf_buf_printf(
        out, "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'><title>", x,
        y, width, height, categories[category].colour);
    add_escaped(out, title);
    (void)hf_buf_add_str(out, "</title></rect>\n");
}

static int x_of(const struct timeline *timeline, int64_t ms)
{
    return LEFT + timeline_offset(timeline, ms, AXIS);
}

static void add_span(const struct timeline *timeline,
                     const struct hf_audit_span *span, int y,
                     struct hf_buf *out)
{
    int x = x_of(timeline, span->since_ms);
    int width = x_of(timeline, span->until_ms) - x - 1;
    enum category category = span->who.mode == HF_SHARED ? SHARED : HELD;
    struct phrase token = words_of("token %" PRIu64, span->token);
    struct phrase text =
        words_of("%s%s%s", span->token ? token.text : "",
                 span->token ? ": " : "", words_of_end(span).text);
    struct phrase title =
        words_of("%s since %s; %s", words_of_holder(span).text,
                 hf_local_time_print(span->since_ms).text, text.text);

    if (width < 2)
        width = 2;
    if (span->kind == HF_SPAN_WAIT) {
        add_box(out, x, y + BAR / 2 - 3, width, 6, WAITING, title.text);
        return;
    }
    add_box(out, x, y, width, BAR, timeline_is_lost(span) ? LOST : category,
            title.text);
    if ((int)strlen(text.text) * LETTER + MARGIN > width && span->token)
        text = token;
    if ((int)strlen(text.text) * LETTER + MARGIN <= width)
        add_text(out, x + 6, y, " fill='#fff' pointer-events='none'",
                 text.text);
}

/*
 * Draw the background: the gaps in the history, the ticks of the axis, and the
 * events given with --label. `bottom` is the y coordinate at which the rows of
 * holds and waits end.
 */
static void add_background(const struct timeline *timeline, int bottom,
                           struct hf_buf *out)
{
    const struct hf_span_list *found = &timeline->question.spans.found;
    struct phrase label;

    for (size_t i = 0; i < found->count; i++) {
        const struct hf_audit_span *gap = &found->list[i];
        int x = x_of(timeline, gap->since_ms);

        if (gap->kind == HF_SPAN_GAP && gap->until_ms > timeline->from_ms)
            add_box(out, x, TOP, x_of(timeline, gap->until_ms) - x + 1,
                    bottom - TOP, GAP, words_of_gap(gap).text);
    }
    for (int64_t ms = 0; timeline_tick(timeline, 9, &ms, &label);) {
        (void)hf_buf_printf(out, "<path d='M%d %dV%d' stroke='#ccc'/>\n",
                            x_of(timeline, ms), TOP, bottom);
        add_text(out, x_of(timeline, ms), TOP - BAR,
                 " text-anchor='middle' fill='#555'", label.text);
    }
    for (size_t i = 0; i < timeline->label_count; i++) {
        int x = x_of(timeline, timeline->labels[i].ms);
        int y = bottom + (int)i * BAR;
        bool is_left;

        label = words_of("%s", timeline->labels[i].text);
        is_left =
            x > WIDTH / 2 || (int)strlen(label.text) * LETTER < x - MARGIN;
        (void)hf_buf_printf(out,
                            "<path d='M%d %dV%d' stroke='#222' "
                            "stroke-dasharray='3'/>"
                            "<circle cx='%d' cy='%d' r='3'/>\n",
                            x, TOP, y + BAR / 2, x, y + BAR / 2);
        add_text(out, is_left ? x - 8 : x + 8, y,
                 is_left ? " text-anchor='end'" : "", label.text);
    }
}

void timeline_svg(const struct timeline *timeline, struct hf_buf *out)
{
    const struct hf_span_list *found = &timeline->question.spans.found;
    int tops[LANES_MAX] = {0};
    int bottom = timeline->lane_count ? TOP : TOP + ROW;
    int legend;

    for (size_t lane = 0; lane < timeline->lane_count; lane++) {
        tops[lane] = bottom + (timeline_heading(timeline, lane) ? ROW : 0);
        bottom = tops[lane] + ROW;
    }
    legend = bottom + (int)timeline->label_count * BAR + MARGIN;
    (void)hf_buf_printf(out,
                        "<svg xmlns='http://www.w3.org/2000/svg' "
                        "viewBox='0 0 %d %d' font-family='sans-serif' "
                        "font-size='12' fill='#222'>\n"
                        "<rect width='100%%' height='100%%' fill='#fff'/>\n",
                        WIDTH, legend + ROW);
    add_text(out, MARGIN, 8, "",
             words_of("%s to %s", hf_local_time_print(timeline->from_ms).text,
                      hf_local_time_print(timeline->until_ms - 1).text)
                 .text);
    add_background(timeline, bottom, out);
    for (size_t lane = 0; lane < timeline->lane_count; lane++) {
        const char *heading = timeline_heading(timeline, lane);

        if (heading)
            add_text(out, MARGIN, tops[lane] - ROW + 4, " font-weight='bold'",
                     words_of("%s", heading).text);
        add_text(out, MARGIN + 8, tops[lane], "",
                 timeline_label(timeline, lane).text);
    }
    if (!timeline->lane_count)
        add_text(out, MARGIN, TOP, "", "no holds found");
    for (size_t i = 0; i < found->count; i++) {
        if (found->list[i].kind != HF_SPAN_GAP)
            add_span(timeline, &found->list[i], tops[timeline->lane_of[i]],
                     out);
    }
    for (int category = 0, x = LEFT; category < CATEGORIES; category++) {
        add_box(out, x, legend + 4, 12, 12, (enum category)category,
                categories[category].name);
        add_text(out, x + 18, legend, "", categories[category].name);
        x += 40 + (int)strlen(categories[category].name) * LETTER;
    }
    (void)hf_buf_add_str(out, "</svg>\n");
}
