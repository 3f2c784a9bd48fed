/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a report as an HTML page. */
#ifndef LOCKCTL_REPORT_HTML_H
#define LOCKCTL_REPORT_HTML_H

#include "cmd/lockctl/report/report.h"

/*
 * Appends the whole report as an HTML page. A failure is recorded in
 * to->failed.
 */
void report_print_html(const struct report *report, struct hf_buf *to);

#endif
