/* SPDX-License-Identifier: Apache-2.0 */
#include "cmd/lockaudit/source.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/call.h"
#include "client/command_key.h"
#include "client/open.h"

enum { PAGE_ROWS = 8192 };
/* How many rows to search for one with a real time. */
enum { NEXT_ROWS = 16 };

struct reading {
    struct source *source;
    struct hf_sys *sys;
    int64_t now_ms;
    struct hf_sink *sink;           /* or NULL */
    struct hf_transport *transport; /* or NULL */
    struct hf_request epoch;        /* answered, if there is a transport */
    struct hf_request list; /* the holds at that moment, if asked_ms is set */
    /* The store takes over from the sink behind this. Epoch 0: it does not. */
    struct hf_audit_position seam;
    uint32_t skipped;    /* changes of that revision, which may have more */
    const char *gap;     /* the row that is due before the store's next one */
    bool is_restore_due; /* its gap lies ahead in the store's changes */
    int64_t earliest_ms; /* see hf_audit_row_narrow */
};

static enum hf_err give_fact(struct source *source, const char *change,
                             const struct hf_audit_position *at,
                             int64_t time_ms, struct hf_error *error)
{
    struct hf_audit_row row = {.at = *at, .time_ms = time_ms};

    snprintf(row.change, sizeof(row.change), "%s", change);
    return source->take(source, &row, error);
}

/* A key stands for its slots, and that of a command for all its lines. */
static enum hf_err give(struct source *source, const struct hf_audit_row *row,
                        struct hf_error *error)
{
    size_t size = strlen(source->key);
    bool is_asked_for = strncmp(row->key, source->key, size) == 0 &&
                        (!source->is_whole || !row->key[size] ||
                         hf_key_command_size(row->key) == size ||
                         hf_key_slot_of(row->key, source->key));

    if (is_asked_for || !row->key[0])
        return source->take(source, row, error);
    if (!source->asked_ms || !hf_audit_row_reach(row))
        return HF_ERR_OK;
    return give_fact(source, "checkpoint", &row->at, hf_audit_row_reach(row),
                     error);
}

/* ---- the sink ---- */

/* Rows of other keys may show that the trail is whole beyond the time of
 * interest. Only those between `last` and `limit` count. */
static enum hf_err reach(struct reading *reading,
                         const struct hf_audit_row *last,
                         const struct hf_audit_position *limit,
                         struct hf_error *error)
{
    struct source *source = reading->source;
    struct hf_sink_query query = {.lineage = last->at.lineage,
                                  .after = last->at,
                                  .from_ms = source->asked_ms + 1};
    struct hf_audit_row next[NEXT_ROWS];
    size_t count;

    if (!source->asked_ms || !last->at.epoch ||
        hf_audit_row_reach(last) > source->asked_ms)
        return HF_ERR_OK;
    if (reading->sink->ops->read(reading->sink, &query, next, NEXT_ROWS, &count,
                                 error))
        return error->code;
    for (size_t i = 0; i < count; i++) {
        int64_t ms = hf_audit_row_reach(&next[i]);

        if (ms > source->asked_ms &&
            hf_audit_position_compare(&next[i].at, limit) < 0)
            return give_fact(source, "checkpoint", &next[i].at, ms, error);
    }
    return HF_ERR_OK;
}

/* A gap may be noticed long after it has ended, with the next row of any key.
 */
static enum hf_err narrow_gap(struct reading *reading, struct hf_audit_row *gap,
                              struct hf_error *error)
{
    struct hf_sink_query query = {.lineage = gap->at.lineage, .after = gap->at};
    struct hf_audit_row next[NEXT_ROWS];
    size_t count;

    if (reading->sink->ops->read(reading->sink, &query, next, NEXT_ROWS, &count,
                                 error))
        return error->code;
    for (size_t i = 0; i < count; i++) {
        if (next[i].time_ms < gap->time_ms)
            gap->time_ms = next[i].time_ms;
    }
    return HF_ERR_OK;
}

static enum hf_err give_kept(struct reading *reading, struct hf_audit_row *last,
                             struct hf_audit_row *row, struct hf_error *error)
{
    if (reading->seam.epoch &&
        strcmp(row->at.lineage, reading->seam.lineage) == 0 &&
        hf_audit_position_compare(&row->at, &reading->seam) > 0)
        return HF_ERR_OK;
    if ((strcmp(row->at.lineage, last->at.lineage) != 0 ||
         (!row->key[0] && strcmp(row->change, "checkpoint") != 0)) &&
        reach(reading, last, &row->at, error))
        return error->code;
    if ((strcmp(row->change, "missed") == 0 ||
         strcmp(row->change, "watching") == 0) &&
        narrow_gap(reading, row, error))
        return error->code;
    *last = *row;
    return give(reading->source, row, error);
}

static enum hf_err read_sink(struct reading *reading, struct hf_error *error)
{
    struct hf_sink_query query = {.key = reading->source->key,
                                  .is_prefix = true};
    struct hf_audit_row *rows = calloc(PAGE_ROWS, sizeof(*rows));
    struct hf_audit_position end = {.epoch = UINT32_MAX};
    struct hf_audit_row last = {.token = 0};
    size_t count = PAGE_ROWS;
    enum hf_err err = HF_ERR_OK;

    if (!rows)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    while (!err && count == PAGE_ROWS) {
        err = reading->sink->ops->read(reading->sink, &query, rows, PAGE_ROWS,
                                       &count, error);
        for (size_t i = 0; !err && i < count; i++) {
            query.after = rows[i].at;
            err = give_kept(reading, &last, &rows[i], error);
        }
    }
    free(rows);
    return err ? err : reach(reading, &last, &end, error);
}

/* ---- the store ---- */

/* Give the gaps before the change with this revision and time. */
static enum hf_err give_gaps(struct reading *reading, uint64_t revision,
                             int64_t time_ms, struct hf_error *error)
{
    const struct hf_epoch_info *store = &reading->epoch.out.epoch;
    struct hf_audit_row row = {.at.epoch = store->restored_epoch,
                               .change = "missed",
                               .cause = "restored",
                               .time_ms = time_ms - 1};
    const char *gap = reading->gap;

    reading->gap = NULL;
    if (gap &&
        give_fact(reading->source, gap, &reading->seam, time_ms - 1, error))
        return error->code;
    if (!reading->is_restore_due || revision <= store->restored_after)
        return HF_ERR_OK;
    reading->is_restore_due = false;
    if (!gap && store->epoch == store->restored_epoch)
        row.time_ms = store->at_wall_ms;
    return give(reading->source, &row, error);
}

static struct hf_audit_row row_of(const struct reading *reading,
                                  const struct hf_event *event, int64_t seen_ms)
{
    struct hf_audit_row row;

    hf_audit_row_of(event, seen_ms, &row);
    memcpy(row.at.lineage, reading->seam.lineage, sizeof(row.at.lineage));
    return row;
}

static bool is_grant(const struct hf_event *event)
{
    return event->kind == HF_EVENT_GRANTED ||
           event->kind == HF_EVENT_HANDED_OVER;
}

static enum hf_err give_events(struct reading *reading,
                               const struct hf_request *watch,
                               struct hf_error *error)
{
    size_t timed = 0;

    for (size_t i = 0; i < watch->out.watch.event_count; i++) {
        const struct hf_event *event = &watch->out.watch.events[i];
        /* Whatever the store has reported is over by "now". */
        int64_t seen_ms = reading->now_ms - 1;
        struct hf_audit_row row;

        if (event->revision > watch->in.watch.until)
            break;
        if (event->revision == reading->seam.revision &&
            reading->skipped++ <= reading->seam.index)
            continue;
        /* etcd has no time for an expiry, but it was before what follows. */
        while (timed < watch->out.watch.event_count &&
               (timed <= i || !is_grant(&watch->out.watch.events[timed])))
            timed++;
        if (event->wall_ms || is_grant(event))
            seen_ms = 0;
        else if (timed < watch->out.watch.event_count)
            seen_ms = watch->out.watch.events[timed].info.who.since_wall_ms;
        row = row_of(reading, event, seen_ms);
        if (hf_supports(reading->transport, HF_FEATURE_PAGED_WATCH))
            hf_audit_row_narrow(event, &reading->earliest_ms, &row);
        if (give_gaps(reading, event->revision, row.time_ms, error) ||
            give(reading->source, &row, error))
            return error->code;
    }
    return HF_ERR_OK;
}

static enum hf_err read_changes(struct reading *reading, bool *is_complete,
                                struct hf_error *error)
{
    struct hf_transport *transport = reading->transport;
    struct hf_request watch = {.kind = HF_REQUEST_WATCH,
                               .in.watch.after = reading->seam.revision,
                               .in.watch.until =
                                   reading->epoch.out.epoch.store_revision};
    struct hf_span quiet = hf_call_watch_limit(transport);
    struct hf_sys *sys = reading->sys;
    enum hf_err err = HF_ERR_OK;

    memcpy(watch.cluster, reading->epoch.cluster, sizeof(watch.cluster));
    watch.in.watch.most = hf_call_page_size(transport);
    watch.in.watch.after -= reading->seam.epoch && watch.in.watch.after;
    while (!err && watch.in.watch.after < watch.in.watch.until) {
        hf_call_begin(sys, transport, &watch);
        if (!hf_call_wait(sys, transport, &watch,
                          hf_time_add(sys->steady(sys), quiet))) {
            hf_call_cancel(sys, transport, &watch);
            hf_request_clear(&watch);
            break;
        }
        if (watch.answer == HF_ANSWER_FAILED)
            err = hf_error_set(error, watch.error.code, "%s", watch.error.text);
        else
            err = give_events(reading, &watch, error);
        if (watch.out.watch.missed &&
            watch.out.watch.compacted > reading->seam.revision && !reading->gap)
            reading->gap = "missed";
        if (watch.out.watch.missed &&
            watch.out.watch.compacted > reading->epoch.out.epoch.revision)
            reading->is_restore_due = false;
        hf_call_next_page(&watch);
        hf_request_clear(&watch);
    }
    *is_complete = !hf_supports(transport, HF_FEATURE_PAGED_WATCH) ||
                   watch.in.watch.after >= watch.in.watch.until;
    if (!err && !*is_complete)
        fprintf(stderr,
                "lockaudit: the arbiter has not reported revisions %" PRIu64
                " to %" PRIu64 "\n",
                watch.in.watch.after + 1, watch.in.watch.until);
    return err ? err : give_gaps(reading, UINT64_MAX, reading->now_ms, error);
}

/* A hold may be older than all changes. And the embedded store keeps the record
 * of a dead holder until somebody else wants the key. */
static enum hf_err give_current(struct reading *reading,
                                const struct hf_hold_info *info,
                                struct hf_error *error)
{
    bool is_over = info->lease_known && (info->proof == HF_PROOF_DEAD ||
                                         info->lease_remaining_ms < 0);
    struct hf_event event = {.kind = HF_EVENT_ENDED, .info = *info};
    struct hf_audit_row row = row_of(reading, &event, reading->now_ms - 1);

    if (!info->token)
        return HF_ERR_OK;
    if (!is_over)
        snprintf(row.change, sizeof(row.change), "held");
    return give(reading->source, &row, error);
}

static enum hf_err read_store(struct reading *reading, struct hf_error *error)
{
    const struct hf_request *list = &reading->list;
    bool is_complete;
    enum hf_err err = read_changes(reading, &is_complete, error);

    /* A sealed store may have lost its last changes. */
    if (err || !is_complete || !reading->source->asked_ms ||
        reading->epoch.out.epoch.sealed)
        return err;
    for (size_t i = 0; !err && i < list->out.records.info_count; i++)
        err = give_current(reading, &list->out.records.infos[i], error);
    if (err || list->out.records.more)
        return err;
    return give_fact(reading->source, "present", &reading->seam,
                     reading->now_ms - 1, error);
}

/* ---- both ---- */

static enum hf_err find_key(struct reading *reading, struct hf_error *error)
{
    struct source *source = reading->source;
    const char *operand = source->operand ? source->operand : "";
    size_t size = strlen(operand);

    source->is_whole = size && operand[size - 1] != '/';
    if (operand[0] == '/')
        return hf_command_key(reading->sys, reading->transport, operand,
                              source->key, error);
    if (source->is_whole)
        return hf_key_complete(operand, HF_KEY_DEFAULT_HOME, source->key,
                               error);
    if (size >= sizeof(source->key))
        return hf_error_set(error, HF_ERR_USAGE, "the prefix is too long");
    memcpy(source->key, operand, size + 1);
    return HF_ERR_OK;
}

/* Lists and watches silently leave out the keys that we may not see. */
static bool is_hidden(struct reading *reading, struct hf_error *error)
{
    struct hf_request show = {.kind = HF_REQUEST_SHOW, .in.list.limit = 1};
    enum hf_err err;

    if (!hf_supports(reading->transport, HF_FEATURE_PERSONS) ||
        !reading->source->is_whole)
        return false;
    memcpy(show.key, reading->source->key, HF_KEY_SIZE);
    err = hf_call(reading->sys, reading->transport, &show, error);
    hf_request_clear(&show);
    return err == HF_ERR_DENIED;
}

/* The list comes right after the revision. An old hold that ended between the
 * two would be in neither the list nor the changes. */
static enum hf_err read_from_store(struct reading *reading,
                                   struct hf_error *error)
{
    struct hf_request *list = &reading->list;

    reading->epoch.kind = HF_REQUEST_EPOCH_SHOW;
    reading->epoch.in.epoch_show.skip_leases = true;
    reading->epoch.whole = reading->source->is_whole;
    memcpy(reading->epoch.key, reading->source->key, HF_KEY_SIZE);
    list->kind = HF_REQUEST_LIST;
    list->in.list.limit = HF_STORE_LIST_MAX;
    list->in.list.all = true;
    memcpy(list->key, reading->source->key, HF_KEY_SIZE);
    memcpy(list->cluster, reading->epoch.cluster, sizeof(list->cluster));
    if (is_hidden(reading, error) ||
        hf_call(reading->sys, reading->transport, &reading->epoch, error))
        return error->code;
    if (!reading->source->asked_ms || reading->epoch.out.epoch.sealed)
        return HF_ERR_OK;
    return hf_call(reading->sys, reading->transport, list, error);
}

static enum hf_err read_both(struct lockaudit *audit, struct reading *reading,
                             struct hf_error *error)
{
    const struct hf_open_options options = {.store = audit->store,
                                            .read_only = true};
    const struct hf_epoch_info *epoch = &reading->epoch.out.epoch;
    struct hf_error away;
    enum hf_err err =
        hf_open(reading->sys, &options, &reading->transport, &away);

    if (find_key(reading, error))
        return error->code;
    /* A key has its cluster; any other one would say that nobody held it. */
    if (audit->cluster && !reading->source->is_whole)
        snprintf(reading->epoch.cluster, sizeof(reading->epoch.cluster), "%s",
                 audit->cluster);
    if (!err)
        err = read_from_store(reading, &away);
    if (!audit->sink) {
        reading->gap = "watching";
        reading->is_restore_due = epoch->restored_epoch != 0;
        if (!err && !epoch->exists)
            fprintf(stderr, "lockaudit: nothing has been locked at %s\n",
                    reading->transport->name);
        return err ? hf_error_set(error, err, "%s", away.text)
                   : read_store(reading, error);
    }
    if (lockaudit_open_sink(audit, true, &reading->sink, error))
        return error->code;
    if (err)
        fprintf(stderr, "lockaudit: reading only the audit trail: %s\n",
                away.text);
    else if (epoch->exists &&
             reading->sink->ops->last(reading->sink, epoch->store_id,
                                      &reading->seam, error))
        return error->code;
    /* After a restore, revisions mean something else. */
    if (err || epoch->sealed || reading->seam.epoch != epoch->epoch ||
        reading->seam.revision > epoch->store_revision)
        reading->seam.epoch = 0;
    err = read_sink(reading, error);
    return err || !reading->seam.epoch ? err : read_store(reading, error);
}

enum hf_err source_read(struct lockaudit *audit, struct source *source,
                        struct hf_error *error)
{
    struct reading reading = {
        .source = source, .sys = &audit->sys, .now_ms = audit->now_ms};
    enum hf_err err = read_both(audit, &reading, error);

    hf_request_clear(&reading.epoch);
    hf_request_clear(&reading.list);
    hf_sink_close(reading.sink);
    if (reading.transport)
        reading.transport->ops->close(reading.transport);
    return err;
}
