/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/edit.h"

#include <string.h>

#include "store/sqlite/gate.h"
#include "store/sqlite/lease.h"
#include "store/sqlite/order.h"
#include "store/sqlite/pin.h"
#include "store/sqlite/wake.h"

static enum hf_err no_memory(struct hf_error *error)
{
    return hf_error_set(error, HF_ERR_NOMEM, "no memory for a transaction");
}

static uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void hf_sqlite_edit_begin(struct hf_sqlite_edit *edit, struct hf_sqlite *sq,
                          struct hf_store_request *arena)
{
    *edit = (struct hf_sqlite_edit){
        .sq = sq,
        .arena = arena,
        .now = sq->sys->steady(sq->sys),
        .wall = sq->sys->wall(sq->sys),
        .last = max_u64(max_u64(sq->meta.revision, sq->meta.floor),
                        max_u64(sq->head.highest, sq->seen)),
    };
}

/* ---- revisions ---- */

/* After a jump ahead of the clock, revisions must not stand still until it
 * catches up. They go on at half its speed: 2^17 ns are about two ticks. */
static uint64_t since_jump(const struct hf_sqlite_edit *edit)
{
    const struct hf_sqlite_mark *mark = &edit->sq->mark;

    if (!mark->jumped_to || edit->now.ns < mark->jumped_at)
        return 0;
    return mark->jumped_to +
           (((uint64_t)edit->now.ns - (uint64_t)mark->jumped_at) >> 17);
}

/*
 * Revisions follow the clock, so they keep rising even if the files are lost.
 * The bound in the mark keeps them rising even if the clock is wrong. An epoch
 * is written to the mark before the transaction that puts it into use, so that
 * it is known whatever is lost later.
 */
enum hf_err hf_sqlite_edit_revision(struct hf_sqlite_edit *edit,
                                    struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    uint64_t least = edit->last + 1;
    uint64_t clock = hf_sqlite_clock(sq);
    uint64_t next = max_u64(least, max_u64(clock, since_jump(edit)));

    if (edit->is_new)
        return HF_ERR_OK;
    if (next >= HF_SQLITE_REVISION_END)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s has used up its revisions, or the clock is "
                            "centuries ahead",
                            sq->place.path);
    if (next > sq->mark.bound || edit->arena->epoch > sq->mark.epoch_min) {
        struct hf_sqlite_mark mark = sq->mark;
        bool raises = edit->arena->epoch > mark.epoch_min;
        enum hf_err err;

        if (raises)
            mark.epoch_min = edit->arena->epoch;
        if (next > mark.bound)
            mark.bound = hf_sqlite_bound(sq, next);
        if (next == clock)
            mark.jumped_to = 0;
        err = hf_sqlite_mark_write(sq, &mark, error);
        /* The disk is full. There may be numbers left below the old bound. */
        if (err && (raises || least > sq->mark.bound))
            return err;
        if (err)
            next = least;
        sq->meta.epoch_min = (uint32_t)sq->mark.epoch_min;
        sq->head.epoch_min = sq->mark.epoch_min;
    }
    edit->revision = edit->last = next;
    edit->sequence = 0;
    edit->is_new = true;
    return HF_ERR_OK;
}

bool hf_sqlite_edit_has_changes(const struct hf_sqlite_edit *edit)
{
    return edit->written != 0;
}

/* ---- leases that the edit touches ---- */

static enum hf_err touch(struct hf_sqlite_edit *edit, hf_lease_id lease,
                         struct hf_sqlite_touched **touched,
                         struct hf_error *error)
{
    struct hf_sqlite_touched *one = edit->touched;
    struct hf_sqlite_cell cell;
    struct hf_sqlite_key key;
    enum hf_err err;

    while (one && one->id != lease)
        one = one->next;
    *touched = one;
    if (one)
        return HF_ERR_OK;
    one = hf_store_alloc(edit->arena, sizeof(*one));
    if (!one)
        return no_memory(error);
    one->id = lease;
    one->own = hf_sqlite_lease_find(edit->sq, lease);
    hf_sqlite_key_lease(&key, lease);
    err = hf_sqlite_get(edit->sq, &key, &one->has_row, &cell, error);
    if (err)
        return err;
    one->next = edit->touched;
    edit->touched = one;
    *touched = one;
    return HF_ERR_OK;
}

enum hf_err hf_sqlite_edit_lease_row(struct hf_sqlite *sq, hf_lease_id lease,
                                     int64_t ttl_ms, struct hf_time expires,
                                     struct hf_error *error)
{
    struct hf_sqlite_cell cell = {.created = (uint64_t)ttl_ms,
                                  .changed = (uint64_t)expires.ns,
                                  .lease = lease};
    struct hf_sqlite_key key;

    hf_sqlite_key_lease(&key, lease);
    return hf_sqlite_put(sq, &key, &cell, error);
}

/* Attach a key to a lease. The lease must exist, and gets its row if it has
 * none. */
static enum hf_err attach(struct hf_sqlite_edit *edit,
                          struct hf_sqlite_touched *lease, struct hf_bytes name,
                          bool *is_refused, struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    struct hf_sqlite_cell cell = {.lease = lease->id};
    struct hf_sqlite_key key;
    enum hf_err err = HF_ERR_OK;

    if (!lease->has_row) {
        if (!lease->own || lease->removed)
            *is_refused = true;
        else if (lease->own->has_row)
            err = hf_sqlite_lease_was_ended(sq, lease->own, is_refused, error);
        if (err || *is_refused)
            return err;
        err = hf_sqlite_edit_lease_row(sq, lease->id, lease->own->ttl_ms,
                                       lease->own->expires, error);
        if (err)
            return err;
        lease->has_row = true;
        sq->meta.leases += lease->id;
    }
    hf_sqlite_key_attached(&key, lease->id, name);
    return hf_sqlite_put(sq, &key, &cell, error);
}

static enum hf_err detach(struct hf_sqlite_edit *edit, hf_lease_id id,
                          struct hf_bytes name, struct hf_error *error)
{
    struct hf_sqlite_touched *lease;
    struct hf_sqlite_key key;
    enum hf_err err = touch(edit, id, &lease, error);

    if (err)
        return err;
    lease->lost_key = true;
    hf_sqlite_key_attached(&key, id, name);
    return hf_sqlite_delete(edit->sq, &key, error);
}

/* ---- keys ---- */

static enum hf_err tell(struct hf_sqlite_edit *edit,
                        struct hf_sqlite_change *change, struct hf_error *error)
{
    struct hf_sqlite_changed *changed =
        hf_store_alloc(edit->arena, sizeof(*changed));

    if (!changed)
        return no_memory(error);
    changed->key = change->key;
    changed->is_delete = change->is_delete;
    changed->next = edit->changed;
    edit->changed = changed;
    edit->is_new = false;
    edit->written = edit->revision;
    change->sequence = edit->sequence++;
    change->wall_ms = edit->wall.ns / 1000000;
    if (edit->is_lean)
        return HF_ERR_OK;
    return hf_sqlite_history_add(edit->sq, change, error);
}

/* The bytes of a cell belong to SQLite and are lost with the next query, so
 * copy those of a key that is about to change. */
static enum hf_err keep(struct hf_sqlite_edit *edit,
                        struct hf_sqlite_cell *cell, struct hf_error *error)
{
    cell->value = hf_store_copy(edit->arena, cell->value, cell->value_size);
    return cell->value ? HF_ERR_OK : no_memory(error);
}

/* An epoch grants nothing, and without its record nobody can renew a lease. */
static enum hf_err check_grace(struct hf_sqlite_edit *edit,
                               struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    int64_t left = sq->meta.grace_until - edit->now.ns;

    if (left <= 0 || edit->arena->epoch)
        return HF_ERR_OK;
    /* Has everybody claimed their keys, or ended? */
    if (sq->meta.grace_from &&
        !hf_sqlite_pinned(sq, true, sq->meta.grace_from) &&
        hf_sqlite_pinned(sq, true, HF_SQLITE_REVISION_END) <=
            sq->head.highest) {
        sq->meta.grace_until = sq->head.grace_until = 0;
        return HF_ERR_OK;
    }
    edit->arena->remaining_ms = hf_span_to_ms_up((struct hf_span){left});
    return hf_error_set(
        error, HF_ERR_UNAVAILABLE,
        "%s and its session files were lost or replaced: earlier jobs may "
        "still be running; new locks are granted in %lld s at the latest",
        sq->place.path, (long long)((left + 999999999) / 1000000000));
}

enum hf_err hf_sqlite_edit_put(struct hf_sqlite_edit *edit,
                               struct hf_bytes name, struct hf_bytes value,
                               hf_lease_id lease, bool *is_refused,
                               struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    uint64_t created = edit->revision;
    struct hf_sqlite_change change = {.revision = edit->revision,
                                      .key = name,
                                      .value = value,
                                      .changed = edit->revision,
                                      .lease = lease};
    struct hf_sqlite_touched *touched;
    struct hf_sqlite_cell cell;
    struct hf_sqlite_key key;
    hf_lease_id former = 0;
    enum hf_err err;
    bool found;

    hf_sqlite_key_record(&key, name);
    err = hf_sqlite_get(sq, &key, &found, &cell, error);
    /* A hand-off is a grant, too: a better claim to the key may follow. */
    if (!err && (!found || (lease && lease != cell.lease)))
        err = check_grace(edit, error);
    if (err)
        return err;
    if (found) {
        created = cell.created;
        former = cell.lease;
        edit->has_plain |= !former;
    }
    if (lease) {
        err = touch(edit, lease, &touched, error);
        if (!err)
            err = attach(edit, touched, name, is_refused, error);
        if (err || *is_refused)
            return err;
    }
    if (former && former != lease) {
        err = detach(edit, former, name, error);
        if (err)
            return err;
    }
    change.created = created;
    cell = (struct hf_sqlite_cell){.value = value.data,
                                   .value_size = value.size,
                                   .created = created,
                                   .changed = edit->revision,
                                   .lease = lease};
    err = hf_sqlite_put(sq, &key, &cell, error);
    if (!err && !found)
        err = hf_sqlite_order_move(sq, name, 0, created, error);
    return err ? err : tell(edit, &change, error);
}

static enum hf_err delete_cell(struct hf_sqlite_edit *edit,
                               struct hf_bytes name, bool by_lease,
                               struct hf_error *error)
{
    struct hf_sqlite_change change = {.revision = edit->revision,
                                      .is_delete = true,
                                      .by_lease = by_lease,
                                      .key = name};
    struct hf_sqlite_cell cell;
    struct hf_sqlite_key key;
    enum hf_err err;
    bool found;

    hf_sqlite_key_record(&key, name);
    err = hf_sqlite_get(edit->sq, &key, &found, &cell, error);
    if (err || !found)
        return err;
    edit->has_plain |= !cell.lease;
    err = keep(edit, &cell, error);
    if (!err && cell.lease)
        err = detach(edit, cell.lease, name, error);
    if (!err)
        err = hf_sqlite_delete(edit->sq, &key, error);
    if (!err)
        err = hf_sqlite_order_move(edit->sq, name, cell.created, 0, error);
    if (err)
        return err;
    change.value = (struct hf_bytes){cell.value, cell.value_size};
    change.created = cell.created;
    change.changed = cell.changed;
    change.lease = cell.lease;
    return tell(edit, &change, error);
}

enum hf_err hf_sqlite_edit_delete(struct hf_sqlite_edit *edit,
                                  struct hf_bytes name, struct hf_error *error)
{
    return delete_cell(edit, name, false, error);
}

struct names {
    struct names *next;
    struct hf_bytes name;
};

/* Collect the names of all cells that begin with `prefix`, without their first
 * `skip` bytes. */
static enum hf_err collect(struct hf_sqlite_edit *edit,
                           const struct hf_sqlite_key *prefix, size_t skip,
                           struct names **names, struct hf_error *error)
{
    struct names **end = names;
    struct hf_sqlite_cell cell;
    enum hf_err err = hf_sqlite_walk(edit->sq, prefix, error);
    bool found = !err;

    *names = NULL;
    while (found) {
        struct names *one;

        err = hf_sqlite_walk_next(edit->sq, &found, &cell, error);
        if (err || !found)
            break;
        one = hf_store_alloc(edit->arena, sizeof(*one));
        if (one)
            one->name.data = hf_store_copy(edit->arena, cell.key + skip,
                                           cell.key_size - skip);
        if (!one || !one->name.data) {
            err = no_memory(error);
            break;
        }
        one->name.size = cell.key_size - skip;
        *end = one;
        end = &one->next;
    }
    hf_sqlite_walk_end(edit->sq);
    return err;
}

enum hf_err hf_sqlite_edit_delete_prefix(struct hf_sqlite_edit *edit,
                                         struct hf_bytes prefix,
                                         struct hf_error *error)
{
    struct hf_sqlite_key key;
    struct names *names;
    enum hf_err err;

    hf_sqlite_key_record(&key, prefix);
    err = collect(edit, &key, 1, &names, error);
    for (; !err && names; names = names->next)
        err = delete_cell(edit, names->name, false, error);
    return err;
}

static enum hf_err delete_lease_row(struct hf_sqlite *sq, hf_lease_id lease,
                                    struct hf_error *error)
{
    struct hf_sqlite_key key;

    hf_sqlite_key_lease(&key, lease);
    sq->meta.leases -= lease;
    return hf_sqlite_delete(sq, &key, error);
}

enum hf_err hf_sqlite_edit_remove_lease(struct hf_sqlite_edit *edit,
                                        hf_lease_id lease,
                                        struct hf_error *error)
{
    struct hf_sqlite_touched *touched;
    struct hf_bytes none = {NULL, 0};
    struct hf_sqlite_key key;
    struct names *names = NULL;
    enum hf_err err = touch(edit, lease, &touched, error);

    hf_sqlite_key_attached(&key, lease, none);
    if (!err)
        err = collect(edit, &key, key.size, &names, error);
    for (; !err && names; names = names->next)
        err = delete_cell(edit, names->name, true, error);
    if (!err && touched->has_row)
        err = delete_lease_row(edit->sq, lease, error);
    if (err)
        return err;
    touched->has_row = false;
    touched->removed = true;
    return HF_ERR_OK;
}

static enum hf_err claim_key(struct hf_sqlite_edit *edit, hf_lease_id lease,
                             const struct hf_record *record, uint64_t *newest,
                             struct hf_error *error)
{
    struct hf_sqlite_cell attached = {.lease = lease};
    struct hf_sqlite_cell cell;
    struct hf_sqlite_key key;
    enum hf_err err;
    bool found;

    hf_sqlite_key_record(&key, record->key);
    err = hf_sqlite_get(edit->sq, &key, &found, &cell, error);
    if (err || (found && (!cell.lease || cell.changed >= record->changed)))
        return err;
    if (found)
        err = detach(edit, cell.lease, record->key, error);
    if (!err)
        err = hf_sqlite_order_move(edit->sq, record->key,
                                   found ? cell.created : 0, record->created,
                                   error);
    cell = (struct hf_sqlite_cell){.value = record->value.data,
                                   .value_size = record->value.size,
                                   .created = record->created,
                                   .changed = record->changed,
                                   .lease = lease};
    if (!err)
        err = hf_sqlite_put(edit->sq, &key, &cell, error);
    *newest = max_u64(*newest, record->changed);
    hf_sqlite_key_attached(&key, lease, record->key);
    return err ? err : hf_sqlite_put(edit->sq, &key, &attached, error);
}

enum hf_err hf_sqlite_edit_claim(struct hf_sqlite_edit *edit,
                                 const struct hf_sqlite_lease *lease,
                                 uint64_t *newest, struct hf_error *error)
{
    struct hf_sqlite_touched *touched;
    struct hf_record record;
    enum hf_err err;

    *newest = 0;
    /* Others may have been granted what conflicts with its keys. */
    if (hf_time_reached(lease->expires, edit->now))
        return HF_ERR_OK;
    err = touch(edit, lease->id, &touched, error);
    for (size_t at = 0;
         !err && hf_sqlite_note_next(&lease->note, &at, &record);)
        err = claim_key(edit, lease->id, &record, newest, error);
    if (err || !*newest)
        return err;
    if (!touched->has_row)
        edit->sq->meta.leases += lease->id;
    touched->has_row = true;
    return hf_sqlite_edit_lease_row(edit->sq, lease->id, lease->ttl_ms,
                                    lease->expires, error);
}

/* ---- commit ---- */

/* Delete the rows of leases that have lost their last key. */
static enum hf_err drop_empty_leases(struct hf_sqlite_edit *edit,
                                     struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    struct hf_bytes none = {NULL, 0};

    for (struct hf_sqlite_touched *lease = edit->touched; lease;
         lease = lease->next) {
        struct hf_sqlite_cell cell;
        struct hf_sqlite_key key;
        enum hf_err err;
        bool found;

        if (!lease->lost_key || !lease->has_row)
            continue;
        hf_sqlite_key_attached(&key, lease->id, none);
        err = hf_sqlite_walk(sq, &key, error);
        if (!err)
            err = hf_sqlite_walk_next(sq, &found, &cell, error);
        hf_sqlite_walk_end(sq);
        if (!err && !found) {
            err = delete_lease_row(sq, lease->id, error);
            lease->has_row = false;
        }
        if (err)
            return err;
    }
    return HF_ERR_OK;
}

/* Before the commit, because owners renew without the gate. */
static enum hf_err tell_owners(struct hf_sqlite_edit *edit,
                               struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;

    for (struct hf_sqlite_touched *lease = edit->touched; !err && lease;
         lease = lease->next) {
        if (!lease->own)
            err = hf_sqlite_session_tell(edit->sq, lease->id, edit->written,
                                         error);
    }
    /* A claim must be committed before the pin moves. */
    if (err || edit->sq->returned != edit->sq->generation)
        return err;
    return hf_sqlite_note_update(edit->sq, error);
}

static void finish_leases(struct hf_sqlite_edit *edit)
{
    for (struct hf_sqlite_touched *lease = edit->touched; lease;
         lease = lease->next) {
        if (lease->own)
            lease->own->has_row = lease->has_row;
        if (lease->removed)
            hf_sqlite_session_end(edit->sq, lease->id);
    }
}

/* SQLite says that the commit failed. See what the file says. */
static enum hf_err settle(struct hf_sqlite_edit *edit, enum hf_err err,
                          bool *is_unknown, struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    struct hf_error ignored;

    hf_sqlite_rollback(sq);
    *is_unknown = hf_sqlite_begin(sq, false, &ignored) || !sq->meta_is_there;
    if (!*is_unknown && sq->meta.revision == edit->written) {
        hf_sqlite_rollback(sq);
        return HF_ERR_OK;
    }
    hf_sqlite_rollback(sq);
    if (*is_unknown) {
        hf_sqlite_disconnect(sq);
        return hf_error_wrap(error, "the result of the commit is unknown");
    }
    return err;
}

/* Nothing was committed: restore the notes and the head, except for the
 * revision, which is never used again. */
static void take_back(struct hf_sqlite_edit *edit)
{
    struct hf_sqlite *sq = edit->sq;
    struct hf_error ignored;

    hf_sqlite_rollback(sq);
    /* After a claim that failed, the notes are all that we have. */
    if (sq->returned == sq->generation &&
        !hf_sqlite_begin(sq, false, &ignored) && sq->meta_is_there &&
        sq->meta.revision == sq->head.revision)
        (void)hf_sqlite_note_update(sq, &ignored);
    sq->head.committing = 0;
    (void)hf_sqlite_head_write(sq, &ignored);
}

static enum hf_err prepare(struct hf_sqlite_edit *edit, struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    struct hf_sqlite_meta *meta = &sq->meta;
    enum hf_err err = drop_empty_leases(edit, error);

    if (!err && meta->watches)
        err = hf_sqlite_wake_find(edit, error);
    if (edit->is_lean)
        meta->compacted = edit->written;
    for (int i = 0;
         !err && i < 4 &&
         meta->history > HF_SQLITE_HISTORY_KEPT + HF_SQLITE_HISTORY_SLACK;
         i++)
        err = hf_sqlite_history_prune(sq, error);
    meta->revision = edit->written;
    return err ? err : hf_sqlite_meta_put(sq, error);
}

enum hf_err hf_sqlite_edit_commit(struct hf_sqlite_edit *edit, bool *is_unknown,
                                  struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    enum hf_err err = prepare(edit, error);

    *is_unknown = false;
    if (err) {
        hf_sqlite_edit_abort(edit);
        return err;
    }
    sq->head.highest = edit->written;
    sq->head.committing = 1;
    if (edit->has_plain)
        sq->head.plain = edit->written;
    sq->head.mark_sequence = sq->mark.sequence;
    err = hf_sqlite_head_write(sq, error);
    if (!err)
        err = tell_owners(edit, error);
    if (!err) {
        err = hf_sqlite_commit(sq, error);
        if (err)
            err = settle(edit, err, is_unknown, error);
    }
    if (err) {
        sq->noted = 0;
        if (!*is_unknown)
            take_back(edit);
        hf_sqlite_edit_abort(edit);
        return err;
    }
    if (!hf_sqlite_is_in_place(sq)) {
        hf_sqlite_edit_abort(edit);
        *is_unknown = true;
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "%s was replaced by another file during a write",
                            sq->place.path);
    }
    sq->head.committing = 0;
    sq->head.revision = edit->written;
    sq->head.stamp = sq->stamp;
    sq->head.leases = sq->meta.leases;
    /* If this fails, the next process to enter sees that the commit is done. */
    (void)hf_sqlite_head_write(sq, error);
    finish_leases(edit);
    hf_sqlite_wake_all(edit);
    return HF_ERR_OK;
}

void hf_sqlite_edit_abort(struct hf_sqlite_edit *edit)
{
    hf_sqlite_wake_drop(edit);
    hf_sqlite_rollback(edit->sq);
}
