/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence pg init runs the SQL that installs the guard, or with --dry-run
 * prints it. The *guard* is the set of triggers and functions (pg_guard.sql)
 * that makes a table refuse writes with stale fencing tokens.
 */
#include <string.h>

#include "base/escape.h"
#include "cmd/lockfence/frame.h"
#include "fence/pg.h"

/* Append `text` as an SQL string literal that does not depend on
 * standard_conforming_strings. */
static void add_literal(struct hf_buf *sql, const char *text)
{
    bool has_backslash = strchr(text, '\\') != NULL;

    hf_buf_add_str(sql, has_backslash ? "E'" : "'");
    for (; *text; text++) {
        if (*text == '\'' || *text == '\\')
            hf_buf_add(sql, text, 1);
        hf_buf_add(sql, text, 1);
    }
    hf_buf_add_str(sql, "'");
}

static void add_attach(struct hf_buf *sql, const char *table, const char *key,
                       bool is_strict)
{
    hf_buf_add_str(sql, "SELECT holdfast.attach(");
    add_literal(sql, table);
    hf_buf_add_str(sql, ", ");
    add_literal(sql, key);
    hf_buf_add_str(sql, is_strict ? ", strict => true);\n" : ");\n");
}

/* Put everything that pg init runs into run->out, as one transaction. Errors:
 * USAGE (tables without a key), NOMEM. */
static enum hf_err make_plan(const struct lockfence_run *run,
                             char key[HF_KEY_SIZE])
{
    struct hf_buf *sql = run->out;
    const struct lockfence_options *options = run->options;
    enum hf_err err = frame_key(run, key);

    if (err)
        return err;
    if (run->operand_count > 0 && !key[0])
        return hf_error_set(
            run->error, HF_ERR_USAGE,
            "no key for the tables: give --key KEY, or set LOCK_KEY");
    hf_buf_add_str(sql, "BEGIN ISOLATION LEVEL READ COMMITTED;\n"
                        "SET LOCAL client_min_messages = warning;\n"
                        "SET LOCAL statement_timeout = 0;\n"
                        "SET LOCAL lock_timeout = '2s';\n");
    if (options->pg.published)
        hf_buf_add_str(sql, "SET LOCAL holdfast.published = on;\n");
    hf_buf_add_str(sql, "\n");
    hf_buf_add_str(sql, hf_pg_guard_sql);
    if (run->operand_count > 0 || options->pg.writer)
        hf_buf_add_str(sql, "\n"
                            "-- ---- guarded tables and writers ----\n"
                            "\n");
    for (int i = 0; i < run->operand_count; i++)
        add_attach(sql, run->operands[i], key, options->strict);
    if (options->pg.writer) {
        hf_buf_add_str(sql, "SELECT holdfast.allow(");
        add_literal(sql, options->pg.writer);
        hf_buf_add_str(sql, ");\n");
    }
    hf_buf_add_str(sql, "\nCOMMIT;\n");
    if (sql->failed)
        return hf_error_set(run->error, sql->failed, "out of memory");
    return HF_ERR_OK;
}

/*
 * Append notes on how the guard affects dumps and other tables. If the query
 * for the notes fails, we ignore the error: the guard is already installed, and
 * pg check prints the same advice.
 */
static void add_notes(struct hf_pg *pg, struct hf_buf *text)
{
    struct hf_pg_rows rows;
    enum hf_err err = hf_pg_query(
        pg, "SELECT tab::text, advice FROM holdfast.advice ORDER BY 1, 2", 0,
        NULL, &rows, NULL);

    hf_buf_add_str(text, "note: a dump of single schemas or tables needs the "
                         "guard too: add --schema=holdfast to pg_dump "
                         "--schema, or run pg init before the restore\n");
    for (int i = 0; !err && i < rows.count; i++)
        hf_escape_line(text, "note: %s: %s", hf_pg_value(&rows, i, 0),
                       hf_pg_value(&rows, i, 1));
    hf_pg_rows_clear(&rows);
}

/* Report what was done. Table names are shown as the caller wrote them. */
static enum hf_err report_installation(const struct lockfence_run *run,
                                       struct hf_pg *pg, const char *key)
{
    hf_buf_reset(run->out);
    hf_buf_add_str(run->out, "the guard is installed\n");
    for (int i = 0; i < run->operand_count; i++)
        hf_escape_line(run->out, "guarded under %s: %s", key, run->operands[i]);
    if (run->options->pg.writer)
        hf_escape_line(run->out, "may call holdfast.guard: %s",
                       run->options->pg.writer);
    if (run->operand_count > 0)
        add_notes(pg, run->out);
    return frame_print(run);
}

enum hf_err command_pg_init(const struct lockfence_run *run)
{
    struct hf_pg *pg = NULL;
    char key[HF_KEY_SIZE];
    enum hf_err err = make_plan(run, key);

    if (!err && run->options->pg.dry_run)
        return frame_print(run);
    if (!err)
        err = hf_pg_open(&pg, run->options->pg.dsn, run->error);
    if (!err)
        err = hf_pg_run(pg, run->out->data, run->error);
    if (err && hf_pg_failed_with(pg, "55P03"))
        err = hf_error_set(run->error, HF_ERR_UNAVAILABLE,
                           "another transaction has kept a table locked for "
                           "two seconds, and nothing was changed: run pg init "
                           "again when it has ended (see pg_stat_activity)");
    if (!err)
        err = report_installation(run, pg, key);
    hf_pg_close(pg);
    return err;
}
