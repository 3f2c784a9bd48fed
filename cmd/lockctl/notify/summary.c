/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what only a summary lists; see summary.h. */
#include "cmd/lockctl/notify/summary.h"

#include "base/duration.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/read/jobs.h"

/* A pause concerns the classes of its jobs, and without any, the first channel.
 */
static void tell_paused_classes(struct poller *poller, const char *prefix,
                                const struct finding *finding)
{
    const struct job_query query = {.skips_other_users = true};
    struct history history = {.key = prefix};
    struct hf_jobs_out summary;
    struct hf_error ignored;
    bool is_told = false;

    if (poller->channels->next)
        (void)jobs_read(poller->ctl, &query, &history, &summary, &ignored);
    for (size_t i = 0; i < history.jobs.count; i++) {
        const struct hf_job_info *job = &history.jobs.list[i].info;

        if (!hf_key_is_below(job->last.key, prefix))
            continue;
        (void)channel_observe(
            channels_find(poller->channels, job->owning_class), finding);
        is_told = true;
    }
    if (!is_told)
        (void)channel_observe(poller->channels, finding);
    history_clear(&history);
}

static void see_pause(struct poller *poller, const struct hf_freeze *freeze)
{
    struct phrase text =
        phrase_of("for another %s, by %s (%s)",
                  hf_age_print(freeze->until_wall_ms - poller->now_ms).text,
                  hf_freeze_author(freeze), freeze->why);
    const struct finding finding = {
        .source = SOURCE_PAUSES,
        .subject = freeze->prefix[0] ? freeze->prefix : "all jobs",
        .state = "paused",
        .text = text.text,
        .command = ""};

    if (freeze->prefix[0]) {
        tell_paused_classes(poller, freeze->prefix, &finding);
        return;
    }
    for (struct channel *at = poller->channels; at; at = at->next)
        (void)channel_observe(at, &finding);
}

static void see_waiver(struct poller *poller, const struct hf_class *class)
{
    struct phrase subject = phrase_of("class %s", class->name);
    struct phrase text = phrase_of("the waiver of %s has expired on %s",
                                   class->waiver.owner, class->waiver.expires);
    const struct finding finding = {.source = SOURCE_NOTES,
                                    .subject = subject.text,
                                    .state = "expired",
                                    .text = text.text,
                                    .command = "lockctl report risk"};

    if (hf_waiver_end(&class->waiver) * 1000 <= poller->now_ms)
        (void)channels_observe(poller->channels, class->name, &finding);
}

void summary_read(struct poller *poller)
{
    struct hf_request freezes = {.kind = HF_REQUEST_FREEZE_LIST};
    struct hf_request risks = {.kind = HF_REQUEST_RISK};
    struct hf_error ignored;

    (void)lockctl_call(poller->ctl, &freezes, &ignored);
    for (size_t i = 0; i < freezes.out.freezes.count; i++)
        see_pause(poller, &freezes.out.freezes.items[i]);
    (void)lockctl_call(poller->ctl, &risks, &ignored);
    for (size_t i = 0; i < risks.out.risks.count; i++)
        see_waiver(poller, &risks.out.risks.items[i]);
    hf_request_clear(&freezes);
    hf_request_clear(&risks);
}
