/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The risk report, which lists the classes that need a fence but have only a
 * waiver. A *waiver* states that somebody accepts the risk of running without a
 * fence until a certain date.
 */
#ifndef LOCKCTL_REPORT_RISK_H
#define LOCKCTL_REPORT_RISK_H

#include "cmd/lockctl/report/report.h"

/*
 * Fills in the report's members `risks`, `risk_count`, `overdue` and
 * `has_hidden`. If the open store is an arbiter, the classes come from that
 * arbiter; otherwise they come from the class files. Errors: CONFIG, NOMEM, and
 * those of lockctl_call.
 */
enum hf_err report_read_risks(struct lockctl *ctl, struct report *report,
                              struct hf_error *error);

/* Returns the number of days until the class's waiver expires: 0 on its last
 * day, and a negative number once it is overdue. */
int64_t report_days_left(const struct report *report,
                         const struct hf_class *class);

#endif
