/* SPDX-License-Identifier: Apache-2.0 */
/* Implements --explain; see explain.h. */
#include "cmd/lockrun/explain.h"

#include "cmd/lockrun/options/options.h"
#include "process/signals.h"

/* Advice for the user, for each error that has some. */
static const char *const remedies[HF_ERR_COUNT] = {
    [HF_ERR_USAGE] = "Nothing was run. See lockrun --help.",
    [HF_ERR_UNAVAILABLE] = "Nothing was run. The message names the path or the "
                           "store; --store selects another one.",
    [HF_ERR_SEALED] = "Nothing was run. lockctl epoch show prints the reason.",
    [HF_ERR_BUSY] =
        "Nothing was run. lockctl show KEY shows the holder. -w waits for the "
        "key, -E and --skip change this status, --on-busy runs a command.",
    [HF_ERR_DENIED] = "Nothing was run. The message names the path and its "
                      "owner, or the rule.",
    [HF_ERR_CONFIG] = "Nothing was run. lockctl class lint shows details.",
    [HF_ERR_LOST] =
        "If the machine was suspended or lockrun was stopped, the next holder "
        "may have started before this job ended. A longer --ttl tolerates "
        "longer interruptions; --on-doubt and --on-failure run a command.",
};

static const char or_the_command[] = "Or the command itself exited with this "
                                     "status; lockrun prints nothing then.\n";

static enum hf_err explain_exit(const struct hf_exit *exits, int code,
                                struct hf_buf *out)
{
    /* The table's row for 128 describes the statuses 128+n of signals. It does
     * not apply to 128 itself, because there is no signal 0. */
    for (; exits->text; exits++) {
        if (exits->status == code && code != 128)
            return hf_buf_printf(out, "%d: %s.\n%s", code, exits->text,
                                 code > 0 ? or_the_command : "");
    }
    return hf_buf_printf(
        out, "%d is the command's own exit status: lockrun does not use it.\n",
        code);
}

enum hf_err explain(int code, struct hf_buf *out)
{
    bool is_found = false;
    char name[16];

    for (const enum hf_err *err = lockrun_tool.errors; *err; err++) {
        if (hf_err_status(*err) != code)
            continue;
        is_found = true;
        (void)hf_buf_printf(out, "%d, %s: %s.%s%s\n", code, hf_err_name(*err),
                            hf_err_text(*err), remedies[*err] ? " " : "",
                            remedies[*err] ? remedies[*err] : "");
    }
    if (is_found)
        return hf_buf_add_str(out, or_the_command);
    if (code > 128 && code - 128 <= SIGRTMAX)
        return hf_buf_printf(out,
                             "%d: killed by SIG%s (%d): the job, or lockrun "
                             "itself while it waited for the key.\n",
                             code, signal_name(code - 128, name), code - 128);
    return explain_exit(lockrun_tool.exits, code, out);
}
