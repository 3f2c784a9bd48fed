/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A trail in ClickHouse, over HTTP, with statements that versions 18.16 and 26
 * both understand. The table has no partitions, so an insert is one block. A
 * row that is inserted twice is merged, and FINAL hides it until then.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "audit/sink.h"
#include "http/curl.h"

enum { CONNECT_MS = 10000, ANSWER_MS = 120000, BODY_BYTES_MAX = 256 << 20 };

#define POSITION "at_epoch, lineage, at_revision, at_index"
/* Without the first, an error can follow the status 200. */
#define SETTINGS "wait_end_of_query=1&output_format_json_quote_64bit_integers=0"

struct house {
    struct hf_sink sink; /* first */
    const char *url;
    CURL *easy;
    struct curl_slist *headers;
    char why[CURL_ERROR_SIZE];
    struct hf_buf sql;
    struct hf_buf answer;
    struct hf_audit_position appended; /* last, by this handle */
};

/* Send the statement, and make room for the next one. */
static enum hf_err run(struct house *house, struct hf_error *error)
{
    CURLcode result = CURLE_OUT_OF_MEMORY;
    long status = 0;

    hf_buf_reset(&house->answer);
    house->why[0] = '\0';
    if (!house->sql.failed) {
        curl_easy_setopt(house->easy, CURLOPT_POSTFIELDS, house->sql.data);
        result = curl_easy_perform(house->easy);
    }
    hf_buf_reset(&house->sql);
    if (result != CURLE_OK)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "ClickHouse at %.200s: %s", house->url,
                            hf_curl_why(result, house->why));
    curl_easy_getinfo(house->easy, CURLINFO_RESPONSE_CODE, &status);
    if (status == 401 || status == 403)
        return hf_error_set(
            error, HF_ERR_DENIED,
            "ClickHouse at %.200s denies access; check the file that "
            "HOLDFAST_AUDIT_NETRC names, and the rights of that user",
            house->url);
    if (status != 200)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "ClickHouse at %.200s answers with status %ld: %.300s", house->url,
            status, house->answer.size ? house->answer.data : "");
    return HF_ERR_OK;
}

/* Append `before`, and `text` as a literal. 18.16 has no parameters. */
static void add_text(struct hf_buf *sql, const char *before, const char *text)
{
    (void)hf_buf_printf(sql, "%s'", before);
    for (; *text; text++)
        (void)hf_buf_printf(sql, "%s%c", strchr("'\\", *text) ? "\\" : "",
                            *text);
    (void)hf_buf_add_str(sql, "'");
}

/* Rows before (`sign` is '<') or behind `at`. A comparison of tuples would not
 * use the index. */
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

static enum hf_err garbled(const struct house *house, struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "the answer of ClickHouse at %.200s: %s", house->url,
                        error->text);
}

/* Run a SELECT of at most one POSITION. *at is all zero if there is none. */
static enum hf_err find(struct house *house, struct hf_audit_position *at,
                        struct hf_error *error)
{
    static const struct hf_field fields[] = {
        HF_FIELD_AS("at_epoch", struct hf_audit_position, epoch, U32, ALWAYS),
        HF_FIELD(struct hf_audit_position, lineage, TEXT, ALWAYS),
        HF_FIELD_AS("at_revision", struct hf_audit_position, revision, U64,
                    ALWAYS),
        HF_FIELD_AS("at_index", struct hf_audit_position, index, U32, ALWAYS),
        HF_FIELD_END,
    };

    memset(at, 0, sizeof(*at));
    (void)hf_buf_add_str(&house->sql, " FORMAT JSONEachRow");
    if (run(house, error))
        return error->code;
    if (house->answer.size && hf_field_decode(fields, house->answer.data,
                                              house->answer.size, at, error))
        return garbled(house, error);
    return HF_ERR_OK;
}

/* ClickHouse answers before rows are on its disk. If it has lost the last ones,
 * appending more would hide the hole for ever. */
static enum hf_err read_back(struct house *house, struct hf_error *error)
{
    struct hf_audit_position at = house->appended;

    add_text(
        &house->sql,
        "SELECT " POSITION " FROM holdfast_audit WHERE lineage = ", at.lineage);
    (void)hf_buf_printf(&house->sql,
                        " AND at_epoch = %" PRIu32 " AND at_revision = %" PRIu64
                        " AND at_index = %" PRIu32 " LIMIT 1",
                        at.epoch, at.revision, at.index);
    if (find(house, &at, error))
        return error->code;
    house->appended = at;
    if (!at.epoch)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "ClickHouse at %.200s has lost rows that it had accepted",
            house->url);
    return HF_ERR_OK;
}

static enum hf_err house_append(struct hf_sink *sink,
                                const struct hf_audit_row *rows, size_t count,
                                struct hf_error *error)
{
    struct house *house = (struct house *)sink;

    if (house->appended.epoch && read_back(house, error))
        return error->code;
    (void)hf_buf_add_str(&house->sql,
                         "INSERT INTO holdfast_audit FORMAT JSONEachRow\n");
    for (size_t i = 0; i < count && !house->sql.failed; i++) {
        house->sql.failed =
            hf_field_encode(hf_audit_row_fields, &rows[i], &house->sql);
        (void)hf_buf_add_str(&house->sql, "\n");
    }
    if (run(house, error))
        return error->code;
    house->appended = rows[count - 1].at;
    return HF_ERR_OK;
}

static enum hf_err house_last(struct hf_sink *sink, const char *lineage,
                              struct hf_audit_position *last,
                              struct hf_error *error)
{
    struct house *house = (struct house *)sink;

    add_text(
        &house->sql,
        "SELECT " POSITION " FROM holdfast_audit WHERE lineage = ", lineage);
    (void)hf_buf_add_str(
        &house->sql,
        " ORDER BY at_epoch DESC, at_revision DESC, at_index DESC LIMIT 1");
    return find(house, last, error);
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

static enum hf_err house_read(struct hf_sink *sink,
                              const struct hf_sink_query *query,
                              struct hf_audit_row *rows, size_t room,
                              size_t *count, struct hf_error *error)
{
    struct house *house = (struct house *)sink;
    struct hf_buf *sql = &house->sql;
    struct hf_audit_position end;

    /* Find the end of the page first, or all columns of all rows are sorted. */
    (void)hf_buf_add_str(sql, "SELECT " POSITION);
    add_query(sql, query);
    (void)hf_buf_printf(sql, " ORDER BY " POSITION " LIMIT %zu, 1", room);
    if (find(house, &end, error))
        return error->code;
    for (const struct hf_field *field = hf_audit_row_fields; field->name;
         field++) {
        (void)hf_buf_add_str(sql, sql->size ? ", " : "SELECT ");
        if (field->kind == HF_FIELD_DECIMAL)
            (void)hf_buf_printf(sql, "toString(`%s`) AS ", field->name);
        (void)hf_buf_printf(sql, "`%s`", field->name);
    }
    (void)hf_buf_add_str(sql, " FROM (SELECT *");
    add_query(sql, query);
    if (end.epoch)
        add_bound(sql, '<', &end);
    (void)hf_buf_printf(
        sql, " ORDER BY " POSITION " LIMIT %zu) FORMAT JSONEachRow", room);
    if (run(house, error))
        return error->code;
    *count = 0;
    for (size_t at = 0; at < house->answer.size && *count < room; ++*count) {
        const char *line = house->answer.data + at;
        size_t size = strcspn(line, "\n");

        if (hf_audit_row_read(line, size, &rows[*count], error))
            return garbled(house, error);
        at += size + 1;
    }
    /* The outer SELECT need not keep the order. */
    qsort(rows, *count, sizeof(*rows), by_position);
    return HF_ERR_OK;
}

static void house_close(struct hf_sink *sink)
{
    struct house *house = (struct house *)sink;

    curl_easy_cleanup(house->easy);
    curl_slist_free_all(house->headers);
    hf_buf_clear(&house->sql);
    hf_buf_clear(&house->answer);
    free(house);
}

/* The change that ends a run has all that is known about it. The columns and
 * states are those of api/run.h. */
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

/* Of two rows at one position, the one that was seen first stays. */
static enum hf_err create(struct house *house, struct hf_error *error)
{
    static const char *const types[] = {
        [HF_FIELD_TEXT] = "String", [HF_FIELD_HEX] = "String",
        [HF_FIELD_ENUM] = "String", [HF_FIELD_U32] = "UInt32",
        [HF_FIELD_I64] = "Int64",   [HF_FIELD_DECIMAL] = "UInt64"};

    (void)hf_buf_add_str(&house->sql,
                         "CREATE TABLE IF NOT EXISTS holdfast_audit (");
    for (const struct hf_field *field = hf_audit_row_fields; field->name;
         field++)
        (void)hf_buf_printf(&house->sql, "`%s` %s, ", field->name,
                            types[field->kind]);
    (void)hf_buf_add_str(
        &house->sql,
        "time DateTime MATERIALIZED toDateTime(intDiv(time_ms, 1000)), "
        "precedence UInt64 MATERIALIZED bitNot(toUInt64(seen_ms))) "
        "ENGINE = ReplacingMergeTree(precedence) ORDER BY (" POSITION ")");
    if (run(house, error))
        return error->code;
    (void)hf_buf_add_str(&house->sql, runs_view);
    return run(house, error);
}

static enum hf_err set_up(struct house *house, struct hf_error *error)
{
    const char *netrc = getenv("HOLDFAST_AUDIT_NETRC");
    struct hf_curl_options options = {.allows_http = true,
                                      .ca_file = getenv("SSL_CERT_FILE"),
                                      .answer = &house->answer,
                                      .why = house->why};
    CURL *easy = curl_easy_init();

    house->easy = easy;
    house->headers = curl_slist_append(NULL, "Content-Type: text/plain");
    if (!house->headers || !curl_slist_append(house->headers, "Expect:") ||
        hf_buf_printf(&house->sql, "%s%c" SETTINGS, house->url,
                      strchr(house->url, '?') ? '&' : '?'))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    options.url = house->sql.data;
    if (!hf_curl_set_up(easy, &options))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    hf_buf_reset(&house->sql);
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, house->headers);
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
    static const struct hf_sink_ops ops = {house_append, house_last, house_read,
                                           house_close};
    const char *url = options->url;
    struct house *house;

    if (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "write the sink as clickhouse:http://HOST:PORT, or with https");
    if (strchr(url, '@') || strstr(url, "password="))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "others could see a password in the sink's URL; put it into a "
            "netrc file, and set HOLDFAST_AUDIT_NETRC to its path");
    house = calloc(1, sizeof(*house));
    if (!house)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    house->sink.ops = &ops;
    house->url = url;
    hf_buf_init(&house->sql, BODY_BYTES_MAX);
    hf_buf_init(&house->answer, BODY_BYTES_MAX);
    if (set_up(house, error) || (!options->read_only && create(house, error))) {
        house_close(&house->sink);
        return error->code;
    }
    *sink = &house->sink;
    return HF_ERR_OK;
}
