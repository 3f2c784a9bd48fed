/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The internal operation that reads the epoch record into the core's cache and
 * decides whether the store is sealed; see core/epoch/seal.h.
 *
 * The SQLite store knows by itself which epochs are safe (keeps_epoch in
 * store/store.h). So on SQLite this operation also creates the record and
 * raises the epoch, and no operator is needed.
 */
#include <string.h>

#include "core/admin/freeze.h"
#include "core/epoch/seal.h"
#include "core/op.h"

enum { READING, WRITING };
enum { READ_EPOCH, READ_FREEZES, READ_PAST_FREEZES, READ_MAP };
enum { RETRIES_MAX = 5 };

static void read_record(struct hf_op *op)
{
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.epoch);
    (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_FREEZES);
    (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_PAST_FREEZES);
    if (op->core->options.map)
        (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_MAP);
    /* Tell the store that another request follows at once, so that it can keep
     * its file lock. */
    op->txn.send.store.more = true;
    op->state = READING;
    hf_op_send(op, &op->txn.send);
}

static void finish(struct hf_op *op)
{
    struct hf_core *core = op->core;

    core->seal.reading = NULL;
    hf_op_end(op);
}

/*
 * Record that the epoch cannot be read, and end this operation. core.c then
 * fails all operations that wait for the epoch.
 */
static void give_up(struct hf_op *op, const struct hf_error *error)
{
    op->core->seal.failed = true;
    op->core->seal.why = *error;
    finish(op);
}

/*
 * Write the epoch record with this epoch. `revision` is that of the record to
 * replace, or 0 if there is none.
 */
static void write_record(struct hf_op *op, uint32_t epoch, uint64_t revision,
                         const char *why)
{
    struct hf_epoch_record record = {
        .version = HF_RECORD_VERSION,
        .epoch = epoch,
        .by = "store",
        .at_wall_ms = op->core->wall.ns / 1000000,
    };
    struct hf_error error;

    if (epoch > HF_EPOCH_MAX) {
        (void)hf_error_set(&error, HF_ERR_SEALED,
                           "the store has used up its epochs");
        give_up(op, &error);
        return;
    }
    memcpy(record.store_id, op->u.seal.identity.id, sizeof(record.store_id));
    if (revision) {
        record.restored_epoch = epoch;
        record.restored_after = op->txn.send.store.revision;
    }
    memcpy(record.why, why, strlen(why) + 1);
    if (hf_record_encode_epoch(&record, &op->u.seal.value)) {
        (void)hf_error_set(&error, HF_ERR_NOMEM, "out of memory");
        give_up(op, &error);
        return;
    }
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->u.seal.identity;
    op->txn.send.store.epoch = epoch;
    if (revision)
        hf_txn_if_unchanged(&op->txn, op->paths.epoch, revision);
    else
        hf_txn_if_absent(&op->txn, op->paths.epoch);
    hf_txn_put(&op->txn, HF_THEN, op->paths.epoch, op->u.seal.value.text,
               op->u.seal.value.size, 0);
    op->state = WRITING;
    hf_op_send(op, &op->txn.send);
}

/*
 * Store the result in the core's cache, and end the operation. If `sealed` is
 * not OK, the store is sealed for the reason `why`.
 */
static void cache_epoch(struct hf_op *op, const struct hf_epoch_record *record,
                        uint64_t revision, enum hf_err sealed, const char *why)
{
    struct hf_seal *seal = &op->core->seal;
    const struct hf_store_checks *checks = op->core->options.traits.checks;

    seal->known = true;
    seal->sealed = sealed != HF_ERR_OK;
    seal->epoch = record ? record->epoch : 0;
    seal->began_ms = record ? record->at_wall_ms : 0;
    seal->barrier = record ? record->barrier : (struct hf_policy_barrier){0};
    seal->revision = revision;
    seal->identity = op->u.seal.identity;
    if (sealed && checks && checks->failed[0])
        (void)hf_error_set(&seal->why, sealed, "sealed: failed check %s",
                           checks->failed);
    else if (sealed)
        (void)hf_error_set(&seal->why, sealed, "%s", why);
    finish(op);
}

/*
 * Decide whether the epoch record `found`, which may be NULL, is valid for this
 * store. It is invalid if it is missing, outdated or from another store. An
 * invalid record is replaced if the store is SQLite (keeps_epoch) and the core
 * may write. If it cannot be replaced, the store is treated as sealed. If the
 * record shows that an operator has begun to raise the epoch and has not
 * finished, the store is always treated as sealed.
 */
static void check_record(struct hf_op *op, const struct hf_record *found)
{
    const struct hf_store_identity *identity = &op->u.seal.identity;
    const struct hf_core_options *options = &op->core->options;
    bool keeps_epoch = options->traits.keeps_epoch && !options->read_only;
    struct hf_epoch_record record;
    struct hf_error error;

    if (!found) {
        if (keeps_epoch)
            write_record(op, identity->epoch_min, 0, "first use");
        else
            cache_epoch(op, NULL, 0, HF_ERR_SEALED,
                        "sealed: the store has no epoch "
                        "record; " HF_EMPTY_CLUSTER_ADVICE "NAME");
        return;
    }
    if (hf_record_decode_epoch(found->value, &record, &error) ||
        hf_freezes_decode(hf_txn_record(&op->txn, READ_FREEZES),
                          &op->core->seal.freezes, &error) ||
        hf_freezes_decode_past(hf_txn_record(&op->txn, READ_PAST_FREEZES),
                               &op->core->seal.past_freezes, &error) ||
        (options->map && hf_record_decode_map(hf_txn_record(&op->txn, READ_MAP),
                                              &op->core->seal.map, &error))) {
        give_up(op, &error);
        return;
    }
    if (record.sealed) {
        cache_epoch(
            op, &record, found->changed, HF_ERR_SEALED,
            "sealed: an advance of the epoch has not finished; run lockctl "
            "epoch advance to finish it");
        return;
    }
    if (memcmp(record.store_id, identity->id, sizeof(identity->id)) != 0) {
        uint32_t past = record.epoch > identity->epoch_min
                            ? record.epoch
                            : identity->epoch_min;

        if (keeps_epoch)
            write_record(op, past + 1, found->changed, "another store's file");
        else
            cache_epoch(op, &record, found->changed, HF_ERR_SEALED,
                        "sealed: the epoch record belongs to another store");
        return;
    }
    if (record.epoch < identity->epoch_min) {
        if (keeps_epoch)
            write_record(op, identity->epoch_min, found->changed,
                         "revisions might have repeated");
        else
            cache_epoch(op, &record, found->changed, HF_ERR_SEALED,
                        "sealed: revisions may repeat in the current epoch");
        return;
    }
    cache_epoch(op, &record, found->changed, HF_ERR_OK, "");
}

static void seal_answer(struct hf_op *op, struct hf_send *send)
{
    struct hf_store_request *store = &send->store;

    switch (store->outcome) {
    case HF_OUTCOME_COMMITTED:
        if (op->state == READING) {
            op->u.seal.identity = store->identity;
            check_record(op, hf_txn_record(&op->txn, READ_EPOCH));
            return;
        }
        break; /* We or somebody else have written the record. Read it again. */
    case HF_OUTCOME_REFUSED:
    case HF_OUTCOME_UNKNOWN:
        /* The write was conditional, so it is safe to read and decide again. */
        break;
    case HF_OUTCOME_FAILED:
        give_up(op, &store->error);
        return;
    }
    if (++op->u.seal.retries > RETRIES_MAX) {
        struct hf_error error;

        (void)hf_error_set(&error, HF_ERR_UNAVAILABLE,
                           "cannot read or write the epoch record");
        give_up(op, &error);
        return;
    }
    read_record(op);
}

const struct hf_op_kind hf_op_seal = {
    .name = "SEAL",
    .size = sizeof(((struct hf_op *)0)->u.seal),
    .start = read_record,
    .answer = seal_answer,
};

bool hf_seal_require_known(struct hf_op *op)
{
    struct hf_core *core = op->core;
    struct hf_op *reading;

    if (core->seal.known)
        return true;
    hf_op_block(op);
    if (core->seal.reading)
        return false;
    reading = hf_op_new(core, &hf_op_seal, NULL);
    if (!reading) {
        hf_op_unblock(op);
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for reading the epoch");
        return false;
    }
    core->seal.reading = reading;
    hf_op_paths(reading, "", NULL, NULL);
    reading->kind->start(reading);
    return false;
}

bool hf_seal_require_open(struct hf_op *op)
{
    struct hf_core *core = op->core;

    if (!hf_seal_require_known(op))
        return false;
    if (!core->seal.sealed)
        return true;
    hf_op_fail_with(op, &core->seal.why);
    return false;
}

struct hf_policy_barrier hf_core_barrier(const struct hf_core *core)
{
    return core->seal.barrier;
}

void hf_seal_forget(struct hf_core *core)
{
    core->seal.known = false;
}

bool hf_seal_agrees(const struct hf_core *core, const struct hf_record *record)
{
    return core->seal.known && record && record->changed == core->seal.revision;
}

bool hf_seal_continues(const struct hf_core *core,
                       const struct hf_record *record)
{
    const struct hf_seal *seal = &core->seal;
    struct hf_epoch_record now;

    if (record && !seal->sealed && record->changed == seal->revision)
        return true;
    return record && !seal->sealed &&
           !hf_record_decode_epoch(record->value, &now, NULL) && !now.sealed &&
           now.epoch == seal->epoch &&
           memcmp(now.store_id, seal->identity.id, sizeof(now.store_id)) == 0;
}
