/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the axis and the lanes of a timeline; see timeline.h. A *lane* is one
 * line of the picture, and shows spans that do not overlap.
 */
#include "cmd/lockaudit/timeline.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/escape.h"
#include "cli/phrase.h"
#include "cmd/lockaudit/describe.h"
#include "cmd/lockaudit/timeline_svg.h"
#include "cmd/lockaudit/timeline_text.h"

int timeline_offset(const struct timeline *timeline, int64_t ms, int width)
{
    if (ms <= timeline->from_ms)
        return 0;
    if (ms >= timeline->until_ms)
        return width;
    return (int)((ms - timeline->from_ms) * width /
                 (timeline->until_ms - timeline->from_ms));
}

bool timeline_tick(const struct timeline *timeline, int most, int64_t *ms,
                   struct phrase *label)
{
    static const int steps_s[] = {1,    2,     5,     10,    30,
                                  60,   120,   300,   600,   1800,
                                  3600, 10800, 21600, 43200, 86400};
    time_t time = (*ms ? *ms : timeline->from_ms - 1) / 1000;
    int64_t step = 0;
    struct tm local = {0};

    for (size_t i = 0;
         step * 1000 * most < timeline->until_ms - timeline->from_ms; i++)
        step = i < sizeof(steps_s) / sizeof(*steps_s) ? steps_s[i] : 2 * step;
    if (!step || !localtime_r(&time, &local))
        return false;
    time += *ms ? step : step - (time + local.tm_gmtoff) % step;
    *ms = time * INT64_C(1000);
    (void)localtime_r(&time, &local);
    if (step < 60)
        (void)strftime(label->text, sizeof(label->text), "%T", &local);
    else if (step < 86400 && (local.tm_hour || local.tm_min))
        (void)strftime(label->text, sizeof(label->text), "%R", &local);
    else
        (void)strftime(label->text, sizeof(label->text), "%F", &local);
    return *ms <= timeline->until_ms;
}

const char *timeline_heading(const struct timeline *timeline, size_t lane)
{
    const char *key = timeline->lanes[lane]->key;

    if (lane > 0 && strcmp(key, timeline->lanes[lane - 1]->key) == 0)
        return NULL;
    return key;
}

struct phrase timeline_label(const struct timeline *timeline, size_t lane)
{
    const struct hf_holder *who = &timeline->lanes[lane]->who;
    const char *slash = strrchr(who->program, '/');
    char whole[HF_IDENTITY_SIZE + HF_PROGRAM_SIZE];
    struct phrase label = {""};

    snprintf(whole, sizeof(whole), "%.*s %s",
             (int)strcspn(hf_holder_where(who), "."), hf_holder_where(who),
             slash ? slash + 1 : who->program);
    hf_escape_cut(label.text, LABEL_BYTES + 1, whole, strlen(whole));
    return whole[1] ? label : words_of("unknown");
}

bool timeline_is_lost(const struct hf_audit_span *span)
{
    return span->token && span->end &&
           (span->force.approved_by[0] || span->end == HF_WHY_EXPIRED ||
            span->end == HF_WHY_EPOCH);
}

static bool fits_after(const struct hf_audit_span *last,
                       const struct hf_audit_span *span)
{
    return last->until_ms <= span->since_ms &&
           strcmp(last->key, span->key) == 0 &&
           strcmp(hf_holder_where(&last->who), hf_holder_where(&span->who)) ==
               0 &&
           strcmp(last->who.program, span->who.program) == 0;
}

/*
 * Choose the lane for a span. A hold goes into the lane of the wait that led to
 * it. Any other span takes the first lane that it fits into, or else a new
 * lane.
 */
static size_t find_lane(const struct timeline *timeline,
                        const struct hf_audit_span *span)
{
    size_t best = timeline->lane_count;

    for (size_t lane = best; lane-- > 0;) {
        const struct hf_audit_span *last = timeline->lanes[lane];

        if (!fits_after(last, span))
            continue;
        if (memcmp(last->who.grant, span->who.grant, HF_GRANT_ID_SIZE) == 0)
            return lane;
        best = lane;
    }
    return best;
}

static enum hf_err fill_lanes(struct timeline *timeline, struct hf_error *error)
{
    const struct hf_span_list *found = &timeline->question.spans.found;

    for (size_t i = 0; i < found->count; i++) {
        size_t lane = find_lane(timeline, &found->list[i]);

        if (found->list[i].kind == HF_SPAN_GAP)
            continue;
        if (lane == LANES_MAX)
            return hf_error_set(error, HF_ERR_USAGE,
                                "the picture would have more than %d lines; "
                                "ask for fewer keys or a shorter time",
                                LANES_MAX);
        timeline->lane_count += lane == timeline->lane_count;
        timeline->lanes[lane] = &found->list[i];
        timeline->lane_of[i] = (uint16_t)lane;
    }
    return HF_ERR_OK;
}

static void widen(struct hf_time_range *used, int64_t first_ms, int64_t last_ms)
{
    if (first_ms < used->first_ms)
        used->first_ms = first_ms;
    if (last_ms > used->last_ms)
        used->last_ms = last_ms;
}

/*
 * Choose the ends of the time axis. Without --since, the axis begins with the
 * first hold, wait or event given with --label. Without --until, the axis ends
 * with the last of those.
 */
static void choose_axis(const struct lockaudit *audit,
                        struct timeline *timeline)
{
    const struct hf_spans *spans = &timeline->question.spans;
    struct hf_time_range used = {spans->window.last_ms, spans->window.first_ms};

    for (size_t i = 0; i < spans->found.count; i++) {
        const struct hf_audit_span *span = &spans->found.list[i];

        if (span->kind != HF_SPAN_GAP)
            widen(&used, span->since_ms, span->until_ms);
    }
    for (size_t i = 0; i < timeline->label_count; i++)
        widen(&used, timeline->labels[i].ms, timeline->labels[i].ms);
    timeline->from_ms = spans->window.first_ms;
    timeline->until_ms = spans->window.last_ms;
    if (timeline->lane_count && !audit->since &&
        used.first_ms > timeline->from_ms)
        timeline->from_ms = used.first_ms;
    if (timeline->lane_count && !audit->until &&
        used.last_ms < timeline->until_ms)
        timeline->until_ms = used.last_ms;
    timeline->until_ms++;
}

static enum hf_err read_options(const struct lockaudit *audit,
                                struct timeline *timeline,
                                struct hf_error *error)
{
    struct hf_time_range *window = &timeline->question.spans.window;
    struct hf_time_range range;

    if (audit->is_json && (audit->is_svg || audit->labels.count))
        return hf_error_set(error, HF_ERR_USAGE,
                            "--svg and --label cannot be used with --json");
    if (hf_time_range_parse(audit->now_ms, "--until",
                            audit->until ? audit->until : "now", window, error))
        return error->code;
    range.first_ms = window->last_ms - 86400000;
    if (audit->since && hf_time_range_parse(audit->now_ms, "--since",
                                            audit->since, &range, error))
        return error->code;
    window->first_ms = range.first_ms;
    if (window->first_ms > window->last_ms)
        return hf_error_set(error, HF_ERR_USAGE, "--since is after --until");
    for (size_t i = 0; i < audit->labels.count; i++) {
        const char *pair = audit->labels.pairs[i];
        int size = (int)strcspn(pair, "=");

        if (hf_time_range_parse(audit->now_ms, "--label",
                                words_of("%.*s", size, pair).text, &range,
                                error))
            return error->code;
        if (range.last_ms < window->first_ms ||
            range.first_ms > window->last_ms)
            return hf_error_set(
                error, HF_ERR_USAGE,
                "--label: %s is not between --since and --until",
                hf_local_time_print(range.first_ms).text);
        timeline->labels[timeline->label_count++] =
            (struct timeline_label){range.first_ms, pair + size + 1};
    }
    return HF_ERR_OK;
}

static enum hf_err draw(struct lockaudit *audit, struct timeline *timeline,
                        struct hf_error *error)
{
    struct hf_json json;

    if (read_options(audit, timeline, error) ||
        question_run(audit, &timeline->question, error))
        return error->code;
    if (audit->is_json) {
        hf_json_begin_line(&json, &audit->out);
        question_json(&timeline->question, &json);
        (void)hf_json_end_line(&json);
        return HF_ERR_OK;
    }
    if (fill_lanes(timeline, error))
        return error->code;
    choose_axis(audit, timeline);
    if (audit->is_svg)
        timeline_svg(timeline, &audit->out);
    else
        timeline_text(timeline, &audit->out);
    return HF_ERR_OK;
}

enum hf_err timeline_draw(struct lockaudit *audit, struct hf_error *error)
{
    struct timeline *timeline = calloc(1, sizeof(*timeline));
    enum hf_err err;

    if (!timeline)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    err = draw(audit, timeline, error);
    hf_spans_clear(&timeline->question.spans);
    free(timeline);
    return err;
}
