/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/trail.h"

#include <errno.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/fnv.h"

enum {
    BUSY_MS = 5000,
    STATEMENTS_MAX = 32,
    /* A page is little work for the arbiter's loop, and fits into an answer. */
    PAGE_ROWS = 500,
    PAGE_BYTES = 400000,
    TRIM_ROWS = 20000 /* at once */
};

/* What a row counts as. The statements below use these numbers. */
enum kind {
    OTHER = 0,
    RUNNING = 1,
    SUCCEEDED = 2,
    FAILED = 3,
    ENDED = 4, /* without a known outcome */
    GAVE_UP = 5,
    FACT = 6,   /* about all keys: each answer has it */
    GAP = 7,    /* the same */
    CROWDED = 8 /* a gap in the rows of the busiest identities */
};
#define OPEN "9223372036854775807"

/*
 * A row matters from `since` to `until`: for the whole hold or wait that it
 * begins or ends; `time` is its own. The row that begins a hold stands for the
 * run, and `ender` is the row that ended it. The lines have their own table, so
 * scans are short.
 */
static const char schema[] =
    "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
    "PRAGMA journal_size_limit = 8388608; PRAGMA cache_size = -4096;"
    "PRAGMA temp_store = MEMORY; BEGIN IMMEDIATE;"
    "CREATE TABLE IF NOT EXISTS changes (id INTEGER PRIMARY KEY, key, since, "
    "until, kind, ender, is_hold, grant_id, who, lineage, epoch, revision, "
    "idx, time);"
    "CREATE TABLE IF NOT EXISTS lines (id INTEGER PRIMARY KEY, line);"
    "CREATE INDEX IF NOT EXISTS by_key ON changes (key, until, since, kind);"
    "CREATE INDEX IF NOT EXISTS by_position ON changes "
    "(lineage, epoch, revision, idx);"
    "CREATE INDEX IF NOT EXISTS open ON changes (key, is_hold, grant_id) "
    "WHERE until = " OPEN ";"
    "CREATE TRIGGER IF NOT EXISTS by_hand BEFORE DELETE ON changes BEGIN "
    "SELECT RAISE(ABORT, 'a hole would make answers wrong; use arbiter "
    "--trail-days'); END;"
    "CREATE TEMP TRIGGER with_line AFTER DELETE ON changes "
    "BEGIN DELETE FROM lines WHERE id = old.id; END; COMMIT";

/* After the first error nothing more is done, and `finish` returns it. */
struct trail {
    struct hf_sink sink; /* first */
    sqlite3 *db;
    const char *path;
    int code; /* SQLite's */
    const char *texts[STATEMENTS_MAX];
    sqlite3_stmt *statements[STATEMENTS_MAX];
    struct hf_buf line;
    size_t page_bytes;
    size_t row_room;
    size_t job_room;
};

/* ---- SQLite -------------------------------------------------------------- */

/* True: `statement`, which may be NULL, has another row. */
static bool next(struct trail *trail, sqlite3_stmt *statement)
{
    int code = trail->code ? SQLITE_DONE : sqlite3_step(statement);

    if (code != SQLITE_ROW && code != SQLITE_DONE)
        trail->code = code;
    return code == SQLITE_ROW;
}

/* Prepare a constant text, once, and bind its parameters. `types` has "i" for
 * an int64_t, "t" for a text and "g" for a grant id. */
static sqlite3_stmt *query(struct trail *trail, const char *text,
                           const char *types, ...)
{
    sqlite3_stmt *statement;
    size_t at = 0;
    va_list args;

    while (trail->texts[at] && trail->texts[at] != text)
        at++;
    hf_assert(at + 1 < STATEMENTS_MAX);
    if (!trail->code && !trail->texts[at])
        trail->code = sqlite3_prepare_v2(trail->db, text, -1,
                                         &trail->statements[at], NULL);
    if (trail->code)
        return NULL;
    trail->texts[at] = text;
    statement = trail->statements[at];
    (void)sqlite3_reset(statement);
    va_start(args, types);
    for (int i = 1; types[i - 1]; i++) {
        if (types[i - 1] == 'i')
            sqlite3_bind_int64(statement, i, va_arg(args, int64_t));
        else if (types[i - 1] == 't')
            sqlite3_bind_text(statement, i, va_arg(args, const char *), -1,
                              SQLITE_STATIC);
        else
            sqlite3_bind_blob(statement, i, va_arg(args, const uint8_t *),
                              HF_GRANT_ID_SIZE, SQLITE_STATIC);
    }
    va_end(args);
    return statement;
}

/* Run it to its end. Returns the first column of its last row, or 0. */
static int64_t run(struct trail *trail, sqlite3_stmt *statement)
{
    int64_t value = 0;

    while (next(trail, statement))
        value = sqlite3_column_int64(statement, 0);
    return value;
}
#define RUN(trail, ...) run(trail, query(trail, __VA_ARGS__))

static void execute(struct trail *trail, const char *text)
{
    if (!trail->code)
        trail->code = sqlite3_exec(trail->db, text, NULL, NULL, NULL);
}

/* End the transaction, if there is one. */
static enum hf_err finish(struct trail *trail, struct hf_error *error)
{
    int code;

    for (size_t i = 0; trail->texts[i]; i++)
        (void)sqlite3_reset(trail->statements[i]);
    if (trail->db && !sqlite3_get_autocommit(trail->db))
        execute(trail, "COMMIT");
    code = trail->code;
    if (!code)
        return HF_ERR_OK;
    return hf_error_set(error,
                        code == SQLITE_FULL ? HF_ERR_NOSPACE
                        : code == SQLITE_CORRUPT || code == SQLITE_NOTADB
                            ? HF_ERR_DAMAGED
                            : HF_ERR_UNAVAILABLE,
                        "trail %.400s: %s", trail->path, sqlite3_errstr(code));
}

static void trail_close(struct hf_sink *sink)
{
    struct trail *trail = (struct trail *)sink;

    for (size_t i = 0; trail->texts[i]; i++)
        sqlite3_finalize(trail->statements[i]);
    sqlite3_close(trail->db);
    hf_buf_clear(&trail->line);
    free(trail);
}

/* NULL: out of memory. */
static struct trail *trail_new(const char *path)
{
    struct trail *trail = calloc(1, sizeof(*trail));

    if (!trail)
        return NULL;
    trail->path = path;
    hf_buf_init(&trail->line, HF_AUDIT_LINE_MAX);
    trail->code = sqlite3_open_v2(
        path, &trail->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL);
    if (!trail->code) {
        sqlite3_busy_timeout(trail->db, BUSY_MS);
        /* Temporary ones stay on. */
        sqlite3_db_config(trail->db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, NULL);
    }
    return trail;
}

/* False: `id` is 0, or there is an error; and *row is zero. */
static bool get_row(struct trail *trail, int64_t id, struct hf_audit_row *row)
{
    sqlite3_stmt *select =
        query(trail, "SELECT line FROM lines WHERE id = ?", "i", id);
    struct hf_error error;
    const char *line;
    enum hf_err err;

    memset(row, 0, sizeof(*row));
    if (!next(trail, select)) {
        if (id && !trail->code)
            trail->code = SQLITE_CORRUPT;
        return false;
    }
    line = (const char *)sqlite3_column_text(select, 0);
    err = line ? hf_audit_row_read(line, strlen(line), row, &error)
               : HF_ERR_NOMEM;
    if (err)
        trail->code = err == HF_ERR_NOMEM ? SQLITE_NOMEM : SQLITE_CORRUPT;
    else
        trail->page_bytes += strlen(line);
    return !err;
}

static int64_t last_id(struct trail *trail)
{
    return RUN(trail, "SELECT max(id) FROM changes", "");
}

/* The last row of a lineage up to this position, or 0. */
static int64_t id_at(struct trail *trail, const struct hf_audit_position *at)
{
    return RUN(trail,
               "SELECT id FROM changes WHERE lineage = ? AND (epoch, revision, "
               "idx) <= (?,?,?) "
               "ORDER BY epoch DESC, revision DESC, idx DESC LIMIT 1",
               "tiii", at->lineage, (int64_t)at->epoch, (int64_t)at->revision,
               (int64_t)at->index);
}

static bool is(const struct hf_audit_row *row, const char *change)
{
    return strcmp(row->change, change) == 0;
}

/* ---- writing ------------------------------------------------------------- */

static void put_row(struct trail *trail, int64_t id,
                    const struct hf_audit_row *row, enum kind kind,
                    int64_t since_ms, int64_t until_ms)
{
    const char *identity = row->who.identity;

    hf_buf_reset(&trail->line);
    if (hf_audit_row_write(row, &trail->line) && !trail->code)
        trail->code = SQLITE_NOMEM;
    (void)RUN(
        trail, "REPLACE INTO changes VALUES (?1,?,?,?,?,?1,?,?,?,?,?,?,?,?)",
        "itiiiigitiiii", id, row->key, since_ms, until_ms, (int64_t)kind,
        (int64_t)(row->token != 0), row->who.grant,
        (int64_t)(*identity ? hf_fnv(HF_FNV_START, identity, strlen(identity))
                            : 0),
        row->at.lineage, (int64_t)row->at.epoch, (int64_t)row->at.revision,
        (int64_t)row->at.index, row->time_ms);
    (void)RUN(trail, "REPLACE INTO lines VALUES (?,?)", "it", id,
              trail->line.data);
}

/* Of the hold that this row ends. "ok" needs evidence, and so does "failed". */
static enum kind outcome_of(const struct hf_audit_row *row)
{
    if (is(row, "granted") || is(row, "queued"))
        return ENDED;
    if (!is(row, "released") && !is(row, "handed-over"))
        return FAILED;
    if (!row->result.ending)
        return ENDED;
    return row->result.ending == HF_ENDING_EXIT && !row->result.status
               ? SUCCEEDED
               : FAILED;
}

#define CLOSE                                                                  \
    "UPDATE changes SET until = max(?1, since), ender = ?2, kind = iif(kind "  \
    "= 1, ?3, kind) WHERE "
#define FIND_OPEN "SELECT id, time FROM changes WHERE until = " OPEN

/* End what FIND_OPEN finds. Returns its start, or 0. RETURNING would cost a
 * temporary table for each row of the trail. */
static int64_t close_found(struct trail *trail, sqlite3_stmt *find, int64_t id,
                           const struct hf_audit_row *row)
{
    int64_t ms = 0;

    while (next(trail, find)) {
        int64_t found = sqlite3_column_int64(find, 0);

        ms = sqlite3_column_int64(find, 1);
        (void)RUN(trail, CLOSE "id = ?4", "iiii", row->time_ms, id,
                  (int64_t)outcome_of(row), found);
    }
    return ms;
}

/* End the hold or wait of this row. Returns its start, or 0. A waiter may have
 * the grant id of the holder. "is_hold IN (0, 1)" would cost a temporary table
 * too. */
static int64_t close_own(struct trail *trail, int64_t id,
                         const struct hf_audit_row *row)
{
    bool begins = hf_audit_row_begins(row);
    /* An exclusive hold is ended by close_previous, whoever had it. */
    int64_t is_hold = row->token && !(begins && row->who.mode == HF_EXCLUSIVE);
    int64_t ms = 0;

    for (; is_hold >= 0 && (begins || !ms); is_hold--) {
        int64_t found_ms = close_found(
            trail,
            query(trail,
                  FIND_OPEN " AND key = ? AND is_hold = ? AND grant_id = ?",
                  "tig", row->key, is_hold, row->who.grant),
            id, row);

        ms = ms ? ms : found_ms;
    }
    return ms;
}

/* End the hold that an exclusive one replaces. Returns its start, or 0. A share
 * has a row of its own, in the same revision. */
static int64_t close_previous(struct trail *trail, int64_t id,
                              const struct hf_audit_row *row)
{
    int64_t ms = close_found(
        trail,
        query(trail, FIND_OPEN " AND key = ? AND is_hold = 1", "t", row->key),
        id, row);

    if (ms || !is(row, "handed-over"))
        return ms;
    return RUN(trail,
               "SELECT time FROM changes WHERE lineage = ? AND epoch = ? AND "
               "revision = ? AND +key = ? AND is_hold",
               "tiit", row->at.lineage, (int64_t)row->at.epoch,
               (int64_t)row->at.revision, row->key);
}

static void add_change(struct trail *trail, int64_t id,
                       struct hf_audit_row *row)
{
    bool goes_on = hf_audit_row_begins(row) || is(row, "revoked");
    bool ends = !is(row, "revoked") && (goes_on || row->cause[0]);
    int64_t since_ms = ends ? close_own(trail, id, row) : 0;
    enum kind kind = OTHER;

    if (hf_audit_row_begins(row))
        kind = row->token ? RUNNING : OTHER;
    else if (is(row, "not-started"))
        kind = FAILED;
    else if (ends && !row->token)
        kind = GAVE_UP;
    /* It began in a gap; unless a restore has brought it back. */
    else if (ends && !since_ms && hf_token_epoch(row->token) >= row->at.epoch)
        kind = outcome_of(row);
    /* The record has the time of another clock, so it comes second. */
    if (!since_ms)
        since_ms =
            row->who.since_wall_ms > 0 ? row->who.since_wall_ms : INT64_MAX;
    if (kind == RUNNING && row->earliest_ms)
        since_ms = MIN(since_ms, row->earliest_ms);
    if (kind == RUNNING && row->who.mode == HF_EXCLUSIVE) {
        row->previous_ms = close_previous(trail, id, row);
        /* It is the only sign of a holder that got the key in a gap. */
        if (row->previous_ms || is(row, "handed-over"))
            since_ms = MIN(since_ms, row->previous_ms);
    }
    put_row(trail, id, row, kind, MIN(since_ms, row->time_ms),
            goes_on ? INT64_MAX : row->time_ms);
}

static void add_fact(struct trail *trail, int64_t id,
                     const struct hf_audit_row *row)
{
    enum kind kind = is(row, "checkpoint") ? OTHER : FACT;

    if (is(row, "missed") || (is(row, "watching") && row->at.revision))
        kind = GAP;
    /* No hold of an earlier epoch or store exists any more. */
    if (is(row, "epoch") || is(row, "watching") ||
        strcmp(row->cause, "restored") == 0)
        (void)RUN(trail, CLOSE "until = " OPEN, "iii", row->time_ms, id,
                  (int64_t)ENDED);
    put_row(trail, id, row, kind, row->earliest_ms, row->time_ms);
}

/* A gap, and a change that was read after a restart, came after the row before.
 */
static struct hf_audit_row bounded(const struct hf_audit_row *row,
                                   const struct hf_audit_row *before)
{
    struct hf_audit_row copy = *row;
    bool follows = row->key[0] && hf_audit_row_is_late(row) &&
                   (before->key[0] || is(before, "checkpoint"));

    if (!row->earliest_ms && (follows || is(row, "missed")))
        copy.earliest_ms = MIN(hf_audit_row_reach(before), row->time_ms);
    return copy;
}

static enum hf_err trail_append(struct hf_sink *sink,
                                const struct hf_audit_row *rows, size_t count,
                                struct hf_error *error)
{
    struct trail *trail = (struct trail *)sink;
    struct hf_audit_row last;
    int64_t id;

    execute(trail, "BEGIN IMMEDIATE");
    id = last_id(trail);
    (void)get_row(trail, id, &last);
    for (const struct hf_audit_row *row = rows; row < rows + count; row++) {
        /* Another arbiter was given the same file. */
        if (strcmp(row->at.lineage, last.at.lineage) == 0 &&
            hf_audit_position_compare(&row->at, &last.at) <= 0)
            continue;
        last = bounded(row, &last);
        if (row->key[0] || row->who.identity[0])
            add_change(trail, ++id, &last);
        else
            add_fact(trail, ++id, &last);
    }
    return finish(trail, error);
}

static enum hf_err trail_last(struct hf_sink *sink, const char *lineage,
                              struct hf_audit_position *last,
                              struct hf_error *error)
{
    struct trail *trail = (struct trail *)sink;
    struct hf_audit_position end = {.epoch = UINT32_MAX};
    struct hf_audit_row row;

    snprintf(end.lineage, sizeof(end.lineage), "%s", lineage);
    (void)get_row(trail, id_at(trail, &end), &row);
    *last = row.at;
    return finish(trail, error);
}

enum hf_err hf_trail_open(const char *path, struct hf_sink **sink,
                          struct hf_error *error)
{
    static const struct hf_sink_ops ops = {trail_append, trail_last, NULL,
                                           trail_close};
    struct trail *trail;

    /* SQLite would let everybody read it. No open(2): to close the descriptor
     * would drop the locks of a reader. */
    if (mknod(path, S_IFREG | 0600, 0) && errno != EEXIST)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot create the trail %.400s", path);
    trail = trail_new(path);
    if (!trail)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    trail->sink.ops = &ops;
    execute(trail, schema);
    if (finish(trail, error)) {
        trail_close(&trail->sink);
        return error->code;
    }
    *sink = &trail->sink;
    return HF_ERR_OK;
}

/* ---- trimming ------------------------------------------------------------ */

/* The last row that is deleted becomes one that tells of the loss. */
static struct hf_audit_row loss_at(struct trail *trail, int64_t id)
{
    struct hf_audit_row row, loss = {.token = 0};

    (void)get_row(trail, id, &row);
    loss.at = row.at;
    loss.time_ms = loss.seen_ms = row.time_ms;
    memcpy(loss.cluster, row.cluster, sizeof(loss.cluster));
    return loss;
}

static void trim_start(struct trail *trail, int64_t id)
{
    struct hf_audit_row loss = loss_at(trail, id);

    snprintf(loss.change, sizeof(loss.change), "watching");
    /* Revision 0 would say that nothing came before. */
    loss.at.revision += !loss.at.revision;
    (void)RUN(trail, "DELETE FROM changes WHERE id < ?", "i", id);
    put_row(trail, id, &loss, GAP, 0, loss.time_ms);
}

/* An identity that has more than half of all rows loses its own first, so that
 * it cannot push out those of others. False: there is none, or it is alone. */
static bool trim_busiest(struct trail *trail, int64_t count)
{
    sqlite3_stmt *all = query(trail, "SELECT who FROM changes WHERE who", "");
    int64_t who = 0, lead = 0, rows = 0, id, earlier;
    struct hf_audit_row loss;

    /* The majority vote of Boyer and Moore. */
    for (; next(trail, all); rows++) {
        who = lead ? who : sqlite3_column_int64(all, 0);
        lead += who == sqlite3_column_int64(all, 0) ? 1 : -1;
    }
    if (lead == rows || RUN(trail, "SELECT count(*) FROM changes WHERE who = ?",
                            "i", who) <= rows / 2)
        return false;
    id = RUN(trail, "SELECT id FROM changes WHERE who = ? LIMIT ?", "ii", who,
             count);
    loss = loss_at(trail, id);
    snprintf(loss.change, sizeof(loss.change), "missed");
    snprintf(loss.cause, sizeof(loss.cause), "crowded-out");
    loss.earliest_ms = RUN(trail,
                           "SELECT min(since) FROM changes WHERE id <= ? AND "
                           "(who = ? OR kind = 8)",
                           "ii", id, who);
    earlier = RUN(trail,
                  "DELETE FROM changes WHERE id < ? AND (who = ? OR kind = 8) "
                  "RETURNING 1",
                  "ii", id, who);
    put_row(trail, id, &loss, CROWDED, loss.earliest_ms, loss.time_ms);
    return earlier;
}

enum hf_err hf_trail_trim(struct hf_sink *sink, int64_t from_ms,
                          uint64_t bytes_max, uint64_t *bytes,
                          struct hf_error *error)
{
    struct trail *trail = (struct trail *)sink;
    /* About a twentieth, and more than a step adds. */
    int64_t count = (int64_t)(bytes_max / 20000) + 2;
    int64_t id = 0;
    int is_gone = 0;
    sqlite3_stmt *oldest;

    /* SQLite would go on to write to a file that somebody has deleted. */
    sqlite3_file_control(trail->db, "main", SQLITE_FCNTL_HAS_MOVED, &is_gone);
    if (is_gone)
        trail->code = SQLITE_CANTOPEN;
    execute(trail, "BEGIN");
    *bytes = (uint64_t)RUN(
        trail,
        "SELECT (page_count - freelist_count) * page_size FROM "
        "pragma_page_count, pragma_freelist_count, pragma_page_size",
        "");
    if (*bytes > bytes_max && trim_busiest(trail, count))
        return finish(trail, error);
    if (*bytes > bytes_max)
        from_ms = INT64_MAX;
    /* Only rows at the start can go. */
    oldest = query(trail,
                   "SELECT id, time FROM changes ORDER BY id LIMIT ? OFFSET 1",
                   "i", *bytes > bytes_max ? count : (int64_t)TRIM_ROWS);
    while (next(trail, oldest) && sqlite3_column_int64(oldest, 1) < from_ms)
        id = sqlite3_column_int64(oldest, 0);
    (void)sqlite3_reset(oldest);
    if (id)
        trim_start(trail, id);
    return finish(trail, error);
}

/* ---- reading ------------------------------------------------------------- */

static bool is_full(const struct trail *trail, const struct hf_trail_out *out)
{
    return out->row_count >= PAGE_ROWS || trail->page_bytes >= PAGE_BYTES;
}

/* Add a row to the answer. NULL: there is none. */
static struct hf_audit_row *give(struct trail *trail, int64_t id,
                                 struct hf_trail_out *out)
{
    if (!HF_ARRAY_RESERVE(out->rows, out->row_count, trail->row_room)) {
        trail->code = SQLITE_NOMEM;
        return NULL;
    }
    return get_row(trail, id, &out->rows[out->row_count])
               ? &out->rows[out->row_count++]
               : NULL;
}

/* An open hold is listed too, and its record may claim an earlier begin. */
#define MATTERS                                                                \
    "key >= ?2 AND key < ?3 AND until >= ?4 AND (since <= ?5 OR until = " OPEN \
    ")"

/* The index is quick for few keys. But it has to sort, so the later pages of a
 * long answer go through the table, which happens once for all of them. */
static void read_changes(struct trail *trail, struct hf_request *request,
                         int64_t after, const char *end)
{
    const char *key = request->key;
    struct hf_trail_out *out = &request->out.trail;
    int64_t from_ms = request->in.trail.from_ms;
    int64_t until_ms = request->in.trail.until_ms;
    sqlite3_stmt *select;

    /* The holds before and after show that no older one has lasted. */
    if (request->whole && from_ms) {
        int64_t ms = RUN(trail,
                         "SELECT max(until) FROM changes WHERE key = ? AND "
                         "until < ? AND kind BETWEEN 1 AND 4",
                         "ti", key, from_ms);

        from_ms = ms ? ms : from_ms;
    }
    if (request->whole && until_ms)
        until_ms = MAX(
            until_ms,
            RUN(trail,
                "SELECT since FROM changes WHERE key = ? "
                "AND until > ? AND kind BETWEEN 1 AND 4 ORDER BY until LIMIT 1",
                "ti", key, until_ms));
    select = query(
        trail,
        after || !*key
            ? "SELECT id FROM changes NOT INDEXED WHERE id > ?1 AND (kind >= 6 "
              "OR " MATTERS ") ORDER BY id"
            : "SELECT id FROM changes INDEXED BY by_key WHERE " MATTERS
              " UNION ALL SELECT id FROM changes WHERE key = '' AND kind >= 6 "
              "ORDER BY 1 LIMIT 1000",
        "ittii", after, key, end, from_ms, until_ms ? until_ms : INT64_MAX);
    while (!out->more && next(trail, select)) {
        const struct hf_audit_row *row =
            give(trail, sqlite3_column_int64(select, 0), out);

        out->more = row && is_full(trail, out);
        if (out->more)
            out->next = row->at;
    }
}

/* One row for a whole run: that of its start, with its end. */
static void give_run(struct trail *trail, int64_t id, int64_t ender,
                     struct hf_trail_out *out)
{
    struct hf_audit_row *row = give(trail, id, out);
    struct hf_audit_row end;

    if (!row || !hf_audit_row_begins(row))
        return;
    /* It may have ended in a gap. */
    if (ender == id)
        ender = RUN(trail,
                    "SELECT min(id) FROM changes INDEXED BY by_key WHERE key = "
                    "'' AND kind >= 7 AND id > ?",
                    "i", id);
    snprintf(row->change, sizeof(row->change), "held");
    row->cause[0] = '\0';
    if (!ender)
        return;
    if (!get_row(trail, ender, &end) || !end.key[0] || is(&end, "granted")) {
        end.result.ending = HF_ENDING_UNKNOWN;
        snprintf(end.change, sizeof(end.change), "ended");
        snprintf(end.cause, sizeof(end.cause), "unknown");
    } else if (is(&end, "handed-over")) {
        snprintf(end.change, sizeof(end.change), "released");
    }
    end.at = row->at;
    end.token = row->token;
    end.who = row->who;
    memcpy(end.key, row->key, sizeof(end.key));
    *row = end;
}

static void give_job(struct trail *trail, struct hf_request *request,
                     const char *key)
{
    struct hf_trail_out *out = &request->out.trail;
    sqlite3_stmt *select =
        query(trail,
              "SELECT sum(kind BETWEEN 1 AND 4), sum(kind = 3), sum(kind = 5) "
              "FROM changes WHERE key = ? AND until >= ?",
              "ti", key, request->in.trail.from_ms);
    struct hf_job_sum *job;

    if (!HF_ARRAY_RESERVE(out->jobs, out->job_count, trail->job_room))
        trail->code = SQLITE_NOMEM;
    if (trail->code || !next(trail, select))
        return;
    job = &out->jobs[out->job_count++];
    *job = (struct hf_job_sum){
        .runs = (uint64_t)sqlite3_column_int64(select, 0),
        .failures = (uint64_t)sqlite3_column_int64(select, 1),
        .gave_up = (uint64_t)sqlite3_column_int64(select, 2)};
    snprintf(job->key, sizeof(job->key), "%s", key);
    trail->page_bytes += strlen(key) + 128;
    /* Those that have ended, and then those that have not. */
    for (int64_t is_open = 0; is_open < 2; is_open++) {
        select = query(trail,
                       "SELECT id, ender FROM changes WHERE key = ? AND until "
                       "BETWEEN ? AND ? AND "
                       "kind BETWEEN 1 AND 4 ORDER BY until DESC LIMIT ?",
                       "tiii", key, is_open ? INT64_MAX : INT64_MIN,
                       INT64_MAX - !is_open, (int64_t)request->in.trail.last);
        while (next(trail, select))
            give_run(trail, sqlite3_column_int64(select, 0),
                     sqlite3_column_int64(select, 1), out);
    }
}

/* The cursor is any row of the last key, whose name may be a secret. */
static void read_jobs(struct trail *trail, struct hf_request *request,
                      int64_t after, const char *end)
{
    struct hf_trail_out *out = &request->out.trail;
    struct hf_audit_row row;

    (void)get_row(trail, after, &row);
    while (!out->more) {
        char from[HF_KEY_SIZE + 1];

        /* "!" comes before all characters of a key. */
        snprintf(from, sizeof(from), "%s!", row.key);
        if (!get_row(trail,
                     RUN(trail,
                         "SELECT id FROM changes WHERE key >= max(?, ?) AND "
                         "key < ? AND "
                         "kind BETWEEN 1 AND 5 ORDER BY key LIMIT 1",
                         "ttt", from, request->key, end),
                     &row))
            return;
        give_job(trail, request, row.key);
        out->more = is_full(trail, out);
        if (out->more)
            out->next = row.at;
    }
}

enum hf_err hf_trail_read(const char *path, struct hf_request *request,
                          struct hf_error *error)
{
    const struct hf_trail_in *in = &request->in.trail;
    struct hf_trail_out *out = &request->out.trail;
    struct trail *trail = trail_new(path);
    char end[HF_KEY_SIZE + 1];
    struct hf_audit_row row;
    enum hf_err err;
    int64_t after;

    if (!trail)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    /* "#" and "/" come before "0", and all characters of keys before "~". */
    snprintf(end, sizeof(end), "%s%c", request->key,
             request->whole ? '0' : '~');
    execute(trail, "BEGIN");
    after = id_at(trail, &in->after);
    (void)get_row(trail, RUN(trail, "SELECT min(id) FROM changes", ""), &row);
    out->began_ms = row.time_ms;
    (void)get_row(trail, last_id(trail), &row);
    out->next = row.at;
    /* For a question about a time, a jump of the clock is a gap too. */
    out->missing_ms =
        RUN(trail,
            "SELECT sum(min(until, ?3) - max(since, ?2) + 1) FROM changes "
            "INDEXED BY by_key WHERE key = '' "
            "AND (kind >= 7 OR kind = 6 AND since AND ?3 < " OPEN
            ") AND id > ?1 AND until >= ?2 AND since <= ?3",
            "iii", in->last ? INT64_C(0) : after, in->from_ms,
            in->until_ms ? in->until_ms : INT64_MAX);
    out->gap_ms = RUN(trail,
                      "SELECT max(until) FROM changes INDEXED BY by_key WHERE "
                      "key = '' AND kind >= 7",
                      "");
    (in->last ? read_jobs : read_changes)(trail, request, after, end);
    err = finish(trail, error);
    trail_close(&trail->sink);
    return err;
}
