/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deletes the oldest rows of an arbiter's trail. Rows are ordered by their
 * position in the store's sequence of changes, not by their time. A row is
 * either a run or an event (any other fact). A run is deleted when its end is
 * among the oldest changes. An event that marks a gap takes the place of the
 * deleted rows, so that nobody concludes that nothing happened in that time.
 */
#include <string.h>
#include <sys/param.h>

#include "audit/history_db.h"

/* One call deletes at most about this many rows for being too old. */
enum { AGED_ROWS_MAX = 20000 };

#define ENDED_RUNS "runs INDEXED BY by_ended WHERE ended_epoch != 0 "
#define EVENTS "events INDEXED BY by_at WHERE rowid != -1 "
#define UP_TO(step) "AND (" POSITION(step) ") <= (?1, ?2, ?3, ?4) "
/*
 * Selects the rows that may be deleted, oldest first. The columns are the
 * position (0 to 3), the cluster (4), and the first and last time (5 and 6).
 */
/* clang-format off */
#define OLDEST(runs_where, events_where)                                       \
    "SELECT " POSITION("ended") ", cluster, first_ms, until_ms "               \
    "FROM " ENDED_RUNS runs_where " UNION ALL "                                \
    "SELECT " POSITION("at") ", cluster, time_ms, time_ms "                    \
    "FROM " EVENTS events_where " ORDER BY 1, 2, 3, 4 LIMIT ?1"
/* clang-format on */

/*
 * Extend the position and times of `gap` to cover the rows that `oldest`
 * returns. Stop before the first row that ended at or after `before_ms`.
 * Returns false if no row was covered.
 */
static bool extend_gap(struct hf_history *history, sqlite3_stmt *oldest,
                       int64_t before_ms, struct hf_audit_row *gap)
{
    bool has_rows = false;

    while (hf_history_next(history, oldest) &&
           sqlite3_column_int64(oldest, 6) < before_ms) {
        struct hf_audit_position at = hf_history_position(oldest);

        has_rows = true;
        if (hf_audit_position_compare(&at, &gap->at) > 0)
            gap->at = at;
        hf_history_text(oldest, 4, gap->cluster, sizeof(gap->cluster));
        gap->earliest_ms =
            MIN(gap->earliest_ms, sqlite3_column_int64(oldest, 5));
        gap->time_ms = MAX(gap->time_ms, sqlite3_column_int64(oldest, 6));
    }
    (void)sqlite3_reset(oldest);
    gap->seen_ms = gap->time_ms;
    return has_rows;
}

/*
 * Initialize `gap` from the event with this id, which an earlier trimming may
 * have left.
 */
static void resume_gap(struct hf_history *history, int64_t id,
                       struct hf_audit_row *gap)
{
    gap->earliest_ms = INT64_MAX;
    (void)extend_gap(
        history,
        hf_history_query(
            history,
            "SELECT " POSITION("at") ", cluster, "
                                     "earliest_ms, time_ms FROM events "
                                     "WHERE rowid = ?",
            "i", id),
        INT64_MAX, gap);
}

static bool trim_start(struct hf_history *history, int64_t count,
                       int64_t before_ms)
{
    struct hf_audit_row start = {.kind = HF_ROW_WATCHING};

    resume_gap(history, HF_HISTORY_START_ID, &start);
    /*
     * The search for old rows ignores events at revision 0. Such an event says
     * that the trail reaches back to the creation of its store, which is true
     * as long as no other row has been deleted. So an event at revision 0 is
     * deleted only together with another row, however old the event is.
     */
    if (!extend_gap(history,
                    hf_history_query(history,
                                     OLDEST("", "AND at_revision != 0"), "i",
                                     count),
                    before_ms, &start))
        return false;
    start.earliest_ms = 0;
    (void)SQL(history, "DELETE FROM " ENDED_RUNS UP_TO("ended"), "p",
              &start.at);
    (void)SQL(history, "DELETE FROM " EVENTS UP_TO("at"), "p", &start.at);
    hf_history_store(history, &history->events, HF_HISTORY_START_ID, &start);
    return true;
}

/*
 * Find the client identity that wrote more than half of the rows that name an
 * identity, by the Boyer-Moore majority vote. Returns false if there is no such
 * identity, or if it wrote all of those rows.
 */
static bool find_busiest(struct hf_history *history,
                         char identity[HF_IDENTITY_SIZE])
{
    sqlite3_stmt *all = hf_history_query(
        history,
        "SELECT identity FROM runs WHERE identity != '' UNION ALL "
        "SELECT identity FROM events WHERE identity != ''",
        "");
    int64_t lead = 0, rows = 0;

    for (; hf_history_next(history, all); rows++) {
        char other[HF_IDENTITY_SIZE];

        hf_history_text(all, 0, other, sizeof(other));
        if (!lead)
            memcpy(identity, other, sizeof(other));
        lead += strcmp(identity, other) == 0 ? 1 : -1;
    }
    return lead != rows &&
           SQL(history,
               "SELECT (SELECT count(*) FROM runs WHERE identity = ?1) + "
               "(SELECT count(*) FROM events WHERE identity = ?1)",
               "t", identity) > rows / 2;
}

/*
 * If find_busiest finds an identity, delete that identity's oldest rows, so
 * that one busy client cannot push the rows of others out of the trail. Returns
 * false if nothing was deleted.
 */
static bool trim_busiest(struct hf_history *history, int64_t count)
{
    struct hf_audit_row gap = {.kind = HF_ROW_MISSED,
                               .cause = HF_WHY_CROWDED_OUT};
    char identity[HF_IDENTITY_SIZE] = "";

    if (!find_busiest(history, identity))
        return false;
    resume_gap(history, HF_HISTORY_CROWDED_ID, &gap);
    /*
     * The event for the gap gets the position of the last change that is
     * deleted. That position becomes free, so no remaining row has the same
     * position as the event.
     */
    if (!extend_gap(
            history,
            hf_history_query(history,
                             OLDEST("AND end_reported AND identity = ?2",
                                    "AND identity = ?2"),
                             "it", count, identity),
            INT64_MAX, &gap))
        return false;
    (void)SQL(history,
              "DELETE FROM " ENDED_RUNS UP_TO("ended") "AND end_reported "
                                                       "AND identity = ?5",
              "pt", &gap.at, identity);
    (void)SQL(history, "DELETE FROM " EVENTS UP_TO("at") "AND identity = ?5",
              "pt", &gap.at, identity);
    hf_history_store(history, &history->events, HF_HISTORY_CROWDED_ID, &gap);
    return true;
}

enum hf_err hf_history_trim(struct hf_history *history,
                            struct hf_history_trim *trim,
                            struct hf_error *error)
{
    /*
     * When the trail is too large, delete about a twentieth of its rows at a
     * time.
     */
    int64_t count = (int64_t)(trim->bytes_max / 10000) + 2;
    int is_gone = 0;

    /*
     * Fail if somebody has deleted or moved the file. SQLite would otherwise
     * keep writing to it.
     */
    sqlite3_file_control(history->db, "main", SQLITE_FCNTL_HAS_MOVED, &is_gone);
    if (is_gone)
        history->code = SQLITE_CANTOPEN;
    hf_history_execute(history, "BEGIN");
    trim->bytes = (uint64_t)SQL(
        history,
        "SELECT (page_count - freelist_count) * page_size FROM "
        "pragma_page_count, pragma_freelist_count, pragma_page_size",
        "");
    if (trim->bytes > trim->bytes_max)
        trim->has_deleted = trim_busiest(history, count) ||
                            trim_start(history, count, INT64_MAX);
    else
        trim->has_deleted = trim_start(history, AGED_ROWS_MAX, trim->from_ms);
    return hf_history_finish(history, error);
}
