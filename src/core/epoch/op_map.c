/* SPDX-License-Identifier: Apache-2.0 */
/*
 * MAP_SHOW and MAP_MOVE: read and change the shard map record of one etcd
 * cluster. A move changes the map from one assignment of keys to another. Each
 * change of the map also rewrites the epoch record. Every grant is conditional
 * on the epoch record, so a grant that was decided according to an older map
 * cannot commit, whichever arbiter has sent it.
 */
#include <stdlib.h>
#include <string.h>

#include "core/epoch/seal.h"
#include "core/op.h"

enum { START, READ, WRITE };
enum { READ_EPOCH, READ_MAP };

static void map_start(struct hf_op *op)
{
    if (!op->core->options.map) {
        hf_op_fail(op, HF_ERR_USAGE,
                   "only an arbiter on etcd can have a shard map");
        return;
    }
    hf_op_prefixes(op, "");
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.epoch);
    (void)hf_txn_get(&op->txn, HF_THEN, HF_PATH_MAP);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

static void show(struct hf_op *op, const struct hf_record *epoch,
                 const struct hf_map_record *record)
{
    struct hf_map_info *info = malloc(sizeof(*info));

    if (!info) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the shard map");
        return;
    }
    *info = (struct hf_map_info){*op->core->options.map, *record,
                                 epoch ? epoch->changed : 0};
    op->request->out.maps.items = info;
    op->request->out.maps.count = 1;
    hf_op_finish(op, HF_ANSWER_DONE);
}

static void overtaken(struct hf_op *op)
{
    hf_op_finish(op, HF_ANSWER_NOT_HELD);
}

/*
 * Update the record for one step of a move: either the beginning or the end of
 * the move. Returns false if the step does not fit the state of the record.
 */
static bool take_step(const struct hf_map_config *config,
                      const struct hf_map_step *step, uint32_t epoch,
                      struct hf_map_record *record)
{
    if (hf_map_is_empty(&config->map))
        return false;
    if ((step->finish || !hf_map_is_empty(&record->next)) &&
        !hf_map_is_same(&record->next, &config->map))
        return false;
    record->version = HF_RECORD_VERSION;
    memcpy(record->name, config->name, sizeof(record->name));
    memcpy(record->ids, step->ids, sizeof(record->ids));
    record->gains = step->gains && !step->finish;
    if (step->finish) {
        record->map = config->map;
        memset(&record->next, 0, sizeof(record->next));
    } else {
        record->next = config->map;
        record->epoch = epoch;
    }
    return true;
}

static void move(struct hf_op *op, const struct hf_record *found,
                 struct hf_map_record *record)
{
    const struct hf_map_step *step = &op->request->in.step;
    struct hf_store_identity identity = op->txn.send.store.identity;
    struct hf_epoch_record epoch;
    struct hf_error error;

    if (found && hf_record_decode_epoch(found->value, &epoch, &error)) {
        hf_op_fail_with(op, &error);
        return;
    }
    if (!found || found->changed != step->revision || epoch.sealed ||
        epoch.epoch < identity.epoch_min ||
        !take_step(op->core->options.map, step, epoch.epoch, record)) {
        overtaken(op);
        return;
    }
    if (hf_record_encode_epoch(&epoch, &op->u.map.epoch) ||
        hf_record_encode_map(record, &op->u.map.value)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the shard map");
        return;
    }
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, step->revision);
    hf_txn_put(&op->txn, HF_THEN, op->paths.epoch, op->u.map.epoch.text,
               op->u.map.epoch.size, 0);
    hf_txn_put(&op->txn, HF_THEN, HF_PATH_MAP, op->u.map.value.text,
               op->u.map.value.size, 0);
    op->state = WRITE;
    hf_op_send(op, &op->txn.send);
}

static void was_read(struct hf_op *op)
{
    const struct hf_record *epoch = hf_txn_record(&op->txn, READ_EPOCH);
    struct hf_map_record record;
    struct hf_error error;

    /*
     * If the epoch record has changed, the shard map may have changed too, so
     * make the core read both again. The core might not notice in any other
     * way. While keys move between clusters, it refuses requests for them by
     * its cached map, without asking the store. It could thus go on refusing
     * them after the move has ended.
     */
    if (!hf_seal_agrees(op->core, epoch))
        hf_seal_forget(op->core);
    if (hf_record_decode_map(hf_txn_record(&op->txn, READ_MAP), &record,
                             &error))
        hf_op_fail_with(op, &error);
    else if (op->request->kind == HF_REQUEST_MAP_SHOW)
        show(op, epoch, &record);
    else
        move(op, epoch, &record);
}

static void map_answer(struct hf_op *op, struct hf_send *send)
{
    if (send->store.outcome == HF_OUTCOME_UNKNOWN ||
        send->store.outcome == HF_OUTCOME_FAILED) {
        hf_op_fail_with(op, &send->store.error);
    } else if (send->store.outcome == HF_OUTCOME_REFUSED ||
               !op->txn.branch.held) {
        overtaken(op);
    } else if (op->state == READ) {
        was_read(op);
    } else {
        hf_op_finish(op, HF_ANSWER_DONE);
    }
}

const struct hf_op_kind hf_op_map = {
    .name = "MAP",
    .size = sizeof(((struct hf_op *)0)->u.map),
    .start = map_start,
    .answer = map_answer,
    .gone = hf_op_end,
};
