/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/recover.h"

#include <string.h>

#include "store/sqlite/edit.h"
#include "store/sqlite/gate.h"
#include "store/sqlite/pin.h"
#include "store/sqlite/rebuild.h"
#include "store/sqlite/table.h"

enum {
    EPOCH_MAX = 32767, /* the token has 15 bits for it */
    /* Assumed if the mark, which has the longest TTL, is lost. */
    TTL_UNKNOWN_MS = 600000,
    TTL_FIRST_MS = 60000
};

/* What the mark, the head and the database say, and what follows from it. */
struct plan {
    bool mark_ok;
    bool head_ok; /* undamaged, of whatever boot */
    bool
        head_now; /* and of this boot and store: it knows all that was issued */
    bool db_ok;
    bool is_current;   /* the database has everything that was committed */
    bool is_this_boot; /* something was issued since the machine was booted */
    bool is_first;     /* the store is new: nothing existed before */
    bool jumps;        /* the head cannot say where revisions continue */
    bool raises;       /* the epoch is raised */
    bool is_before;    /* because the store is from before a raise */
    uint8_t id[16];
    uint8_t census[16];
    uint64_t known; /* the highest revision that we know of */
    uint64_t floor; /* the next revisions are above it */
    uint64_t epoch_min;
    uint64_t pinned; /* the highest revision that a running process relies on */
    bool is_blind;   /* their pins may be on directories that we cannot reach */
    bool is_twin;    /* the head was last used with another directory */
    struct hf_sqlite_rebuilt rebuilt;
};

#define HOUR (UINT64_C(3600) << 14)

static uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool is_same(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, 16) == 0;
}

static uint64_t folder_of(const struct hf_sqlite *sq)
{
    return hf_sqlite_sum(&sq->folder_ino, sizeof(sq->folder_ino),
                         sq->folder_dev);
}

/* ---- an interrupted commit ---- */

/* Everything agrees, except that a process was killed during a commit, or
 * somebody has touched the database. */
static bool only_cut_short(const struct hf_sqlite *sq)
{
    const struct hf_sqlite_meta *meta = &sq->meta;
    const struct hf_sqlite_head *head = &sq->head;

    return sq->meta_is_there && hf_sqlite_witnesses_agree(sq) &&
           sq->mark.folder_ino == sq->folder_ino &&
           head->folder == folder_of(sq) && sq->seen_epoch <= meta->epoch_min &&
           is_same(meta->id, sq->mark.id) && is_same(meta->boot, sq->boot) &&
           meta->epoch_min == sq->mark.epoch_min &&
           (meta->revision == head->revision ||
            meta->revision == head->highest) &&
           sq->seen <= head->highest;
}

static enum hf_err finish_cut_short(struct hf_sqlite *sq,
                                    struct hf_error *error)
{
    sq->head.stamp = sq->stamp;
    sq->head.revision = sq->meta.revision;
    sq->head.leases = sq->meta.leases;
    sq->head.committing = 0;
    return hf_sqlite_head_write(sq, error);
}

/* ---- what we know ---- */

/* Which store is this? If two of the three files agree, the third
 * was replaced. */
static void find_id(struct hf_sqlite *sq, struct plan *plan)
{
    const uint8_t *mark = sq->mark.id;
    const uint8_t *head = sq->head.id;

    if (plan->mark_ok && plan->head_now && !is_same(mark, head)) {
        if (plan->db_ok && is_same(head, sq->meta.id))
            plan->mark_ok = false;
        else
            plan->head_now = false;
    }
    if (plan->mark_ok)
        memcpy(plan->id, mark, sizeof(plan->id));
    else if (plan->head_now)
        memcpy(plan->id, head, sizeof(plan->id));
    else if (plan->db_ok)
        memcpy(plan->id, sq->meta.id, sizeof(plan->id));
    else if (plan->head_ok)
        memcpy(plan->id, head, sizeof(plan->id));
}

static void find_known(struct hf_sqlite *sq, struct plan *plan)
{
    plan->known = sq->seen;
    plan->epoch_min = 1;
    /* Strangers may be able to set pins, and must not use up the revisions. */
    if (plan->pinned < hf_sqlite_clock(sq) + 24 * HOUR)
        plan->known = max_u64(plan->known, plan->pinned);
    if (plan->db_ok) {
        plan->known = max_u64(plan->known, sq->meta.revision);
        plan->epoch_min = max_u64(plan->epoch_min, sq->meta.epoch_min);
    }
    if (plan->head_ok) {
        plan->known = max_u64(plan->known, sq->head.highest);
        plan->epoch_min = max_u64(plan->epoch_min, sq->head.epoch_min);
    }
    if (plan->mark_ok)
        plan->epoch_min = max_u64(plan->epoch_min, sq->mark.epoch_min);
    plan->is_before = sq->seen_epoch > plan->epoch_min;
    plan->epoch_min = max_u64(plan->epoch_min, sq->seen_epoch);
}

/* A pin keeps its directory open, so no new one gets that inode number. */
static void find_pins(struct hf_sqlite *sq, struct plan *plan)
{
    bool has_moved = !plan->mark_ok || sq->mark.folder_ino != sq->folder_ino;

    plan->pinned = hf_sqlite_pinned(sq, has_moved, HF_SQLITE_REVISION_END);
    /* Ask whose they are only if they tell us something new. */
    if (plan->pinned && !(plan->db_ok && is_same(sq->meta.boot, sq->boot) &&
                          plan->pinned <= sq->meta.revision))
        plan->pinned = hf_sqlite_pinned_by_us(sq, has_moved);
    /* Our own pin of a commit that failed: we rely on `seen` alone. */
    if (!sq->noted && plan->pinned == sq->pinned && sq->pinned > sq->seen)
        plan->pinned = hf_sqlite_pinned(sq, has_moved, sq->pinned);
    plan->is_blind = has_moved && plan->mark_ok &&
                     is_same(sq->mark.boot, sq->boot) &&
                     (!sq->mark.parent_ino ||
                      sq->mark.parent_ino != hf_sqlite_pin_parent(sq));
    plan->is_twin = plan->head_now && sq->head.folder != folder_of(sq) &&
                    !(has_moved && plan->mark_ok);
}

static void look(struct hf_sqlite *sq, struct plan *plan)
{
    *plan = (struct plan){
        .mark_ok = sq->mark_found == HF_SQLITE_FOUND,
        .head_ok = sq->head_found == HF_SQLITE_FOUND,
        .db_ok = sq->meta_is_there,
    };
    plan->head_now = plan->head_ok && is_same(sq->head.boot, sq->boot) &&
                     !(plan->mark_ok && is_same(sq->mark.id, sq->head.id) &&
                       is_same(sq->mark.boot, sq->boot) &&
                       !is_same(sq->mark.census, sq->head.census));
    find_id(sq, plan);
    find_pins(sq, plan);
    find_known(sq, plan);
    plan->is_this_boot = plan->head_now || sq->seen || plan->pinned ||
                         (plan->mark_ok && is_same(sq->mark.boot, sq->boot)) ||
                         (plan->db_ok && is_same(sq->meta.boot, sq->boot));
    plan->is_current =
        plan->db_ok && sq->meta.revision >= sq->seen &&
        sq->meta.revision >= plan->pinned && !plan->is_blind &&
        (!plan->head_now || sq->meta.revision >= sq->head.revision);
    /* There may be remains of a creation that was interrupted before its last
     * step, which writes the mark. */
    plan->is_first = sq->mark_found == HF_SQLITE_MISSING && !plan->known &&
                     !plan->pinned && !sq->kept_why;
}

/*
 * Where do revisions continue? The head of this boot knows everything that was
 * issued, whatever happened to the database. Without it, the bound in the mark
 * says what cannot have been issued. Without both, the clock must certainly be
 * ahead, or the epoch is raised.
 *
 * A jump to the bound takes revisions ahead of the clock, where a copy from
 * before the jump would not follow. So it is made only if the clock is in
 * doubt.
 *
 * A database from before a raise of the epoch causes another raise: its
 * contents at some revision may differ from what was issued under that number
 * later. So does a store that was created again after everything was deleted,
 * as soon as a process that knows the last epoch uses it.
 */
static enum hf_err find_floor(struct hf_sqlite *sq, struct plan *plan,
                              struct hf_error *error)
{
    uint64_t clock = hf_sqlite_clock(sq);
    bool is_clock_good =
        !plan->is_first && clock > plan->known &&
        (plan->is_this_boot || sq->sys->wall_is_trusted(sq->sys));

    plan->floor = plan->known;
    plan->jumps =
        !(plan->head_now && plan->mark_ok && is_same(sq->mark.boot, sq->boot));
    if (plan->jumps || !plan->is_current)
        plan->floor = max_u64(plan->floor, clock);
    /* Above everything that was ever answered, so that all watches end. */
    if (!plan->is_current && !plan->is_first)
        plan->floor = max_u64(plan->floor, plan->known + 1);
    if (plan->jumps && plan->mark_ok &&
        !(is_clock_good && !sq->mark.jumped_to &&
          clock + HOUR > sq->mark.bound))
        plan->floor = max_u64(plan->floor, sq->mark.bound);
    plan->raises =
        !plan->mark_ok && !plan->is_first && !plan->head_now && !is_clock_good;
    plan->is_before = plan->is_before ||
                      (plan->db_ok && sq->meta.epoch_min < plan->epoch_min &&
                       !(plan->head_now && plan->is_current));
    plan->raises = plan->raises || plan->is_before;
    if (plan->raises)
        plan->epoch_min++;
    if (plan->epoch_min > EPOCH_MAX)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s has used up its epochs", sq->place.path);
    return HF_ERR_OK;
}

static enum hf_err find_random(struct hf_sqlite *sq, struct plan *plan,
                               struct hf_error *error)
{
    static const uint8_t none[16];
    int got = 0;

    if (is_same(plan->id, none))
        got = sq->sys->random(sq->sys, plan->id, sizeof(plan->id));
    if (plan->head_now)
        memcpy(plan->census, sq->head.census, sizeof(plan->census));
    else if (!got)
        got = sq->sys->random(sq->sys, plan->census, sizeof(plan->census));
    if (got)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, -got,
                                  "get random bytes from the kernel");
    return HF_ERR_OK;
}

/* ---- mark ---- */

/* The mark must be durable before anything is issued under it. */
static enum hf_err renew_mark(struct hf_sqlite *sq, const struct plan *plan,
                              struct hf_error *error)
{
    struct hf_sqlite_mark mark = {.epoch_min = plan->epoch_min,
                                  .ttl_max_ms = TTL_FIRST_MS};
    const struct hf_sqlite_mark *old = &sq->mark;

    if (plan->mark_ok) {
        mark.ttl_max_ms = old->ttl_max_ms;
        mark.bound = old->bound;
        mark.folder_ino = old->folder_ino;
        mark.parent_ino = old->parent_ino;
    } else if (!plan->is_first) {
        mark.ttl_max_ms = TTL_UNKNOWN_MS;
        mark.parent_ino = hf_sqlite_pin_parent(sq);
    } else {
        mark.folder_ino = sq->folder_ino;
        mark.parent_ino = hf_sqlite_pin_parent(sq);
    }
    if (!plan->jumps) {
        mark.jumped_to = old->jumped_to;
        mark.jumped_at = old->jumped_at;
    } else if (plan->floor > hf_sqlite_clock(sq)) {
        mark.jumped_to = plan->floor;
        mark.jumped_at = sq->sys->steady(sq->sys).ns;
    }
    if (plan->floor >= mark.bound || plan->jumps)
        mark.bound = max_u64(mark.bound, hf_sqlite_bound(sq, plan->floor + 1));
    memcpy(mark.id, plan->id, sizeof(mark.id));
    memcpy(mark.boot, sq->boot, sizeof(mark.boot));
    memcpy(mark.census, plan->census, sizeof(mark.census));
    if (sq->mark_found == HF_SQLITE_FOUND && mark.bound == old->bound &&
        mark.epoch_min == old->epoch_min &&
        mark.ttl_max_ms == old->ttl_max_ms && is_same(mark.id, old->id) &&
        is_same(mark.boot, old->boot) && is_same(mark.census, old->census))
        return HF_ERR_OK;
    return hf_sqlite_mark_write(sq, &mark, error);
}

/* ---- database ---- */

/*
 * Unless the session files are all there and up to date, grant nothing new
 * until every holder has claimed its keys or its lease has run out.
 */
static void begin_grace(struct hf_sqlite *sq, const struct plan *plan)
{
    struct hf_sqlite_meta *meta = &sq->meta;
    struct hf_time now = sq->sys->steady(sq->sys);
    bool is_blind = plan->is_blind || plan->is_twin;
    /* Not by their number: a killed process may have left one too many. */
    bool has_all = plan->rebuilt.files == sq->head.leases ||
                   plan->rebuilt.living == sq->head.leases;
    int64_t ttl_ms;

    if (plan->is_first || (plan->head_now && !plan->is_blind &&
                           plan->pinned <= sq->head.highest && has_all))
        return;
    ttl_ms = hf_sqlite_pinned_ttl_ms(sq);
    if (is_blind && sq->mark.ttl_max_ms > ttl_ms)
        ttl_ms = sq->mark.ttl_max_ms;
    is_blind |= meta->grace_until > now.ns && !meta->grace_from;
    meta->grace_from = is_blind ? 0 : plan->floor;
    now = hf_time_add(now, hf_span_ms(ttl_ms));
    if (now.ns > meta->grace_until)
        meta->grace_until = now.ns;
}

/* Restore leases from the session files and keep everything else. */
static enum hf_err rebuild(struct hf_sqlite_edit *edit, struct plan *plan,
                           struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    enum hf_err err = HF_ERR_OK;

    if (plan->db_ok)
        err = hf_sqlite_rebuild_clear(edit, error);
    else
        err = hf_sqlite_make_tables(sq, error);
    if (!err)
        err = hf_sqlite_rebuild_rows(edit, &plan->rebuilt, error);
    begin_grace(sq, plan);
    sq->meta.compacted = max_u64(plan->floor, plan->rebuilt.newest);
    edit->last = max_u64(edit->last, plan->rebuilt.newest);
    if (plan->is_first)
        sq->meta.compacted = 0;
    return err;
}

static enum hf_err mend_rows(struct hf_sqlite_edit *edit, struct plan *plan,
                             struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;

    if (!plan->is_current)
        return rebuild(edit, plan, error);
    if (is_same(sq->meta.boot, sq->boot))
        return HF_ERR_OK;
    /* The boot id differs, but a process from under the old one is still
     * running: a container on the same kernel that has a boot id of its own. */
    if (hf_sqlite_rebuild_any_lives(sq))
        return HF_ERR_OK;
    return hf_sqlite_rebuild_end_all(edit, error);
}

static enum hf_err mend_database(struct hf_sqlite *sq, struct plan *plan,
                                 struct hf_error *error)
{
    struct hf_store_request arena = {.kind = HF_STORE_TXN};
    struct hf_sqlite_edit edit;
    enum hf_err err = hf_sqlite_begin(sq, true, error);

    if (err)
        return err;
    if (!plan->db_ok)
        sq->meta = (struct hf_sqlite_meta){.version = 0};
    hf_sqlite_edit_begin(&edit, sq, &arena);
    edit.last = max_u64(edit.last, plan->floor);
    if (!is_same(sq->meta.boot, sq->boot) && !plan->pinned)
        sq->meta.grace_until = 0;
    /* A grace period outlasts a second loss. */
    if (plan->head_now && sq->head.grace_until > sq->meta.grace_until) {
        sq->meta.grace_until = sq->head.grace_until;
        sq->meta.grace_from = sq->head.grace_from;
    }
    err = mend_rows(&edit, plan, error);
    memcpy(sq->meta.id, plan->id, sizeof(plan->id));
    memcpy(sq->meta.boot, sq->boot, sizeof(sq->boot));
    sq->meta.epoch_min = (uint32_t)plan->epoch_min;
    sq->meta.floor = max_u64(sq->meta.floor, plan->floor);
    /* 0 in a new store: nothing was issued yet. */
    if (!plan->is_first)
        sq->meta.revision =
            max_u64(max_u64(plan->floor, edit.written), sq->meta.revision);
    if (!err)
        err = hf_sqlite_meta_put(sq, error);
    if (!err)
        err = hf_sqlite_commit(sq, error);
    if (err)
        hf_sqlite_rollback(sq);
    hf_store_request_clear(&arena);
    return err;
}

/* ---- head ---- */

static enum hf_err renew_head(struct hf_sqlite *sq, const struct plan *plan,
                              struct hf_error *error)
{
    struct hf_sqlite_head *head = &sq->head;

    /* A number that no earlier head had. */
    head->generation =
        max_u64(plan->head_ok ? head->generation : 0, plan->floor);
    memcpy(head->id, plan->id, sizeof(head->id));
    memcpy(head->boot, sq->boot, sizeof(head->boot));
    memcpy(head->census, plan->census, sizeof(head->census));
    head->mark_sequence = sq->mark.sequence;
    head->epoch_min = plan->epoch_min;
    head->generation++;
    head->revision = sq->meta.revision;
    head->highest = max_u64(sq->meta.revision, plan->known);
    head->committing = 0;
    head->leases = sq->meta.leases;
    head->grace_until = sq->meta.grace_until;
    head->grace_from = sq->meta.grace_from;
    head->folder = folder_of(sq);
    (void)hf_sqlite_is_in_place(sq);
    head->stamp = sq->stamp;
    sq->generation = head->generation;
    return hf_sqlite_head_write(sq, error);
}

/* Write the mark of a new store, as the last step. A store that was only partly
 * created then has no mark, and is not mistaken for one that was lost. A new
 * directory is recorded last, too: until then pins on its parent count. */
static enum hf_err make_mark(struct hf_sqlite *sq, const struct plan *plan,
                             struct hf_error *error)
{
    struct hf_sqlite_mark mark = sq->mark;
    enum hf_err err;

    mark.folder_ino = sq->folder_ino;
    mark.parent_ino = hf_sqlite_pin_parent(sq);
    err = plan->is_first ? renew_mark(sq, plan, error)
                         : hf_sqlite_mark_write(sq, &mark, error);
    sq->head.mark_sequence = sq->mark.sequence;
    return err ? err : hf_sqlite_head_write(sq, error);
}

/* ---- messages ---- */

static void tell(struct hf_sqlite *sq, const struct plan *plan)
{
    unsigned long long sessions = plan->rebuilt.sessions;
    const char *s = sessions == 1 ? "" : "s";
    const char *path = sq->place.path;
    const char *kept = sq->kept ? sq->kept : "another file";

    if (sq->kept_why && !strcmp(sq->kept_why, "damaged"))
        hf_sqlite_note(sq,
                       "%s was damaged and has been replaced; the old file is "
                       "kept as %s; recovered %llu running "
                       "session%s",
                       path, kept, sessions, s);
    else if (sq->kept_why)
        hf_sqlite_note(sq,
                       "%s belonged to another store and has been replaced; "
                       "the old file is kept as %s; recovered %llu running "
                       "session%s",
                       path, kept, sessions, s);
    else if (plan->db_ok && !plan->is_current && !plan->is_twin)
        hf_sqlite_note(sq,
                       "%s was replaced by an older copy; recovered %llu "
                       "running session%s",
                       path, sessions, s);
    else if (!plan->db_ok && plan->is_this_boot && !plan->is_first &&
             !plan->is_twin)
        hf_sqlite_note(sq,
                       "%s had been deleted and was created again; recovered "
                       "%llu running session%s",
                       path, sessions, s);
    if (plan->is_before)
        hf_sqlite_note(sq, "%s had an outdated epoch; raised the epoch to %llu",
                       path, (unsigned long long)plan->epoch_min);
    else if (plan->raises)
        hf_sqlite_note(sq,
                       "%s.mark was lost and the clock cannot be trusted; "
                       "raised the epoch to %llu",
                       path, (unsigned long long)plan->epoch_min);
    sq->kept_why = NULL;
}

/* ---- the whole repair ---- */

static enum hf_err mend(struct hf_sqlite *sq, struct plan *plan,
                        struct hf_error *error)
{
    enum hf_err err = find_floor(sq, plan, error);

    /* From here on no renewal succeeds without the gate, so none outlasts the
     * grace period. Nobody has stamp 0: if we die, the next one repairs. */
    if (!err && plan->head_ok) {
        sq->head.generation++;
        sq->head.stamp = 0;
        err = hf_sqlite_head_write(sq, error);
    }
    if (!err)
        err = find_random(sq, plan, error);
    if (!err && !plan->is_first)
        err = renew_mark(sq, plan, error);
    if (!err)
        err = mend_database(sq, plan, error);
    if (!err)
        err = renew_head(sq, plan, error);
    if (!err && (plan->is_first || sq->mark.folder_ino != sq->folder_ino))
        err = make_mark(sq, plan, error);
    if (err)
        return err;
    /* Their owners may have renewed in another session directory. */
    hf_sqlite_rebuild_tidy(sq, !plan->head_now);
    tell(sq, plan);
    return HF_ERR_OK;
}

enum hf_err hf_sqlite_recover(struct hf_sqlite *sq, struct hf_error *error)
{
    struct plan plan;
    enum hf_err err = hf_sqlite_mark_read(sq, error);

    if (err)
        return err;
    look(sq, &plan);
    if (plan.is_current && only_cut_short(sq))
        return finish_cut_short(sq, error);
    if (plan.db_ok && !is_same(plan.id, sq->meta.id))
        return hf_sqlite_set_aside(sq, "foreign", error);
    return mend(sq, &plan, error);
}
