/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A program that uses libholdfast, for library.bats. The argument SCENE selects
 * the checks to run. A check that fails aborts the program with an assertion.
 *
 * usage: library SCENE [ARBITER-PID]
 */
#include <assert.h>
#include <holdfast.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define NAME "t/n/k"
#define KEY NAME, HOLDFAST_EXCLUSIVE

static _Atomic int warnings, deadlines;

static void fence(void *context, const char *key, int64_t left_ms)
{
    assert(strcmp(key, NAME) == 0);
    (void)context;
    ++*(left_ms ? &warnings : &deadlines);
}

static struct holdfast_session *opened(int64_t ttl_ms)
{
    const struct holdfast_options options = {.fence = fence, .ttl_ms = ttl_ms};
    struct holdfast_session *session;

    assert(holdfast_open(&options, &session) == HOLDFAST_OK);
    return session;
}

/*
 * Wait until the key's status differs from `before`, and return it. Like a poll
 * loop, read the status only when the session's descriptor is readable.
 */
static enum holdfast_status after(struct holdfast_session *session,
                                  enum holdfast_status before)
{
    struct pollfd news = {.fd = holdfast_fd(session), .events = POLLIN};
    enum holdfast_status status;

    do {
        uint64_t count;

        assert(poll(&news, 1, 60000) == 1);
        assert(read(news.fd, &count, sizeof(count)) == sizeof(count));
    } while ((status = holdfast_status(session, NAME)) == before);
    return status;
}

static void mistakes(void)
{
    struct holdfast_options options = {.class_name = "missing"};
    struct holdfast_session *session;

    assert(holdfast_open(&options, &session) == HOLDFAST_INVALID);
    assert(holdfast_try(session, KEY) == HOLDFAST_INVALID);
    assert(strstr(holdfast_error(session), "fence callback"));
    holdfast_close(session);
    options.fence = fence;
    assert(holdfast_open(&options, &session) == HOLDFAST_OK);
    assert(holdfast_try(session, "a//b", HOLDFAST_SHARED) == HOLDFAST_INVALID);
    assert(holdfast_try(session, KEY) == HOLDFAST_CONFIG);
    holdfast_close(session);
}

static void turns(void)
{
    struct holdfast_session *a = opened(0), *b = opened(0);
    int64_t first;

    assert(holdfast_status(a, NAME) == HOLDFAST_INVALID);
    assert(holdfast_try(a, KEY) == HOLDFAST_OK);
    first = holdfast_token(a, NAME);
    assert(strlen(holdfast_session_id(a, NAME)) >= 32);
    assert(holdfast_try(a, KEY) == HOLDFAST_INVALID);
    assert(holdfast_status(a, NAME) == HOLDFAST_OK &&
           holdfast_left_ms(a, NAME) > 0);
    assert(holdfast_wait(b, KEY, 100) == HOLDFAST_BUSY);
    assert(strstr(holdfast_error(b), "library") &&
           holdfast_left_ms(b, NAME) == 0);
    assert(holdfast_begin_wait(b, KEY, 60000) == HOLDFAST_PENDING);
    usleep(100000);
    assert(holdfast_release(b, NAME) == HOLDFAST_OK);
    assert(holdfast_begin_wait(b, KEY, 60000) == HOLDFAST_PENDING);
    assert(holdfast_begin_release(a, NAME) == HOLDFAST_PENDING);
    assert(after(a, HOLDFAST_PENDING) == HOLDFAST_OK);
    assert(after(b, HOLDFAST_PENDING) == HOLDFAST_OK);
    assert(holdfast_token(b, NAME) > first && holdfast_left_ms(a, NAME) == 0);
    holdfast_close(b);
    assert(holdfast_try(a, KEY) == HOLDFAST_OK);
    holdfast_close(a);
    assert(warnings + deadlines == 0);
}

static void *contend(void *unused)
{
    static _Atomic int64_t inside, last;
    struct holdfast_session *session = opened(0);

    for (int i = 0; i < 20; i++) {
        assert(holdfast_wait(session, KEY, 60000) == HOLDFAST_OK);
        inside++;
        usleep(500);
        assert(inside == 1 && holdfast_token(session, NAME) > last);
        last = holdfast_token(session, NAME);
        inside--;
        assert(holdfast_release(session, NAME) == HOLDFAST_OK);
    }
    holdfast_close(session);
    return unused;
}

static void threads(void)
{
    pthread_t all[8];

    for (int i = 0; i < 8; i++)
        assert(pthread_create(&all[i], NULL, contend, NULL) == 0);
    for (int i = 0; i < 8; i++)
        pthread_join(all[i], NULL);
}

static void *wait_in_vain(void *session)
{
    assert(holdfast_wait(session, KEY, 60000) == HOLDFAST_BUSY);
    return NULL;
}

/* A wait that another thread cancels must not be reported as a grant. */
static void interrupted(void)
{
    struct holdfast_session *holder = opened(0), *waiter = opened(0);
    pthread_t thread;

    assert(holdfast_try(holder, KEY) == HOLDFAST_OK);
    assert(holdfast_try(waiter, "t/n/other", HOLDFAST_SHARED) == HOLDFAST_OK);
    assert(pthread_create(&thread, NULL, wait_in_vain, waiter) == 0);
    while (holdfast_status(waiter, NAME) != HOLDFAST_PENDING)
        usleep(1000);
    assert(holdfast_release(waiter, NAME) == HOLDFAST_OK);
    pthread_join(thread, NULL);
    assert(holdfast_status(waiter, "t/n/other") == HOLDFAST_OK);
    holdfast_close(waiter);
    assert(holdfast_try(holder, "t/n/other", HOLDFAST_EXCLUSIVE) ==
           HOLDFAST_OK);
    holdfast_close(holder);
}

static void silence(pid_t arbiter)
{
    struct holdfast_session *session = opened(5000);

    assert(holdfast_try(session, KEY) == HOLDFAST_OK);
    sleep(6);
    assert(holdfast_status(session, NAME) == HOLDFAST_OK);
    kill(arbiter, SIGSTOP);
    assert(after(session, HOLDFAST_OK) == HOLDFAST_LOST);
    while (!deadlines)
        usleep(10000);
    assert(warnings == 1 && holdfast_left_ms(session, NAME) == 0);
    kill(arbiter, SIGCONT);
    assert(holdfast_release(session, NAME) == HOLDFAST_LOST && deadlines == 1);
    assert(holdfast_wait(session, KEY, 60000) == HOLDFAST_OK);
    holdfast_close(session);
}

static void stopped(void)
{
    struct holdfast_session *session = opened(5000);

    assert(holdfast_try(session, KEY) == HOLDFAST_OK);
    raise(SIGSTOP);
    assert(holdfast_left_ms(session, NAME) == 0);
    assert(holdfast_status(session, NAME) == HOLDFAST_LOST);
    while (!deadlines)
        usleep(10000);
    assert(holdfast_release(session, NAME) == HOLDFAST_LOST);
    holdfast_close(session);
}

/*
 * Print the token, and wait until operators force the release of the lock. Then
 * print the reason for the loss twice: when it is noticed, and after the
 * release.
 */
static void forced(void)
{
    const struct holdfast_options options = {
        .fence = fence, .ttl_ms = 5000, .class_name = "advisory"};
    struct holdfast_session *session;

    assert(holdfast_open(&options, &session) == HOLDFAST_OK);
    assert(holdfast_try(session, KEY) == HOLDFAST_OK);
    printf("%lld\n", (long long)holdfast_token(session, NAME));
    fflush(stdout);
    assert(after(session, HOLDFAST_OK) == HOLDFAST_LOST);
    puts(holdfast_error(session));
    while (!deadlines)
        usleep(10000);
    assert(holdfast_release(session, NAME) == HOLDFAST_LOST);
    puts(holdfast_error(session));
    holdfast_close(session);
}

/*
 * The parent must keep its lock whatever a forked child calls, for example from
 * an atexit handler.
 */
static void forked(void)
{
    struct holdfast_session *session = opened(0), *other = opened(0);
    int status;

    assert(holdfast_try(session, KEY) == HOLDFAST_OK);
    if (fork() == 0) {
        alarm(30);
        assert(holdfast_left_ms(session, NAME) == 0);
        assert(holdfast_status(session, NAME) == HOLDFAST_INVALID);
        assert(holdfast_release(session, NAME) == HOLDFAST_INVALID);
        assert(holdfast_try(other, KEY) == HOLDFAST_INVALID);
        assert(strstr(holdfast_error(session), "fork"));
        holdfast_close(session);
        holdfast_close(other);
        _exit(0);
    }
    assert(wait(&status) > 0 && status == 0);
    assert(holdfast_wait(other, KEY, 200) == HOLDFAST_BUSY);
    assert(holdfast_release(session, NAME) == HOLDFAST_OK);
    holdfast_close(session);
    holdfast_close(other);
}

int main(int argc, char **argv)
{
    alarm(120);
    if (argc == 3) {
        silence((pid_t)strtol(argv[2], NULL, 10));
    } else if (strcmp(argv[1], "stopped") == 0) {
        stopped();
    } else if (strcmp(argv[1], "forked") == 0) {
        forked();
    } else if (strcmp(argv[1], "forced") == 0) {
        forced();
    } else {
        mistakes();
        turns();
        threads();
        interrupted();
    }
    return 0;
}
