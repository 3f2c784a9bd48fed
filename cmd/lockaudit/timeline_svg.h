/* SPDX-License-Identifier: Apache-2.0 */
/* Draws a timeline as SVG. */
#ifndef LOCKAUDIT_TIMELINE_SVG_H
#define LOCKAUDIT_TIMELINE_SVG_H

#include "cmd/lockaudit/timeline.h"

/* Append the SVG document to `out`. A failure is recorded in out->failed. */
void timeline_svg(const struct timeline *timeline, struct hf_buf *out);

#endif
