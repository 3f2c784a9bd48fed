/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the changes of a store into a sink, in batches; see follow.h.
 *
 * The sink stores the rows of an audit trail. Most rows are changes of keys.
 * The others describe the trail itself; for example, a "missed" row marks a
 * gap, and an "epoch" row marks a new epoch. The cursor records how far the
 * copying has come.
 */
#include "audit/follow.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
    PAGE = 1000, /* the most changes in one answer */
    /* A batch of this many rows is full. Each commit writes the same pages of
     * the indexes again, so large batches are cheaper. */
    BATCH = 2000,
    /*
     * If we are more revisions behind etcd than this, skip to its current
     * revision and record a gap. To serve a longer backlog, etcd would stall
     * all locks for seconds.
     */
    BACKLOG_MAX = 100000
};
/*
 * A batch may already have almost BATCH rows when the last WATCH is answered.
 * That answer adds up to PAGE changes. Each of those changes can also add a
 * row about the trail itself, such as "epoch".
 */
_Static_assert(BATCH + 2 * PAGE + 8 <= HF_SINK_APPEND_MAX, "a batch must fit");

/*
 * An arbiter writes a "checkpoint" row if it has written no row for this long.
 * After a restart it continues at the revision of its last row, so that
 * revision must be recent: etcd may have compacted whatever is older than five
 * minutes. Under load it keeps less, so the row is also due after
 * HF_STORE_CHECKPOINT_REVISIONS.
 */
#define CHECKPOINT_EVERY hf_duration_ms(120000)

static struct hf_time now_of(const struct hf_follow *follow)
{
    return follow->sys->steady(follow->sys);
}

/* Return the present time, on the clock that is used for rows. */
static int64_t wall_ms_of(const struct hf_follow *follow)
{
    struct hf_wall wall = follow->sys->wall(follow->sys);

    return hf_audit_time_ms(follow->offset_ms, now_of(follow), wall);
}

/*
 * Return the revision after which a WATCH must start in order to get the
 * changes that follow this row. For a row about the trail itself, such as a
 * checkpoint, that is the row's own revision. For a change, it is the revision
 * before the row's, because the row's revision may have further changes and
 * must be read again.
 */
static uint64_t resume_after(const struct hf_audit_position *row)
{
    return row->revision - (row->epoch && row->index < HF_AUDIT_INDEX_BEHIND);
}

/* ---- the store ----------------------------------------------------------- */

/*
 * Read the epoch and revision of the store. A sealed store (one that may have
 * lost data, and awaits a new epoch) is an error, because its revisions may
 * repeat earlier ones.
 */
static enum hf_err read_store_state(struct hf_follow *follow,
                                    struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_EPOCH_SHOW,
                                 .in.epoch_show.skip_leases = true};
    struct hf_follow_store_state *latest = &follow->latest;

    latest->at = now_of(follow);
    latest->ms = wall_ms_of(follow);
    latest->store.exists = false;
    if (follow->ask(follow, &request, error))
        return error->code;
    if (request.out.epoch.sealed || !request.out.epoch.exists) {
        follow->sealed_ms = latest->ms;
        follow->sealed_epoch = request.out.epoch.epoch;
    }
    if (request.out.epoch.sealed)
        return hf_error_set(error, HF_ERR_SEALED,
                            "the store is sealed until its epoch is advanced");
    latest->store = request.out.epoch;
    if (!latest->store.exists)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the store has not been used yet");
    return HF_ERR_OK;
}

/* ---- the cursor ---------------------------------------------------------- */

static enum hf_err load_cursor(struct hf_follow *follow, const char *lineage,
                               struct hf_error *error)
{
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_sink *sink = follow->sink;

    memset(cursor, 0, sizeof(*cursor));
    if (sink->ops->last(sink, lineage, &cursor->last, error)) {
        follow->has_sink_failed = true;
        return error->code;
    }
    memcpy(cursor->last.lineage, lineage, sizeof(cursor->last.lineage));
    cursor->epoch = cursor->last.epoch;
    cursor->earliest_ms = cursor->last.epoch ? follow->resumed_ms : 0;
    cursor->caught_up_ms = cursor->earliest_ms;
    cursor->after = resume_after(&cursor->last);
    if (cursor->after < cursor->last.revision)
        cursor->skip = cursor->last.index + 1;
    return HF_ERR_OK;
}

static void skip_ahead(struct hf_follow_cursor *cursor, uint32_t epoch,
                       uint64_t after, enum hf_why cause)
{
    cursor->epoch = epoch;
    cursor->after = after;
    cursor->skip = 0;
    if (!cursor->gap)
        cursor->gap = cause;
}

/*
 * Record that we have all changes up to the store's revision as we last read
 * it. Any further change happened after that read, so the time of the read is a
 * lower bound for the time of the next change. This bound comes from our own
 * clock, and so is more reliable than the timestamps in the store's records.
 */
static void note_caught_up(struct hf_follow *follow)
{
    struct hf_follow_cursor *cursor = &follow->cursor;

    cursor->earliest_ms = MAX(cursor->earliest_ms, follow->latest.ms);
    cursor->caught_up_ms = follow->latest.ms;
}

/*
 * Adjust the cursor if the store has been replaced or restored, or if the store
 * is more than BACKLOG_MAX revisions ahead on etcd.
 */
static enum hf_err align_cursor(struct hf_follow *follow,
                                const struct hf_epoch_info *store,
                                struct hf_error *error)
{
    struct hf_follow_cursor *cursor = &follow->cursor;

    if (strcmp(cursor->last.lineage, store->store_id) != 0 &&
        load_cursor(follow, store->store_id, error))
        return error->code;
    if (store->restored_epoch > cursor->epoch)
        skip_ahead(cursor, store->restored_epoch, store->restored_after,
                   HF_WHY_RESTORED);
    /*
     * The store has a new epoch, but at a revision that we have already passed.
     * So the store must have been restored from a backup without any arbiter
     * noticing, and an operator has then raised the epoch by hand.
     */
    if (store->epoch > cursor->epoch && store->revision <= cursor->after)
        skip_ahead(cursor, store->epoch, store->revision - 1, HF_WHY_RESTORED);
    if (store->epoch < cursor->epoch || store->store_revision < cursor->after)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "the store has lost data: it is at epoch %" PRIu32
            ", revision %" PRIu64 ", and the trail at revision %" PRIu64
            "; run lockctl epoch advance --above=%" PRIu32,
            store->epoch, store->store_revision, cursor->after, cursor->epoch);
    if (follow->is_on_etcd &&
        store->store_revision - cursor->after > BACKLOG_MAX)
        skip_ahead(cursor, store->epoch, store->store_revision, HF_WHY_SKIPPED);
    return HF_ERR_OK;
}

/* ---- times --------------------------------------------------------------- */

/*
 * Set the time of a change in an arbiter's trail. Our own clock gives two
 * bounds: the change happened after we had last caught up with the store, and
 * before we saw it. The changed record also contains a time, from the clock of
 * whichever arbiter wrote the record. That time is used only if it lies between
 * our bounds. If our bounds are far apart, even a time between them may come
 * from a wrong clock. In that case the bounds are stored in the row too, which
 * marks the row's time as unconfirmed.
 */
static void correct_time(struct hf_follow *follow,
                         const struct hf_epoch_info *store,
                         struct hf_audit_row *row)
{
    struct hf_follow_cursor *cursor = &follow->cursor;
    int64_t bound_ms = cursor->caught_up_ms;

    if (store->epoch > follow->sealed_epoch &&
        row->at.revision >= store->revision)
        bound_ms = MAX(bound_ms, follow->sealed_ms);
    /*
     * Treat the lower bound as unknown if there is none, or if it is later than
     * the time at which we saw the change. The second case occurs if our clock
     * was set back during a reboot.
     */
    if (!bound_ms || bound_ms > row->seen_ms)
        bound_ms = HF_AUDIT_UNBOUNDED_MS;
    /* Without etcd, the store is this arbiter's own database. The times in all
     * records then come from our clock, and need no confirmation. */
    if (!follow->is_on_etcd || row->seen_ms - bound_ms <= HF_AUDIT_CONFIRM_MS) {
        if (bound_ms != HF_AUDIT_UNBOUNDED_MS)
            cursor->earliest_ms = MAX(cursor->earliest_ms, bound_ms);
        hf_audit_row_narrow(&cursor->earliest_ms, row);
    } else {
        int64_t unused_ms = bound_ms;

        hf_audit_row_narrow(&unused_ms, row);
        row->earliest_ms = bound_ms;
    }
}

/* ---- rows ---------------------------------------------------------------- */

static void add_row(struct hf_follow *follow, struct hf_audit_row *row)
{
    row->at.epoch = follow->cursor.epoch;
    memcpy(row->at.lineage, follow->cursor.last.lineage,
           sizeof(row->at.lineage));
    memcpy(row->cluster, follow->cluster, sizeof(row->cluster));
    follow->cursor.last = row->at;
    follow->rows[follow->count++] = *row;
}

/*
 * Add a row about the trail itself, such as a gap or a checkpoint. It sorts
 * after all changes of its revision. Returns the row, in the batch.
 */
static struct hf_audit_row *add_fact(struct hf_follow *follow,
                                     enum hf_row_kind kind, enum hf_why cause,
                                     uint64_t revision, int64_t time_ms)
{
    const struct hf_audit_position *last = &follow->cursor.last;
    struct hf_audit_row row = {.at.revision = revision,
                               .at.index = HF_AUDIT_INDEX_BEHIND,
                               .time_ms = time_ms,
                               .seen_ms = wall_ms_of(follow)};

    if (last->epoch == follow->cursor.epoch && last->revision == revision &&
        last->index >= HF_AUDIT_INDEX_BEHIND)
        row.at.index = last->index + 1;
    row.kind = kind;
    row.cause = cause;
    add_row(follow, &row);
    return &follow->rows[follow->count - 1];
}

/*
 * Add the row that marks where the trail begins or resumes. If the trail is
 * empty, that is a "watching" row. If the trail has rows and the cursor has
 * skipped changes, it is a "missed" row. In any other case no row is added.
 * `time_ms` becomes the time of the row, and is the time from which the trail
 * is complete. `epoch` is used only if the cursor has no epoch yet.
 */
static void add_start(struct hf_follow *follow, uint32_t epoch, int64_t time_ms)
{
    struct hf_follow_cursor *cursor = &follow->cursor;

    if (!cursor->epoch)
        cursor->epoch = epoch ? epoch : 1;
    if (!cursor->last.epoch)
        add_fact(follow, HF_ROW_WATCHING, HF_WHY_NONE, cursor->after, time_ms);
    else if (cursor->gap)
        add_fact(follow, HF_ROW_MISSED, cursor->gap, cursor->after, time_ms);
    cursor->gap = HF_WHY_NONE;
}

/*
 * If the cursor has reached the start of the store's current epoch, add an
 * "epoch" row.
 */
static void add_epoch(struct hf_follow *follow,
                      const struct hf_epoch_info *store)
{
    struct hf_audit_row *row;

    if (store->epoch <= follow->cursor.epoch ||
        store->revision > follow->cursor.after)
        return;
    follow->cursor.epoch = store->epoch;
    row = add_fact(follow, HF_ROW_EPOCH, HF_WHY_NONE, store->revision,
                   store->at_wall_ms);
    if (follow->is_live)
        correct_time(follow, store, row);
}

/*
 * Choose the epoch for the first row of a trail, if that row is an operator's
 * action. Unlike other changes, an action does not say in which epoch it
 * happened.
 *
 * If the trail starts after revision 0, use the store's current epoch. If it
 * starts at revision 0, use the epoch with which a new store begins, or the
 * current epoch if that is lower. For a trail that starts at revision 0, the
 * result thus does not depend on when the action is read, so all arbiters agree
 * on it.
 */
static uint32_t first_epoch(const struct hf_follow *follow,
                            const struct hf_epoch_info *store)
{
    uint32_t lowest =
        follow->is_on_etcd ? HF_FIRST_EPOCH_ETCD : HF_FIRST_EPOCH_SQLITE;

    return follow->cursor.after || store->epoch < lowest ? store->epoch
                                                         : lowest;
}

/*
 * For a trail that begins or resumes with this change, return the time after
 * which the trail lacks no changes.
 */
static int64_t complete_since_ms(const struct hf_follow *follow,
                                 const struct hf_audit_row *row)
{
    const struct hf_follow_cursor *cursor = &follow->cursor;

    if (cursor->last.epoch)
        return hf_audit_row_latest_ms(row);
    /* If an arbiter's new trail starts after revision 0, the arbiter cannot
     * confirm when the trail's first change happened. So use the time at which
     * the arbiter read that change. */
    if (follow->is_live && cursor->after)
        return row->seen_ms;
    return row->time_ms;
}

static void add_change(struct hf_follow *follow,
                       const struct hf_epoch_info *store,
                       const struct hf_event *event)
{
    struct hf_follow_cursor *cursor = &follow->cursor;
    uint32_t epoch = event->info.who.epoch;
    struct hf_audit_row row;

    hf_audit_row_of(event, wall_ms_of(follow), &row);
    if (event->revision == store->revision && event->kind == HF_EVENT_OUTDATED)
        row.time_ms = store->at_wall_ms;
    if (event->revision > store->store_revision)
        note_caught_up(follow);
    if (follow->is_live)
        correct_time(follow, store, &row);
    add_start(follow, epoch ? epoch : first_epoch(follow, store),
              complete_since_ms(follow, &row));
    if (event->revision != cursor->after + 1)
        cursor->skip = 0;
    cursor->after = event->revision - 1;
    add_epoch(follow, store);
    /* The store tells us only where its current epoch began. If we are still
     * reading the changes of earlier epochs, we notice the start of such an
     * epoch only when a change carries a higher epoch than the changes before
     * it. */
    if (epoch > cursor->epoch && epoch <= store->epoch && !cursor->skip) {
        struct hf_audit_row *start;

        cursor->epoch = epoch;
        start = add_fact(follow, HF_ROW_EPOCH, HF_WHY_NONE, cursor->after,
                         row.time_ms);
        start->seen_ms = row.seen_ms;
        start->earliest_ms = row.earliest_ms;
    }
    row.at.index = cursor->skip++;
    add_row(follow, &row);
}

static void add_answer(struct hf_follow *follow,
                       const struct hf_epoch_info *store,
                       const struct hf_request *answer)
{
    struct hf_follow_cursor *cursor = &follow->cursor;

    for (size_t i = 0; i < answer->out.watch.event_count; i++)
        add_change(follow, store, &answer->out.watch.events[i]);
    if (answer->out.watch.more)
        return;
    add_start(follow,
              answer->out.watch.revision >= store->revision ? store->epoch : 0,
              wall_ms_of(follow));
    cursor->after = answer->out.watch.revision;
    cursor->skip = 0;
    if (cursor->after >= store->store_revision)
        note_caught_up(follow);
    add_epoch(follow, store);
}

static bool is_checkpoint_due(const struct hf_follow *follow)
{
    const struct hf_follow_cursor *cursor = &follow->cursor;

    return hf_time_reached(cursor->checkpoint_at, follow->latest.at) ||
           cursor->after >=
               cursor->last.revision + HF_STORE_CHECKPOINT_REVISIONS;
}

/*
 * In an arbiter, add a "clock" row if the wall clock has stepped, or else a
 * "checkpoint" row if nothing has happened for a long time.
 */
static void add_times(struct hf_follow *follow,
                      const struct hf_follow_store_state *before)
{
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_follow_store_state *now = &follow->latest;
    struct hf_time at = now_of(follow);
    struct hf_wall wall = follow->sys->wall(follow->sys);
    int64_t ms = wall.ns / 1000000;
    int64_t due_ms = hf_audit_time_ms(follow->offset_ms, at, wall);
    bool has_stepped = due_ms != ms;

    /*
     * If this thread was delayed by more than 10 ms between reading the two
     * clocks, their difference would look like a step. Skip the check then.
     */
    if (!follow->is_live || !cursor->last.epoch || cursor->gap ||
        cursor->skip || hf_time_since(now_of(follow), at).ns > 10000000)
        return;
    follow->offset_ms = ms - at.ns / 1000000;
    if (has_stepped) {
        struct hf_audit_row *step = add_fact(follow, HF_ROW_CLOCK, HF_WHY_NONE,
                                             cursor->after, MAX(ms, due_ms));

        step->earliest_ms = MIN(ms, due_ms) - (due_ms - before->ms);
        step->step_ms = ms - due_ms;
        follow->sealed_ms = 0;
        now->ms += ms - due_ms;
        if (cursor->earliest_ms)
            cursor->earliest_ms += ms - due_ms;
        if (cursor->caught_up_ms)
            cursor->caught_up_ms += ms - due_ms;
    } else if (!follow->count &&
               cursor->after >= before->store.store_revision &&
               is_checkpoint_due(follow)) {
        add_fact(follow, HF_ROW_CHECKPOINT, HF_WHY_NONE, cursor->after,
                 before->ms);
    }
}

static enum hf_err store_rows(struct hf_follow *follow, struct hf_error *error)
{
    if (follow->sink->ops->append(follow->sink, follow->rows, follow->count,
                                  error)) {
        follow->has_sink_failed = true;
        return error->code;
    }
    follow->cursor.checkpoint_at =
        hf_time_add(now_of(follow), CHECKPOINT_EVERY);
    return HF_ERR_OK;
}

/* ---- one step ------------------------------------------------------------ */

/*
 * Turn the next changes into rows. In an arbiter this keeps watching until the
 * batch is full, or until the event loop ends the batch by answering a WATCH
 * with BUSY.
 */
static enum hf_err collect_rows(struct hf_follow *follow,
                                struct hf_error *error)
{
    const struct hf_epoch_info *store = &follow->latest.store;
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_request watch = {.kind = HF_REQUEST_WATCH};
    bool keeps_watching = true;

    if (cursor->after >= store->store_revision) {
        watch.out.watch.revision = cursor->after;
        add_answer(follow, store, &watch);
        keeps_watching = follow->is_live;
    }
    while (keeps_watching && follow->count < BATCH) {
        enum hf_err err;

        watch.in.watch =
            (struct hf_watch_in){.after = cursor->after,
                                 .until = cursor->after < store->store_revision
                                              ? store->store_revision
                                              : cursor->after + 1,
                                 .skip = cursor->skip,
                                 .most = PAGE,
                                 .is_for_trail = follow->is_live,
                                 .not_started = true};
        err = follow->ask(follow, &watch, error);
        keeps_watching =
            !err && watch.answer == HF_ANSWER_DONE && !watch.out.watch.missed;
        if (keeps_watching)
            add_answer(follow, store, &watch);
        else if (!err && watch.out.watch.compacted > cursor->after)
            skip_ahead(cursor,
                       watch.out.watch.compacted >= store->revision
                           ? store->epoch
                           : cursor->epoch,
                       watch.out.watch.compacted, HF_WHY_COMPACTED);
        hf_request_clear(&watch);
        if (err)
            return err;
        keeps_watching &= follow->is_live;
    }
    return HF_ERR_OK;
}

enum hf_err hf_follow_step(struct hf_follow *follow, bool *is_done,
                           struct hf_error *error)
{
    const struct hf_epoch_info *store = &follow->latest.store;
    struct hf_follow_cursor *cursor = &follow->cursor;
    struct hf_follow_cursor start;
    struct hf_follow_store_state before;
    int64_t old_offset_ms;
    enum hf_err err = HF_ERR_OK;

    *is_done = false;
    follow->count = 0;
    /*
     * Record the offset of the clocks before the first batch, so that a step of
     * the wall clock during that batch is noticed too.
     */
    if (follow->is_live && !follow->offset_ms)
        follow->offset_ms = wall_ms_of(follow) - now_of(follow).ns / 1000000;
    if (!follow->is_live || !store->exists)
        err = read_store_state(follow, error);
    if (err || align_cursor(follow, store, error)) {
        follow->latest.store.exists = false;
        return error->code;
    }
    /*
     * If we have caught up with the store, record that now, before the cursor
     * is saved in `start`. The lower bound for the time of the next change then
     * survives even if the batch is discarded.
     */
    if (cursor->after >= store->store_revision)
        note_caught_up(follow);
    start = *cursor;
    before = follow->latest;
    /*
     * Collect a batch of rows, and then read the epoch again, to be sure that
     * the store was not restored meanwhile.
     */
    err = collect_rows(follow, error);
    if (!err)
        err = read_store_state(follow, error);
    if (err || store->epoch != before.store.epoch ||
        strcmp(store->store_id, before.store.store_id) != 0) {
        *cursor = start;
        follow->count = 0;
        follow->latest.store.exists = false;
        return err;
    }
    old_offset_ms = follow->offset_ms;
    add_times(follow, &before);
    if (follow->count && store_rows(follow, error)) {
        /*
         * The batch was not stored. Restore the old offset of the clocks, so
         * that a later batch detects the same step of the clock again, if there
         * was one, and adds its "clock" row.
         */
        follow->offset_ms = old_offset_ms;
        follow->latest.store.exists = false;
        return error->code;
    }
    *is_done = !cursor->gap && cursor->last.epoch &&
               cursor->after >= before.store.store_revision;
    if (*is_done) {
        follow->watermark =
            cursor->after >= store->store_revision ? follow->latest : before;
        follow->watermark.store.store_revision = cursor->after;
    }
    return HF_ERR_OK;
}

void hf_follow_close_sink(struct hf_follow *follow)
{
    if (follow->sink)
        follow->sink->ops->close(follow->sink);
    follow->sink = NULL;
    follow->has_sink_failed = false;
    memset(&follow->cursor, 0, sizeof(follow->cursor));
}
