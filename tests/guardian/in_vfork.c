/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage: in_vfork UP GO COMMAND [ARGUMENT...]
 *
 * Starts COMMAND with vfork(2), as some shells do, and prolongs the moment
 * before execve(2): the child creates the file UP, and waits until the file GO
 * exists. Until then its parent, this process, can neither stop nor handle
 * signals. The exit status is that of COMMAND, or 6 after SIGTERM.
 *
 * With VFORK=blocked the parent blocks all signals meanwhile, as dash and
 * posix_spawn(3) do. VFORK=thread is like VFORK=blocked, but a second thread
 * blocks the signals and calls vfork. VFORK=sibling is also like VFORK=blocked,
 * but the parent ignores SIGTSTP and has a second child, which is stopped.
 */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static sigset_t given;
static bool blocks;

static void end(int number)
{
    (void)number;
    _exit(6);
}

static void become(char **words)
{
    const struct timespec moment = {.tv_nsec = 10 * 1000 * 1000};

    pthread_sigmask(SIG_SETMASK, &given, NULL);
    if (open(words[1], O_WRONLY | O_CREAT | O_CLOEXEC, 0644) < 0)
        _exit(126);
    while (access(words[2], F_OK))
        nanosleep(&moment, NULL);
    execvp(words[3], words + 3);
    _exit(127);
}

static void *run(void *words)
{
    int status = 0;
    sigset_t all;
    pid_t child;

    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, blocks ? &all : NULL, &given);
    child = vfork();
    if (child == 0)
        become(words);
    pthread_sigmask(SIG_SETMASK, &given, NULL);
    if (child < 0 || waitpid(child, &status, 0) < 0)
        _exit(126);
    /* SIGTERM goes to the whole group, so our handler is about to run, perhaps
     * in the other thread. */
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM)
        pause();
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

static void add_stopped_child(void)
{
    signal(SIGTSTP, SIG_IGN);
    if (fork() == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        raise(SIGSTOP);
        _exit(0);
    }
    waitpid(-1, NULL, WUNTRACED);
}

int main(int count, char **words)
{
    const char *way = getenv("VFORK");
    pthread_t thread;

    if (count < 4) {
        fputs("usage: in_vfork UP GO COMMAND [ARGUMENT...]\n", stderr);
        return 64;
    }
    signal(SIGTERM, end);
    blocks = way != NULL;
    if (way && strcmp(way, "sibling") == 0)
        add_stopped_child();
    if (!way || strcmp(way, "thread") != 0)
        run(words);
    else if (pthread_create(&thread, NULL, run, words) == 0)
        pthread_join(thread, NULL);
    return 126;
}
