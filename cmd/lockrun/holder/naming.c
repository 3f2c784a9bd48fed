/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the default key and describes the holder; see naming.h. */
#include "cmd/lockrun/holder/naming.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/utf8.h"
#include "cli/shell_line.h"
#include "cmd/lockrun/holder/busy.h"
#include "cmd/lockrun/options/job_key.h"

static void read_host(char host[HF_HOST_SIZE])
{
    struct utsname about;

    if (!uname(&about))
        snprintf(host, HF_HOST_SIZE, "%s", about.nodename);
}

enum hf_err naming_key(const struct lockrun_options *options,
                       const struct program *program,
                       const struct hf_class *class, char key[HF_KEY_SIZE],
                       struct hf_error *error)
{
    char folder[PATH_MAX];
    const struct job_context context = {.uid = geteuid(),
                                        .logname = getenv("LOGNAME"),
                                        .folder = folder,
                                        .program = program->absolute};

    folder[0] = '\0';
    if (job_key_needs_folder(options) && !program_folder(folder))
        return hf_error_set_errno(
            error, HF_ERR_USAGE, errno,
            "cannot find the path of the working directory, which is part "
            "of the lock's name; use --key");
    return job_key(options, &context, class, key, error);
}

void naming_holder(const struct lockrun_options *options,
                   const struct program *program, struct hf_holder *holder)
{
    read_host(holder->host);
    holder->pid = (uint32_t)getpid();
    /* Send our uid, because over HTTPS the lock server cannot find it out
     * itself. */
    holder->uid = geteuid();
    holder->pid_namespace = busy_pid_namespace();
    if (options->line)
        shell_line_programs(options->line, holder->program,
                            sizeof(holder->program));
    if (!options->line || !holder->program[0])
        program_describe(program, options->command, holder->program);
    if (options->note)
        snprintf(holder->note, sizeof(holder->note), "%s", options->note);
    hf_utf8_replace_invalid(holder->host);
    hf_utf8_replace_invalid(holder->program);
    hf_utf8_replace_invalid(holder->note);
}
