/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the lock classes that should have a fence, but have a waiver instead. A
 * *waiver* states that somebody accepts the risk of running without a fence
 * until a certain date.
 */
#include "cmd/lockctl/report/risk.h"

#include <stdlib.h>
#include <string.h>

#include "client/class_review.h"
#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/report/report.h"

static enum hf_err fetch_risks(struct lockctl *ctl, struct report *report,
                               struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_RISK};
    enum hf_err err = lockctl_call(ctl, &request, error);

    report->risks = request.out.risks.items;
    report->risk_count = request.out.risks.count;
    report->has_hidden = request.out.risks.more;
    request.out.risks.items = NULL;
    hf_request_clear(&request);
    return err;
}

/*
 * Reads the classes that have a waiver from the class files. An invalid file is
 * an error. If we skipped that file, the report would look complete although a
 * class is missing.
 */
static enum hf_err read_files(struct lockctl *ctl, struct report *report,
                              struct hf_error *error)
{
    const char *folder = class_folder(ctl);
    struct class_files files;

    report->risks = calloc(CLASS_FILES_MAX, sizeof(*report->risks));
    if (!report->risks)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (class_files_read(folder, &files, error))
        return error->code;
    if (files.is_missing && ctl->options.classes)
        return hf_error_set(error, HF_ERR_CONFIG, "there is no directory %s",
                            folder);
    for (size_t i = 0; i < files.count; i++) {
        char name[HF_CLASS_NAME_SIZE];
        struct hf_class_reading review;

        if (!class_of_file(files.names[i], name, error) ||
            hf_class_review_read(&ctl->sys, folder, name, &review, error))
            return error->code;
        if (hf_class_is_risk(&review.class))
            report->risks[report->risk_count++] = review.class;
    }
    return HF_ERR_OK;
}

static int by_expiry(const void *left, const void *right)
{
    const struct hf_class *a = left, *b = right;
    int order = strcmp(a->waiver.expires, b->waiver.expires);

    return order ? order : strcmp(a->name, b->name);
}

int64_t report_days_left(const struct report *report,
                         const struct hf_class *class)
{
    return hf_waiver_end(&class->waiver) / 86400 - 1 -
           report->now_ms / 86400000;
}

enum hf_err report_read_risks(struct lockctl *ctl, struct report *report,
                              struct hf_error *error)
{
    enum hf_err err;

    if (ctl->transport && hf_supports(ctl->transport, HF_FEATURE_CLASSES))
        err = fetch_risks(ctl, report, error);
    else
        err = read_files(ctl, report, error);
    if (err || !report->risks)
        return err;
    qsort(report->risks, report->risk_count, sizeof(*report->risks), by_expiry);
    for (size_t i = 0; i < report->risk_count; i++)
        report->overdue += report_days_left(report, &report->risks[i]) < 0;
    return HF_ERR_OK;
}
