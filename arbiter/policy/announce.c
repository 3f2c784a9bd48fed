/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Announces a new policy before it is written; see announce.h. The announcement
 * is a "barrier", which lists the changed classes and stops grants by their old
 * rules. It is written into the epoch record of each cluster, because every
 * grant is conditional on that record.
 *
 * If a changed class derives the lock key of a job differently than before,
 * this module also checks that the class is not in use. Otherwise the same job
 * could run twice, under two keys. A class that is removed must not be in use
 * either, so a new class never has locks and needs no check.
 */
#include "arbiter/policy/announce.h"

#include <stdlib.h>
#include <string.h>

#include "core/record.h"
#include "core/txn.h"

#define EPOCH_PATH HF_PATH_ROOT "epoch"

/* The phases of an announcement, in order. CHECK_FIRST and CHECK both look for
 * locks in the classes whose keys would change. Only CHECK is reliable, because
 * it runs after the barrier has stopped new grants in those classes.
 * CHECK_FIRST runs before the barrier, so that grants are not stopped for a
 * "policy apply" that would be refused anyway. */
enum phase { CHECK_FIRST, BARRIER, CHECK, OVER };
/*
 * The kinds of records that are scanned, in order. A client's records change in
 * the same order: a waiter becomes a holder. So
 * the scan cannot miss a client whose record changes its kind during the scan.
 */
enum { WAITS, HOLDS, SHARES, AREAS };

struct announcement {
    const struct arbiter_context *context;
    const struct shard_list *shards;
    struct hf_policy_barrier barrier;
    const struct policy_document *old_policy;
    const struct policy_document *new_policy;
    bool needs_check; /* some class must have no locks */
    bool is_dry;
    bool has_barrier;

    enum phase phase;
    size_t shard;
    int area;
    char after[HF_PATH_SIZE];
    struct hf_paths prefixes;
    char room[HF_PATHS_ROOM];

    struct hf_txn txn;
    bool is_sent;
    bool is_writing;
    struct hf_value value;
};

static const struct shard *shard_of(const struct announcement *announcement)
{
    return &announcement->shards->at[announcement->shard];
}

static void send_txn(struct announcement *announcement)
{
    announcement->is_sent = true;
    hf_service_submit_direct(shard_of(announcement)->service,
                             &announcement->txn.send.store,
                             announcement->context->now);
}

static bool has_work(const struct announcement *announcement)
{
    if (announcement->phase == CHECK_FIRST)
        return announcement->needs_check;
    if (announcement->is_dry)
        return false;
    return announcement->phase == BARRIER ? announcement->barrier.classes != 0
                                          : announcement->needs_check;
}

static void skip_idle_phases(struct announcement *announcement)
{
    while (announcement->phase != OVER && !has_work(announcement))
        announcement->phase++;
}

static void next_shard(struct announcement *announcement)
{
    announcement->area = WAITS;
    if (++announcement->shard < announcement->shards->count)
        return;
    announcement->shard = 0;
    announcement->phase++;
    skip_idle_phases(announcement);
}

/* ---- writing the barrier ------------------------------------------------- */

static void read_epoch(struct announcement *announcement)
{
    hf_txn_begin(&announcement->txn);
    (void)hf_txn_get(&announcement->txn, HF_THEN, EPOCH_PATH);
    announcement->is_writing = false;
    send_txn(announcement);
}

static enum hf_err write_barrier(struct announcement *announcement,
                                 struct hf_error *error)
{
    struct hf_txn *txn = &announcement->txn;
    const struct hf_record *found = hf_txn_record(txn, 0);
    struct hf_store_identity identity = txn->send.store.identity;
    struct hf_epoch_record record;
    uint64_t revision;

    if (!found) {
        /* This cluster has no epoch record, so it grants nothing and needs no
         * barrier. */
        next_shard(announcement);
        return HF_ERR_OK;
    }
    if (hf_record_decode_epoch(found->value, &record, error))
        return error->code;
    revision = found->changed;
    record.barrier =
        hf_policy_barrier_merge(&record.barrier, &announcement->barrier);
    if (hf_record_encode_epoch(&record, &announcement->value))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    hf_txn_begin(txn);
    txn->send.store.expect = identity;
    txn->send.store.by_operator = true;
    hf_txn_if_unchanged(txn, EPOCH_PATH, revision);
    hf_txn_put(txn, HF_THEN, EPOCH_PATH, announcement->value.text,
               announcement->value.size, 0);
    announcement->is_writing = announcement->has_barrier = true;
    send_txn(announcement);
    return HF_ERR_OK;
}

/* ---- checking ------------------------------------------------------------ */

static void read_page(struct announcement *announcement)
{
    const struct hf_paths *all = &announcement->prefixes;
    const char *const prefixes[AREAS] = {all->waits, all->hold, all->shares};

    hf_txn_begin(&announcement->txn);
    hf_txn_range(&announcement->txn, HF_THEN, prefixes[announcement->area],
                 announcement->after, HF_STORE_LIST_MAX);
    send_txn(announcement);
}

/* Fail with BUSY if this hold or waiter stands in the way of the new policy. */
static enum hf_err check_lock(const struct announcement *announcement,
                              const struct hf_hold_info *info,
                              struct hf_error *error)
{
    const char *name = info->who.class_name;
    const struct hf_class *before =
        policy_document_class(announcement->old_policy, name);
    const struct hf_class *after =
        policy_document_class(announcement->new_policy, name);

    /* The notifier never releases its lock, whose key no class determines. */
    if (strcmp(info->key, HF_NOTIFY_KEY) == 0)
        return HF_ERR_OK;
    if (before && !after)
        return hf_error_set(error, HF_ERR_BUSY,
                            "class %s would be removed while %s is in use; "
                            "nothing was changed. "
                            "If %s.yaml is missing on this server by mistake, "
                            "put it back. Otherwise "
                            "apply when lockctl ls shows none of this class",
                            name, info->key, name);
    if (after && policy_document_renames_keys(announcement->old_policy, after))
        return hf_error_set(
            error, HF_ERR_BUSY,
            "class %s would name its keys differently (key, scope, slots), "
            "so a job could run twice while %s is in use; "
            "nothing was changed. Stop new jobs with lockctl freeze, and "
            "apply when lockctl ls shows none of this class",
            name, info->key);
    return HF_ERR_OK;
}

static enum hf_err check_page(struct announcement *announcement,
                              struct hf_error *error)
{
    const struct hf_action_result *page = hf_txn_list_of(&announcement->txn, 0);

    for (size_t i = 0; i < page->record_count; i++) {
        struct hf_hold_info info;

        if (hf_record_info(&page->records[i], &info, error) ||
            check_lock(announcement, &info, error))
            return error->code;
    }
    if (hf_range_goes_on(page, announcement->after,
                         sizeof(announcement->after)))
        return HF_ERR_OK;
    announcement->after[0] = '\0';
    if (++announcement->area == AREAS)
        next_shard(announcement);
    return HF_ERR_OK;
}

/* ---- steps --------------------------------------------------------------- */

/* Handle the store's answer. If our write of the barrier has failed because
 * another writer changed the epoch record first, the announcement stays in its
 * phase, and the next step tries again. */
static enum hf_err handle_answer(struct announcement *announcement,
                                 struct hf_error *error)
{
    const struct hf_store_request *answer = &announcement->txn.send.store;

    announcement->is_sent = false;
    if (answer->outcome == HF_OUTCOME_FAILED ||
        answer->outcome == HF_OUTCOME_UNKNOWN) {
        *error = answer->error;
        return hf_error_wrap(error, "%sthe policy was not changed",
                             shard_of(announcement)->label);
    }
    if (answer->outcome == HF_OUTCOME_REFUSED || !announcement->txn.branch.held)
        return HF_ERR_OK;
    if (announcement->phase != BARRIER)
        return check_page(announcement, error);
    if (!announcement->is_writing)
        return write_barrier(announcement, error);
    next_shard(announcement);
    return HF_ERR_OK;
}

bool announcement_step(struct announcement *announcement,
                       struct hf_error *error)
{
    error->code = HF_ERR_OK;
    if (announcement->is_sent &&
        !hf_service_has_direct(shard_of(announcement)->service) &&
        handle_answer(announcement, error))
        return true;
    if (announcement->is_sent)
        return false;
    if (announcement->phase == BARRIER)
        read_epoch(announcement);
    else if (announcement->phase != OVER)
        read_page(announcement);
    return announcement->phase == OVER;
}

bool announcement_has_barrier(const struct announcement *announcement)
{
    return announcement->has_barrier;
}

/* Compare the two policies. Add every changed class to the barrier. Returns
 * false if out of memory. */
static bool compare_classes(struct announcement *announcement,
                            const struct policy_document *before,
                            const struct policy_document *after)
{
    struct hf_policy_out changes = {0};
    bool is_complete = policy_document_compare(before, after, &changes);

    for (size_t i = 0; i < changes.count; i++) {
        if (strcmp(changes.items[i].kind, "class") == 0)
            announcement->barrier.classes |=
                hf_policy_barrier_bit(changes.items[i].name);
    }
    free(changes.items);
    return is_complete;
}

bool announcement_needs_check(const struct policy_document *before,
                              const struct policy_document *after)
{
    for (size_t i = 0; i < before->class_count; i++) {
        const struct hf_class *class =
            policy_document_class(after, before->classes[i].name);

        if (!class || policy_document_renames_keys(before, class))
            return true;
    }
    return false;
}

struct announcement *announcement_new(const struct arbiter_context *context,
                                      const struct shard_list *shards,
                                      const struct policy_document *before,
                                      const struct policy_document *after,
                                      bool is_dry)
{
    struct announcement *announcement = calloc(1, sizeof(*announcement));

    if (!announcement)
        return NULL;
    announcement->context = context;
    announcement->shards = shards;
    announcement->is_dry = is_dry;
    announcement->barrier = (struct hf_policy_barrier){
        .at_ms = after->at_ms, .before_ms = before->at_ms};
    announcement->old_policy = before;
    announcement->new_policy = after;
    announcement->needs_check = announcement_needs_check(before, after);
    if (!compare_classes(announcement, before, after)) {
        announcement_free(announcement);
        return NULL;
    }
    hf_paths_prefixes(&announcement->prefixes, announcement->room, "");
    skip_idle_phases(announcement);
    return announcement;
}

void announcement_free(struct announcement *announcement)
{
    if (!announcement)
        return;
    hf_store_request_clear(&announcement->txn.send.store);
    hf_value_clear(&announcement->value);
    free(announcement);
}
