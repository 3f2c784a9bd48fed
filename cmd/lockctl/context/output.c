/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockctl/context/output.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"

int lockctl_fail(const struct hf_error *error)
{
    fprintf(stderr, "lockctl: %s\n", error->text);
    return hf_err_status(error->code);
}

int lockctl_failf(enum hf_err code, const char *format, ...)
{
    char text[2 * HF_ERROR_TEXT_MAX];
    struct hf_error error;
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    (void)hf_error_set(&error, code, "%s", text);
    return lockctl_fail(&error);
}

void lockctl_note(const char *format, ...)
{
    char text[2 * HF_ERROR_TEXT_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    fprintf(stderr, "lockctl: %s\n", text);
}

const char *lockctl_ask(struct lockctl *ctl, const char *question, char *to,
                        int size)
{
    fprintf(stderr, "%s%s", ctl->out.size ? ctl->out.data : "", question);
    hf_buf_reset(&ctl->out);
    (void)fflush(stderr);
    if (!fgets(to, size, stdin))
        to[0] = '\0';
    clearerr(stdin);
    to[strcspn(to, "\n")] = '\0';
    return to;
}

bool lockctl_flush(struct lockctl *ctl)
{
    int errnum;

    if (ctl->out.failed) {
        (void)lockctl_failf(
            HF_ERR_NOMEM, "out of memory for the output; use a longer PREFIX");
        return false;
    }
    errnum = hf_write_all(STDOUT_FILENO, ctl->out.data, ctl->out.size);
    if (errnum) {
        (void)lockctl_failf(HF_ERR_UNAVAILABLE,
                            "cannot write to standard output: %s",
                            strerror(errnum));
        return false;
    }
    hf_buf_reset(&ctl->out);
    return true;
}
