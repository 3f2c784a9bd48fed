/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/lease.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/sqlite/edit.h"
#include "store/sqlite/gate.h"
#include "store/sqlite/pin.h"
#include "store/sqlite/rebuild.h"

/* How a request ended; the other answer fields are set by then. */
struct end {
    enum hf_outcome outcome;
    enum hf_refusal refusal;
};

static const struct end done = {HF_OUTCOME_COMMITTED, HF_REFUSED_NOT};
static const struct end failed = {HF_OUTCOME_FAILED, HF_REFUSED_NOT};
static const struct end unknown = {HF_OUTCOME_UNKNOWN, HF_REFUSED_NOT};
static const struct end no_lease = {HF_OUTCOME_REFUSED, HF_REFUSED_LEASE};
static const struct end no_store = {HF_OUTCOME_REFUSED, HF_REFUSED_IDENTITY};

/* ---- own leases ---- */

struct hf_sqlite_lease *hf_sqlite_lease_find(const struct hf_sqlite *sq,
                                             hf_lease_id lease)
{
    struct hf_sqlite_lease *one = sq->leases;

    while (one && one->id != lease)
        one = one->next;
    return one;
}

static void lease_free(struct hf_sqlite *sq, struct hf_sqlite_lease *lease)
{
    if (lease->fd >= 0)
        sq->sys->close(sq->sys, lease->fd);
    free(lease->note.bytes);
    free(lease->cgroup);
    free(lease->path);
    free(lease);
}

static void forget(struct hf_sqlite *sq, struct hf_sqlite_lease *lease)
{
    struct hf_sqlite_lease **place = &sq->leases;

    while (*place != lease)
        place = &(*place)->next;
    *place = lease->next;
    lease_free(sq, lease);
    if (!sq->leases)
        hf_sqlite_unpin(sq);
}

void hf_sqlite_lease_forget_all(struct hf_sqlite *sq)
{
    while (sq->leases)
        forget(sq, sq->leases);
}

/* ---- GRANT ---- */

static struct hf_sqlite_lease *lease_new(struct hf_sqlite *sq, hf_lease_id id,
                                         int64_t ttl_ms)
{
    struct hf_sqlite_lease *lease = calloc(1, sizeof(*lease));

    if (!lease)
        return NULL;
    lease->id = id;
    lease->ttl_ms = ttl_ms;
    lease->expires = hf_time_add(sq->sys->steady(sq->sys), hf_span_ms(ttl_ms));
    lease->fd = -1;
    if (asprintf(&lease->path, "%s/s-%016llx", sq->place.run,
                 (unsigned long long)id) < 0) {
        free(lease);
        return NULL;
    }
    return lease;
}

/* The mark records the longest TTL, rounded up, since each write is synced. */
static int64_t ttl_step(int64_t ttl_ms)
{
    static const int64_t steps_ms[] = {60000, 600000, 3600000};

    for (size_t i = 0; i < sizeof(steps_ms) / sizeof(steps_ms[0]); i++) {
        if (ttl_ms <= steps_ms[i])
            return steps_ms[i];
    }
    return INT64_C(86400000);
}

/* Enter the gate once, which repairs whatever needs it. */
static enum hf_err visit(struct hf_sqlite *sq, int64_t ttl_ms,
                         struct hf_error *error)
{
    bool is_missing;
    enum hf_err err = hf_sqlite_enter(sq, false, &is_missing, error);

    if (err)
        return err;
    if (ttl_ms > sq->mark.ttl_max_ms) {
        struct hf_sqlite_mark mark = sq->mark;

        mark.ttl_max_ms = ttl_step(ttl_ms);
        err = hf_sqlite_mark_write(sq, &mark, error);
        sq->head.mark_sequence = sq->mark.sequence;
        if (!err)
            err = hf_sqlite_head_write(sq, error);
    }
    hf_sqlite_leave(sq);
    return err;
}

static struct end grant(struct hf_sqlite *sq, struct hf_store_request *request)
{
    struct hf_error *error = &request->error;
    struct hf_sqlite_lease *lease;
    hf_lease_id id = 0;
    enum hf_err err = HF_ERR_OK;
    int got = 0;

    if (!sq->is_attached || request->ttl_ms > sq->mark.ttl_max_ms)
        err = visit(sq, request->ttl_ms, error);
    if (err)
        return failed;
    while (!got && !id) {
        got = sq->sys->random(sq->sys, &id, sizeof(id));
        id &= INT64_MAX;
    }
    if (got) {
        hf_error_set_errno(error, HF_ERR_UNAVAILABLE, -got,
                           "cannot get random bytes from the kernel");
        return failed;
    }
    lease = lease_new(sq, id, request->ttl_ms);
    if (!lease) {
        hf_error_set(error, HF_ERR_NOMEM, "no memory for a lease");
        return failed;
    }
    err = hf_sqlite_session_make(sq, lease, error);
    /* The session directory may have been removed: repair the store, retry. */
    if (err && !visit(sq, 0, error))
        err = hf_sqlite_session_make(sq, lease, error);
    if (err) {
        lease_free(sq, lease);
        return failed;
    }
    /* This is the first lease, so there is none to restore in
     * this generation. */
    if (!sq->leases)
        sq->returned = sq->generation;
    lease->next = sq->leases;
    sq->leases = lease;
    request->lease = id;
    request->state_path = lease->path;
    request->state_fd = lease->fd;
    return done;
}

/* ---- rows ---- */

struct row {
    bool is_there;
    int64_t ttl_ms;
    struct hf_time expires;
};

static enum hf_err read_row(struct hf_sqlite *sq, hf_lease_id lease,
                            struct row *row, struct hf_error *error)
{
    struct hf_sqlite_cell cell;
    struct hf_sqlite_key key;
    enum hf_err err;

    hf_sqlite_key_lease(&key, lease);
    err = hf_sqlite_get(sq, &key, &row->is_there, &cell, error);
    if (!err && row->is_there) {
        row->ttl_ms = (int64_t)cell.created;
        row->expires.ns = (int64_t)cell.changed;
    }
    return err;
}

/* The row does not know about renewals without the gate. */
static void latest(struct row *row, const struct hf_sqlite_session *session)
{
    if (session->expires > row->expires.ns)
        row->expires.ns = session->expires;
}

/* After a boot the session files are gone and all leases are dead. The first
 * process that enters removes them, but a read-only handle cannot, so it has to
 * work it out. */
static void prove(struct hf_sqlite *sq, hf_lease_id lease,
                  struct hf_sqlite_session *session)
{
    hf_sqlite_session_prove(sq, lease, session);
    if (!session->is_there && sq->read_only && sq->meta_is_there &&
        memcmp(sq->meta.boot, sq->boot, sizeof(sq->boot)) != 0 &&
        !hf_sqlite_rebuild_any_lives(sq))
        session->proof = HF_PROOF_DEAD;
}

enum hf_err hf_sqlite_lease_is_over(struct hf_sqlite *sq, hf_lease_id lease,
                                    struct hf_time now, bool *is_over,
                                    struct hf_error *error)
{
    struct hf_sqlite_session session;
    struct row row;
    enum hf_err err = read_row(sq, lease, &row, error);

    *is_over = !row.is_there;
    if (err || *is_over)
        return err;
    prove(sq, lease, &session);
    if (!session.expires)
        return hf_sqlite_session_stand_in(sq, lease, row.ttl_ms, error);
    latest(&row, &session);
    *is_over =
        hf_time_reached(row.expires, now) || session.proof == HF_PROOF_DEAD;
    return HF_ERR_OK;
}

enum hf_err hf_sqlite_lease_was_ended(struct hf_sqlite *sq,
                                      const struct hf_sqlite_lease *lease,
                                      bool *was_ended, struct hf_error *error)
{
    struct hf_sqlite_session session;

    hf_sqlite_session_read(sq, lease->fd, &session);
    *was_ended = session.changed == HF_SQLITE_ENDED;
    if (*was_ended)
        return HF_ERR_OK;
    /* The file may have been deleted before that: search the history. */
    return hf_sqlite_history_ended(sq, lease->id, was_ended, error);
}

bool hf_sqlite_lease_is_untouched(struct hf_sqlite *sq,
                                  const struct hf_sqlite_lease *own)
{
    struct hf_sqlite_session session;

    hf_sqlite_session_read(sq, own->fd, &session);
    return session.is_whole && (sq->noted || !own->has_row) &&
           session.changed <= sq->noted && !hf_sqlite_session_is_lost(sq, own);
}

enum hf_err hf_sqlite_lease_catch_up(struct hf_sqlite *sq,
                                     struct hf_error *error)
{
    uint64_t before = sq->pinned;
    enum hf_err err;

    /* Without keys our leases are known to nobody else. */
    if (!before || sq->noted == sq->head.highest)
        return HF_ERR_OK;
    err = hf_sqlite_note_update(sq, error);
    /* Whoever repaired the store meanwhile has not seen the new pin. */
    if (!err && sq->pinned != before && !hf_sqlite_is_in_place(sq))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s was replaced by another file during a read",
                            sq->place.path);
    return err;
}

static enum hf_err find_again(struct hf_sqlite *sq,
                              struct hf_sqlite_lease *lease,
                              struct hf_error *error)
{
    if (!hf_sqlite_session_is_lost(sq, lease))
        return HF_ERR_OK;
    /* Nobody could tell us about changes. */
    sq->noted = 0;
    return hf_sqlite_session_make(sq, lease, error);
}

/* ---- RENEW ---- */

static enum hf_err write_term(struct hf_sqlite *sq, hf_lease_id id,
                              const struct hf_sqlite_lease *own,
                              const struct row *row, struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;
    int fd = own ? own->fd : -1;
    int got = 0;

    if (!own)
        err = hf_sqlite_session_open(sq, id, &fd, error);
    if (err || fd < 0)
        return err;
    got = hf_sqlite_session_renew(sq, fd, row->ttl_ms, row->expires);
    if (!own)
        sq->sys->close(sq->sys, fd);
    if (got)
        return hf_sqlite_place_error(error, -got, "write a session file in",
                                     sq->place.run, "");
    return HF_ERR_OK;
}

/* Once an hour, so that no cleaner of old files removes them. */
static void touch_files(struct hf_sqlite *sq)
{
    char mark[256];

    if (sq->written_s > sq->sys->wall(sq->sys).ns / 1000000000 - 3600)
        return;
    snprintf(mark, sizeof(mark), "%s.mark", sq->place.name);
    (void)utimensat(sq->folder_fd, mark, NULL, AT_SYMLINK_NOFOLLOW);
    (void)futimens(sq->gate_fd, NULL);
    (void)futimens(sq->journal_fd, NULL);
    (void)futimens(sq->head_fd, NULL);
}

/*
 * Renew without the gate. We write the expiry and then read the clock; whoever
 * wants our keys reads the clock and then the expiry. So if the old expiry has
 * not passed yet, nobody can act on it any more. False: use renew().
 */
static bool renew_quietly(struct hf_sqlite *sq, struct hf_sqlite_lease *own)
{
    struct hf_sys *sys = sq->sys;
    struct hf_time now = sys->steady(sys);
    struct hf_time expires = hf_time_add(now, hf_span_ms(own->ttl_ms));
    struct hf_time until = own->has_row ? own->expires : HF_TIME_NEVER;

    if (hf_time_reached(until, now) || !hf_sqlite_is_undisturbed(sq) ||
        !hf_sqlite_lease_is_untouched(sq, own) ||
        hf_sqlite_session_renew(sq, own->fd, own->ttl_ms, expires) ||
        hf_time_reached(until, sys->steady(sys)))
        return false;
    own->expires = expires;
    touch_files(sq);
    return true;
}

/* Write the session file first, then the database: if only one of them is
 * written, the later expiry counts. */
static struct end renew_row(struct hf_sqlite *sq,
                            struct hf_store_request *request,
                            struct hf_sqlite_lease *own, struct row *row)
{
    struct hf_error *error = &request->error;
    enum hf_err err;

    row->expires =
        hf_time_add(sq->sys->steady(sq->sys), hf_span_ms(row->ttl_ms));
    err = own ? find_again(sq, own, error) : HF_ERR_OK;
    if (!err)
        err = hf_sqlite_lease_catch_up(sq, error);
    if (!err)
        err = write_term(sq, request->lease, own, row, error);
    if (!err)
        err = hf_sqlite_edit_lease_row(sq, request->lease, row->ttl_ms,
                                       row->expires, error);
    if (err)
        return failed;
    if (hf_sqlite_commit_quietly(sq, error))
        return unknown;
    if (own)
        own->expires = row->expires;
    return done;
}

static struct end renew(struct hf_sqlite *sq, struct hf_store_request *request,
                        struct hf_sqlite_lease *own)
{
    struct hf_error *error = &request->error;
    bool was_ended = !own;
    struct row row;

    if (read_row(sq, request->lease, &row, error))
        return failed;
    if (row.is_there) {
        request->ttl_ms = row.ttl_ms;
        return renew_row(sq, request, own, &row);
    }
    if (own && own->has_row &&
        hf_sqlite_lease_was_ended(sq, own, &was_ended, error))
        return failed;
    if (was_ended)
        return no_lease;
    own->has_row = false;
    if (find_again(sq, own, error))
        return failed;
    row = (struct row){true, own->ttl_ms, own->expires};
    row.expires =
        hf_time_add(sq->sys->steady(sq->sys), hf_span_ms(own->ttl_ms));
    if (write_term(sq, own->id, own, &row, error))
        return failed;
    own->expires = row.expires;
    request->ttl_ms = own->ttl_ms;
    return done;
}

/* ---- REVOKE, SHOW, PHASE ---- */

static enum hf_err remove_row(struct hf_sqlite *sq,
                              struct hf_store_request *request, bool is_lean,
                              bool *is_unknown)
{
    struct hf_sqlite_edit edit;
    enum hf_err err;

    hf_sqlite_edit_begin(&edit, sq, request);
    edit.is_lean = is_lean;
    err = hf_sqlite_edit_revision(&edit, &request->error);
    if (!err)
        err =
            hf_sqlite_edit_remove_lease(&edit, request->lease, &request->error);
    if (!err)
        return hf_sqlite_edit_commit(&edit, is_unknown, &request->error);
    hf_sqlite_edit_abort(&edit);
    return err;
}

static struct end revoke_lease(struct hf_sqlite *sq,
                               struct hf_store_request *request,
                               struct hf_sqlite_lease *own)
{
    struct hf_error *error = &request->error;
    bool was_ended = !own;
    bool is_unknown = false;
    struct row row;
    enum hf_err err;

    if (read_row(sq, request->lease, &row, error))
        return failed;
    if (row.is_there) {
        err = remove_row(sq, request, false, &is_unknown);
        /* There may be no room for history: try without. */
        if (err == HF_ERR_NOSPACE && !is_unknown &&
            !hf_sqlite_begin(sq, true, error))
            err = remove_row(sq, request, true, &is_unknown);
        if (err)
            return is_unknown ? unknown : failed;
        if (own)
            forget(sq, own);
        return done;
    }
    if (own && own->has_row &&
        hf_sqlite_lease_was_ended(sq, own, &was_ended, error))
        return failed;
    if (own) {
        hf_sqlite_session_end(sq, own->id);
        forget(sq, own);
    }
    return was_ended ? no_lease : done;
}

/* A lease without keys is known to nobody else: just delete its file. */
static void revoke_quietly(struct hf_sqlite *sq, struct hf_sqlite_lease *own)
{
    char name[HF_SQLITE_SESSION_NAME];

    hf_sqlite_session_name(own->id, name);
    if (sq->run_fd >= 0)
        (void)sq->sys->unlink(sq->sys, sq->run_fd, name);
    forget(sq, own);
}

static struct end show(struct hf_sqlite *sq, struct hf_store_request *request,
                       struct hf_sqlite_lease *own)
{
    struct hf_sqlite_session session;
    bool was_ended = !own;
    struct row row;

    if (read_row(sq, request->lease, &row, &request->error))
        return failed;
    if (!row.is_there && own && own->has_row &&
        hf_sqlite_lease_was_ended(sq, own, &was_ended, &request->error))
        return failed;
    if (!row.is_there && was_ended)
        return no_lease;
    if (!row.is_there)
        row = (struct row){true, own->ttl_ms, own->expires};
    prove(sq, request->lease, &session);
    latest(&row, &session);
    request->ttl_ms = row.ttl_ms;
    request->remaining_ms =
        hf_span_to_ms_up(hf_time_since(row.expires, sq->sys->steady(sq->sys)));
    request->proof = session.proof;
    request->phase = HF_PHASE_NOTHING_STARTED;
    request->left = (struct hf_lease_left){.status = 0};
    if (session.is_whole) {
        request->phase = (enum hf_lease_phase)session.head.phase;
        request->left = (struct hf_lease_left){
            .wall_ms = session.head.left_wall_ms,
            .status = (int32_t)session.head.left_status,
        };
    }
    return done;
}

static struct end phase(struct hf_sqlite *sq, struct hf_store_request *request,
                        struct hf_sqlite_lease *own)
{
    char *cgroup = NULL;

    if (!own)
        return no_lease;
    if (request->cgroup && request->phase == HF_PHASE_STARTED) {
        cgroup = strdup(request->cgroup);
        if (!cgroup) {
            hf_error_set(&request->error, HF_ERR_NOMEM,
                         "no memory for a lease");
            return failed;
        }
    }
    if (request->phase != HF_PHASE_LEFT) {
        free(own->cgroup);
        own->cgroup = cgroup;
    }
    own->phase = request->phase;
    own->left = request->left;
    return hf_sqlite_session_phase(sq, own, &request->error) ? failed : done;
}

/* ---- entry point ---- */

static struct end submit_once(struct hf_sqlite *sq,
                              struct hf_store_request *request)
{
    bool writing = request->kind == HF_STORE_LEASE_RENEW ||
                   request->kind == HF_STORE_LEASE_REVOKE;
    bool is_missing;
    struct hf_sqlite_lease *own;
    struct end end = failed;

    if (hf_sqlite_enter(sq, writing, &is_missing, &request->error))
        return failed;
    if (is_missing)
        return no_lease;
    /* Look for it only now: a repair on entering may have ended it. */
    own = hf_sqlite_lease_find(sq, request->lease);
    if (!hf_sqlite_is_expected(sq, request))
        end = no_store;
    else if (request->kind == HF_STORE_LEASE_RENEW)
        end = renew(sq, request, own);
    else if (request->kind == HF_STORE_LEASE_REVOKE)
        end = revoke_lease(sq, request, own);
    else
        end = show(sq, request, own);
    hf_sqlite_leave(sq);
    return end;
}

static struct end submit_inside(struct hf_sqlite *sq,
                                struct hf_store_request *request)
{
    struct end end = submit_once(sq, request);

    /* The file turned out to be damaged. Entering again sets it aside. */
    if (sq->is_damaged && !sq->read_only && end.outcome == HF_OUTCOME_FAILED)
        end = submit_once(sq, request);
    return end;
}

static struct end submit(struct hf_sqlite *sq, struct hf_store_request *request)
{
    struct hf_sqlite_lease *own = hf_sqlite_lease_find(sq, request->lease);
    bool is_quiet = own && !own->has_row && sq->is_attached;

    switch (request->kind) {
    case HF_STORE_LEASE_GRANT:
        if (sq->is_attached && !hf_sqlite_is_expected(sq, request))
            return no_store;
        return grant(sq, request);
    case HF_STORE_LEASE_PHASE:
        if (sq->is_attached && !hf_sqlite_is_expected(sq, request))
            return no_store;
        return phase(sq, request, own);
    case HF_STORE_LEASE_RENEW:
        /* The renewal reads the identity again. */
        sq->has_renewed = own && hf_sqlite_is_expected(sq, request) &&
                          renew_quietly(sq, own) &&
                          hf_sqlite_is_expected(sq, request);
        if (sq->has_renewed) {
            request->ttl_ms = own->ttl_ms;
            return done;
        }
        break;
    case HF_STORE_LEASE_REVOKE:
        if (is_quiet && hf_sqlite_is_expected(sq, request)) {
            revoke_quietly(sq, own);
            return done;
        }
        break;
    case HF_STORE_LEASE_SHOW:
    case HF_STORE_TXN:
    case HF_STORE_WATCH:
        break;
    }
    return submit_inside(sq, request);
}

void hf_sqlite_lease_submit(struct hf_sqlite *sq,
                            struct hf_store_request *request)
{
    bool changes = request->kind != HF_STORE_LEASE_SHOW;
    struct end end = failed;

    if (sq->read_only && changes)
        hf_error_set(&request->error, HF_ERR_DENIED, "%s was opened read-only",
                     sq->place.path);
    else
        end = submit(sq, request);
    request->refusal = end.refusal;
    hf_sqlite_answer(sq, request, end.outcome);
}

/* ---- restoring leases after a repair ---- */

static enum hf_err return_lease(struct hf_sqlite_edit *edit,
                                struct hf_sqlite_lease *lease,
                                struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    bool was_ended = false;
    uint64_t newest = 0;
    struct row row;
    enum hf_err err = read_row(sq, lease->id, &row, error);

    if (!err && !row.is_there && lease->has_row)
        err = hf_sqlite_lease_was_ended(sq, lease, &was_ended, error);
    if (err || was_ended)
        return err;
    /* In a grace period the row may come from an older copy of our note. */
    if (row.is_there ? sq->meta.grace_until > edit->now.ns : lease->has_row)
        err = hf_sqlite_edit_claim(edit, lease, &newest, error);
    if (err)
        return err;
    if (newest)
        edit->written = edit->revision;
    lease->has_row = row.is_there || newest;
    return find_again(sq, lease, error);
}

enum hf_err hf_sqlite_lease_return(struct hf_sqlite *sq, struct hf_error *error)
{
    struct hf_store_request arena = {.kind = HF_STORE_TXN};
    struct hf_sqlite_edit edit;
    bool is_unknown;
    enum hf_err err = hf_sqlite_begin(sq, true, error);

    sq->pin_is_old = true;
    hf_sqlite_edit_begin(&edit, sq, &arena);
    if (!err)
        err = hf_sqlite_edit_revision(&edit, error);
    for (struct hf_sqlite_lease *lease = sq->leases; !err && lease;
         lease = lease->next)
        err = return_lease(&edit, lease, error);
    if (!err && hf_sqlite_edit_has_changes(&edit)) {
        /* This is not in the history: watches are told to read afresh. */
        edit.is_lean = true;
        err = hf_sqlite_edit_commit(&edit, &is_unknown, error);
        if (!err)
            err = hf_sqlite_begin(sq, false, error);
    }
    if (!err)
        err = hf_sqlite_note_update(sq, error);
    hf_sqlite_edit_abort(&edit);
    hf_store_request_clear(&arena);
    return err;
}
