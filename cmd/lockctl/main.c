/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The main function of lockctl: parses the command line, runs one command and
 * writes its output. Most commands print nothing to standard output if they
 * fail. Among the exceptions is an `ls` that fails in the
 * middle of a very long list.
 */
#include <signal.h>

#include "cli/time_range.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"

/* The size limit for a command's output. It is enough for a million typical
 * records in JSON. */
enum { OUT_LIMIT = 1 << 30 };

static int (*const functions[])(struct lockctl *ctl) = {
#define LOCKCTL_COMMAND(id, function, ...) [LOCKCTL_##id] = function,
#include "cmd/lockctl/options/commands.def"
#undef LOCKCTL_COMMAND
};

static int run(struct lockctl *ctl)
{
    int64_t now_ms = ctl->sys.wall(&ctl->sys).ns / 1000000;
    struct hf_time_range since = {.first_ms = now_ms - 86400000};
    struct hf_error error;
    enum hf_err err;

    if (ctl->opts.action != HF_OPTS_RUN) {
        err = hf_opts_answer(&lockctl_tool, &ctl->opts, &ctl->out);
        return err ? lockctl_failf(err, "%s", hf_err_text(err)) : 0;
    }
    if (ctl->options.since &&
        hf_time_range_parse(now_ms, "--since", ctl->options.since, &since,
                            &error))
        return lockctl_fail(&error);
    ctl->since_ms = now_ms > since.first_ms ? now_ms - since.first_ms : 1;
    return functions[ctl->opts.command->id](ctl);
}

static int run_line(int argc, char **argv, const struct lockctl_options *preset)
{
    struct lockctl ctl = {.run_line = run_line, .is_in_shell = preset != NULL};
    struct hf_error error;
    int status;

    if (preset)
        ctl.options = *preset;
    hf_sys_init_real(&ctl.sys);
    hf_buf_init(&ctl.out, OUT_LIMIT);
    if (hf_opts_parse(&lockctl_tool, argc, argv, &ctl.options, &ctl.opts,
                      &error))
        status = lockctl_fail(&error);
    else
        status = run(&ctl);
    if (!lockctl_flush(&ctl) && status == 0)
        status = hf_err_status(HF_ERR_UNAVAILABLE);
    if (ctl.missing[0])
        status = lockctl_failf(HF_ERR_UNAVAILABLE,
                               "this list lacks cluster %s, which does not "
                               "answer; see lockctl doctor",
                               ctl.missing);
    lockctl_close(&ctl);
    hf_request_clear(&ctl.request);
    hf_buf_clear(&ctl.out);
    return status;
}

int main(int argc, char **argv)
{
    /* If our caller ignored SIGCHLD, the kernel would discard the exit statuses
     * of our children. */
    (void)sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    return run_line(argc, argv, NULL);
}
