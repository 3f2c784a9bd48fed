/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the conformance suite for clients drive libholdfast; see ../README.md.
 * It polls both its standard input and the session's descriptor.
 */
#include <err.h>
#include <inttypes.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "lib/holdfast.h"

enum { KEYS_MAX = 600, KEY_SIZE = 128 };

struct lock {
    char key[KEY_SIZE];
    enum { UNUSED, ASKING, CANCELLING, HOLDING, RELEASING } stage;
    bool in_doubt;
};

static void fence(void *context, const char *key, int64_t left_ms)
{
    (void)context;
    printf("fence %s %" PRId64 "\n", key, left_ms);
}

static const char *word_of(enum holdfast_status status)
{
    static const char *const words[] = {
        [HOLDFAST_OK] = "ok",         [HOLDFAST_INVALID] = "invalid",
        [HOLDFAST_BUSY] = "busy",     [HOLDFAST_UNAVAILABLE] = "unavailable",
        [HOLDFAST_DENIED] = "denied", [HOLDFAST_CONFIG] = "config",
        [HOLDFAST_LOST] = "lost",     [HOLDFAST_FROZEN] = "frozen",
        [HOLDFAST_QUOTA] = "quota",
    };

    return words[status];
}

static void report(struct holdfast_session *session, struct lock *lock,
                   enum holdfast_status status)
{
    const char *key = lock->key;

    if (status == HOLDFAST_PENDING)
        return;
    if (lock->stage == HOLDING) {
        bool in_doubt = holdfast_in_doubt(session, key);

        if (status == HOLDFAST_OK && in_doubt != lock->in_doubt)
            printf("%s %s\n", in_doubt ? "doubt" : "sure", key);
        lock->in_doubt = in_doubt;
    } else if (lock->stage == ASKING && status == HOLDFAST_OK) {
        printf("granted %s %" PRId64 "\n", key, holdfast_token(session, key));
        lock->stage = HOLDING;
    } else {
        printf("%s %s %s\n", lock->stage == RELEASING ? "released" : "refused",
               key, lock->stage == CANCELLING ? "cancelled" : word_of(status));
        *lock = (struct lock){.stage = UNUSED};
    }
}

/*
 * Present the key's token to the PostgreSQL fence. If `writes` is true, call
 * holdfast.guard, which checks the token, and then insert a row. Otherwise call
 * holdfast.claim, which shuts out older tokens. PostgreSQL runs all statements
 * of one query string in a single transaction.
 */
static void run_sql(struct holdfast_session *session, const char *key,
                    bool writes)
{
    int64_t token = holdfast_token(session, key);
    const char *table = strchr(key, '/') + 1;
    PGconn *connection = PQconnectdb("");
    PGresult *result;
    const char *state;
    char sql[1024];
    int size = snprintf(sql, sizeof(sql),
                        "SELECT holdfast.%s('%s', %" PRId64 ", '%s')",
                        writes ? "guard" : "claim", key, token,
                        holdfast_session_id(session, key));

    if (writes)
        snprintf(sql + size, sizeof(sql) - (size_t)size,
                 "; INSERT INTO %.*s VALUES (%" PRId64 ")",
                 (int)strcspn(table, "/"), table, token);
    result = PQexec(connection, sql);
    state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    if (state && strcmp(state, "LK001") == 0)
        printf("sql %s stale\n", key);
    else
        printf("sql %s %s\n", key,
               *PQerrorMessage(connection) ? PQerrorMessage(connection) : "ok");
    PQclear(result);
    PQfinish(connection);
}

/* Return the entry for `key`, or an unused entry if the key has none. */
static struct lock *find(struct lock *locks, const char *key)
{
    struct lock *unused = NULL;

    for (struct lock *lock = locks; lock < locks + KEYS_MAX; lock++) {
        if (strcmp(lock->key, key) == 0)
            return lock;
        if (lock->stage == UNUSED)
            unused = lock;
    }
    if (!unused)
        errx(1, "too many keys");
    return unused;
}

static void obey(struct holdfast_session *session, struct lock *locks,
                 char *line)
{
    const char *command = strsep(&line, " \n");
    const char *key = strsep(&line, " \n");
    struct lock *lock = find(locks, key);

    if (strcmp(command, "acquire") == 0) {
        bool is_shared = strcmp(strsep(&line, " "), "shared") == 0;

        snprintf(lock->key, sizeof(lock->key), "%s", key);
        lock->stage = ASKING;
        report(session, lock,
               holdfast_begin_wait(session, key,
                                   is_shared ? HOLDFAST_SHARED
                                             : HOLDFAST_EXCLUSIVE,
                                   strtoll(line, NULL, 10)));
    } else if (strcmp(command, "cancel") == 0 ||
               strcmp(command, "release") == 0) {
        lock->stage = lock->stage == ASKING ? CANCELLING : RELEASING;
        report(session, lock, holdfast_begin_release(session, key));
    } else if (strcmp(command, "ask") == 0) {
        bool is_held = holdfast_status(session, key) == HOLDFAST_OK;

        printf("state %s %s %" PRId64 "\n", key, is_held ? "held" : "not-held",
               holdfast_left_ms(session, key));
    } else {
        run_sql(session, key, strcmp(command, "write") == 0);
    }
}

int main(int argc, char **argv)
{
    static struct lock locks[KEYS_MAX];
    struct holdfast_options options = {.fence = fence};
    struct holdfast_session *session;
    char line[256];

    if (argc != 4)
        errx(64, "usage: adapter CLASS TTL-MS alone|together");
    options.class_name = argv[1];
    options.ttl_ms = strtoll(argv[2], NULL, 10);
    if (holdfast_open(&options, &session))
        errx(1, "%s", holdfast_error(session));
    /*
     * Do not buffer the input, because poll(2) cannot see what stdio has
     * buffered.
     */
    setvbuf(stdin, NULL, _IONBF, 0);
    setvbuf(stdout, NULL, _IOLBF, 0);
    puts("ready -");
    for (;;) {
        struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                               {.fd = holdfast_fd(session), .events = POLLIN}};
        eventfd_t count;

        (void)poll(fds, 2, -1);
        if (fds[0].revents && !fgets(line, sizeof(line), stdin))
            break;
        if (fds[0].revents)
            obey(session, locks, line);
        if (eventfd_read(fds[1].fd, &count) != 0)
            continue;
        for (struct lock *lock = locks; lock < locks + KEYS_MAX; lock++)
            if (lock->stage != UNUSED)
                report(session, lock, holdfast_status(session, lock->key));
    }
    holdfast_close(session);
    return 0;
}
