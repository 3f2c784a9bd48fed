/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence pg run: runs a command whose PostgreSQL connections carry the
 * fencing token.
 *
 * Each guarded table accepts the tokens of one lock key.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lockfence/frame.h"
#include "cmd/lockfence/pg/child.h"
#include "fence/pg.h"
#include "fence/pg_write.h"

/* The server keeps 63 bytes of an application_name. */
enum { SESSION_NAME_SIZE = 64 };

/*
 * How many refused tokens the guard had recorded before the command started
 * (holdfast.refusal_count), in decimal.
 */
struct refusal_count {
    char text[24];
};

/* ---- passing the token to the command ------------------------------------ */

/*
 * Append "-c name=value" to PGOPTIONS. It goes at the end because the last
 * setting of a name wins. The value must contain no blank and no backslash.
 */
static enum hf_err add_option(const char *name, const char *value,
                              struct hf_error *error)
{
    const char *former = getenv("PGOPTIONS");
    struct hf_buf text = HF_BUF_INIT(65536);
    enum hf_err err = HF_ERR_OK;

    hf_buf_printf(&text, "%s%s-c %s=%s", former ? former : "",
                  former ? " " : "", name, value);
    if (text.failed || setenv("PGOPTIONS", text.data, 1))
        err = hf_error_set(error, HF_ERR_NOMEM, "cannot set PGOPTIONS");
    hf_buf_clear(&text);
    return err;
}

static enum hf_err set_options(const struct hf_fence_holder *holder,
                               struct hf_error *error)
{
    char token[HF_TOKEN_TEXT_SIZE];
    enum hf_err err;

    snprintf(token, sizeof(token), "%" PRIu64, holder->token);
    err = add_option("holdfast.token", token, error);
    if (!err)
        err = add_option("holdfast.grant_id", holder->session, error);
    if (!err)
        err = add_option("holdfast.key", holder->key, error);
    return err;
}

/*
 * Return the name by which the user would recognize the command's database
 * sessions: PGAPPNAME, or else the name of the program.
 */
static const char *given_name(const struct lockfence_run *run)
{
    const char *name = getenv("PGAPPNAME");
    const char *slash = strrchr(run->operands[0], '/');

    if (name && name[0])
        return name;
    return slash ? slash + 1 : run->operands[0];
}

/*
 * Put the key and the token into the application_name of the command's database
 * sessions, so that a newer holder's claim can find and terminate those
 * sessions. The result of given_name is appended, and truncated if it does not
 * fit.
 *
 * PgBouncer must not notice that we set application_name, or it would leave our
 * value in the pooled connection for the next client. So we send the setting in
 * PGOPTIONS, and spell it "application-name". The server reads the hyphen as an
 * underscore, but PgBouncer does not. An empty PGAPPNAME keeps libpq from
 * sending another name, which would take precedence.
 */
static enum hf_err set_session_name(const struct lockfence_run *run,
                                    struct hf_pg *pg,
                                    const struct hf_fence_holder *holder)
{
    char token[HF_TOKEN_TEXT_SIZE];
    const char *const parameters[] = {holder->key, token};
    char name[SESSION_NAME_SIZE];
    struct hf_pg_rows rows = {0};
    enum hf_err err;

    snprintf(token, sizeof(token), "%" PRIu64, holder->token);
    err = hf_pg_query(pg, "SELECT holdfast.session_name($1::text, $2::bigint)",
                      2, parameters, &rows, run->error);
    if (!err) {
        snprintf(name, sizeof(name), "%s:%s", hf_pg_value(&rows, 0, 0),
                 given_name(run));
        for (char *at = name; *at; at++) {
            if (*at <= ' ' || *at > '~' || *at == '\\')
                *at = '_';
        }
        err = add_option("application-name", name, run->error);
    }
    if (!err && setenv("PGAPPNAME", "", 1))
        err = hf_error_set(run->error, HF_ERR_NOMEM, "cannot set PGAPPNAME");
    hf_pg_rows_clear(&rows);
    return err;
}

/*
 * Lists, in one row, the lock keys whose tokens the guarded tables accept.
 * Returns no row if $1 is among those keys, or if no table is guarded.
 */
static const char other_keys_sql[] =
    "SELECT string_agg(DISTINCT key, ', ' ORDER BY key) FROM holdfast.guarded "
    "HAVING NOT bool_or(key = $1::text)";

/*
 * Fail if the database has guarded tables but all of them expect tokens of
 * other keys, and so would refuse ours. We report this before the command
 * starts, because psql may continue after a refused statement and exit with 0.
 * A database without guarded tables is accepted, because its functions may call
 * holdfast.guard.
 */
static enum hf_err check_keys(const struct lockfence_run *run, struct hf_pg *pg,
                              const struct hf_fence_holder *holder)
{
    const char *const parameters[] = {holder->key};
    struct hf_pg_rows rows = {0};
    enum hf_err err =
        hf_pg_query(pg, other_keys_sql, 1, parameters, &rows, run->error);

    if (!err && rows.count > 0)
        err = hf_error_set(
            run->error, HF_ERR_OTHER_KEY,
            "no table of this database is guarded under %s, but there are "
            "tables guarded under %.300s: run lockrun with that --key, or "
            "guard a table with lockfence pg init (--no-check skips this test)",
            holder->key, hf_pg_value(&rows, 0, 0));
    hf_pg_rows_clear(&rows);
    return err;
}

/* Return UNFENCED if a table that was set up for this key has been dropped, or
 * if its guard is gone, disabled or bypassed. */
static enum hf_err check_tables(const struct lockfence_run *run,
                                struct hf_pg *pg,
                                const struct hf_fence_holder *holder)
{
    const char *const parameters[] = {holder->key};
    struct hf_pg_rows rows = {0};
    enum hf_err err = hf_pg_query(pg,
                                  "SELECT name, problem FROM holdfast.vanished "
                                  "WHERE key = $1::text ORDER BY name",
                                  1, parameters, &rows, run->error);

    if (!err && rows.count > 0)
        err = hf_error_set(run->error, HF_ERR_UNFENCED, "table %s: %s",
                           hf_pg_value(&rows, 0, 0), hf_pg_value(&rows, 0, 1));
    hf_pg_rows_clear(&rows);
    return err;
}

/* Set an error that explains why the server has not received the token. */
static enum hf_err explain_missing_token(const struct hf_pg *pg,
                                         struct hf_error *error)
{
    if (hf_pg_lost_options(pg))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "the token does not reach the server: the connection string (or a "
            "service file) sets \"options\", which replace PGOPTIONS with the "
            "token. Remove them there and in the command, and set them in "
            "PGOPTIONS instead: pg run adds the token to it");
    return hf_error_set(
        error, HF_ERR_UNFENCED,
        "the token does not reach the server, because a pooler drops the "
        "connection options: connect directly to the server, or use lockfence "
        "pg write (or call holdfast.guard first in the transaction), which "
        "work through it");
}

static enum hf_err open_database(const struct lockfence_run *run,
                                 struct hf_pg **pg)
{
    enum hf_err err = hf_pg_open(pg, run->options->pg.dsn, run->error);

    if (err && strstr(run->error->text, "startup parameter"))
        return hf_error_set(run->error, HF_ERR_UNFENCED,
                            "a pooler refuses the connection options that "
                            "carry the token: connect directly to the server, "
                            "or use lockfence pg write (or call holdfast.guard "
                            "first in the transaction), which work through it");
    if (err)
        return hf_error_wrap(
            run->error,
            "cannot check the token before and after the command (--dsn names "
            "the database, --no-check skips the check)");
    return HF_ERR_OK;
}

/* ---- before the command ------------------------------------------------- */

/*
 * Check that the token in PGOPTIONS reaches the server, because a connection
 * pooler may drop it. Also check that the token is not stale, and read how many
 * refusals the guard has recorded.
 */
static enum hf_err check_token(const struct lockfence_run *run,
                               struct hf_pg *pg,
                               const struct hf_fence_holder *holder,
                               struct refusal_count *refusals)
{
    char token[HF_TOKEN_TEXT_SIZE];
    const char *const parameters[] = {holder->key, token, holder->session};
    struct hf_pg_rows rows = {0};
    enum hf_err err;

    snprintf(token, sizeof(token), "%" PRIu64, holder->token);
    err = hf_pg_query(pg,
                      "SELECT current_setting('holdfast.token', true), "
                      "holdfast.refusal_count(), "
                      "holdfast.look($1::text, $2::bigint, $3::text)",
                      3, parameters, &rows, run->error);
    if (!err && strcmp(hf_pg_value(&rows, 0, 0), token) != 0)
        err = explain_missing_token(pg, run->error);
    if (!err)
        snprintf(refusals->text, sizeof(refusals->text), "%s",
                 hf_pg_value(&rows, 0, 1));
    hf_pg_rows_clear(&rows);
    return err;
}

/*
 * Print the first line of a warning from holdfast.claim. Such a warning says
 * that the claim has terminated the database session of an older holder, or
 * lacked the permission to terminate it.
 */
static void show_warning(const char *text)
{
    const char *ours = strstr(text, "holdfast: ");
    char line[HF_ERROR_TEXT_MAX];

    if (!ours)
        return;
    ours += strlen("holdfast: ");
    snprintf(line, sizeof(line), "%.*s", (int)strcspn(ours, "\n"), ours);
    frame_warn(line);
}

/*
 * Run all checks, and then claim the key, which shuts out older holders. The
 * claim comes last, so that a job that fails a check shuts nobody out.
 */
static enum hf_err check_and_claim(const struct lockfence_run *run,
                                   const struct hf_fence_holder *holder,
                                   struct refusal_count *refusals)
{
    struct hf_pg *pg = NULL;
    enum hf_err err;

    if (!holder->key[0])
        return hf_error_set(
            run->error, HF_ERR_USAGE,
            "no key for the token: LOCK_KEY is not set; give --key KEY");
    err = open_database(run, &pg);
    if (err)
        return err;
    hf_pg_forward_notices(pg, show_warning);
    err = check_token(run, pg, holder, refusals);
    if (!err)
        err = check_tables(run, pg, holder);
    if (!err)
        err = check_keys(run, pg, holder);
    if (!err)
        err = set_session_name(run, pg, holder);
    if (!err)
        err = hf_pg_claim(pg, holder, run->error);
    hf_pg_close(pg);
    return err;
}

/* ---- after the command -------------------------------------------------- */

/*
 * Return STALE if the guard has refused one of the command's transactions. A
 * newer holder alone does not mean failure, because the command may have
 * committed all of its work before that holder's claim.
 *
 * The guard remembers only the last eight tokens that it has refused. If it has
 * refused more than eight since the command started, our token may have dropped
 * out of that list. If there is also a newer holder and our token is not in the
 * list, we cannot tell whether the command was refused, and return UNSETTLED.
 */
static enum hf_err check_refusals(const struct lockfence_run *run,
                                  struct hf_pg *pg,
                                  const struct hf_fence_holder *holder,
                                  const struct refusal_count *before)
{
    char token[HF_TOKEN_TEXT_SIZE];
    const char *const parameters[] = {holder->key, token, before->text};
    struct refusal_count now;
    struct hf_pg_rows rows = {0};
    enum hf_err token_err = check_token(run, pg, holder, &now);
    enum hf_err err;

    if (token_err && token_err != HF_ERR_STALE)
        return token_err;
    snprintf(token, sizeof(token), "%" PRIu64, holder->token);
    err = hf_pg_query(
        pg, "SELECT holdfast.was_refused($1::text, $2::bigint, $3::bigint)", 3,
        parameters, &rows, run->error);
    if (!err && hf_pg_value(&rows, 0, 0)[0] == 't')
        err = hf_error_set(run->error, HF_ERR_STALE,
                           "token %s of key %s is stale", token, holder->key);
    else if (!err && token_err && !hf_pg_value(&rows, 0, 0)[0])
        err = hf_error_set(run->error, HF_ERR_UNSETTLED,
                           "a newer holder has key %s, and the guard remembers "
                           "only the last eight tokens that it has refused",
                           holder->key);
    hf_pg_rows_clear(&rows);
    return err;
}

/*
 * After the command has exited, check that the guard was in place and has
 * accepted the command's writes. The command's exit status does not show that,
 * because the command may have ignored a refusal.
 */
static enum hf_err check_after_command(const struct lockfence_run *run,
                                       const struct hf_fence_holder *holder,
                                       const struct refusal_count *before,
                                       int status)
{
    struct hf_pg *pg = NULL;
    enum hf_err err = open_database(run, &pg);

    if (!err)
        err = check_refusals(run, pg, holder, before);
    if (!err)
        err = check_tables(run, pg, holder);
    hf_pg_close(pg);
    if (err == HF_ERR_UNFENCED)
        return hf_error_wrap(run->error,
                             "%s exited with %d, but was not fenced",
                             run->operands[0], status);
    if (!err)
        return HF_ERR_OK;
    if (err == HF_ERR_STALE || err == HF_ERR_OTHER_SESSION)
        return hf_error_wrap(run->error,
                             "%s exited with %d, but a newer holder took over, "
                             "and what it wrote after that was refused",
                             run->operands[0], status);
    if (status != 0)
        return HF_ERR_OK;
    run->error->code = HF_ERR_UNSETTLED;
    return hf_error_wrap(run->error,
                         "%s exited with 0, but it is unknown whether all its "
                         "writes were accepted",
                         run->operands[0]);
}

enum hf_err command_pg_run(const struct lockfence_run *run)
{
    struct hf_fence_holder holder;
    struct refusal_count refusals = {""};
    bool was_interrupted = false;
    enum hf_err err = frame_writer(run->options, &holder, run->error);

    if (!err)
        err = set_options(&holder, run->error);
    if (!err && !run->options->pg.no_check)
        err = check_and_claim(run, &holder, &refusals);
    if (err)
        return err;
    *run->answer = pg_child_run(run, &was_interrupted);
    /*
     * Skip the check if the command was interrupted: the sender of the signal
     * may be about to kill us, and the exit status shows a failure already. An
     * exit status of 0 is always checked, even after a signal.
     */
    if (!run->options->pg.no_check && !was_interrupted)
        err = check_after_command(run, &holder, &refusals, *run->answer);
    return err;
}
