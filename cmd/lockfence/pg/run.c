/* SPDX-License-Identifier: Apache-2.0 */
/* lockfence pg run: runs a command whose connections carry the token. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cmd/lockfence/frame.h"
#include "fence/pg.h"

enum { CANNOT_EXECUTE = 126, NOT_FOUND = 127, SIGNALLED = 128 };

/* ---- the token on its way ----------------------------------------------- */

/*
 * Append to PGOPTIONS, because the last setting wins. None of the values
 * contains a blank, a backslash or a quote.
 */
static enum hf_err set_options(const struct hf_fence_claim *claim,
                               struct hf_error *error)
{
    const char *former = getenv("PGOPTIONS");
    struct hf_buf text = HF_BUF_INIT(65536);
    enum hf_err err = HF_ERR_OK;

    hf_buf_printf(&text, "%s%s-c holdfast.token=%" PRIu64, former ? former : "",
                  former ? " " : "", claim->token);
    hf_buf_printf(&text, " -c holdfast.grant_id=%s -c holdfast.key=%s",
                  claim->grant, claim->key);
    if (text.failed || setenv("PGOPTIONS", text.data, 1))
        err = hf_error_set(error, HF_ERR_NOMEM, "cannot set PGOPTIONS");
    hf_buf_clear(&text);
    return err;
}

/* The keys that guard tables; no row if $1 is one of them. Reads the catalogs,
 * because not every role may read holdfast.guarded. */
static const char other_keys_sql[] =
    "SELECT string_agg(g.key, ', ' ORDER BY g.key) "
    "FROM (SELECT DISTINCT split_part(encode(t.tgargs, 'escape'), '\\000', 1) "
    "AS key FROM pg_catalog.pg_trigger t "
    "JOIN pg_catalog.pg_proc p ON p.oid = t.tgfoid "
    "WHERE p.pronamespace = 'holdfast'::regnamespace "
    "AND p.proname = 'guard_table') g HAVING NOT bool_or(g.key = $1::text)";

/*
 * Fail if all guarded tables have other keys, because they will refuse the
 * token. Reporting it here is better than leaving it to the statements: psql
 * may continue after their errors and exit with 0. A database without guarded
 * tables is accepted, because its functions may call holdfast.guard.
 */
static enum hf_err look_at_keys(const struct lockfence_run *run,
                                struct hf_pg *pg,
                                const struct hf_fence_claim *claim)
{
    const char *const parameters[] = {claim->key};
    struct hf_pg_rows rows = {0};
    enum hf_err err =
        hf_pg_query(pg, other_keys_sql, 1, parameters, &rows, run->error);

    if (!err && claim->key[0] && rows.count > 0)
        err = hf_error_set(
            run->error, HF_ERR_OTHER_KEY,
            "no table of this database is guarded under %s, but there are "
            "tables guarded under %.300s: run lockrun with that --key, or "
            "guard a table with lockfence pg init (--no-check skips this test)",
            claim->key, hf_pg_value(&rows, 0, 0));
    hf_pg_rows_clear(&rows);
    return err;
}

/* The server has not received the token. */
static enum hf_err explain_loss(const struct hf_pg *pg, struct hf_error *error)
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

/* Check that poolers let the token through and that it is current. Before the
 * command starts, also check that its key guards a table. */
static enum hf_err look(const struct lockfence_run *run,
                        const struct hf_fence_claim *claim, bool is_before)
{
    char token[HF_TOKEN_TEXT_SIZE];
    const char *const parameters[] = {claim->key, token, claim->grant};
    struct hf_pg *pg = NULL;
    struct hf_pg_rows rows = {0};
    enum hf_err err = hf_pg_open(&pg, run->options->pg.dsn, run->error);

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
    snprintf(token, sizeof(token), "%" PRIu64, claim->token);
    err =
        hf_pg_query(pg,
                    "SELECT coalesce(current_setting('holdfast.token', true), "
                    "''), holdfast.look($1::text, $2::bigint, $3::text)",
                    3, parameters, &rows, run->error);
    if (!err && strcmp(hf_pg_value(&rows, 0, 0), token) != 0)
        err = explain_loss(pg, run->error);
    hf_pg_rows_clear(&rows);
    if (!err && is_before)
        err = look_at_keys(run, pg, claim);
    hf_pg_close(pg);
    return err;
}

/* ---- the command -------------------------------------------------------- */

/* The signals that sigwaitinfo(2) handles while the command runs. */
static void fill_watched(sigset_t *watched)
{
    sigemptyset(watched);
    sigaddset(watched, SIGCHLD);
    sigaddset(watched, SIGINT);
    sigaddset(watched, SIGQUIT);
    sigaddset(watched, SIGTERM);
    sigaddset(watched, SIGHUP);
}

/*
 * Wait for the command and return its wait status. Signals that were sent to
 * this process alone are forwarded; those from the terminal have already
 * reached the command.
 */
static int wait_for(pid_t child, const sigset_t *watched, bool *is_cut)
{
    int status = 0;

    while (waitpid(child, &status, WNOHANG) != child) {
        siginfo_t info;
        int number = sigwaitinfo(watched, &info);

        if (number <= 0 || number == SIGCHLD)
            continue;
        if (info.si_code <= 0)
            kill(child, number);
        if (number == SIGTERM || number == SIGHUP)
            *is_cut = true;
    }
    return status;
}

/* Returns the exit status. *is_cut: a signal came, or the command never ran. */
static int run_it(const struct lockfence_run *run, bool *is_cut)
{
    posix_spawnattr_t attributes;
    sigset_t watched;
    sigset_t former;
    pid_t child;
    int code;
    int waited;

    fill_watched(&watched);
    sigprocmask(SIG_BLOCK, &watched, &former);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &former);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    code = posix_spawnp(&child, run->operands[0], NULL, &attributes,
                        run->operands, environ);
    posix_spawnattr_destroy(&attributes);
    if (code != 0) {
        *is_cut = true;
        hf_error_set_errno(run->error, HF_ERR_USAGE, code, "cannot run %s",
                           run->operands[0]);
        frame_say(run->error->text);
        return code == ENOENT ? NOT_FOUND : CANNOT_EXECUTE;
    }
    waited = wait_for(child, &watched, is_cut);
    sigprocmask(SIG_SETMASK, &former, NULL);
    *is_cut |= WIFSIGNALED(waited);
    return WIFSIGNALED(waited) ? SIGNALLED + WTERMSIG(waited)
                               : WEXITSTATUS(waited);
}

/* Check whether a newer holder has written by now. If so, everything that this
 * command wrote afterwards was refused, whatever its status says. */
static enum hf_err look_back(const struct lockfence_run *run,
                             const struct hf_fence_claim *claim, int status)
{
    enum hf_err err = look(run, claim, false);

    if (!err)
        return HF_ERR_OK;
    if (err == HF_ERR_STALE || err == HF_ERR_OTHER_GRANT)
        return hf_error_wrap(
            run->error,
            "%s exited with %d, but a newer holder has written: anything it "
            "wrote to guarded tables after that was refused",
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
    struct hf_fence_claim claim;
    bool is_cut = false;
    enum hf_err err = frame_claim(run->options, &claim, run->error);

    if (!err)
        err = set_options(&claim, run->error);
    if (!err && !run->options->pg.no_check)
        err = look(run, &claim, true);
    if (err)
        return err;
    *run->answer = run_it(run, &is_cut);
    /* After a signal, exit without waiting for the server: whoever sent it may
     * have a deadline. */
    if (!run->options->pg.no_check && !is_cut)
        err = look_back(run, &claim, *run->answer);
    return err;
}
