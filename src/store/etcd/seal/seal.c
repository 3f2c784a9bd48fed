/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides from what cluster.c has read whether the etcd cluster has lost data;
 * see seal.h. The checks compare the cluster with two sources. One is the store
 * record. The other is the local state file, in which this handle remembers
 * what it has seen.
 *
 * A fencing token consists of an epoch and a revision. If the cluster has lost
 * data, its revisions may repeat, and so could tokens. In that case epoch_min,
 * the lowest epoch that may be used, is raised above every known epoch, first
 * in the state file and then in the store record. That seals the store. The
 * store record also has the roster.
 */
#include "store/etcd/seal/seal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/field.h"
#include "base/words.h"
#include "store/etcd/lease/lease.h"
#include "store/etcd/pb.h"
#include "store/etcd/seal/cluster.h"
#include "store/etcd/seal/last_seen.h"
#include "store/etcd/state.h"
#include "store/etcd/watch/cache.h"
#include "store/etcd/watch/watch.h"

enum { RECORD_VERSION = 2, RECORD_SIZE = 8192 };

/*
 * The tolerance for `log_ahead` (see struct record). While a member is applying
 * an entry of the Raft log, its revision may already include that entry
 * although its applied index does not, or the reverse.
 */
enum { AHEAD_MARGIN = 2 };

struct record {
    uint32_t version;
    struct hf_store_identity identity;
    /* The store has never had an epoch or a seal, so it has granted nothing. */
    bool is_unused;
    uint8_t secret[HF_ETCD_SECRET_SIZE];
    uint64_t cluster;
    /* When the data came into this cluster, in ms since 1970, or 0 if it has
     * never been restored. It rises with each restore, even if a clock is
     * wrong. */
    int64_t restored_at_ms;
    int64_t met_at_ms; /* see struct hf_store_status */
    /* The difference between etcd's applied Raft index and etcd's revision, at
     * the time when this record was written. The difference only grows, because
     * the log also has entries that create no revision, such as grants of
     * leases. A restored snapshot keeps its revision but gets a new log, so a
     * smaller difference reveals a restore. */
    int64_t log_ahead;
    struct hf_etcd_member *members;
    size_t member_count;
    struct hf_etcd_seal seal;
    struct hf_roster_entry *arbiters;
    size_t arbiter_count;
    uint32_t arbiters_seen;
};

static const struct hf_field member_fields[] = {
    HF_FIELD(struct hf_etcd_member, id, DECIMAL, ALWAYS), HF_FIELD_END};

static const struct hf_field arbiter_fields[] = {
    HF_FIELD(struct hf_roster_entry, name, DECIMAL, ALWAYS),
    HF_FIELD(struct hf_roster_entry, place, DECIMAL, OPTIONAL),
    HF_FIELD_AS("replaced", struct hf_roster_entry, is_replaced, BOOL,
                OPTIONAL),
    HF_FIELD_AS("reported", struct hf_roster_entry, has_reported, BOOL,
                OPTIONAL),
    HF_FIELD_END};

static const struct hf_field fields[] = {
    HF_FIELD(struct record, version, U32, ALWAYS),
    HF_FIELD_AS("id", struct record, identity.id, HEX, ALWAYS),
    HF_FIELD_AS("epoch_min", struct record, identity.epoch_min, U32, ALWAYS),
    HF_FIELD_AS("unused", struct record, is_unused, BOOL, OPTIONAL),
    HF_FIELD(struct record, secret, HEX, ALWAYS),
    HF_FIELD(struct record, cluster, DECIMAL, ALWAYS),
    HF_FIELD(struct record, restored_at_ms, I64, OPTIONAL),
    HF_FIELD(struct record, met_at_ms, I64, OPTIONAL),
    HF_FIELD(struct record, log_ahead, I64, ALWAYS),
    HF_FIELD_AS("failed", struct record, seal.failed, TEXT, OPTIONAL),
    HF_FIELD_AS("witness", struct record, seal.last_seen, U32, OPTIONAL),
    HF_FIELD_AS("ttl_ms", struct record, seal.ttl_ms, I64, OPTIONAL),
    HF_FIELD_LIST_AS("members", struct record, members, member_count, ALWAYS,
                     member_fields),
    HF_FIELD_LIST_AS("arbiters", struct record, arbiters, arbiter_count,
                     OPTIONAL, arbiter_fields),
    HF_FIELD(struct record, arbiters_seen, U32, OPTIONAL),
    HF_FIELD_END};

/* ---- the record of the store --------------------------------------------- */

static void clear_record(struct record *record)
{
    free(record->members);
    free(record->arbiters);
}

static enum hf_err decode_record(const Hf__KeyValue *kv, struct record *record,
                                 struct hf_error *error)
{
    enum hf_err err = hf_field_decode(fields, (const char *)kv->value.data,
                                      kv->value.len, record, error);

    if (!err && record->version != RECORD_VERSION)
        err = hf_error_set(
            error, HF_ERR_DAMAGED,
            "the store has format %u, but this arbiter needs format %d; use "
            "the Holdfast that wrote it, or a new --etcd-prefix",
            record->version, RECORD_VERSION);
    if (err)
        clear_record(record);
    return err;
}

static ProtobufCBinaryData encode_record(struct hf_build *build,
                                         const struct record *record)
{
    ProtobufCBinaryData value = {0, NULL};
    struct hf_buf text = HF_BUF_INIT(RECORD_SIZE);

    if (!hf_field_encode(fields, record, &text)) {
        value.data = hf_build_take(build, text.size);
        value.len = text.size;
        memcpy(value.data, text.data, text.size);
    }
    hf_buf_clear(&text);
    return value;
}

ProtobufCBinaryData hf_etcd_identity_value(struct hf_build *build,
                                           uint32_t epoch_min)
{
    const struct hf_etcd *etcd = build->etcd;
    struct record record = {
        .version = RECORD_VERSION,
        .identity = etcd->last_seen.memory.identity,
        .cluster = etcd->cluster,
        .restored_at_ms = etcd->round.restored_at_ms,
        .log_ahead = etcd->log_ahead,
        .members = (struct hf_etcd_member *)(uintptr_t)etcd->members,
        .member_count = etcd->member_count,
    };
    struct hf_roster roster = etcd->round.roster;

    memcpy(record.secret, etcd->secret, sizeof(record.secret));
    if (epoch_min) {
        record.identity.epoch_min = epoch_min;
        /* A new epoch starts with a new roster. The other arbiters join it
         * again before they use the epoch. */
        roster = (struct hf_roster){.count = 0};
        if (etcd->last_seen.memory.name)
            (void)hf_roster_join(&roster, etcd->last_seen.memory.name,
                                 etcd->last_seen.place);
    } else {
        record.identity = etcd->round.identity;
        record.seal = etcd->round.seal;
        record.met_at_ms = etcd->round.met_at_ms;
        record.is_unused = etcd->round.is_unused;
    }
    record.arbiters = roster.entries;
    record.arbiter_count = roster.count;
    record.arbiters_seen = roster.count_seen;
    return encode_record(build, &record);
}

ProtobufCBinaryData hf_etcd_sealed_value(struct hf_build *build,
                                         const Hf__KeyValue *kv,
                                         const char *failed, uint32_t epoch_min)
{
    ProtobufCBinaryData value = {0, NULL};
    struct hf_error ignored;
    struct record record;

    if (decode_record(kv, &record, &ignored))
        return value;
    snprintf(record.seal.failed, sizeof(record.seal.failed), "%s", failed);
    record.seal.last_seen = record.identity.epoch_min++;
    record.identity.epoch_min = MAX(record.identity.epoch_min, epoch_min);
    record.is_unused = false;
    value = encode_record(build, &record);
    clear_record(&record);
    return value;
}

/* ---- checks -------------------------------------------------------------- */

static size_t common_members(const struct hf_etcd *etcd,
                             const struct record *record)
{
    size_t common = 0;

    for (size_t i = 0; i < record->member_count; i++) {
        for (size_t j = 0; j < etcd->member_count; j++)
            common += etcd->members[j].id == record->members[i].id;
    }
    return common;
}

/*
 * Compare the cluster with what the store record says about it. Returns the
 * text of the failed check, or NULL.
 */
static const char *check_record(const struct hf_etcd *etcd,
                                const struct record *record)
{
    const struct hf_etcd_round *round = &etcd->round;

    if (record->cluster != etcd->cluster)
        return "cluster-id: the data was restored or copied into another etcd "
               "cluster";
    /* Check the members only on a new connection. If the connection has stayed
     * open since the last successful round of checks, the cluster was not
     * rebuilt, and any change of its members was a regular one. */
    if (round->passed_on != etcd->connection &&
        2 * common_members(etcd, record) <= record->member_count)
        return "members: half or more of the members are gone, as after "
               "--force-new-cluster";
    if (round->applied - (int64_t)round->revision + AHEAD_MARGIN <
        record->log_ahead)
        return "log: the log of etcd is too short for its data, so a snapshot "
               "was restored";
    return NULL;
}

static bool is_same_store(const struct hf_etcd *etcd,
                          const struct record *record)
{
    return memcmp(etcd->last_seen.memory.identity.id, record->identity.id,
                  sizeof(record->identity.id)) == 0;
}

/*
 * Compare the cluster with what this handle remembers. Returns the text of the
 * failed check, or NULL.
 */
static const char *check_memory(const struct hf_etcd *etcd,
                                const struct record *record)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    const struct hf_etcd_round *round = &etcd->round;

    /* The store has moved to a later epoch than this handle remembers. Data
     * that was lost in earlier epochs can no longer make tokens repeat. */
    if (record->identity.epoch_min > memory->identity.epoch_min)
        return NULL;
    if (!is_same_store(etcd, record))
        return "lineage: this is not the store that an arbiter has used before";
    if (record->identity.epoch_min < memory->identity.epoch_min ||
        (record->is_unused && !memory->is_unused))
        return "epoch: an arbiter remembers a later epoch or seal, so older "
               "data was restored";
    if (round->revision < round->revision_seen)
        return "revision: an arbiter has seen a later revision, so older data "
               "was restored";
    if (round->is_commit_lost)
        return "commit: a change that etcd had acknowledged is gone";
    if (round->canary < memory->canary)
        return "canary: the last canary of an arbiter is gone, so older "
               "data was restored";
    return NULL;
}

/*
 * Fail with CONFIG if the cluster has a different store than this handle
 * remembers, and that store has a later epoch. The cluster may have been
 * rebuilt while the handle was away. But the remembered store may also still be
 * in use elsewhere, and only an operator can know which is true.
 *
 * There is no error if the cluster's store is sealed, or if this handle is
 * about to seal it. There is also no error if the different store does not have
 * a later epoch: check_memory then detects the mismatch, and the store is
 * sealed.
 */
static enum hf_err check_other_store(const struct hf_etcd *etcd,
                                     const struct record *record,
                                     struct hf_error *error)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    const struct hf_durable_file *file = etcd->last_seen.file;

    if (!memory->identity.epoch_min || memory->failed[0] ||
        record->seal.failed[0] || is_same_store(etcd, record) ||
        record->identity.epoch_min <= memory->identity.epoch_min)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "etcd has another store than this arbiter has served, so two jobs "
        "could hold one key. Correct the settings; or, if the former store is "
        "no longer in use, %s%s",
        file ? "stop the arbiter and remove " : "restart the arbiter",
        file ? file->path : "");
}

bool hf_etcd_read_copy(const struct hf_etcd *etcd, uint64_t cluster,
                       const Hf__KeyValue *kv, struct hf_etcd_copy *copy)
{
    struct hf_error ignored;
    struct record record;
    bool is_copy;

    if (decode_record(kv, &record, &ignored))
        return false;
    is_copy = record.cluster == cluster && is_same_store(etcd, &record);
    *copy = (struct hf_etcd_copy){.cluster = cluster,
                                  .restored_at_ms = record.restored_at_ms,
                                  .epoch_min = record.identity.epoch_min,
                                  .is_sealed = record.seal.failed[0] != '\0'};
    clear_record(&record);
    return is_copy;
}

/* ---- verdicts ------------------------------------------------------------ */

static void remember_seal(struct hf_etcd *etcd, const char *failed,
                          uint32_t epoch_min)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    if (memory->identity.epoch_min < epoch_min)
        memory->identity.epoch_min = epoch_min;
    /* A seal sets epoch_min to one above the highest known value. A value of 0
     * means that this handle has not read a store record yet, so there is
     * nothing to raise. In that case evaluate_record later sets epoch_min to
     * one above the value in the store record. */
    if (memory->identity.epoch_min)
        memory->identity.epoch_min++;
    memory->is_unused = false;
    snprintf(memory->failed, sizeof(memory->failed), "%s", failed);
    snprintf(etcd->notice, sizeof(etcd->notice),
             "sealing the store: failed check %s", failed);
    hf_etcd_last_seen_save(etcd);
}

void hf_etcd_seal(struct hf_etcd *etcd, const char *format, ...)
{
    char failed[HF_ETCD_FAILED_SIZE];
    va_list arguments;

    if (etcd->checks.failed[0] || etcd->last_seen.memory.failed[0])
        return;
    va_start(arguments, format);
    vsnprintf(failed, sizeof(failed), format, arguments);
    va_end(arguments);
    remember_seal(etcd, failed, 0);
    hf_etcd_require_round(etcd);
}

void hf_etcd_seal_above(struct hf_etcd *etcd, uint32_t epoch,
                        const char *failed)
{
    remember_seal(etcd, failed, epoch);
    hf_etcd_require_round(etcd);
}

/*
 * Update this handle's entry in the roster of the store record that is written
 * next. If that record is not sealed, the handle joins the roster, provided
 * that it has a state file. If the record is sealed, the handle instead reports
 * the longest TTL that it remembers: it raises the TTL in the seal to that
 * value, and marks itself as having reported. A handle that has never seen an
 * epoch in use sets no such mark. Returns whether the roster has changed.
 */
static bool sign_roster(struct hf_etcd *etcd)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    struct hf_etcd_round *round = &etcd->round;

    if (!round->seal.failed[0])
        return memory->name && hf_roster_join(&round->roster, memory->name,
                                              etcd->last_seen.place);
    if (round->seal.ttl_ms < memory->ttl_ms)
        round->seal.ttl_ms = memory->ttl_ms;
    if (!memory->open_epoch)
        return false;
    /* A handle without a state file has no lasting name, so it has never joined
     * the roster. It reports under its temporary name, and gives the size of
     * the roster as one more than it remembers. Otherwise its report could be
     * counted in place of a missing report from an arbiter that was in the
     * roster. */
    if (!memory->name)
        return hf_roster_report(&round->roster, etcd->name,
                                memory->arbiters + 1);
    return hf_roster_report(&round->roster, memory->name, memory->arbiters);
}

static void take_roster(struct hf_roster *roster, const struct record *record)
{
    *roster =
        (struct hf_roster){.count = MIN(record->arbiter_count, HF_ROSTER_MAX),
                           .count_seen = record->arbiters_seen};
    for (size_t i = 0; i < roster->count; i++)
        roster->entries[i] = record->arbiters[i];
}

/*
 * Copy the seal that this handle remembers into the store record that is
 * written next.
 */
static void plan_seal(struct hf_etcd *etcd)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    struct hf_etcd_seal *seal = &etcd->round.seal;

    etcd->round.identity.epoch_min = memory->identity.epoch_min;
    etcd->round.is_unused = false;
    memcpy(seal->failed, memory->failed, sizeof(seal->failed));
    seal->last_seen = memory->open_epoch;
    if (seal->ttl_ms < memory->ttl_ms)
        seal->ttl_ms = memory->ttl_ms;
    hf_roster_forget_reports(&etcd->round.roster);
    (void)sign_roster(etcd);
}

/*
 * Forget all leases, cached keys and watches, because the cluster may now have
 * other data than this handle has seen. For example, the handle keeps etcd
 * leases that no longer have keys, to use them again. In restored data such a
 * lease may not exist, or may still have the keys of its former holder.
 */
static void forget_data(struct hf_etcd *etcd)
{
    hf_etcd_leases_clear(etcd);
    etcd->compact_to = etcd->compact_now = 0;
    hf_etcd_cache_reset(etcd);
    hf_etcd_watch_refuse_all(etcd);
}

/*
 * Forget the remembered store if it was never used and the cluster no longer
 * has it. This happens if the arbiter was started on an empty cluster before a
 * restore, or with a wrong prefix. Nothing was lost with the unused store, so
 * it is no reason to seal or refuse another store. `record` is the store that
 * the cluster has now, or NULL if it has none.
 */
static void forget_unused_store(struct hf_etcd *etcd,
                                const struct record *record)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    if (!memory->is_unused || (record && is_same_store(etcd, record)))
        return;
    memory->identity = (struct hf_store_identity){.epoch_min = 0};
    memory->is_unused = false;
    memory->canary = memory->commit.revision = 0;
    forget_data(etcd);
    etcd->revision = etcd->round.revision;
}

/*
 * Start to remember the epoch of `record`. Rounds detect a rollback by checking
 * that etcd still has this handle's last put and its canary key (cluster.h).
 * The put and the canary revision that are remembered so far belong to the
 * previous epoch, so forget them. Until the handle makes a new put, the put
 * that wrote the store record `kv` serves as its last put, whichever handle
 * made it.
 */
static void remember_new_epoch(struct hf_etcd *etcd,
                               const struct record *record,
                               const Hf__KeyValue *kv)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;

    if (record->seal.failed[0] || etcd->round.passed_on != etcd->connection) {
        forget_data(etcd);
        etcd->revision = etcd->round.revision;
    }
    memory->identity = record->identity;
    memory->failed[0] = '\0';
    memory->canary = memory->commit.revision = 0;
    hf_etcd_last_seen_put(
        etcd, "", (struct hf_bytes){"store", 5},
        (struct hf_bytes){(const char *)kv->value.data, kv->value.len},
        (uint64_t)kv->mod_revision);
}

/* Remember where the store is. Returns whether that has changed. */
static bool remember_cluster(struct hf_etcd_memory *memory,
                             const struct record *record)
{
    uint64_t cluster = record->is_unused ? 0 : record->cluster;
    bool is_one_of_two =
        hf_begins_with(record->seal.failed, HF_CHECK_TWO_CLUSTERS);
    bool has_changed = memory->is_one_of_two != is_one_of_two ||
                       memory->cluster != cluster ||
                       memory->members != record->member_count;

    memory->cluster = cluster;
    memory->is_one_of_two = is_one_of_two;
    memory->restored_at_ms = record->restored_at_ms;
    memory->members = (uint32_t)record->member_count;
    return has_changed;
}

/*
 * Take the identity and the seal from a store record that has passed all
 * checks. The handle may use the store after this.
 */
static void accept_record(struct hf_etcd *etcd, const struct record *record,
                          const Hf__KeyValue *kv)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    const struct hf_etcd_seal *seal = &record->seal;
    int64_t ttl_ms =
        seal->ttl_ms > memory->ttl_ms ? seal->ttl_ms : memory->ttl_ms;
    bool is_new = memory->failed[0] ||
                  record->identity.epoch_min > memory->identity.epoch_min;

    if (is_new)
        remember_new_epoch(etcd, record, kv);
    is_new |= remember_cluster(memory, record);
    is_new |= memory->is_unused != record->is_unused;
    memory->is_unused = record->is_unused;
    if (!seal->failed[0]) {
        /* open_epoch is the last epoch that this handle saw without a seal.
         * After a seal, the handle shows it to the operator. In a store that
         * was never used, no epoch has been started yet, so open_epoch stays 0.
         * sign_roster does not count the report of a handle whose open_epoch is
         * 0. */
        uint32_t epoch = record->is_unused ? 0 : record->identity.epoch_min;

        is_new |= memory->open_epoch != epoch;
        memory->open_epoch = epoch;
        hf_etcd_last_seen_arbiters(etcd, (uint32_t)record->arbiter_count);
        etcd->lost_leases_end = (struct hf_time){0};
        etcd->checks.unheard = 0;
    } else {
        if (is_new || !etcd->checks.failed[0])
            etcd->checks.sealed_at = etcd->now;
        etcd->checks.unheard = hf_roster_unheard(&etcd->round.roster);
        /* A client whose lease etcd has lost does not know that, and may rely
         * on the lease until its TTL is over. The seal has stopped all
         * renewals, so every lost lease ends within the longest TTL after the
         * seal. Add 1 %, because the clients' clocks may run slower than
         * ours. */
        etcd->lost_leases_end = hf_time_add(
            etcd->checks.sealed_at, hf_duration_ms(ttl_ms + ttl_ms / 100));
    }
    if (is_new)
        hf_etcd_last_seen_save(etcd);
    etcd->identity = record->identity;
    etcd->identity_revision = (uint64_t)kv->mod_revision;
    memcpy(etcd->checks.failed, seal->failed, sizeof(seal->failed));
    etcd->checks.last_seen_here = memory->open_epoch;
    etcd->checks.last_seen_sealer = seal->last_seen;
    etcd->checks.members = (uint32_t)etcd->member_count;
    etcd->status.met_at_ms = record->met_at_ms;
    etcd->round.has_split_brain = false;
}

/* Choose the two times of the store record that is written next. */
static void plan_times(struct hf_etcd *etcd, const struct record *record)
{
    int64_t now_ms = etcd->sys->wall(etcd->sys).ns / 1000000;
    int64_t last_ms =
        MAX(record->restored_at_ms, etcd->last_seen.memory.restored_at_ms);
    struct hf_etcd_round *round = &etcd->round;

    round->restored_at_ms = record->cluster == etcd->cluster
                                ? record->restored_at_ms
                                : MAX(now_ms, last_ms + 1);
    round->met_at_ms =
        record->member_count == etcd->member_count ? record->met_at_ms : 0;
    if (round->has_split_brain && !round->met_at_ms)
        round->met_at_ms = now_ms;
}

static enum hf_etcd_verdict evaluate_record(struct hf_etcd *etcd,
                                            const struct record *record,
                                            const Hf__KeyValue *kv)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    const char *failed = check_record(etcd, record);

    /* A check failed before this handle had read any store record, so
     * remember_seal knew no epoch_min that it could raise. Raise the value from
     * this record now. */
    if (memory->failed[0] && !memory->identity.epoch_min) {
        memory->identity.epoch_min = record->identity.epoch_min + 1;
        /* Save the epoch of the seal now. Otherwise a restart would seal the
         * store a second time. */
        hf_etcd_last_seen_save(etcd);
    }
    /* An operator has added this arbiter's server to the other cluster. */
    if (memory->is_one_of_two && memory->cluster != etcd->cluster &&
        is_same_store(etcd, record))
        hf_etcd_take_seal_along(etcd);
    memcpy(etcd->secret, record->secret, sizeof(etcd->secret));
    etcd->round.identity = record->identity;
    etcd->round.is_unused = record->is_unused;
    etcd->round.seal = record->seal;
    take_roster(&etcd->round.roster, record);
    plan_times(etcd, record);
    if (memory->failed[0] &&
        record->identity.epoch_min < memory->identity.epoch_min) {
        plan_seal(etcd);
        return HF_ETCD_VERDICT_WRITE;
    }
    if (!failed && !memory->failed[0])
        failed = check_memory(etcd, record);
    if (failed) {
        remember_seal(etcd, failed, record->identity.epoch_min);
        plan_seal(etcd);
        return HF_ETCD_VERDICT_WRITE;
    }
    if (sign_roster(etcd) || (etcd->round.needs_barrier && !etcd->has_alarm) ||
        record->met_at_ms != etcd->round.met_at_ms ||
        record->member_count != etcd->member_count ||
        common_members(etcd, record) != etcd->member_count)
        return HF_ETCD_VERDICT_WRITE;
    accept_record(etcd, record, kv);
    return HF_ETCD_VERDICT_USE;
}

enum hf_etcd_verdict hf_etcd_evaluate_round(struct hf_etcd *etcd,
                                            const Hf__KeyValue *kv,
                                            struct hf_error *error)
{
    const struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    struct hf_etcd_round *round = &etcd->round;
    enum hf_etcd_verdict verdict;
    struct record record;

    if (kv) {
        if (decode_record(kv, &record, error)) {
            etcd->is_unusable = true;
            return HF_ETCD_VERDICT_ERROR;
        }
        forget_unused_store(etcd, &record);
        if (!memory->cluster &&
            hf_etcd_check_cluster_id(etcd, record.cluster, record.member_count,
                                     error)) {
            verdict = HF_ETCD_VERDICT_ERROR;
        } else if (check_other_store(etcd, &record, error)) {
            etcd->is_unusable = true;
            verdict = HF_ETCD_VERDICT_ERROR;
        } else {
            verdict = evaluate_record(etcd, &record, kv);
        }
        clear_record(&record);
        return verdict;
    }
    if (etcd->sys->random(etcd->sys, round->identity.id,
                          sizeof(round->identity.id))) {
        (void)hf_error_set(error, HF_ERR_UNAVAILABLE,
                           "no random bytes for a new store");
        return HF_ETCD_VERDICT_ERROR;
    }
    forget_unused_store(etcd, NULL);
    round->identity.epoch_min = HF_FIRST_EPOCH_ETCD;
    round->is_unused = true;
    round->restored_at_ms = round->met_at_ms = 0;
    round->seal = (struct hf_etcd_seal){.last_seen = 0};
    round->roster = (struct hf_roster){.count = 0};
    if (memory->identity.epoch_min && !memory->failed[0])
        remember_seal(
            etcd,
            "empty: the cluster has lost its data and has no epoch record", 0);
    if (memory->identity.epoch_min)
        plan_seal(etcd);
    else
        (void)sign_roster(etcd);
    return HF_ETCD_VERDICT_WRITE;
}

bool hf_etcd_is_new_epoch(const struct hf_etcd *etcd, uint32_t epoch)
{
    if (epoch != etcd->identity.epoch_min)
        return epoch > etcd->identity.epoch_min;
    return etcd->checks.failed[0] || etcd->last_seen.memory.is_unused;
}
