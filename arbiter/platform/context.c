/* SPDX-License-Identifier: Apache-2.0 */
/* Logging and random bytes for the modules of an arbiter; see context.h. */
#include "arbiter/platform/context.h"

#include <stdarg.h>
#include <stdio.h>

void context_log(const struct arbiter_context *context,
                 enum arbiter_priority priority, const char *format, ...)
{
    char line[HF_ERROR_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    context->platform->ops->log(context->platform, priority, line);
}

enum hf_err context_random(const struct arbiter_context *context, void *to,
                           size_t size, struct hf_error *error)
{
    struct hf_sys *sys = context->platform->sys;
    int errnum = -sys->random(sys, to, size);

    if (!errnum)
        return HF_ERR_OK;
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                              "cannot get random bytes from the kernel");
}
