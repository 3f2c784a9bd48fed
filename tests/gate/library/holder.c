/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client of the fault-injection gate (docs/gate.md) that uses libholdfast. It
 * holds a key until the library calls its fence callback, which means that the
 * lock is lost or about to expire. Until then, it appends a line to the gate's
 * log of events every 250 ms, to record that it is still acting as the holder.
 *
 * usage: holder NAME STORE KEY TTL-MS
 */
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/holdfast.h"

struct holder {
    struct holdfast_session *session;
    const char *name;
    const char *key;
    int history;
};

static int64_t now_us(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void record(const struct holder *holder, const char *what,
                   const char *answer, int64_t from)
{
    int64_t at = now_us();
    int64_t left_ms = holdfast_left_ms(holder->session, holder->key);

    dprintf(holder->history,
            "{\"at\":%" PRId64 ",\"from\":%" PRId64 ",\"until\":%" PRId64 ","
            "\"who\":\"%s\",\"what\":\"%s\",\"answer\":\"%s\",\"pid\":%d,"
            "\"key\":\"%s\",\"mode\":\"exclusive\",\"token\":\"%" PRId64 "\","
            "\"session\":\"%s\"}\n",
            at, from, left_ms ? at + left_ms * 1000 : 0, holder->name, what,
            answer, getpid(), holder->key,
            holdfast_token(holder->session, holder->key),
            holdfast_session_id(holder->session, holder->key));
}

static void fence(void *context, const char *key, int64_t left_ms)
{
    const struct holder *holder = context;

    (void)key;
    (void)left_ms;
    dprintf(holder->history,
            "{\"at\":%" PRId64 ",\"who\":\"%s\",\"what\":\"lost\","
            "\"key\":\"%s\"}\n",
            now_us(), holder->name, holder->key);
    _exit(HOLDFAST_LOST);
}

int main(int argc, char **argv)
{
    static struct holder holder;
    struct holdfast_options options = {
        .class_name = "gate", .fence = fence, .context = &holder};
    int64_t from = now_us();

    if (argc != 5)
        return HOLDFAST_INVALID;
    holder.name = argv[1];
    options.store = argv[2];
    holder.key = argv[3];
    options.ttl_ms = strtoll(argv[4], NULL, 10);
    holder.history = open("history.jsonl", O_WRONLY | O_APPEND | O_CLOEXEC);
    if (holder.history < 0) {
        perror("history.jsonl");
        return 1;
    }
    if (holdfast_open(&options, &holder.session) ||
        holdfast_try(holder.session, holder.key, HOLDFAST_EXCLUSIVE)) {
        fprintf(stderr, "%s: %s\n", holder.name,
                holdfast_error(holder.session));
        holdfast_close(holder.session);
        return 1;
    }
    record(&holder, "acquire", "granted", from);
    for (;;) {
        (void)poll(NULL, 0, 250);
        record(&holder, "runs", "", 0);
    }
}
