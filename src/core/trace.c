/* SPDX-License-Identifier: Apache-2.0 */
/* The trace has a line for each decision of the core; see hf_core_trace. */
#include "core/trace.h"

#include <stdarg.h>
#include <string.h>

#include "core/op.h"

/* If nobody fetches the trace, lines beyond this size are dropped. */
enum { TRACE_BYTES_MAX = 65536 };

/* Begin a line with the request and its key, such as "RELEASE t/n/k: ". */
static void begin_line(const struct hf_op *op, struct hf_buf *to)
{
    static const char root[] = HF_PATH_ROOT "hold/";
    const char *hold = op->paths.hold;

    (void)hf_buf_add_str(to, op->kind->name);
    if (hold && strlen(hold) >= sizeof(root))
        (void)hf_buf_printf(to, " %s", hold + sizeof(root) - 1);
    (void)hf_buf_add_str(to, ": ");
}

void hf_trace(struct hf_op *op, const char *format, ...)
{
    struct hf_core *core = op->core;
    va_list args;

    if (!core->is_traced)
        return;
    if (core->trace_was_read)
        hf_buf_reset(&core->trace);
    core->trace_was_read = false;
    begin_line(op, &core->trace);
    va_start(args, format);
    (void)hf_buf_vprintf(&core->trace, format, args);
    va_end(args);
    (void)hf_buf_add_str(&core->trace, "\n");
}

const char *hf_core_trace(struct hf_core *core)
{
    if (!core->is_traced) {
        core->is_traced = true;
        hf_buf_init(&core->trace, TRACE_BYTES_MAX);
    }
    if (core->trace_was_read || core->trace.size == 0)
        return NULL;
    core->trace_was_read = true;
    return core->trace.data;
}
