/* SPDX-License-Identifier: Apache-2.0 */
/* A trail in a SQLite file: each line, and the columns by which it is found. */
#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "audit/sink.h"

enum { BUSY_MS = 30000 };

#define POSITION "at_epoch, lineage, at_revision, at_index"

static const char schema[] =
    "PRAGMA synchronous = EXTRA; BEGIN IMMEDIATE;"
    "CREATE TABLE IF NOT EXISTS holdfast_audit (at_epoch INTEGER, "
    "lineage TEXT, at_revision INTEGER, at_index INTEGER, key TEXT, "
    "time_ms INTEGER, line TEXT, PRIMARY KEY (" POSITION "));"
    "CREATE INDEX IF NOT EXISTS by_key ON holdfast_audit (key, " POSITION ");"
    "COMMIT";

struct file {
    struct hf_sink sink; /* first */
    sqlite3 *db;
    const char *path;
};

/* Free `statement`, and turn SQLite's `code` into an error, if it is one. */
static enum hf_err finish(const struct file *file, sqlite3_stmt *statement,
                          int code, struct hf_error *error)
{
    enum hf_err err = HF_ERR_UNAVAILABLE;

    if (code == SQLITE_OK || code == SQLITE_DONE || code == SQLITE_ROW)
        err = HF_ERR_OK;
    else if (code == SQLITE_FULL)
        err = HF_ERR_NOSPACE;
    else if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB)
        err = HF_ERR_DAMAGED;
    else if (code == SQLITE_READONLY)
        err = HF_ERR_DENIED;
    if (err)
        (void)hf_error_set(error, err, "sink %.400s: %s", file->path,
                           code == SQLITE_ERROR ? sqlite3_errmsg(file->db)
                                                : sqlite3_errstr(code));
    sqlite3_finalize(statement);
    return err;
}

/* As the parameters 1 to 4. */
static void bind_position(sqlite3_stmt *to, const struct hf_audit_position *at)
{
    sqlite3_bind_int64(to, 1, at->epoch);
    sqlite3_bind_text(to, 2, at->lineage, -1, SQLITE_STATIC);
    sqlite3_bind_int64(to, 3, (int64_t)at->revision);
    sqlite3_bind_int64(to, 4, at->index);
}

static int insert_row(sqlite3_stmt *insert, const struct hf_audit_row *row,
                      struct hf_buf *line)
{
    hf_buf_reset(line);
    if (hf_audit_row_write(row, line))
        return SQLITE_NOMEM;
    bind_position(insert, &row->at);
    sqlite3_bind_text(insert, 5, row->key, -1, SQLITE_STATIC);
    sqlite3_bind_int64(insert, 6, row->time_ms);
    sqlite3_bind_text(insert, 7, line->data, (int)line->size - 1,
                      SQLITE_STATIC);
    (void)sqlite3_step(insert);
    return sqlite3_reset(insert);
}

static enum hf_err file_append(struct hf_sink *sink,
                               const struct hf_audit_row *rows, size_t count,
                               struct hf_error *error)
{
    struct file *file = (struct file *)sink;
    int code = sqlite3_exec(file->db, "BEGIN IMMEDIATE", NULL, NULL, NULL);
    sqlite3_stmt *insert = NULL;
    struct hf_buf line = HF_BUF_INIT(HF_AUDIT_LINE_MAX);
    enum hf_err err;

    if (!code)
        code = sqlite3_prepare_v2(
            file->db,
            "INSERT OR IGNORE INTO holdfast_audit VALUES (?,?,?,?,?,?,?)", -1,
            &insert, NULL);
    for (size_t i = 0; !code && i < count; i++)
        code = insert_row(insert, &rows[i], &line);
    if (!code)
        code = sqlite3_exec(file->db, "COMMIT", NULL, NULL, NULL);
    err = finish(file, insert, code, error);
    if (err)
        (void)sqlite3_exec(file->db, "ROLLBACK", NULL, NULL, NULL);
    hf_buf_clear(&line);
    return err;
}

/* Read the lines that `select` finds, and free it. */
static enum hf_err fetch(const struct file *file, sqlite3_stmt *select,
                         struct hf_audit_row *rows, size_t *count,
                         struct hf_error *error)
{
    int code;

    *count = 0;
    while ((code = sqlite3_step(select)) == SQLITE_ROW) {
        const char *line = (const char *)sqlite3_column_text(select, 0);

        if (!line ||
            hf_audit_row_read(line, strlen(line), &rows[*count], error))
            return finish(file, select, SQLITE_CORRUPT, error);
        ++*count;
    }
    return finish(file, select, code, error);
}

static enum hf_err file_last(struct hf_sink *sink, const char *lineage,
                             struct hf_audit_position *last,
                             struct hf_error *error)
{
    struct file *file = (struct file *)sink;
    struct hf_audit_row row = {.token = 0};
    sqlite3_stmt *select;
    size_t count;
    int code = sqlite3_prepare_v2(
        file->db,
        "SELECT line FROM holdfast_audit WHERE +lineage = ? ORDER BY at_epoch "
        "DESC, lineage DESC, at_revision DESC, at_index DESC LIMIT 1",
        -1, &select, NULL);

    if (code)
        return finish(file, NULL, code, error);
    sqlite3_bind_text(select, 1, lineage, -1, SQLITE_STATIC);
    if (fetch(file, select, &row, &count, error))
        return error->code;
    *last = row.at;
    return HF_ERR_OK;
}

static enum hf_err file_read(struct hf_sink *sink,
                             const struct hf_sink_query *query,
                             struct hf_audit_row *rows, size_t room,
                             size_t *count, struct hf_error *error)
{
    struct file *file = (struct file *)sink;
    sqlite3_stmt *select;
    int code = sqlite3_prepare_v2(
        file->db,
        "SELECT line FROM holdfast_audit WHERE (" POSITION ") > (?1,?2,?3,?4) "
        "AND (?5 IS NULL OR key = '' OR instr(key, ?5) = 1) AND time_ms >= ?6 "
        "AND (?7 IS NULL OR lineage = ?7) ORDER BY " POSITION " LIMIT ?8",
        -1, &select, NULL);

    if (code)
        return finish(file, NULL, code, error);
    bind_position(select, &query->after);
    sqlite3_bind_text(select, 5, query->prefix, -1, SQLITE_STATIC);
    sqlite3_bind_int64(select, 6, query->from_ms ? query->from_ms : INT64_MIN);
    sqlite3_bind_text(select, 7, query->lineage, -1, SQLITE_STATIC);
    sqlite3_bind_int64(select, 8, (int64_t)room);
    return fetch(file, select, rows, count, error);
}

static void file_close(struct hf_sink *sink)
{
    sqlite3_close(((struct file *)sink)->db);
    free(sink);
}

/* Never add a table to a lock store that was named by mistake. */
static enum hf_err check_tables(const struct file *file, struct hf_error *error)
{
    sqlite3_stmt *select;
    int code = sqlite3_prepare_v2(file->db,
                                  "SELECT 1 WHERE (SELECT max(name = "
                                  "'holdfast_audit') FROM sqlite_master) = 0",
                                  -1, &select, NULL);

    if (!code)
        code = sqlite3_step(select);
    if (finish(file, select, code, error))
        return error->code;
    if (code == SQLITE_ROW)
        return hf_error_set(error, HF_ERR_USAGE,
                            "sink %.400s: this database is not an audit trail; "
                            "name another file",
                            file->path);
    return HF_ERR_OK;
}

/* SQLite would not say why it cannot open a file, and would let everybody read
 * a new one, with the keys that the store hides from them. */
static enum hf_err prepare_file(const struct hf_sink_options *options,
                                struct hf_error *error)
{
    struct stat status;
    int fd;

    if (stat(options->url, &status) == 0 && S_ISDIR(status.st_mode))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "sink %.200s is a folder; name a file, or write archive:%.200s",
            options->url, options->url);
    fd = open(options->url,
              O_RDONLY | O_CLOEXEC | O_NONBLOCK |
                  (options->read_only ? 0 : O_CREAT),
              0640);
    if (fd < 0)
        return hf_error_set_errno(
            error, errno == EACCES ? HF_ERR_DENIED : HF_ERR_UNAVAILABLE, errno,
            "cannot open the sink %.400s", options->url);
    (void)close(fd);
    return HF_ERR_OK;
}

enum hf_err hf_sink_sqlite_open(const struct hf_sink_options *options,
                                struct hf_sink **sink, struct hf_error *error)
{
    static const struct hf_sink_ops ops = {file_append, file_last, file_read,
                                           file_close};
    /* A reader too must be able to roll back what a killed writer has left. */
    int flags =
        SQLITE_OPEN_READWRITE | (options->read_only ? 0 : SQLITE_OPEN_CREATE);
    struct file *file;
    enum hf_err err;

    if (!options->url[0] || options->url[0] == ':')
        return hf_error_set(error, HF_ERR_USAGE, "the sink needs a path");
    if (prepare_file(options, error))
        return error->code;
    file = calloc(1, sizeof(*file));
    if (!file)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    file->sink.ops = &ops;
    file->path = options->url;
    err = finish(file, NULL,
                 sqlite3_open_v2(file->path, &file->db, flags, NULL), error);
    if (!err) {
        sqlite3_busy_timeout(file->db, BUSY_MS);
        err = check_tables(file, error);
    }
    if (!err && !options->read_only)
        err = finish(file, NULL,
                     sqlite3_exec(file->db, schema, NULL, NULL, NULL), error);
    if (err)
        file_close(&file->sink);
    else
        *sink = &file->sink;
    return err;
}
