/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence pg status compares the marks in the database (the highest accepted
 * token of each key) with the lock store, and lockfence pg bump raises a mark.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/escape.h"
#include "base/json.h"
#include "cmd/lockfence/frame.h"
#include "cmd/lockfence/pg/key_status.h"
#include "fence/pg.h"

static const char marks_sql[] =
    "SELECT key, token, grant_id, to_char(accepted_at AT TIME ZONE 'UTC', "
    "'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"'), accepted_by FROM holdfast.mark "
    "WHERE $1::text IS NULL OR key = $1::text ORDER BY key";

enum { KEY, TOKEN, SESSION, AT, BY };

/* Return the token of a row, which is a positive bigint. */
static uint64_t token_of(const struct hf_pg_rows *rows, int row)
{
    return strtoull(hf_pg_value(rows, row, TOKEN), NULL, 10);
}

static void show_text(const struct hf_pg_rows *rows, struct hf_buf *text)
{
    for (int i = 0; i < rows->count; i++) {
        uint64_t token = token_of(rows, i);
        const char *session = hf_pg_value(rows, i, SESSION);

        hf_buf_printf(text,
                      "%s\n  token    %" PRIu64 " (epoch %u, revision %" PRIu64
                      ")\n  session  %s\n  accepted %s from ",
                      hf_pg_value(rows, i, KEY), token, hf_token_epoch(token),
                      hf_token_revision(token), session[0] ? session : "-",
                      hf_pg_value(rows, i, AT));
        hf_escape_line(text, "%s", hf_pg_value(rows, i, BY));
    }
}

static void show_json(const struct hf_pg_rows *rows, const char *warning,
                      struct hf_buf *text)
{
    struct hf_json json;

    hf_json_begin_line(&json, text);
    hf_json_array(&json, "marks");
    for (int i = 0; i < rows->count; i++) {
        hf_json_object(&json, NULL);
        hf_json_text(&json, "key", hf_pg_value(rows, i, KEY));
        hf_json_decimal(&json, "token", token_of(rows, i));
        hf_json_text(&json, "session", hf_pg_value(rows, i, SESSION));
        hf_json_text(&json, "accepted_at", hf_pg_value(rows, i, AT));
        hf_json_text(&json, "accepted_by", hf_pg_value(rows, i, BY));
        hf_json_object_end(&json);
    }
    hf_json_array_end(&json);
    if (warning[0])
        hf_json_text(&json, "warning", warning);
    hf_json_end_line(&json);
}

/*
 * Compare the mark with the lock store. Returns UNFENCED if the mark is so high
 * that it refuses the current holder or all new holders. If the mark is below
 * the current holder's token, or the store has issued no token, returns OK and
 * puts a warning into `error`.
 */
static enum hf_err compare_with_store(const struct key_status *answer,
                                      uint64_t mark, const char *key,
                                      struct hf_error *error)
{
    if (answer->issued == 0)
        return hf_error_set(
            error, HF_ERR_OK,
            "this lock store has not issued any token yet, so the mark of %s "
            "was not compared (--store STORE selects another store)",
            key);
    if (mark > answer->issued)
        return hf_error_set(
            error, HF_ERR_UNFENCED,
            "the mark of %s (%" PRIu64
            ") is higher than every token that this lock store has issued "
            "(%" PRIu64 "), so it refuses all new holders: is this the right "
            "store? If it was restored, or the database is a copy that no job "
            "of another store writes to, run lockctl epoch advance --above=%u "
            "--reason=mark",
            key, mark, answer->issued, hf_token_epoch(mark));
    if (answer->is_held && mark > answer->token)
        return hf_error_set(
            error, HF_ERR_UNFENCED,
            "the mark of %s (%" PRIu64
            ") is higher than the token of the current holder (%" PRIu64
            "), whose writes are refused: the key must be acquired again",
            key, mark, answer->token);
    if (answer->is_held && mark < answer->token)
        return hf_error_set(
            error, HF_ERR_OK,
            "the mark of %s (%" PRIu64
            ") is lower than the token of the current holder (%" PRIu64
            "): either the holder has not claimed it yet, or the database was "
            "restored from a backup and accepts older writers; lockfence pg "
            "bump prevents that",
            key, mark, answer->token);
    return HF_ERR_OK;
}

static enum hf_err show_status(const struct lockfence_run *run,
                               struct hf_pg *pg, const char *key)
{
    const char *const parameters[] = {key};
    struct hf_error warning = {HF_ERR_OK, ""};
    struct key_status answer;
    struct hf_pg_rows rows;
    enum hf_err err =
        hf_pg_query(pg, marks_sql, 1, parameters, &rows, run->error);

    if (!err && key && rows.count == 0)
        err = hf_error_set(
            run->error, HF_ERR_UNFENCED,
            "%s has no mark: nothing was written under this key yet", key);
    if (!err && key) {
        /*
         * If the lock store cannot be read or the comparison fails, the error
         * is kept in `warning`, and is reported after the marks have been
         * printed.
         */
        if (!key_status_read(run->sys, frame_store(run->options), key, &answer,
                             &warning))
            compare_with_store(&answer, token_of(&rows, 0), key, &warning);
    }
    if (!err) {
        if (run->options->json)
            show_json(&rows, warning.text, run->out);
        else
            show_text(&rows, run->out);
        err = frame_print(run);
    }
    hf_pg_rows_clear(&rows);
    if (err)
        return err;
    if (!warning.code && warning.text[0])
        frame_warn(warning.text);
    *run->error = warning;
    return warning.code;
}

enum hf_err command_pg_status(const struct lockfence_run *run)
{
    char key[HF_KEY_SIZE] = "";
    struct hf_pg *pg = NULL;
    enum hf_err err = HF_ERR_OK;

    if (run->operand_count > 0)
        err = hf_key_complete(run->operands[0], key, run->error);
    if (!err)
        err = hf_pg_open(&pg, run->options->pg.dsn, run->error);
    if (!err)
        err = show_status(run, pg, key[0] ? key : NULL);
    hf_pg_close(pg);
    return err;
}

/*
 * Set *below to the lowest token that the database will still accept after
 * `lockfence pg bump`. That is the value of --below, or else the current
 * holder's token. If nobody holds the key, it is a token above all that the
 * lock store has issued.
 */
static enum hf_err choose_below(const struct lockfence_run *run,
                                const char *key, uint64_t *below)
{
    const char *given = run->options->pg.below;
    struct key_status answer;
    enum hf_err err;

    if (given) {
        const struct hf_fence_arguments words = {.token = given,
                                                 .token_name = "--below"};
        struct hf_fence_holder holder = {.token = 0};

        err = hf_fence_holder_make(&words, &holder, run->error);
        *below = holder.token;
        return err;
    }
    err = key_status_read(run->sys, frame_store(run->options), key, &answer,
                          run->error);
    if (err)
        return hf_error_wrap(
            run->error, "no --below, and the lock store cannot be queried");
    if (!answer.is_held && answer.issued == 0)
        return hf_error_set(run->error, HF_ERR_UNAVAILABLE,
                            "the lock store has not issued any token yet: is "
                            "it the right one? Otherwise give --below TOKEN");
    *below = answer.is_held ? answer.token : answer.issued + 1;
    return HF_ERR_OK;
}

/*
 * Raises the mark, and returns its old and new value. The subquery still sees
 * the old mark, because it uses the snapshot of the statement.
 */
static const char bump_sql[] =
    "SELECT coalesce((SELECT m.token::text FROM holdfast.mark m "
    "WHERE m.key = $1::text), 'none'), "
    "holdfast.bump($1::text, $2::bigint)::text";

static enum hf_err report_bump(const struct hf_pg_rows *rows, const char *key,
                               const struct lockfence_run *run)
{
    const char *before = hf_pg_value(rows, 0, 0);
    const char *after = hf_pg_value(rows, 0, 1);

    if (strcmp(before, after) == 0)
        hf_buf_printf(run->out, "mark of %s: %s, unchanged\n", key, after);
    else
        hf_buf_printf(run->out, "mark of %s: %s -> %s\n", key, before, after);
    return frame_print(run);
}

enum hf_err command_pg_bump(const struct lockfence_run *run)
{
    char token[HF_TOKEN_TEXT_SIZE];
    char key[HF_KEY_SIZE];
    const char *const parameters[] = {key, token};
    struct hf_pg *pg = NULL;
    struct hf_pg_rows rows = {0};
    uint64_t below = 0;
    enum hf_err err = hf_key_complete(run->operands[0], key, run->error);

    if (!err)
        err = choose_below(run, key, &below);
    if (!err)
        err = hf_pg_open(&pg, run->options->pg.dsn, run->error);
    if (!err) {
        snprintf(token, sizeof(token), "%" PRIu64, below);
        err = hf_pg_query(pg, bump_sql, 2, parameters, &rows, run->error);
    }
    if (!err)
        err = report_bump(&rows, key, run);
    hf_pg_rows_clear(&rows);
    hf_pg_close(pg);
    return err;
}
