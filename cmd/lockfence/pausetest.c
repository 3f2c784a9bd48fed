/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence pausetest: tests whether a resource refuses a writer that was
 * paused until somebody else had its lock.
 *
 * The user supplies a command that writes to the resource, and a verify command
 * that prints its contents.
 *
 * In each round a first holder gets the key and starts to write. Its writer
 * process is stopped. The next holder gets the key and writes. Then the first
 * writer continues, and must not change the contents. The next holder's write
 * also shows that the write command works, so a refusal is due to the token.
 *
 * Further rounds test for a lost update: the next holder reads, the first
 * writer continues, and the next holder writes. One of the two writes must be
 * refused.
 *
 * The locks are real, but the first holder releases its key instead of letting
 * the lease expire. For the resource this is the same, and it saves waiting.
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
enum { CONTENTS_MAX = 1 << 24, VARIABLES_MAX = 16384, OUTPUT_MAX = 4096 };

/*
 * stop_halfway runs up to STOPS rounds, and stops the writer at a different
 * point of its write in each round. After BUDGET_MS it starts no further round.
 *
 * A stopped writer may hold a lock that the next holder needs, such as a row
 * lock. So the writer is resumed, at the latest, after PATIENCE_MS plus four
 * times the duration of a write. It is no failure if the next holder has to
 * wait until then, because the resource has then serialized the two writes.
 */
enum { STOPS = 32, BUDGET_MS = 5000, PATIENCE_MS = 200 };

struct test {
    const struct lockfence_run *run;
    int dev_null;                  /* /dev/null */
    struct hf_buf contents;        /* what the verify command printed last */
    struct hf_duration write_time; /* how long the last successful write took */
    unsigned int writes;
    unsigned int stopped; /* writers that were stopped halfway */
    /* How often the next holder had to wait for a stopped writer. */
    unsigned int waits;
    /*
     * How often the resource accepted the stale write after its writer was
     * resumed, and then refused the next holder's write. No update is lost in
     * that case.
     */
    unsigned int yields;
};

/*
 * Fork, or exit if that fails. Exiting in the middle of a round leaves nothing
 * behind: the process that start_waker has created resumes a stopped writer,
 * and lockrun ends when its socket closes.
 */
static pid_t fork_or_exit(void)
{
    pid_t child = fork();

    if (child < 0) {
        frame_warn("cannot start a process");
        exit(INCONCLUSIVE);
    }
    return child;
}

/* ---- holders ------------------------------------------------------------ */

struct holder {
    pid_t lockrun;
    int fd;                  /* closing this socket ends lockrun's job */
    struct hf_buf variables; /* the job's LOCK_* variables, one per line */
};

/* In a child process, execute lockrun. Never returns. */
static void become_lockrun(const struct test *test, int fd)
{
    const struct lockfence_options *options = test->run->options;
    const char *words[] = {"lockrun", "--wait=30s", "--key",
                           options->key ? options->key : "pausetest", "--",
                           "/bin/sh", "-c",
                           /*
                            * The job prints its variables, and holds the key
                            * until its input is closed.
                            */
                           "env | grep ^LOCK_; echo; read -r end", NULL};

    if (options->store)
        setenv("HOLDFAST_STORE", options->store, 1);
    if (dup2(fd, STDIN_FILENO) < 0 || dup2(fd, STDOUT_FILENO) < 0)
        _exit(127);
    hf_exec_tool(words);
    _exit(127);
}

/*
 * Release the key. holder->variables is not freed, so that a stale writer can
 * still be started with those variables.
 */
static void release_key(const struct holder *holder)
{
    /*
     * close alone would not end the job, because a stopped writer may have
     * inherited a copy of the socket.
     */
    shutdown(holder->fd, SHUT_RDWR);
    close(holder->fd);
    hf_wait_child(holder->lockrun);
}

/*
 * Acquire the key through a real lockrun, and read the LOCK_* variables that it
 * gives its job. The caller clears holder->variables in any case.
 */
static enum hf_err acquire_key(const struct test *test, struct holder *holder)
{
    struct hf_error *error = test->run->error;
    struct hf_buf *variables = &holder->variables;
    int ends[2];
    char byte;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot create a socket");
    holder->fd = ends[0];
    hf_buf_init(variables, VARIABLES_MAX);
    holder->lockrun = fork_or_exit();
    if (holder->lockrun == 0)
        become_lockrun(test, ends[1]);
    close(ends[1]);
    /* The variables end with an empty line. */
    while (read(holder->fd, &byte, 1) == 1 && !hf_buf_add(variables, &byte, 1))
        if (variables->size > 1 &&
            !strcmp(variables->data + variables->size - 2, "\n\n"))
            return HF_ERR_OK;
    release_key(holder);
    return hf_error_set(error, HF_ERR_UNAVAILABLE, "lockrun got no key");
}

/* ---- writers ------------------------------------------------------------ */

/*
 * The token that a writer presents: the token that lockrun gave to the holder,
 * the token 9, or none. The token 9 detects a resource that compares tokens as
 * text. As a number, 9 is lower than every real token. As text, "9" sorts after
 * every token that begins with a lower digit.
 */
enum presented_token { AS_GRANTED, TOKEN_NINE, NO_TOKEN };

/*
 * In a child process, replace all LOCK_* variables with those in `variables`,
 * which lockrun gave to a holder's job.
 */
static void set_lock_variables(const struct hf_buf *variables,
                               enum presented_token presented_token)
{
    size_t kept = 0;

    for (size_t i = 0; environ[i]; i++)
        if (strncmp(environ[i], "LOCK_", 5) != 0)
            environ[kept++] = environ[i];
    environ[kept] = NULL;
    if (presented_token == NO_TOKEN)
        return;
    for (char *line = variables->data; *line != '\n';) {
        char *end = strchr(line, '\n');

        hf_assert(end); /* the variables end with an empty line */
        *end = '\0';
        putenv(line);
        line = end + 1;
    }
    if (presented_token == TOKEN_NINE)
        setenv("LOCK_TOKEN", "9", 1);
}

/*
 * Start the shell command `line` in a process group of its own, with its
 * standard output on the descriptor `output`. If `variables` is not NULL, the
 * command gets those LOCK_* variables as modified by `presented_token`, and its
 * standard error goes to `output` too. Otherwise the command inherits the
 * environment and the standard error of this process.
 */
static pid_t start_command(struct test *test, const char *line,
                           const struct hf_buf *variables,
                           enum presented_token presented_token, int output)
{
    pid_t child = fork_or_exit();
    char id[32];

    if (variables)
        test->writes++;
    if (child == 0) {
        setpgid(0, 0);
        if (variables)
            set_lock_variables(variables, presented_token);
        snprintf(id, sizeof(id), "w%u-%d", test->writes, (int)getpid());
        setenv("PAUSETEST_WRITE", id, 1);
        if (dup2(test->dev_null, STDIN_FILENO) == STDIN_FILENO &&
            dup2(output, STDOUT_FILENO) == STDOUT_FILENO &&
            (!variables || dup2(output, STDERR_FILENO) == STDERR_FILENO))
            execl("/bin/sh", "sh", "-c", line, (char *)NULL);
        _exit(127);
    }
    setpgid(child, child);
    return child;
}

/*
 * Run the verify command, and set *have_changed if its output differs from the
 * last time.
 */
static enum hf_err read_back(struct test *test, bool *have_changed)
{
    struct hf_error *error = test->run->error;
    int output = memfd_create("verify", MFD_CLOEXEC);
    int status = hf_wait_child(start_command(
        test, test->run->options->pause.verify, NULL, AS_GRANTED, output));
    struct hf_buf now = HF_BUF_INIT(CONTENTS_MAX);
    bool has_failed = lseek(output, 0, SEEK_SET) || hf_read_all(output, &now);

    close(output);
    if (status || has_failed)
        hf_buf_clear(&now);
    if (status)
        return hf_error_set(error, HF_ERR_REJECTED,
                            "the verify command exited with %d", status);
    if (has_failed)
        return hf_error_set(error, HF_ERR_REJECTED,
                            "cannot read what the verify command "
                            "printed, or it is too much");
    *have_changed =
        now.size != test->contents.size ||
        (now.size && memcmp(now.data, test->contents.data, now.size));
    hf_buf_clear(&test->contents);
    test->contents = now;
    return HF_ERR_OK;
}

/* The result of a command that ran with the token of the current holder. */
struct outcome {
    const char *command; /* "read" or "write" */
    int status;
    char output_text[OUTPUT_MAX]; /* the beginning of its output */
    size_t output_size;
};

static void run_as(struct test *test, const struct holder *holder,
                   const char *line, struct outcome *outcome)
{
    int output = memfd_create("output", MFD_CLOEXEC);
    ssize_t size;

    outcome->status = hf_wait_child(
        start_command(test, line, &holder->variables, AS_GRANTED, output));
    size = pread(output, outcome->output_text, sizeof(outcome->output_text), 0);
    outcome->output_size = size > 0 ? (size_t)size : 0;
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
        test->write_time = hf_time_since(sys->steady(sys), begun);
}

/*
 * Check that the current holder's command has succeeded, and has changed the
 * contents of the resource. If even the current holder cannot write, the
 * refusal of a stale writer proves nothing.
 */
static enum hf_err expect_written(struct test *test,
                                  const struct outcome *outcome)
{
    struct hf_error *error = test->run->error;
    bool has_changed = false;
    enum hf_err err;

    if (outcome->status) {
        (void)hf_write_all(STDERR_FILENO, outcome->output_text,
                           outcome->output_size);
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

/*
 * Start a writer, and stop it with SIGSTOP after `delay`. Returns its pid, or 0
 * if it had already finished.
 */
static pid_t start_and_stop(struct test *test, const struct holder *holder,
                            struct hf_duration delay)
{
    const struct timespec time = hf_duration_to_timespec(delay);
    pid_t writer =
        start_command(test, test->run->options->pause.write, &holder->variables,
                      AS_GRANTED, test->dev_null);

    clock_nanosleep(CLOCK_MONOTONIC, 0, &time, NULL);
    kill(-writer, SIGSTOP);
    /*
     * Do not wait until the writer has stopped: a shell that is blocked in
     * vfork(2) cannot stop until its child continues, and we have just stopped
     * that child too.
     */
    return waitpid(writer, NULL, WNOHANG) == writer ? 0 : writer;
}

/*
 * Start the waker: a process that resumes the stopped writer after a while,
 * even if lockfence itself is killed meanwhile.
 */
static pid_t start_waker(const struct test *test, pid_t writer)
{
    int64_t ms = PATIENCE_MS + 4 * hf_duration_to_ms_up(test->write_time);
    pid_t waker = fork_or_exit();

    if (waker == 0) {
        setpgid(0, 0);
        poll(NULL, 0, (int)ms);
        kill(-writer, SIGCONT);
        _exit(0);
    }
    return waker;
}

/* The moment at which the first writer continues: after the next holder's
 * write, or after its read. */
enum moment { AFTER_WRITE, AFTER_READ };

struct round {
    enum moment moment;
    enum presented_token presented_token; /* the token of the first writer */
    /*
     * If not negative, the first writer is stopped this long after its start.
     * If negative, the writer is not started until `moment`, as if it had been
     * stopped before its first step.
     */
    struct hf_duration delay;
    struct holder first;
    struct holder next;
    pid_t writer; /* the first writer, if it is stopped */
    pid_t waker;
};

/* Resume or start the first writer, and wait until it has exited. */
static void let_first_write(struct test *test, struct round *round)
{
    if (round->writer) {
        kill(-round->writer, SIGCONT);
        kill(round->waker, SIGKILL);
        test->stopped++;
        test->waits += !hf_wait_child(round->waker);
        hf_wait_child(round->writer);
    } else if (round->delay.ns < 0) {
        hf_wait_child(start_command(test, test->run->options->pause.write,
                                    &round->first.variables,
                                    round->presented_token, test->dev_null));
    }
}

/*
 * Let the next holder write, and then the first writer. Sets *has_hole if the
 * stale write has changed the contents.
 */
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

/*
 * Run three steps: the next holder reads, the first writer writes, and the next
 * holder writes. Sets *has_hole if an update was lost. That is the case if the
 * first writer changed the contents after the read, and the next holder's write
 * was still accepted.
 */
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
    /*
     * Some resources, such as S3, cannot stop a stale write that was already
     * under way when the next holder read. That is acceptable if the resource
     * then refuses the next holder's write, because no update is lost.
     */
    if (outcome.status && round->delay.ns >= 0 &&
        (has_written_early || has_written_late)) {
        test->yields++;
        return read_back(test, &has_written_late);
    }
    *has_hole = has_written_late;
    return expect_written(test, &outcome);
}

/*
 * Run one round. If it fails while a writer is stopped, the waker process
 * resumes that writer.
 */
static enum hf_err run_round(struct test *test, struct round *round,
                             bool *has_hole)
{
    enum hf_err err = acquire_key(test, &round->first);

    if (!err && round->delay.ns >= 0)
        round->writer = start_and_stop(test, &round->first, round->delay);
    if (!err)
        release_key(&round->first);
    if (round->writer)
        round->waker = start_waker(test, round->writer);
    if (!err)
        err = acquire_key(test, &round->next);
    if (!err) {
        if (round->moment == AFTER_READ)
            err = try_lost_update(test, round, has_hole);
        else
            err = try_late_write(test, round, has_hole);
        release_key(&round->next);
    }
    hf_buf_clear(&round->first.variables);
    hf_buf_clear(&round->next.variables);
    return err;
}

__attribute__((format(printf, 2, 3))) static enum hf_err
print_line(const struct test *test, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    hf_buf_vprintf(test->run->out, format, args);
    va_end(args);
    return frame_print(test->run);
}

/*
 * Run rounds that stop the writer after 1/2, 1/4, 3/4, 1/8 and so on of the
 * time that a write takes. This order spreads the stops over the whole write,
 * even if there is time for only a few rounds.
 */
static enum hf_err stop_halfway(struct test *test, enum moment moment,
                                bool *has_hole)
{
    struct hf_sys *sys = test->run->sys;
    struct hf_time end =
        hf_time_add(sys->steady(sys), hf_duration_ms(BUDGET_MS));
    enum hf_err err = HF_ERR_OK;

    test->stopped = 0;
    for (int i = 1; i <= STOPS && !err && !*has_hole &&
                    !hf_time_reached(end, sys->steady(sys));
         i++) {
        struct round round = {.moment = moment, .presented_token = AS_GRANTED};
        int64_t part = test->write_time.ns / 2;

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

/* Run one round in which the first writer is not started until `moment`, and
 * print the result with the description `what`. Sets *has_hole if the round has
 * found a fault in the fence. */
static enum hf_err start_late(struct test *test, enum moment moment,
                              enum presented_token presented_token,
                              const char *what, bool *has_hole)
{
    struct round round = {
        .moment = moment, .presented_token = presented_token, .delay = {-1}};
    enum hf_err err = run_round(test, &round, has_hole);

    return err ? err : print_line(test, "%s  %s\n", word_for(*has_hole), what);
}

static enum hf_err test_late_writes(struct test *test, bool *has_hole)
{
    static const struct {
        enum presented_token presented_token;
        const char *what;
    } rounds[] = {
        {AS_GRANTED, "a writer that comes after the next holder"},
        {TOKEN_NINE, "token 9, which is higher if it is compared as text"},
        {NO_TOKEN, "a writer without a token"},
    };
    enum hf_err err = HF_ERR_OK;

    for (size_t i = 0; i < 3 && !err && !*has_hole; i++)
        err = start_late(test, AFTER_WRITE, rounds[i].presented_token,
                         rounds[i].what, has_hole);
    if (err || *has_hole)
        return err;
    err = stop_halfway(test, AFTER_WRITE, has_hole);
    if (err)
        return err;
    return print_line(test,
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
    return print_line(
        test,
        "%s  a writer that was stopped halfway until the next holder "
        "had read (%u tries; the next holder was refused instead in "
        "%u)\n",
        word_for(*has_hole), test->stopped, test->yields);
}

enum hf_err command_pausetest(const struct lockfence_run *run)
{
    const struct lockfence_options *options = run->options;
    struct test test = {.run = run,
                        .dev_null = open("/dev/null", O_RDWR | O_CLOEXEC)};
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
    close(test.dev_null);
    if (err) {
        frame_warn(run->error->text);
        *run->answer = INCONCLUSIVE;
        return print_line(&test,
                          "INCONCLUSIVE: the test could not be finished\n");
    }
    *run->answer = accepts_late_writes || loses_updates ? NOT_FENCED : FENCED;
    if (accepts_late_writes)
        return print_line(&test,
                          "NOT FENCED: the resource accepted a write that it "
                          "should have refused\n");
    if (loses_updates)
        return print_line(&test,
                          "LOSES UPDATES: the resource refuses an old holder "
                          "only after the next one has written; the read "
                          "command (--read) must claim the resource first\n");
    return print_line(&test,
                      "FENCED: the resource refused every stale write, and "
                      "lost no update\n");
}
