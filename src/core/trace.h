/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The trace, in which operations explain their decisions. Private to the core.
 */
#ifndef HF_CORE_TRACE_H
#define HF_CORE_TRACE_H

struct hf_op;

/*
 * Add a line to the trace (hf_core_trace) that says what was decided, and why.
 * Returns at once if tracing is off.
 */
void hf_trace(struct hf_op *op, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
