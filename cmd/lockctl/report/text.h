/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints a report as plain text. The HTML page uses the same titles, sentences
 * and tables.
 */
#ifndef LOCKCTL_REPORT_TEXT_H
#define LOCKCTL_REPORT_TEXT_H

#include "cli/phrase.h"
#include "cli/table.h"
#include "cmd/lockctl/report/report.h"

/* The title of each part. */
extern const char *const report_titles[REPORT_PARTS];

/* Returns the namespace of a row. The text is not escaped. */
struct phrase report_namespace(const struct report_row *row);

/* Formats a duration, such as "250ms", "1.5s" or "3m12s". */
struct phrase report_span(int64_t ms);

/* Appends a few sentences that sum up one part of the report. */
void report_finding(const struct report *report, enum report_part part,
                    struct hf_buf *to);

/* Initialises `table` and fills it with the rows of a part. The caller clears
 * the table. */
void report_table(const struct report *report, enum report_part part,
                  struct table *table);

/*
 * Appends the whole report as plain text. A failure is recorded in to->failed.
 */
void report_print_text(const struct report *report, struct hf_buf *to);

#endif
