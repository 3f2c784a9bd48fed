/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Works in steps of a second while it holds a key. Start it on two hosts: one
 * works, and the other one waits for its turn.
 *
 *     cc -o worker worker.c $(pkg-config --cflags --libs holdfast)
 *     ./worker jobs/import 30
 */
#include <holdfast.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The library calls this when the lock is about to be lost. While left_ms is
 * above 0, the loop in work() can still end after its current step. At 0 the
 * time is up and another process may get the lock, so exit at once. */
static void fence(void *context, const char *key, int64_t left_ms)
{
    (void)key;
    (void)context;
    if (left_ms == 0)
        _exit(HOLDFAST_LOST);
}

static void work(struct holdfast_session *session, const char *key, long steps)
{
    for (long i = 1; i <= steps && holdfast_status(session, key) == HOLDFAST_OK;
         i++) {
        /* A real program sends the fencing token with each write, so that the
         * resource can refuse a write that comes after the lock was lost. */
        printf("step %ld with token %" PRId64 "\n", i,
               holdfast_token(session, key));
        fflush(stdout);
        sleep(1);
    }
}

int main(int argc, char **argv)
{
    const struct holdfast_options options = {.fence = fence};
    struct holdfast_session *session;
    enum holdfast_status status;

    if (argc != 3) {
        fputs("usage: worker KEY STEPS\n", stderr);
        return HOLDFAST_INVALID;
    }
    status = holdfast_open(&options, &session);
    if (status == HOLDFAST_OK)
        status = holdfast_wait(session, argv[1], HOLDFAST_EXCLUSIVE, 600000);
    if (status == HOLDFAST_OK) {
        work(session, argv[1], strtol(argv[2], NULL, 10));
        status = holdfast_release(session, argv[1]);
    }
    if (status != HOLDFAST_OK)
        fprintf(stderr, "worker: %s\n", holdfast_error(session));
    holdfast_close(session);
    return (int)status;
}
