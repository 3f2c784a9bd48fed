/* SPDX-License-Identifier: Apache-2.0 */
/* Draws a timeline as ASCII text. */
#ifndef LOCKAUDIT_TIMELINE_TEXT_H
#define LOCKAUDIT_TIMELINE_TEXT_H

#include "cmd/lockaudit/timeline.h"

/* Append the picture to `out`. A failure is recorded in out->failed. */
void timeline_text(const struct timeline *timeline, struct hf_buf *out);

#endif
