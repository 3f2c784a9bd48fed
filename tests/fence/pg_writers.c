/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs many concurrent writers with different tokens for one key against the
 * PostgreSQL fence, for pg_writers.bats. Each transaction calls the guard,
 * increments a register, and inserts the register's new value and the writer's
 * token into a history table. The register's row lock orders the transactions
 * independently of the guard. This program only counts the outcomes; the test
 * checks the history in SQL.
 *
 * usage: pg_writers SECONDS WRITERS LEVEL [ACCEPTED REFUSED LOST]
 *
 * The writers run for SECONDS. If the last three numbers are given, the writers
 * then go on until the counts of these outcomes exceed them, but for at most
 * OVERTIME_SECONDS. A slow machine thus tests as many writes as the test needs.
 *
 * The PG* variables select the database, which must have the tables register
 * (n, token) and history (n, token). The last line of the output is "accepted
 * N, refused N, again N, lost N, strange N".
 */
#include <libpq-fe.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { OVERTIME_SECONDS = 60 };

/* The counts that a run must exceed before it ends. */
struct goal {
    long accepted;
    long refused;
    long lost;
};

/* Shared by all writers. */
struct shared {
    _Atomic long newest; /* The highest token so far. */
    _Atomic long accepted;
    _Atomic long refused;
    /* Serialization failures (SQLSTATE 40001) and deadlocks (40P01). */
    _Atomic long again;
    /*
     * Transactions whose outcome is unknown, because the connection was lost.
     */
    _Atomic long lost;
    _Atomic long strange;
};

struct writer {
    struct shared *shared;
    const char *level;
    unsigned int seed;
    PGconn *conn;
    time_t until;
    struct goal goal;
};

enum answer { DONE, REFUSED, AGAIN, LOST, STRANGE };

static unsigned int next_random(struct writer *writer)
{
    writer->seed = writer->seed * 1664525u + 1013904223u;
    return writer->seed >> 16;
}

/*
 * Choose a token: usually the newest, often an older one, sometimes a new one.
 */
static long choose_token(struct writer *writer)
{
    unsigned int dice = next_random(writer) % 100;
    long newest = writer->shared->newest;
    long older = newest - 1 - (long)(next_random(writer) % 6);

    if (dice < 5)
        return ++writer->shared->newest;
    if (dice < 70 || older < 1)
        return newest;
    return older;
}

static enum answer classify_result(struct writer *writer, PGresult *result)
{
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    ExecStatusType status = PQresultStatus(result);
    enum answer answer = STRANGE;

    if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK)
        answer = DONE;
    else if (PQstatus(writer->conn) != CONNECTION_OK || !state ||
             strncmp(state, "57P", 3) == 0)
        answer = LOST;
    else if (strcmp(state, "LK001") == 0)
        answer = REFUSED;
    else if (strcmp(state, "40001") == 0 || strcmp(state, "40P01") == 0)
        answer = AGAIN;
    else
        fprintf(stderr, "%s", PQerrorMessage(writer->conn));
    PQclear(result);
    return answer;
}

static enum answer run(struct writer *writer, const char *sql)
{
    return classify_result(writer, PQexec(writer->conn, sql));
}

static enum answer write_once(struct writer *writer, long token)
{
    char sql[512];
    enum answer answer;

    snprintf(sql, sizeof(sql), "BEGIN ISOLATION LEVEL %s", writer->level);
    answer = run(writer, sql);
    if (answer != DONE)
        return answer;
    snprintf(sql, sizeof(sql), "SELECT holdfast.guard('t/n/k', %ld, 'g%ld')",
             token, token);
    answer = run(writer, sql);
    if (answer != DONE)
        return answer;
    snprintf(sql, sizeof(sql),
             "WITH r AS (UPDATE register SET n = n + 1, token = %ld "
             "RETURNING n) INSERT INTO history SELECT n, %ld FROM r",
             token, token);
    answer = run(writer, sql);
    if (answer != DONE)
        return answer;
    return run(writer, "COMMIT");
}

static void count(struct shared *shared, enum answer answer)
{
    switch (answer) {
    case DONE:
        shared->accepted++;
        break;
    case REFUSED:
        shared->refused++;
        break;
    case AGAIN:
        shared->again++;
        break;
    case LOST:
        shared->lost++;
        break;
    case STRANGE:
        shared->strange++;
        break;
    }
}

static bool is_finished(const struct writer *writer)
{
    const struct shared *shared = writer->shared;
    bool has_enough = shared->accepted > writer->goal.accepted &&
                      shared->refused > writer->goal.refused &&
                      shared->lost > writer->goal.lost;

    return time(NULL) >= writer->until + (has_enough ? 0 : OVERTIME_SECONDS);
}

static void work(struct writer *writer)
{
    while (!is_finished(writer)) {
        enum answer answer;

        if (!writer->conn || PQstatus(writer->conn) != CONNECTION_OK) {
            const struct timespec moment = {0, 20000000};

            PQfinish(writer->conn);
            writer->conn = PQconnectdb("");
            if (PQstatus(writer->conn) != CONNECTION_OK) {
                nanosleep(&moment, NULL);
                continue;
            }
        }
        answer = write_once(writer, choose_token(writer));
        count(writer->shared, answer);
        if (answer != DONE && PQstatus(writer->conn) == CONNECTION_OK)
            PQclear(PQexec(writer->conn, "ROLLBACK"));
    }
    PQfinish(writer->conn);
}

int main(int argc, char **argv)
{
    struct shared *shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
                                 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    long writers = argc == 4 || argc == 7 ? strtol(argv[2], NULL, 10) : 0;
    struct goal goal = {-1, -1, -1};
    int status = 0;

    if (shared == MAP_FAILED || writers < 1)
        return 64;
    if (argc == 7) {
        goal.accepted = strtol(argv[4], NULL, 10);
        goal.refused = strtol(argv[5], NULL, 10);
        goal.lost = strtol(argv[6], NULL, 10);
    }
    shared->newest = 1;
    for (long i = 0; i < writers; i++) {
        pid_t child = fork();

        if (child == 0) {
            struct writer writer = {
                .shared = shared,
                .level = argv[3],
                .seed = (unsigned int)i * 7919u + 1u,
                .until = time(NULL) + strtol(argv[1], NULL, 10),
                .goal = goal,
            };

            work(&writer);
            _exit(0);
        }
        if (child < 0)
            return 1;
    }
    while (wait(&status) > 0) {
        if (status != 0)
            shared->strange++;
    }
    printf("accepted %ld, refused %ld, again %ld, lost %ld, strange %ld\n",
           shared->accepted, shared->refused, shared->again, shared->lost,
           shared->strange);
    return 0;
}
