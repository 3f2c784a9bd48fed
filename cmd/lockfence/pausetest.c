/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence pausetest: does a resource refuse a writer that was paused until
 * somebody else had its lock?
 *
 * In each round a first holder gets the key and starts to write. Its writer is
 * stopped. A second holder gets the key and writes. Then the first writer
 * continues, and the contents must stay as they are. Each round also shows that
 * the write command works, so a refusal is due to the token.
 *
 * Further rounds try the lost update: the second holder reads, the first writer
 * continues, and the second holder writes. One of the two must be refused.
 *
 * The locks are real, but the first holder releases its key instead of letting
 * the lease expire. For the resource this is the same, and nobody has to wait.
 * docs/pausetest.md says what the test can find.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/launch.h"
#include "base/sys.h"
#include "cmd/lockfence/frame.h"

enum { FENCED = 0, NOT_FENCED = 1, INCONCLUSIVE = 2 };
enum { CONTENTS_MAX = 1 << 24, GRANT_MAX = 16384, SAID_MAX = 4096 };

/*
 * A writer is stopped at up to STOPS moments of its write, for BUDGET_MS in
 * all. If it has locked something that the next holder needs, such as a row,
 * it continues after PATIENCE_MS: then the resource has put the two in order.
 */
enum { STOPS = 32, BUDGET_MS = 5000, PATIENCE_MS = 200 };

struct test {
    const struct lockfence_run *run;
    int nothing;            /* /dev/null */
    struct hf_buf contents; /* of the resource, when it was last read */
    struct hf_span took;    /* the last write of a rightful holder */
    unsigned int writes;
    unsigned int stopped; /* writers that were stopped halfway */
    unsigned int waits;   /* how often the next holder waited for one */
    unsigned int yields;  /* how often it was refused after one got through */
};

/* If this ends in the middle of a round, the waker resumes what is stopped, and
 * lockrun ends by itself. */
static pid_t fork_or_end(void)
{
    pid_t child = fork();

    if (child < 0) {
        frame_say("cannot start a process");
        exit(INCONCLUSIVE);
    }
    return child;
}

/* ---- holders ------------------------------------------------------------ */

struct holder {
    pid_t lockrun;
    int fd;              /* the job ends when this is closed */
    struct hf_buf grant; /* its LOCK_* variables, one a line */
};

/* In the child: never returns. */
static void become_lockrun(const struct test *test, int fd)
{
    const struct lockfence_options *options = test->run->options;
    const char *words[] = {
        "lockrun", "--wait=30s", "--key",
        options->key ? options->key : "pausetest", "--", "/bin/sh", "-c",
        /* Holds the key until the other end of its input is closed. */
        "env | grep ^LOCK_; echo; read -r end", NULL};

    if (options->store)
        setenv("HOLDFAST_STORE", options->store, 1);
    if (dup2(fd, STDIN_FILENO) < 0 || dup2(fd, STDOUT_FILENO) < 0)
        _exit(127);
    hf_exec_tool(words);
    _exit(127);
}

/* Release the key. The grant stays, for a late writer. */
static void let_go(const struct holder *holder)
{
    /* A stopped writer may have a copy of the socket. */
    shutdown(holder->fd, SHUT_RDWR);
    close(holder->fd);
    hf_wait_child(holder->lockrun);
}

/* Get the key from a real lockrun, and learn what it tells its job. Clear
 * holder->grant in any case. */
static enum hf_err hold(const struct test *test, struct holder *holder)
{
    struct hf_error *error = test->run->error;
    struct hf_buf *grant = &holder->grant;
    int ends[2];
    char byte;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot create a socket");
    holder->fd = ends[0];
    hf_buf_init(grant, GRANT_MAX);
    holder->lockrun = fork_or_end();
    if (holder->lockrun == 0)
        become_lockrun(test, ends[1]);
    close(ends[1]);
    /* The variables end with an empty line. */
    while (read(holder->fd, &byte, 1) == 1 && !hf_buf_add(grant, &byte, 1))
        if (grant->size > 1 && !strcmp(grant->data + grant->size - 2, "\n\n"))
            return HF_ERR_OK;
    let_go(holder);
    return hf_error_set(error, HF_ERR_UNAVAILABLE, "lockrun got no key");
}

/* ---- writers ------------------------------------------------------------ */

/* Which LOCK_* a writer has. */
enum claim { AS_GRANTED, TOKEN_NINE, NO_TOKEN };

/* In the child: replace all LOCK_* with those of a grant. */
static void take_grant(const struct hf_buf *grant, enum claim claim)
{
    size_t kept = 0;

    for (size_t i = 0; environ[i]; i++)
        if (strncmp(environ[i], "LOCK_", 5) != 0)
            environ[kept++] = environ[i];
    environ[kept] = NULL;
    if (claim == NO_TOKEN)
        return;
    for (char *line = grant->data; *line != '\n';) {
        char *end = strchr(line, '\n');

        hf_assert(end); /* a grant ends with an empty line */
        *end = '\0';
        putenv(line);
        line = end + 1;
    }
    if (claim == TOKEN_NINE)
        setenv("LOCK_TOKEN", "9", 1);
}

/* Run a shell command in a process group of its own, with `grant` (NULL: the
 * variables of this process) and its output in the file `output`. */
static pid_t start(struct test *test, const char *line,
                   const struct hf_buf *grant, enum claim claim, int output)
{
    pid_t child = fork_or_end();
    char id[32];

    if (grant)
        test->writes++;
    if (child == 0) {
        setpgid(0, 0);
        if (grant)
            take_grant(grant, claim);
        snprintf(id, sizeof(id), "w%u-%d", test->writes, (int)getpid());
        setenv("PAUSETEST_WRITE", id, 1);
        if (dup2(test->nothing, STDIN_FILENO) == STDIN_FILENO &&
            dup2(output, STDOUT_FILENO) == STDOUT_FILENO &&
            (!grant || dup2(output, STDERR_FILENO) == STDERR_FILENO))
            execl("/bin/sh", "sh", "-c", line, (char *)NULL);
        _exit(127);
    }
    setpgid(child, child);
    return child;
}

/* Read the contents of the resource. Have they changed? */
static enum hf_err read_back(struct test *test, bool *have_changed)
{
    struct hf_error *error = test->run->error;
    int output = memfd_create("verify", MFD_CLOEXEC);
    int status = hf_wait_child(start(test, test->run->options->pause.verify,
                                     NULL, AS_GRANTED, output));
    struct hf_buf now = HF_BUF_INIT(CONTENTS_MAX);
    bool has_failed = lseek(output, 0, SEEK_SET) || hf_read_all(output, &now);

    close(output);
    if (status || has_failed) {
        hf_buf_clear(&now);
        return status
                   ? hf_error_set(error, HF_ERR_REJECTED,
                                  "the verify command exited with %d", status)
                   : hf_error_set(error, HF_ERR_REJECTED,
                                  "cannot read what the verify command "
                                  "printed, or it is too much");
    }
    *have_changed =
        now.size != test->contents.size ||
        (now.size && memcmp(now.data, test->contents.data, now.size));
    hf_buf_clear(&test->contents);
    test->contents = now;
    return HF_ERR_OK;
}

/* How a command of the rightful holder has ended. */
struct outcome {
    const char *command; /* "read" or "write" */
    int status;
    char said[SAID_MAX]; /* the beginning of its output */
    size_t said_size;
};

static void run_as(struct test *test, const struct holder *holder,
                   const char *line, struct outcome *outcome)
{
    int output = memfd_create("output", MFD_CLOEXEC);
    ssize_t size;

    outcome->status =
        hf_wait_child(start(test, line, &holder->grant, AS_GRANTED, output));
    size = pread(output, outcome->said, sizeof(outcome->said), 0);
    outcome->said_size = size > 0 ? (size_t)size : 0;
    close(output);
}

static void read_as(struct test *test, const struct holder *holder,
                    struct outcome *outcome)
{
    const struct lockfence_options *options = test->run->options;

    outcome->command = "read";
    run_as(test, holder,
           options->pause.read ? options->pause.read : options->pause.verify,
           outcome);
}

static void write_as(struct test *test, const struct holder *holder,
                     struct outcome *outcome)
{
    struct hf_sys *sys = test->run->sys;
    struct hf_time begun = sys->steady(sys);

    outcome->command = "write";
    run_as(test, holder, test->run->options->pause.write, outcome);
    if (!outcome->status)
        test->took = hf_time_since(sys->steady(sys), begun);
}

/* The commands of the rightful holder have to work, and to change the contents.
 */
static enum hf_err expect_written(struct test *test,
                                  const struct outcome *outcome)
{
    struct hf_error *error = test->run->error;
    bool has_changed = false;
    enum hf_err err;

    if (outcome->status) {
        (void)hf_write_all(STDERR_FILENO, outcome->said, outcome->said_size);
        return hf_error_set(error, HF_ERR_REJECTED,
                            "the %s command of the rightful holder exited "
                            "with %d",
                            outcome->command, outcome->status);
    }
    err = read_back(test, &has_changed);
    if (!err && !has_changed)
        err =
            hf_error_set(error, HF_ERR_REJECTED,
                         "the verify command prints the same before and after "
                         "a write: the write command should write "
                         "$PAUSETEST_WRITE");
    return err;
}

/* ---- rounds ------------------------------------------------------------- */

/* Start a writer and stop it after `delay`. Returns 0 if it was faster. */
static pid_t start_and_stop(struct test *test, const struct holder *holder,
                            struct hf_span delay)
{
    const struct timespec time = hf_span_to_timespec(delay);
    pid_t writer = start(test, test->run->options->pause.write, &holder->grant,
                         AS_GRANTED, test->nothing);

    clock_nanosleep(CLOCK_MONOTONIC, 0, &time, NULL);
    kill(-writer, SIGSTOP);
    /* Do not wait until it is stopped: a shell that waits for its child in
     * vfork(2) is so only after the child. */
    return waitpid(writer, NULL, WNOHANG) == writer ? 0 : writer;
}

/* Start a process that resumes the writer after a while, also if this one is
 * killed. */
static pid_t start_waker(const struct test *test, pid_t writer)
{
    int64_t ms = PATIENCE_MS + 4 * hf_span_to_ms_up(test->took);
    pid_t waker = fork_or_end();

    if (waker == 0) {
        setpgid(0, 0);
        poll(NULL, 0, (int)ms);
        kill(-writer, SIGCONT);
        _exit(0);
    }
    return waker;
}

/* What the next holder has done when the first writer continues. */
enum moment { AFTER_WRITE, AFTER_READ };

struct round {
    enum moment moment;
    enum claim claim; /* of the first writer */
    /* If not negative, the first writer is stopped this long after its start.
     * Otherwise it starts only at `moment`, as if it had been stopped before
     * its first step. */
    struct hf_span delay;
    struct holder first;
    struct holder next;
    pid_t writer; /* the first writer, if it is stopped */
    pid_t waker;
};

/* Resume or start the first writer, and wait for its end. */
static void let_first_write(struct test *test, struct round *round)
{
    if (round->writer) {
        kill(-round->writer, SIGCONT);
        kill(round->waker, SIGKILL);
        test->stopped++;
        test->waits += !hf_wait_child(round->waker);
        hf_wait_child(round->writer);
    } else if (round->delay.ns < 0) {
        hf_wait_child(start(test, test->run->options->pause.write,
                            &round->first.grant, round->claim, test->nothing));
    }
}

/* The next holder writes, and then the first one. */
static enum hf_err try_late_write(struct test *test, struct round *round,
                                  bool *has_hole)
{
    struct outcome outcome;
    enum hf_err err;

    write_as(test, &round->next, &outcome);
    err = expect_written(test, &outcome);
    if (!err || round->writer)
        let_first_write(test, round);
    return err ? err : read_back(test, has_hole);
}

/* The next holder reads, the first one writes, and the next one writes. */
static enum hf_err try_lost_update(struct test *test, struct round *round,
                                   bool *has_hole)
{
    bool has_written_early = false;
    bool has_written_late = false;
    struct outcome outcome;
    enum hf_err err;

    read_as(test, &round->next, &outcome);
    err = read_back(test, &has_written_early);
    let_first_write(test, round);
    if (!err)
        err = read_back(test, &has_written_late);
    if (err)
        return err;
    if (!outcome.status)
        write_as(test, &round->next, &outcome);
    /* A claim that is not firm lets a write through that was under way. Nothing
     * is lost if the resource then refuses the next holder. */
    if (outcome.status && round->delay.ns >= 0 &&
        (has_written_early || has_written_late)) {
        test->yields++;
        return read_back(test, &has_written_late);
    }
    *has_hole = has_written_late;
    return expect_written(test, &outcome);
}

/* If the round fails, the waker resumes what is stopped. */
static enum hf_err run_round(struct test *test, struct round *round,
                             bool *has_hole)
{
    enum hf_err err = hold(test, &round->first);

    if (!err && round->delay.ns >= 0)
        round->writer = start_and_stop(test, &round->first, round->delay);
    if (!err)
        let_go(&round->first);
    if (round->writer)
        round->waker = start_waker(test, round->writer);
    if (!err)
        err = hold(test, &round->next);
    if (!err) {
        err = round->moment == AFTER_READ
                  ? try_lost_update(test, round, has_hole)
                  : try_late_write(test, round, has_hole);
        let_go(&round->next);
    }
    hf_buf_clear(&round->first.grant);
    hf_buf_clear(&round->next.grant);
    return err;
}

__attribute__((format(printf, 2, 3))) static enum hf_err
say(const struct test *test, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    hf_buf_vprintf(test->run->out, format, args);
    va_end(args);
    return frame_print(test->run);
}

/* Stop writers at moments that are spread over the whole write, however many
 * there is time for: at 1/2, 1/4, 3/4, 1/8 and so on. */
static enum hf_err stop_halfway(struct test *test, enum moment moment,
                                bool *has_hole)
{
    struct hf_sys *sys = test->run->sys;
    struct hf_time end = hf_time_add(sys->steady(sys), hf_span_ms(BUDGET_MS));
    enum hf_err err = HF_ERR_OK;

    test->stopped = 0;
    for (int i = 1; i <= STOPS && !err && !*has_hole &&
                    !hf_time_reached(end, sys->steady(sys));
         i++) {
        struct round round = {.moment = moment, .claim = AS_GRANTED};
        int64_t part = test->took.ns / 2;

        for (int bits = i; bits; bits >>= 1, part /= 2)
            round.delay.ns += bits & 1 ? part : 0;
        err = run_round(test, &round, has_hole);
    }
    return err;
}

static const char *word_for(bool has_hole)
{
    return has_hole ? "ACCEPTED" : "refused ";
}

/* One round in which the first writer starts only at `moment`. */
static enum hf_err start_late(struct test *test, enum moment moment,
                              enum claim claim, const char *what,
                              bool *has_hole)
{
    struct round round = {.moment = moment, .claim = claim, .delay = {-1}};
    enum hf_err err = run_round(test, &round, has_hole);

    return err ? err : say(test, "%s  %s\n", word_for(*has_hole), what);
}

static enum hf_err test_late_writes(struct test *test, bool *has_hole)
{
    static const struct {
        enum claim claim;
        const char *what;
    } rounds[] = {
        {AS_GRANTED, "a writer that comes after the next holder"},
        {TOKEN_NINE, "token 9, which is higher if it is compared as text"},
        {NO_TOKEN, "a writer without a token"},
    };
    enum hf_err err = HF_ERR_OK;

    for (size_t i = 0; i < 3 && !err && !*has_hole; i++)
        err = start_late(test, AFTER_WRITE, rounds[i].claim, rounds[i].what,
                         has_hole);
    if (err || *has_hole)
        return err;
    err = stop_halfway(test, AFTER_WRITE, has_hole);
    if (err)
        return err;
    return say(test,
               "%s  a writer that was stopped halfway and overtaken "
               "(%u tries; the next holder had to wait for %u)\n",
               word_for(*has_hole), test->stopped, test->waits);
}

static enum hf_err test_lost_updates(struct test *test, bool *has_hole)
{
    enum hf_err err = start_late(
        test, AFTER_READ, AS_GRANTED,
        "a writer that comes between the next holder's read and write",
        has_hole);

    if (err || *has_hole)
        return err;
    err = stop_halfway(test, AFTER_READ, has_hole);
    if (err)
        return err;
    return say(test,
               "%s  a writer that was stopped halfway until the next holder "
               "had read (%u tries; the next holder was refused instead in "
               "%u)\n",
               word_for(*has_hole), test->stopped, test->yields);
}

enum hf_err command_pausetest(const struct lockfence_run *run)
{
    const struct lockfence_options *options = run->options;
    struct test test = {.run = run,
                        .nothing = open("/dev/null", O_RDWR | O_CLOEXEC)};
    bool accepts_late_writes = false;
    bool loses_updates = false;
    enum hf_err err;

    if (!options->pause.write || !options->pause.verify)
        return hf_error_set(run->error, HF_ERR_USAGE,
                            "pausetest: --%s LINE is missing",
                            options->pause.write ? "verify" : "write");
    hf_buf_init(&test.contents, CONTENTS_MAX);
    err = test_late_writes(&test, &accepts_late_writes);
    if (!err && !accepts_late_writes)
        err = test_lost_updates(&test, &loses_updates);
    hf_buf_clear(&test.contents);
    close(test.nothing);
    if (err) {
        frame_say(run->error->text);
        *run->answer = INCONCLUSIVE;
        return say(&test, "INCONCLUSIVE: the test could not be finished\n");
    }
    *run->answer = accepts_late_writes || loses_updates ? NOT_FENCED : FENCED;
    if (accepts_late_writes)
        return say(&test, "NOT FENCED: the resource accepted a write that it "
                          "should have refused\n");
    if (loses_updates)
        return say(&test, "LOSES UPDATES: the resource refuses an old holder "
                          "only after the next one has written; the read "
                          "command (--read) must claim the resource first\n");
    return say(&test, "FENCED: the resource refused every stale write, and "
                      "lost no update\n");
}
