/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the faults of a converted crontab; see review.h. */
#include "cmd/lockctl/cron/review.h"

#include <string.h>

#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/crontab/judge.h"

struct review {
    unsigned number;            /* of the present line, in the original */
    struct phrase last_refusal; /* A bad option refuses all lines below it. */
};

static void note_finding(void *context, const struct cron_finding *finding)
{
    struct review *review = context;

    if (finding->fault == FAULT_REFUSED) {
        if (strcmp(review->last_refusal.text, finding->found) == 0)
            return;
        review->last_refusal = phrase_of("%s", finding->found);
    }
    lockctl_note("line %u: %s; %s", review->number, finding->found,
                 finding->remedy);
}

/* A filter has no arbiter, so it knows only the built-in classes. */
static void review_line(struct review *review, const struct crontab_line *line)
{
    const struct cron_reporter reporter = {note_finding, review};
    struct line_call call;
    struct judged_line judged = {.line = line, .call = &call};

    (void)line_call_read(line, "/", &call);
    if (call.has_options)
        judged.class = hf_class_built_in(call.call.options.class_name);
    (void)judge_line(&judged, &reporter);
    shell_words_clear(&call.call.words);
}

bool review_conversion(const struct crontab *original, const char *converted)
{
    /* Any cron may get it, so ~ and RANDOM_DELAY count. */
    struct crontab crontab = {.text = strdup(converted),
                              .daemon.kind = &hf_cron_kinds[HF_CRON_CRONIE]};
    const struct crontab_line *before = original->lines;
    struct review review = {.number = 0};
    bool is_parsed;

    memcpy(crontab.user, original->user, sizeof(crontab.user));
    is_parsed = crontab.text && crontab_parse(&crontab);
    for (size_t i = 0; is_parsed && i < crontab.count; i++) {
        if (!crontab.lines[i].command)
            continue;
        while (!before->command)
            before++;
        review.number = before++->number;
        if (crontab_mentions_lockrun(&crontab.lines[i]))
            review_line(&review, &crontab.lines[i]);
    }
    crontab_clear(&crontab);
    return is_parsed;
}
