/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Acquires the key in argv[1] with libholdfast, and holds it until the library
 * reports, through its fence callback, that the lease is about to end. Then it
 * exits.
 */
#include <holdfast.h>
#include <stdio.h>
#include <unistd.h>

static void fence(void *context, const char *key, int64_t left_ms)
{
    (void)key;
    (void)context;
    if (left_ms == 0)
        _exit(HOLDFAST_LOST);
}

int main(int argc, char **argv)
{
    const struct holdfast_options options = {.fence = fence};
    struct holdfast_session *session;

    if (argc != 2 || holdfast_open(&options, &session) ||
        holdfast_try(session, argv[1], HOLDFAST_EXCLUSIVE))
        return 1;
    fputs("held\n", stderr);
    for (;;)
        pause();
}
