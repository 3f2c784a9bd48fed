/* SPDX-License-Identifier: Apache-2.0 */
/* The input and output of each attempt; see rewind.h. */
#include "cmd/lockrun/process/rewind.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

/* Returns 0 or an errno. */
static int copy_input(int to)
{
    char bytes[4096];
    ssize_t size;

    while ((size = read(STDIN_FILENO, bytes, sizeof(bytes))) > 0) {
        int errnum = hf_write_all(to, bytes, (size_t)size);

        if (errnum)
            return errnum;
    }
    if (size < 0 || lseek(to, 0, SEEK_SET) < 0 || dup2(to, STDIN_FILENO) < 0)
        return errno;
    return 0;
}

static enum hf_err keep_piped_input(int wait_ms, struct hf_error *error)
{
    struct pollfd closed = {.fd = STDIN_FILENO, .events = POLLRDHUP};
    int errnum;
    int fd;

    if (poll(&closed, 1, wait_ms) != 1)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "--retry cannot read a pipe again: lock the whole pipeline with "
            "lockrun -c 'LINE', or redirect the input from a file or "
            "/dev/null");
    fd = memfd_create("input", MFD_CLOEXEC);
    errnum = fd < 0 ? errno : copy_input(fd);
    if (fd >= 0)
        close(fd);
    return errnum ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                       "--retry: cannot keep the input")
                  : HF_ERR_OK;
}

/* A file that is appended to, or that also takes the errors, is a log. */
static bool is_output_a_result(void)
{
    struct stat out, err;

    return !fstat(STDOUT_FILENO, &out) && S_ISREG(out.st_mode) &&
           !(fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) &&
           (fstat(STDERR_FILENO, &err) || out.st_dev != err.st_dev ||
            out.st_ino != err.st_ino);
}

enum hf_err rewind_prepare(struct rewind *rewind, int wait_ms,
                           struct hf_error *error)
{
    struct stat in;

    if (!fstat(STDIN_FILENO, &in) &&
        (S_ISFIFO(in.st_mode) || S_ISSOCK(in.st_mode)) &&
        keep_piped_input(wait_ms, error))
        return error->code;
    rewind->input = lseek(STDIN_FILENO, 0, SEEK_CUR);
    rewind->output =
        is_output_a_result() ? lseek(STDOUT_FILENO, 0, SEEK_CUR) : -1;
    return HF_ERR_OK;
}

int rewind_apply(const struct rewind *rewind)
{
    if (rewind->input >= 0 && lseek(STDIN_FILENO, rewind->input, SEEK_SET) < 0)
        return errno;
    if (rewind->output >= 0 &&
        (ftruncate(STDOUT_FILENO, rewind->output) ||
         lseek(STDOUT_FILENO, rewind->output, SEEK_SET) < 0))
        return errno;
    return 0;
}
