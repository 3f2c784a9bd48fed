/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists of requests, the completion of answers, watches, and notices. See
 * answer.h.
 */
#include "store/sqlite/answer.h"

#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/buf.h"
#include "store/check.h"
#include "store/sqlite/db.h"
#include "store/sqlite/record.h"
#include "store/sqlite/sqlite.h"
#include "store/sqlite/txn.h"

/*
 * The answer to a watch stops after this many changes, but only at the end of a
 * revision.
 */
enum { CHANGES_ENOUGH = 1000 };

void hf_db_append(struct hf_db_list *list, struct hf_store_request *request)
{
    request->link = NULL;
    if (list->last)
        list->last->link = request;
    else
        list->first = request;
    list->last = request;
}

struct hf_store_request *hf_db_remove(struct hf_db_list *list,
                                      struct hf_store_request *request)
{
    struct hf_store_request *before = NULL;
    struct hf_store_request *found = list->first;

    for (; found && found != request; found = found->link)
        before = found;
    if (!found)
        return NULL;
    if (before)
        before->link = found->link;
    else
        list->first = found->link;
    if (list->last == found)
        list->last = before;
    found->link = NULL;
    return found;
}

void hf_db_cancel(struct hf_store *store, struct hf_store_request *request)
{
    struct hf_db *db = (struct hf_db *)store;

    if (!hf_db_remove(&db->ready, request))
        hf_db_remove(&db->watches, request);
}

void hf_db_start(struct hf_db *db, struct hf_store_request *request)
{
    hf_db_clear_error(db);
    hf_store_answer_reset(request);
    request->outcome = HF_OUTCOME_COMMITTED;
}

void hf_db_refuse(struct hf_store_request *request, enum hf_refusal refusal)
{
    request->outcome = HF_OUTCOME_REFUSED;
    request->refusal = refusal;
}

bool hf_db_is_expected(struct hf_db *db, struct hf_store_request *request)
{
    const struct hf_store_identity *expect = &request->expect;

    db->mode->identify(db, request);
    if (!expect->epoch_min ||
        !memcmp(expect, &request->identity, sizeof(*expect)))
        return true;
    hf_db_refuse(request, HF_REFUSED_IDENTITY);
    return false;
}

void hf_db_finish(struct hf_db *db, struct hf_store_request *request)
{
    if (!hf_db_ok(db)) {
        hf_store_answer_reset(request);
        request->outcome =
            db->is_unknown ? HF_OUTCOME_UNKNOWN : HF_OUTCOME_FAILED;
        request->error = db->error;
    } else if (request->outcome == HF_OUTCOME_FAILED) {
        request->revision = 0;
        request->identity = (struct hf_store_identity){.epoch_min = 0};
    } else {
        db->mode->identify(db, request);
    }
    if (request->kind != HF_STORE_TXN ||
        request->outcome == HF_OUTCOME_COMMITTED)
        return;
    for (size_t i = 0; request->branches && i < request->branch_count; i++) {
        request->branches[i].held = false;
        request->branches[i].results = NULL;
    }
}

/* ---- watches ---- */

static bool read_changes(struct hf_db *db, struct hf_store_request *watch,
                         uint64_t after)
{
    uint64_t last = MIN(after, HF_DB_REVISION_END) + 1;
    sqlite3_stmt *rows =
        HF_QUERY(db,
                 "SELECT * FROM history WHERE revision >= ? "
                 "AND key >= ? AND key < ? ORDER BY revision",
                 HF_INT(last), HF_BLOB(watch->prefix), HF_END(watch->prefix));
    struct hf_change change;
    struct hf_buf changes = HF_BUF_INIT(SIZE_MAX / 4);

    while (hf_db_next_change(db, rows, &change)) {
        /* Revisions that are out of order mean a damaged table. Without this
         * check, a reader that continues after the last change could loop for
         * ever. */
        if (change.revision < last)
            hf_db_check(db, SQLITE_CORRUPT);
        if (watch->change_count >= CHANGES_ENOUGH && change.revision != last) {
            watch->revision = last;
            break;
        }
        last = change.revision;
        hf_db_copy(db, watch, &change.record);
        (void)hf_buf_add(&changes, &change, sizeof(change));
        watch->change_count++;
    }
    sqlite3_reset(rows);
    if (watch->change_count) {
        watch->changes =
            (void *)hf_store_copy(watch, changes.data, changes.size);
        if (changes.failed || !watch->changes)
            hf_db_check(db, SQLITE_NOMEM);
    }
    hf_buf_clear(&changes);
    return watch->change_count != 0;
}

static bool has_reached_end(const struct hf_db *db,
                            const struct hf_store_request *watch)
{
    return db->store.traits.local && watch->until &&
           watch->until <= db->meta.revision;
}

static bool has_answer(struct hf_db *db, struct hf_store_request *watch)
{
    uint64_t after =
        MAX(watch->after, watch->tag == HF_DB_WATCH_NEW ? 0 : db->watched);
    struct hf_db_row row;

    if (!hf_db_ok(db) || !hf_db_is_expected(db, watch))
        return true;
    if (after < db->meta.compacted) {
        hf_db_refuse(watch, HF_REFUSED_COMPACTED);
        watch->compacted = db->meta.compacted;
        return true;
    }
    if (watch->wake == HF_WAKE_NOT || !db->store.traits.local)
        return read_changes(db, watch, after) || has_reached_end(db, watch);
    /* If the caller only wants to be woken (`wake` in store.h), check the
     * watched key instead of reading the history. With many processes waiting
     * for a lock, each would otherwise read the changes of all the others. */
    if (!hf_db_get(db, watch->prefix, &row) ||
        row.record.changed > watch->after)
        return true;
    return watch->wake == HF_WAKE_CHANGED_OR_FIRST &&
           hf_db_first_in_queue(db, watch->prefix, &row) &&
           hf_bytes_is_equal(row.record.key, watch->prefix);
}

void hf_db_check_watches(struct hf_db *db, uint32_t tag)
{
    struct hf_db_list all = db->watches;
    struct hf_store_request *watch;

    db->watches = (struct hf_db_list){NULL, NULL};
    while ((watch = hf_db_remove(&all, all.first))) {
        bool is_answered = watch->tag != HF_DB_WATCH_IDLE &&
                           (has_answer(db, watch) || !hf_db_ok(db));

        if (is_answered && !hf_db_ok(db))
            hf_db_finish(db, watch);
        watch->tag = tag;
        hf_db_append(is_answered ? &db->ready : &db->watches, watch);
    }
    db->watched = db->meta.revision;
}

/* ---- notices ---- */

void hf_db_notify(struct hf_db *db, const char *format, ...)
{
    size_t used = strlen(db->notice);
    va_list args;

    if (used && used < sizeof(db->notice) - 3)
        used += (size_t)snprintf(db->notice + used, 3, "; ");
    va_start(args, format);
    vsnprintf(db->notice + used, sizeof(db->notice) - used, format, args);
    va_end(args);
}

const char *hf_sqlite_notice(struct hf_store *store)
{
    struct hf_db *db = (struct hf_db *)store;

    if (!db->notice[0])
        return NULL;
    memcpy(db->last_notice, db->notice, sizeof(db->notice));
    db->notice[0] = '\0';
    return db->last_notice;
}
