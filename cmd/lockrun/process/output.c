/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds back the job's output for --output-on-failure; see output.h. The job
 * writes into a pipe. A child of lockrun, the *collector*, copies that output
 * (if it is long, only its beginning and end) to a temporary file, and prints
 * it if the job fails.
 */
#include "cmd/lockrun/process/output.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/escape.h"
#include "process/clone_child.h"
#include "process/descriptors.h"

/*
 * The collector keeps the first and the last PART bytes of the output, which
 * together fit into a mail. It copies up to PIECE bytes at a time. PART is a
 * multiple of PIECE, so that each piece occupies one contiguous range of the
 * file.
 */
enum { PART = 512 * 1024, PIECE = 32 * 1024 };

struct collector {
    int pipe;
    /* The temporary file, or -1 if output is printed as it arrives. */
    int file;
    /* The number of bytes written to the file so far, including those that were
     * overwritten later. */
    uint64_t size;
    /* The last bytes of the output. They are also kept without a file. */
    char tail[HF_OUTPUT_SIZE - 1];
    size_t tail_size;
};

/*
 * Returns the file offset for byte `at` of the output. The first PART bytes are
 * stored in order, and all later ones go into a ring buffer of PART bytes
 * behind them.
 */
static off_t offset_of(uint64_t at)
{
    return (off_t)(at < PART ? at : PART + at % PART);
}

static void print(const char *bytes, size_t size)
{
    struct pollfd room = {.fd = STDERR_FILENO, .events = POLLOUT};

    while (size > 0) {
        ssize_t done = write(STDERR_FILENO, bytes, size);

        if (done < 0 && errno == EAGAIN && poll(&room, 1, -1) == 1)
            continue;
        if (done <= 0)
            return;
        bytes += done;
        size -= (size_t)done;
    }
}

static void print_kept(const struct collector *from)
{
    char piece[PIECE];

    for (uint64_t at = 0; from->file >= 0 && at < from->size;) {
        uint64_t size;

        if (at == PART && from->size > 2 * PART) {
            at = from->size - PART;
            snprintf(piece, sizeof(piece),
                     "\nlockrun: %" PRIu64 " bytes of output omitted\n",
                     at - PART);
            print(piece, strlen(piece));
        }
        size = PIECE - at % PIECE;
        if (size > from->size - at)
            size = from->size - at;
        if (pread(from->file, piece, size, offset_of(at)) != (ssize_t)size)
            return;
        print(piece, size);
        at += size;
    }
}

static void add_to_tail(struct collector *to, const char *piece, size_t size)
{
    size_t added = MIN(size, sizeof(to->tail));
    size_t kept = MIN(to->tail_size, sizeof(to->tail) - added);

    memmove(to->tail, to->tail + to->tail_size - kept, kept);
    memcpy(to->tail + kept, piece + size - added, added);
    to->tail_size = kept + added;
}

/* Copies one piece from the pipe to the file. Returns the number of bytes read,
 * or 0 if all writers have closed the pipe. */
static int copy_piece(struct collector *to)
{
    static const char full[] =
        "lockrun: no room to hold back the output, so it is printed\n";
    char piece[PIECE];
    ssize_t size = read(to->pipe, piece, PIECE - to->size % PIECE);

    if (size <= 0)
        return 0;
    add_to_tail(to, piece, (size_t)size);
    if (to->file >= 0 &&
        pwrite(to->file, piece, (size_t)size, offset_of(to->size)) != size) {
        print(full, sizeof(full) - 1);
        print_kept(to);
        close(to->file);
        to->file = -1;
    }
    if (to->file >= 0)
        to->size += (uint64_t)size;
    else
        print(piece, (size_t)size);
    return (int)size;
}

static int open_file(void)
{
    const char *folder = getenv("TMPDIR");
    char path[PATH_MAX];
    int fd;

    /* The default is /var/tmp, because /tmp is often kept in memory. */
    if (!folder || !*folder)
        folder = "/var/tmp";
    snprintf(path, sizeof(path), "%s/lockrun-output.XXXXXX", folder);
    fd = mkstemp(path);
    if (fd < 0)
        say(&(struct say){.verbose = false},
            "cannot hold back the output in %s (%s), so it is printed; set "
            "TMPDIR",
            folder, strerror(errno));
    else
        (void)unlink(path);
    return fd;
}

/* The main function of the collector, which must not allocate memory (see
 * process/clone_child.h). */
static _Noreturn void collect(int pipe_fd, int lockrun_fd, bool is_held)
{
    const int kept[] = {STDERR_FILENO, pipe_fd, lockrun_fd};
    struct pollfd ready[] = {{.fd = pipe_fd, .events = POLLIN},
                             {.fd = lockrun_fd, .events = POLLIN}};
    struct collector collector = {.pipe = pipe_fd};
    /* If lockrun dies before it has told us whether the job failed, the output
     * is printed. */
    char prints = true;
    char dropped[4096];
    int left = 0;

    (void)setsid();
    prctl(PR_SET_NAME, "holdfast-output");
    descriptors_close_all_but(kept, 3);
    collector.file = is_held ? open_file() : -1;
    while (!ready[1].revents) {
        if (poll(ready, 2, -1) > 0 && ready[0].revents &&
            !copy_piece(&collector))
            ready[0].fd = -1;
    }
    (void)!read(lockrun_fd, &prints, 1);
    /* Copy only what is in the pipe now. With --leftover=leave, processes may
     * keep the pipe open forever. */
    (void)ioctl(pipe_fd, FIONREAD, &left);
    for (int got = 1; left > 0 && got > 0; left -= got)
        got = copy_piece(&collector);
    (void)send(lockrun_fd, collector.tail, collector.tail_size, MSG_NOSIGNAL);
    if (prints)
        print_kept(&collector);
    if (!is_held) {
        close(lockrun_fd);
        while (copy_piece(&collector))
            continue;
    }
    /* Keep reading and discard the data, so that processes that were left
     * running do not die of SIGPIPE. */
    descriptors_close_all_but(&pipe_fd, 1);
    while (read(pipe_fd, dropped, sizeof(dropped)) > 0)
        continue;
    _exit(0);
}

int output_start(struct output *output, bool is_held, const struct say *say_)
{
    int ends[2] = {-1, -1};
    int pair[2] = {-1, -1};
    pid_t pid = -1;

    if (!pipe2(ends, O_CLOEXEC) &&
        !socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
        pid = clone_child_fork();
    if (pid == 0)
        collect(ends[0], pair[0], is_held);
    if (pid > 0) {
        close(ends[0]);
        close(pair[0]);
        *output =
            (struct output){.pid = pid, .is_held = is_held, .fd = pair[1]};
        return ends[1];
    }
    say(say_, "cannot %s the output (%s), so it is printed",
        is_held ? "hold back" : "keep", strerror(errno));
    for (int i = 0; i < 2; i++) {
        if (ends[i] >= 0)
            close(ends[i]);
        if (pair[i] >= 0)
            close(pair[i]);
    }
    return 0;
}

void output_decide(const struct output *output, bool prints)
{
    char word = prints;

    (void)send(output->fd, &word, 1, MSG_NOSIGNAL);
}

void output_read_tail(struct output *output, int wait_ms)
{
    struct pollfd ready = {.fd = output->fd, .events = POLLIN};
    char bytes[HF_OUTPUT_SIZE];
    ssize_t size;

    (void)poll(&ready, 1, wait_ms);
    size = recv(output->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
    if (size > 0)
        hf_escape_tail(output->tail, sizeof(output->tail), bytes, (size_t)size);
}
