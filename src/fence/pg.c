/* SPDX-License-Identifier: Apache-2.0 */
#include "fence/pg.h"

#include <ctype.h>
#include <errno.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { CONNECT_LIMIT_MS = 10000, COPY_CHUNK = 64 * 1024, STATE_SIZE = 5 };

struct hf_pg {
    PGconn *conn;
    hf_pg_notice_fn on_notice; /* NULL: notices are ignored */
    /* Why the server does not vouch for the last commit; "" if it does. */
    char doubt[256];
};

/* ---- errors ------------------------------------------------------------- */

static const struct {
    const char *state; /* SQLSTATE, or the class it starts with */
    enum hf_err err;
} states[] = {
    {"LK001", HF_ERR_STALE},
    {"LK002", HF_ERR_OTHER_GRANT},
    {"LK003", HF_ERR_REPEATED},
    {"LK004", HF_ERR_NO_TOKEN},
    {"LK005", HF_ERR_USAGE},
    {"LK006", HF_ERR_OTHER_KEY},
    {"LK007", HF_ERR_UNFENCED},
    {"LK008", HF_ERR_DENIED},
    {"LK009", HF_ERR_UNAVAILABLE},
    {"LK010", HF_ERR_UNFENCED},
    {"LK011", HF_ERR_UNFENCED},
    {"40001", HF_ERR_BUSY}, /* serialization failure: run it again */
    {"40P01", HF_ERR_BUSY}, /* deadlock: run it again */
    {"53100", HF_ERR_NOSPACE},
    {"53", HF_ERR_UNAVAILABLE},
    {"08", HF_ERR_UNAVAILABLE},
    {"57P", HF_ERR_UNAVAILABLE}, /* shutdown, terminated by the administrator */
    {"58", HF_ERR_UNAVAILABLE},
    {"XX", HF_ERR_UNAVAILABLE},
    {"28", HF_ERR_DENIED},
    {"42501", HF_ERR_DENIED},
    {"25006", HF_ERR_DENIED}, /* read-only, such as a standby */
};

static enum hf_err of_state(const char *state)
{
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
        if (strncmp(state, states[i].state, strlen(states[i].state)) == 0)
            return states[i].err;
    }
    return HF_ERR_REJECTED;
}

/* The length of the first line of a message, without trailing blanks. */
static int first_line(const char *text)
{
    int size = (int)strcspn(text, "\n");

    while (size > 0 && isspace((unsigned char)text[size - 1]))
        size--;
    return size;
}

static enum hf_err broken(struct hf_pg *pg, struct hf_error *error)
{
    const char *text = PQerrorMessage(pg->conn);

    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "the connection to PostgreSQL broke: %.*s",
                        first_line(text), text);
}

static const char *field(const PGresult *result, int code)
{
    const char *text = PQresultErrorField(result, code);

    return text ? text : "";
}

/* Is a schema, function or table missing, and is it one of ours? */
static bool is_not_installed(const char *state, const char *text)
{
    return (strcmp(state, "3F000") == 0 || strcmp(state, "42883") == 0 ||
            strcmp(state, "42P01") == 0) &&
           strstr(text, "holdfast");
}

/* The server has committed, but a failover may lose the transaction. */
static enum hf_err is_in_doubt(struct hf_pg *pg, struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_UNSETTLED,
                        "committed, but it may be lost: the server says: %s",
                        pg->doubt);
}

static enum hf_err fail(struct hf_pg *pg, const PGresult *result,
                        struct hf_error *error)
{
    const char *state = field(result, PG_DIAG_SQLSTATE);
    const char *text = field(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *hint = field(result, PG_DIAG_MESSAGE_HINT);
    const char *ours = "holdfast: ";

    if (pg->doubt[0])
        return is_in_doubt(pg, error);
    if (!state[0])
        return broken(pg, error);
    if (is_not_installed(state, text))
        return hf_error_set(error, HF_ERR_UNFENCED,
                            "database %s has no guard (lockfence pg init "
                            "installs it, lockfence pg plan shows it)",
                            PQdb(pg->conn));
    if (strcmp(state, "42501") == 0 && strstr(text, "schema holdfast"))
        return hf_error_set(error, HF_ERR_DENIED,
                            "%s (after a restore with --no-acl, run lockfence "
                            "pg init again as the owner of that schema)",
                            text);
    if (strncmp(text, ours, strlen(ours)) == 0) {
        text += strlen(ours);
        return hf_error_set(error, of_state(state), "%s%s%s%s", text,
                            hint[0] ? " (" : "", hint, hint[0] ? ")" : "");
    }
    return hf_error_set(error, of_state(state), "%s (SQLSTATE %s)", text,
                        state);
}

/* ---- connecting --------------------------------------------------------- */

static long ms_since(const struct timespec *start)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (now.tv_sec - start->tv_sec) * 1000 +
           (now.tv_nsec - start->tv_nsec) / 1000000;
}

/*
 * In verbose form a server message has "28P01: " in front of its text. Find
 * where that starts, or return NULL. ("FATAL: " has the same length, but no
 * digit.)
 */
static const char *find_state(const char *text)
{
    for (const char *at = text; *at; at++) {
        bool has_digit = false;
        size_t size = 0;

        if (at[0] != ' ')
            continue;
        while (isupper((unsigned char)at[1 + size]) ||
               isdigit((unsigned char)at[1 + size])) {
            has_digit = has_digit || isdigit((unsigned char)at[1 + size]);
            size++;
        }
        if (size == STATE_SIZE && has_digit && at[1 + size] == ':')
            return at + 1;
    }
    return NULL;
}

static enum hf_err cannot_connect(struct hf_pg *pg, struct hf_error *error)
{
    const char *text = PQerrorMessage(pg->conn);
    const char *state = find_state(text);
    enum hf_err err = HF_ERR_UNAVAILABLE;

    if (!state)
        return hf_error_set(error, err, "cannot reach PostgreSQL: %.*s",
                            first_line(text), text);
    /* The server answered but refused: a wrong password, role or database, or
     * no permission. */
    if (strncmp(state, "28", 2) == 0 || strncmp(state, "3D000", 5) == 0 ||
        strncmp(state, "42501", 5) == 0)
        err = HF_ERR_DENIED;
    return hf_error_set(error, err, "PostgreSQL refused the connection: %.*s",
                        first_line(state + STATE_SIZE + 2),
                        state + STATE_SIZE + 2);
}

/* Finish connecting, like PQconnectdb but with our own time limit. */
static enum hf_err finish_connecting(struct hf_pg *pg, struct hf_error *error)
{
    PostgresPollingStatusType next = PGRES_POLLING_WRITING;
    struct timespec start;

    clock_gettime(CLOCK_MONOTONIC, &start);
    while (next != PGRES_POLLING_OK) {
        struct pollfd watched = {
            .fd = PQsocket(pg->conn),
            .events = next == PGRES_POLLING_READING ? POLLIN : POLLOUT,
        };
        long left = CONNECT_LIMIT_MS - ms_since(&start);

        if (next == PGRES_POLLING_FAILED ||
            PQstatus(pg->conn) == CONNECTION_BAD)
            return cannot_connect(pg, error);
        if (left <= 0)
            return hf_error_set(error, HF_ERR_UNAVAILABLE,
                                "PostgreSQL at %s did not answer within 10 s",
                                PQhost(pg->conn) ? PQhost(pg->conn) : "?");
        if (poll(&watched, 1, (int)left) > 0)
            next = PQconnectPoll(pg->conn);
    }
    return HF_ERR_OK;
}

/*
 * Somebody ended the server's wait for a synchronous standby, so COMMIT
 * succeeds without one. Only this warning says so. It has no SQLSTATE of its
 * own, and its text is translated; the name of the server's function is not.
 */
static void take_notice(void *to, const PGresult *result)
{
    struct hf_pg *pg = to;
    const char *text = field(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *detail = field(result, PG_DIAG_MESSAGE_DETAIL);

    if (!strcmp(field(result, PG_DIAG_SOURCE_FUNCTION), "SyncRepWaitForLSN"))
        snprintf(pg->doubt, sizeof(pg->doubt), "%s%s%s%s", text,
                 detail[0] ? " (" : "", detail, detail[0] ? ")" : "");
    else if (pg->on_notice)
        pg->on_notice(PQresultErrorMessage(result));
}

void hf_pg_hear(struct hf_pg *pg, hf_pg_notice_fn on_notice)
{
    pg->on_notice = on_notice;
}

enum hf_err hf_pg_open(struct hf_pg **pg_out, const char *dsn,
                       struct hf_error *error)
{
    const char *const names[] = {"dbname", "fallback_application_name", NULL};
    const char *const values[] = {dsn ? dsn : "", "lockfence", NULL};
    struct hf_pg *pg = calloc(1, sizeof(*pg));
    enum hf_err err;

    if (pg)
        pg->conn = PQconnectStartParams(names, values, 1);
    if (!pg || !pg->conn) {
        free(pg);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    }
    /* Makes the server send the SQLSTATE when it refuses a connection, so that
     * we can recognize the reason in any language. */
    PQsetErrorVerbosity(pg->conn, PQERRORS_VERBOSE);
    PQsetNoticeReceiver(pg->conn, take_notice, pg);
    err = finish_connecting(pg, error);
    if (err) {
        hf_pg_close(pg);
        return err;
    }
    PQsetErrorVerbosity(pg->conn, PQERRORS_DEFAULT);
    *pg_out = pg;
    return HF_ERR_OK;
}

void hf_pg_close(struct hf_pg *pg)
{
    if (!pg)
        return;
    PQfinish(pg->conn);
    free(pg);
}

bool hf_pg_lost_options(const struct hf_pg *pg)
{
    const char *wanted = getenv("PGOPTIONS");
    const char *used = PQoptions(pg->conn);

    return wanted && strcmp(wanted, used ? used : "") != 0;
}

bool hf_pg_is_broken(const struct hf_pg *pg)
{
    return PQstatus(pg->conn) != CONNECTION_OK;
}

/* ---- queries ------------------------------------------------------------ */

static bool is_done(ExecStatusType status)
{
    return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK ||
           status == PGRES_EMPTY_QUERY;
}

enum hf_err hf_pg_run(struct hf_pg *pg, const char *sql, struct hf_error *error)
{
    PGresult *result = PQexec(pg->conn, sql);
    enum hf_err err = HF_ERR_OK;

    if (!is_done(PQresultStatus(result)) || pg->doubt[0])
        err = fail(pg, result, error);
    PQclear(result);
    return err;
}

enum hf_err hf_pg_query(struct hf_pg *pg, const char *sql, int count,
                        const char *const *parameters, struct hf_pg_rows *rows,
                        struct hf_error *error)
{
    PGresult *result =
        PQexecParams(pg->conn, sql, count, NULL, parameters, NULL, NULL, 0);

    rows->result = result;
    rows->count = PQntuples(result);
    if (PQresultStatus(result) == PGRES_TUPLES_OK && !pg->doubt[0])
        return HF_ERR_OK;
    return fail(pg, result, error);
}

const char *hf_pg_value(const struct hf_pg_rows *rows, int row, int column)
{
    return PQgetvalue(rows->result, row, column);
}

void hf_pg_rows_clear(struct hf_pg_rows *rows)
{
    PQclear(rows->result);
    rows->result = NULL;
}

char *hf_pg_literal(struct hf_pg *pg, const char *text, size_t size)
{
    char *escaped = PQescapeLiteral(pg->conn, text, size);
    char *copy = escaped ? strdup(escaped) : NULL;

    PQfreemem(escaped);
    return copy;
}

/* ---- COPY --------------------------------------------------------------- */

/* Send `input` to the server. Sets *why if reading it fails. */
static enum hf_err send_input(struct hf_pg *pg, int input, int *why,
                              struct hf_error *error)
{
    char chunk[COPY_CHUNK];

    *why = 0;
    for (;;) {
        ssize_t got = TEMP_FAILURE_RETRY(read(input, chunk, sizeof(chunk)));

        if (got < 0)
            *why = errno;
        if (got <= 0)
            return HF_ERR_OK;
        if (PQputCopyData(pg->conn, chunk, (int)got) != 1)
            return broken(pg, error);
    }
}

enum hf_err hf_pg_copy(struct hf_pg *pg, const char *sql, int input,
                       struct hf_error *error)
{
    PGresult *result = PQexec(pg->conn, sql);
    enum hf_err err = HF_ERR_OK;
    int why = 0;

    if (PQresultStatus(result) != PGRES_COPY_IN)
        err = fail(pg, result, error);
    PQclear(result);
    if (err)
        return err;
    err = send_input(pg, input, &why, error);
    if (err)
        return err;
    /* With a message here the server fails the COPY, and with it the
     * transaction. */
    if (PQputCopyEnd(pg->conn, why ? "cannot read the input" : NULL) != 1)
        return broken(pg, error);
    while ((result = PQgetResult(pg->conn))) {
        if (PQresultStatus(result) != PGRES_COMMAND_OK && !err)
            err = fail(pg, result, error);
        PQclear(result);
    }
    if (why)
        err = hf_error_set_errno(error, HF_ERR_REJECTED, why,
                                 "cannot read the input");
    return err;
}
