/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a report as JSON. */
#ifndef LOCKCTL_REPORT_JSON_H
#define LOCKCTL_REPORT_JSON_H

#include "cmd/lockctl/report/report.h"

/*
 * Appends the whole report as a JSON object. A failure is recorded in
 * to->failed.
 */
void report_print_json(const struct report *report, struct hf_buf *to);

#endif
