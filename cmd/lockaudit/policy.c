/* SPDX-License-Identifier: Apache-2.0 */
/* Takes the sinks from the arbiter's policy; see policy.h. */
#include "cmd/lockaudit/policy.h"

#include <string.h>

#include "client/call.h"
#include "client/open.h"

enum hf_err lockaudit_report(struct lockaudit *audit,
                             struct hf_transport *arbiter,
                             const struct hf_copier_in *report,
                             struct hf_audit_sinks *sinks,
                             struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_COPIER,
                                 .in.copier = *report};
    enum hf_err err = hf_call(&audit->sys, arbiter, &request, error);

    if (!err)
        *sinks = request.out.sinks;
    hf_request_clear(&request);
    return err;
}

static enum hf_err archive_and_report(struct lockaudit *audit,
                                      struct hf_transport *arbiter,
                                      struct hf_error *error)
{
    struct hf_audit_sinks *sinks = &audit->policy;
    struct hf_copier_in report = {.sink = ""};
    struct hf_error ignored;

    if (lockaudit_report(audit, arbiter, &report, sinks, error))
        return error->code;
    if (!sinks->archive[0])
        return HF_ERR_OK;
    audit->sink = sinks->audit;
    memcpy(report.sink, sinks->archive, sizeof(report.sink));
    report.was_complete = !lockaudit_archive(audit, error);
    if (report.was_complete)
        return lockaudit_report(audit, arbiter, &report, sinks, error);
    memcpy(report.trouble, error->text, sizeof(report.trouble));
    (void)lockaudit_report(audit, arbiter, &report, sinks, &ignored);
    return error->code;
}

enum hf_err lockaudit_archive_command(struct lockaudit *audit,
                                      struct hf_error *error)
{
    const struct hf_open_options options = {.store = audit->store,
                                            .read_only = true};
    struct hf_transport *arbiter;
    enum hf_err err;

    if (audit->is_from_policy == (audit->opts.operand_count > 0))
        return hf_error_set(error, HF_ERR_USAGE,
                            "archive needs either ARCHIVE or --from-policy");
    if (!audit->is_from_policy)
        return lockaudit_archive(audit, error);
    if (hf_open(&audit->sys, &options, &arbiter, error))
        return error->code;
    err = archive_and_report(audit, arbiter, error);
    arbiter->ops->close(arbiter);
    return err;
}
