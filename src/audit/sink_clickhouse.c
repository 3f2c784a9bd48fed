/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stores the rows of an audit trail in ClickHouse, as a sink (sink.h). Rows are
 * identified and ordered by their position: epoch, store id, revision and
 * index. This module talks HTTP, and uses only statements that both version
 * 18.16 and version 26 understand. The table has no partitions, so each insert
 * is written as one block, atomically. If a row is inserted twice, ClickHouse
 * later merges the two copies; until then, queries use FINAL to see only one.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "audit/sink.h"
#include "http/curl.h"

enum { CONNECT_MS = 10000, ANSWER_MS = 120000, BODY_BYTES_MAX = 256 << 20 };

#define POSITION "at_epoch, lineage, at_revision, at_index"
/*
 * Without wait_end_of_query, ClickHouse may send status 200 and fail
 * afterwards. It is a parameter of the request. No statement may need a
 * setting, because a user with readonly=1 cannot change any.
 */
#define PARAMETERS "wait_end_of_query=1"
/* The columns that select_position reads. */
#define SELECT_POSITION                                                        \
    "SELECT at_epoch, lineage, toString(at_revision) AS revision, at_index"

struct clickhouse {
    struct hf_sink sink; /* must be the first member */
    const char *url;
    struct hf_duration *retry_after; /* see hf_sink_options */
    CURL *easy;
    CURLSH *pool;
    struct curl_slist *headers;
    char why[CURL_ERROR_SIZE];
    struct hf_buf sql;
    struct hf_buf answer;
    /* The position of the last row that this sink has appended. */
    struct hf_audit_position appended;
};

/*
 * Send the statement in `sql`, put the response into `answer`, and empty `sql`.
 */
static enum hf_err run_statement(struct clickhouse *clickhouse,
                                 struct hf_error *error)
{
    CURLcode result = CURLE_OUT_OF_MEMORY;
    long status = 0;

    hf_buf_reset(&clickhouse->answer);
    clickhouse->why[0] = '\0';
    if (!clickhouse->sql.failed &&
        hf_curl_renew(&clickhouse->easy, clickhouse->pool)) {
        curl_easy_setopt(clickhouse->easy, CURLOPT_POSTFIELDS,
                         clickhouse->sql.data);
        result = curl_easy_perform(clickhouse->easy);
    }
    hf_buf_reset(&clickhouse->sql);
    if (result != CURLE_OK)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "ClickHouse at %.200s: %s", clickhouse->url,
                            hf_curl_why(result, clickhouse->why));
    curl_easy_getinfo(clickhouse->easy, CURLINFO_RESPONSE_CODE, &status);
    if (clickhouse->retry_after)
        *clickhouse->retry_after = hf_curl_retry_after(clickhouse->easy);
    if (status == 401 || status == 403)
        return hf_error_set(
            error, HF_ERR_DENIED,
            "ClickHouse at %.200s denies access; check the file that "
            "HOLDFAST_AUDIT_NETRC names, and the rights of that user: %.300s",
            clickhouse->url,
            clickhouse->answer.size ? clickhouse->answer.data : "");
    if (status != 200)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "ClickHouse at %.200s answers with status %ld: %.300s",
            clickhouse->url, status,
            clickhouse->answer.size ? clickhouse->answer.data : "");
    return HF_ERR_OK;
}

/*
 * Append `before`, and then `text` as a quoted SQL literal. ClickHouse 18.16
 * has no query parameters.
 */
static void add_text(struct hf_buf *sql, const char *before, const char *text)
{
    (void)hf_buf_printf(sql, "%s'", before);
    for (; *text; text++)
        (void)hf_buf_printf(sql, "%s%c", strchr("'\\", *text) ? "\\" : "",
                            *text);
    (void)hf_buf_add_str(sql, "'");
}

/*
 * Append a condition for the rows before (`sign` is '<') or after ('>') the
 * position `at`. The columns are compared one by one, because a comparison of
 * tuples would not use the index.
 */
static void add_bound(struct hf_buf *sql, char sign,
                      const struct hf_audit_position *at)
{
    (void)hf_buf_printf(sql,
                        " AND (at_epoch %c %" PRIu32 " OR at_epoch = %" PRIu32
                        " AND (lineage %c",
                        sign, at->epoch, at->epoch, sign);
    add_text(sql, " ", at->lineage);
    add_text(sql, " OR lineage = ", at->lineage);
    (void)hf_buf_printf(sql,
                        " AND (at_revision %c %" PRIu64
                        " OR at_revision = %" PRIu64 " AND at_index %c %" PRIu32
                        ")))",
                        sign, at->revision, at->revision, sign, at->index);
}

static enum hf_err report_bad_answer(const struct clickhouse *clickhouse,
                                     struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "the answer of ClickHouse at %.200s: %s",
                        clickhouse->url, error->text);
}

/*
 * Run a SELECT_POSITION that returns at most one row. *at is all zero if it
 * returns no row.
 */
static enum hf_err select_position(struct clickhouse *clickhouse,
                                   struct hf_audit_position *at,
                                   struct hf_error *error)
{
    static const struct hf_field fields[] = {
        HF_FIELD_AS("at_epoch", struct hf_audit_position, epoch, U32, ALWAYS),
        HF_FIELD(struct hf_audit_position, lineage, TEXT, ALWAYS),
        HF_FIELD(struct hf_audit_position, revision, DECIMAL, ALWAYS),
        HF_FIELD_AS("at_index", struct hf_audit_position, index, U32, ALWAYS),
        HF_FIELD_END,
    };

    memset(at, 0, sizeof(*at));
    (void)hf_buf_add_str(&clickhouse->sql, " FORMAT JSONEachRow");
    if (run_statement(clickhouse, error))
        return error->code;
    if (clickhouse->answer.size &&
        hf_field_decode(fields, clickhouse->answer.data,
                        clickhouse->answer.size, at, error))
        return report_bad_answer(clickhouse, error);
    return HF_ERR_OK;
}

/*
 * Check that ClickHouse still has the last row that we appended. ClickHouse
 * confirms an insert before the rows are on disk, so a crash can lose them. If
 * we then appended more rows, the lost rows would never be sent again, because
 * a writer continues after the last stored row.
 */
static enum hf_err check_last_row(struct clickhouse *clickhouse,
                                  struct hf_error *error)
{
    struct hf_audit_position at = clickhouse->appended;

    add_text(
        &clickhouse->sql,
        SELECT_POSITION " FROM holdfast_audit WHERE lineage = ", at.lineage);
    (void)hf_buf_printf(&clickhouse->sql,
                        " AND at_epoch = %" PRIu32 " AND at_revision = %" PRIu64
                        " AND at_index = %" PRIu32 " LIMIT 1",
                        at.epoch, at.revision, at.index);
    if (select_position(clickhouse, &at, error))
        return error->code;
    clickhouse->appended = at;
    if (!at.epoch)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "ClickHouse at %.200s has lost rows that it had accepted",
            clickhouse->url);
    return HF_ERR_OK;
}

static enum hf_err clickhouse_append(struct hf_sink *sink,
                                     const struct hf_audit_row *rows,
                                     size_t count, struct hf_error *error)
{
    struct clickhouse *clickhouse = (struct clickhouse *)sink;

    if (clickhouse->appended.epoch && check_last_row(clickhouse, error))
        return error->code;
    (void)hf_buf_add_str(&clickhouse->sql,
                         "INSERT INTO holdfast_audit FORMAT JSONEachRow\n");
    for (size_t i = 0; i < count && !clickhouse->sql.failed; i++) {
        clickhouse->sql.failed =
            hf_field_encode(hf_audit_row_fields, &rows[i], &clickhouse->sql);
        (void)hf_buf_add_str(&clickhouse->sql, "\n");
    }
    if (run_statement(clickhouse, error))
        return error->code;
    clickhouse->appended = rows[count - 1].at;
    return HF_ERR_OK;
}

static enum hf_err clickhouse_last(struct hf_sink *sink, const char *lineage,
                                   struct hf_audit_position *last,
                                   struct hf_error *error)
{
    struct clickhouse *clickhouse = (struct clickhouse *)sink;

    add_text(&clickhouse->sql,
             SELECT_POSITION " FROM holdfast_audit WHERE lineage = ", lineage);
    (void)hf_buf_add_str(
        &clickhouse->sql,
        " ORDER BY at_epoch DESC, at_revision DESC, at_index DESC LIMIT 1");
    return select_position(clickhouse, last, error);
}

static void add_query(struct hf_buf *sql, const struct hf_sink_query *query)
{
    (void)hf_buf_add_str(sql, " FROM holdfast_audit FINAL WHERE at_epoch > 0");
    add_bound(sql, '>', &query->after);
    if (query->prefix) {
        add_text(sql, " AND (`key` = '' OR startsWith(`key`, ", query->prefix);
        (void)hf_buf_add_str(sql, "))");
    }
    if (query->lineage)
        add_text(sql, " AND lineage = ", query->lineage);
    if (query->from_ms)
        (void)hf_buf_printf(sql, " AND time_ms >= %" PRId64, query->from_ms);
}

static int by_position(const void *a, const void *b)
{
    return hf_audit_position_compare(&((const struct hf_audit_row *)a)->at,
                                     &((const struct hf_audit_row *)b)->at);
}

static enum hf_err clickhouse_read(struct hf_sink *sink,
                                   const struct hf_sink_query *query,
                                   struct hf_audit_row *rows, size_t room,
                                   size_t *count, struct hf_error *error)
{
    struct clickhouse *clickhouse = (struct clickhouse *)sink;
    struct hf_buf *sql = &clickhouse->sql;
    struct hf_audit_position end;

    /*
     * First find the position at which the page ends. Without that bound,
     * ClickHouse would sort all columns of all matching rows.
     */
    (void)hf_buf_add_str(sql, SELECT_POSITION);
    add_query(sql, query);
    (void)hf_buf_printf(sql, " ORDER BY " POSITION " LIMIT %zu, 1", room);
    if (select_position(clickhouse, &end, error))
        return error->code;
    for (const struct hf_field *field = hf_audit_row_fields; field->name;
         field++) {
        (void)hf_buf_add_str(sql, sql->size ? ", " : "SELECT ");
        if (field->kind == HF_FIELD_DECIMAL)
            (void)hf_buf_printf(sql, "toString(`%s`) AS ", field->name);
        /* Whether JSON has an Int64 in quotes depends on the version of
         * ClickHouse and on a setting. A decimal is not quoted. */
        if (field->kind == HF_FIELD_I64)
            (void)hf_buf_printf(sql, "toDecimal128(`%s`, 0) AS ", field->name);
        (void)hf_buf_printf(sql, "`%s`", field->name);
    }
    (void)hf_buf_add_str(sql, " FROM (SELECT *");
    add_query(sql, query);
    if (end.epoch)
        add_bound(sql, '<', &end);
    (void)hf_buf_printf(
        sql, " ORDER BY " POSITION " LIMIT %zu) FORMAT JSONEachRow", room);
    if (run_statement(clickhouse, error))
        return error->code;
    *count = 0;
    for (size_t at = 0; at < clickhouse->answer.size && *count < room;
         ++*count) {
        const char *line = clickhouse->answer.data + at;
        size_t size = strcspn(line, "\n");

        if (hf_audit_row_read(line, size, &rows[*count], error))
            return report_bad_answer(clickhouse, error);
        at += size + 1;
    }
    /*
     * Sort the rows, because ClickHouse does not guarantee that the outer
     * SELECT keeps the order of the inner SELECT.
     */
    qsort(rows, *count, sizeof(*rows), by_position);
    return HF_ERR_OK;
}

static void clickhouse_close(struct hf_sink *sink)
{
    struct clickhouse *clickhouse = (struct clickhouse *)sink;

    curl_easy_cleanup(clickhouse->easy);
    curl_share_cleanup(clickhouse->pool);
    curl_slist_free_all(clickhouse->headers);
    hf_buf_clear(&clickhouse->sql);
    hf_buf_clear(&clickhouse->answer);
    free(clickhouse);
}

/*
 * A view with one row for each run whose end the store has reported, with the
 * columns and states of api/run.h. It needs no join, because the change that
 * ends a run has everything that is known about the run.
 */
static const char runs_view[] =
    "CREATE VIEW IF NOT EXISTS holdfast_runs AS SELECT `key`, multiIf("
    "`change` = 'not-started', 'failed', token = 0, 'gave-up', "
    "cause = 'taken-back', 'taken-back', "
    "`change` != 'released' OR approved_by != '' OR status != 0 OR "
    "outcome NOT IN ('exit', 'unknown'), 'failed', "
    "outcome = 'exit', 'succeeded', 'unknown') AS state, token, mode, class, "
    "identity, host, pid, uid, program, note, since_ms, time_ms AS until_ms, "
    "if(cause = '', `change`, cause) AS ended_by, outcome, status, ran_ms, "
    "waited_ms, asked_by, approved_by, reason, cluster "
    "FROM holdfast_audit FINAL WHERE `change` IN ('released', 'ended', "
    "'outdated', 'forced', 'left', 'wait-ended', 'not-started')";

/*
 * Create the table and the view. If two rows have the same position, the column
 * `precedence` makes ClickHouse keep the row that was seen first.
 */
static enum hf_err create_schema(struct clickhouse *clickhouse,
                                 struct hf_error *error)
{
    static const char *const types[] = {
        [HF_FIELD_TEXT] = "String", [HF_FIELD_HEX] = "String",
        [HF_FIELD_ENUM] = "String", [HF_FIELD_U32] = "UInt32",
        [HF_FIELD_I64] = "Int64",   [HF_FIELD_DECIMAL] = "UInt64"};

    (void)hf_buf_add_str(&clickhouse->sql,
                         "CREATE TABLE IF NOT EXISTS holdfast_audit (");
    for (const struct hf_field *field = hf_audit_row_fields; field->name;
         field++)
        (void)hf_buf_printf(&clickhouse->sql, "`%s` %s, ", field->name,
                            types[field->kind]);
    (void)hf_buf_add_str(
        &clickhouse->sql,
        "time DateTime MATERIALIZED toDateTime(intDiv(time_ms, 1000)), "
        "precedence UInt64 MATERIALIZED bitNot(toUInt64(seen_ms))) "
        "ENGINE = ReplacingMergeTree(precedence) ORDER BY (" POSITION ")");
    if (run_statement(clickhouse, error))
        return error->code;
    (void)hf_buf_add_str(&clickhouse->sql, runs_view);
    return run_statement(clickhouse, error);
}

static enum hf_err set_up(struct clickhouse *clickhouse, struct hf_error *error)
{
    const char *netrc = getenv("HOLDFAST_AUDIT_NETRC");
    struct hf_curl_options options = {.allows_http = true,
                                      .ca_file = getenv("SSL_CERT_FILE"),
                                      .answer = &clickhouse->answer,
                                      .why = clickhouse->why};
    CURL *easy = curl_easy_init();

    clickhouse->easy = easy;
    clickhouse->pool = hf_curl_pool_new();
    clickhouse->headers = curl_slist_append(NULL, "Content-Type: text/plain");
    if (!clickhouse->pool || !clickhouse->headers ||
        !curl_slist_append(clickhouse->headers, "Expect:") ||
        hf_buf_printf(&clickhouse->sql, "%s%c" PARAMETERS, clickhouse->url,
                      strchr(clickhouse->url, '?') ? '&' : '?'))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    options.url = clickhouse->sql.data;
    if (!hf_curl_set_up(easy, &options))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    hf_buf_reset(&clickhouse->sql);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, clickhouse->headers);
    curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)ANSWER_MS);
    if (netrc && *netrc) {
        curl_easy_setopt(easy, CURLOPT_NETRC, (long)CURL_NETRC_REQUIRED);
        curl_easy_setopt(easy, CURLOPT_NETRC_FILE, netrc);
    }
    return HF_ERR_OK;
}

enum hf_err hf_sink_clickhouse_open(const struct hf_sink_options *options,
                                    struct hf_sink **sink,
                                    struct hf_error *error)
{
    static const struct hf_sink_ops ops = {clickhouse_append, clickhouse_last,
                                           clickhouse_read, clickhouse_close};
    const char *url = options->url;
    struct clickhouse *clickhouse;

    if (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "write the sink as clickhouse:http://HOST:PORT, or with https");
    if (strchr(url, '@') || strstr(url, "password="))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "others could see a password in the sink's URL; put it into a "
            "netrc file, and set HOLDFAST_AUDIT_NETRC to its path");
    clickhouse = calloc(1, sizeof(*clickhouse));
    if (!clickhouse)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    clickhouse->sink.ops = &ops;
    clickhouse->url = url;
    clickhouse->retry_after = options->retry_after;
    hf_buf_init(&clickhouse->sql, BODY_BYTES_MAX);
    hf_buf_init(&clickhouse->answer, BODY_BYTES_MAX);
    if (set_up(clickhouse, error) ||
        (!options->read_only && create_schema(clickhouse, error))) {
        clickhouse_close(&clickhouse->sink);
        return error->code;
    }
    *sink = &clickhouse->sink;
    return HF_ERR_OK;
}
