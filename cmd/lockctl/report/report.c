/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of `lockctl report`; see report.h. */
#include "cmd/lockctl/report/report.h"

#include <stdlib.h>

#include "cmd/lockctl/class/text.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/report/html.h"
#include "cmd/lockctl/report/json.h"
#include "cmd/lockctl/report/risk.h"
#include "cmd/lockctl/report/sum.h"
#include "cmd/lockctl/report/text.h"

static enum hf_err read_runs(struct lockctl *ctl, struct report *report,
                             struct hf_error *error)
{
    const struct lockctl_options *options = &ctl->options;

    report->from_ms = report->now_ms - ctl->since_ms;
    report->keys_least = options->keys.is_given ? options->keys.number : 100;
    report->rows_most =
        options->count.is_given ? (size_t)options->count.number : 20;
    report->history.key = report->prefix;
    report->history.from_ms = report->from_ms;
    if (history_read_all(ctl, &report->history, error))
        return error->code;
    report->is_partial = ctl->missing[0] != '\0';
    history_note_gaps(&report->history);
    if (!report_add_up(report))
        return hf_error_set(
            error, HF_ERR_NOMEM,
            "out of memory for the report; use a longer PREFIX");
    return HF_ERR_OK;
}

static enum hf_err read_parts(struct lockctl *ctl, struct report *report,
                              struct hf_error *error)
{
    const struct lockctl_options *options = &ctl->options;
    bool has_runs = ctl->opts.command->id != LOCKCTL_REPORT_RISK;

    if (options->is_json && options->is_html)
        return hf_error_set(error, HF_ERR_USAGE, "use either --json or --html");
    if (ctl->opts.operand_count &&
        operand_prefix(ctl, ctl->opts.operands[0], report->prefix, error))
        return error->code;
    report->store_name = class_folder(ctl);
    if (has_runs || class_has_arbiter(ctl)) {
        if (lockctl_open(ctl, true, error))
            return error->code;
        report->store_name = ctl->transport->name;
    }
    report->now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000;
    if (report->has[REPORT_RISK] && report_read_risks(ctl, report, error))
        return error->code;
    return has_runs ? read_runs(ctl, report, error) : HF_ERR_OK;
}

static int run(struct lockctl *ctl, struct report *report)
{
    struct hf_error error;
    int status = 0;

    ctl->accepts_partial = true;
    if (read_parts(ctl, report, &error))
        status = lockctl_fail(&error);
    else if (ctl->options.is_json)
        report_print_json(report, &ctl->out);
    else if (ctl->options.is_html)
        report_print_html(report, &ctl->out);
    else
        report_print_text(report, &ctl->out);
    free(report->risks);
    free(report->keys.list);
    free(report->namespaces.list);
    history_clear(&report->history);
    return status;
}

int lockctl_report_risk(struct lockctl *ctl)
{
    struct report report = {.has = {[REPORT_RISK] = true}};
    int status = run(ctl, &report);

    return status ? status : report.overdue > 0;
}

int lockctl_report_contention(struct lockctl *ctl)
{
    struct report report = {.has = {[REPORT_CONTENTION] = true}};

    return run(ctl, &report);
}

int lockctl_report_per_record(struct lockctl *ctl)
{
    struct report report = {.has = {[REPORT_PER_RECORD] = true}};

    return run(ctl, &report);
}

int lockctl_report_all(struct lockctl *ctl)
{
    struct report report = {.has = {true, true, true}};

    return run(ctl, &report);
}
