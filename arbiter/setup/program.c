/* SPDX-License-Identifier: Apache-2.0 */
/* Runs another program, and collects its output; see program.h. */
#include "arbiter/setup/program.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"

enum hf_err program_run(struct hf_buf *output, const char *const *argv,
                        struct hf_error *error)
{
    int fd = memfd_create("output", MFD_CLOEXEC);
    pid_t pid = fd < 0 || fflush(stdout) ? -1 : fork();
    const char *last;
    int status = -1;

    if (pid == 0) {
        if (dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0)
            execvp(argv[0], (char *const *)(uintptr_t)argv);
        perror("cannot start it");
        _exit(127);
    }
    hf_buf_reset(output);
    if (pid > 0 && waitpid(pid, &status, 0) == pid && !lseek(fd, 0, SEEK_SET))
        (void)hf_read_all(fd, output);
    if (fd >= 0)
        (void)close(fd);
    if (!output->size && hf_buf_add_str(output, "no output"))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (output->data[output->size - 1] == '\n')
        output->data[--output->size] = '\0';
    last = strrchr(output->data, '\n');
    return status ? hf_error_set(error, HF_ERR_UNAVAILABLE, "%s: %.300s",
                                 argv[0], last ? last + 1 : output->data)
                  : HF_ERR_OK;
}
