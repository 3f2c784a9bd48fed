/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules for minimum holds and duplicate windows; see core/min_hold.h.
 *
 * A minimum hold is a record that keeps a key taken for some time after its
 * grant, even if the key is released. A duplicate window is a weaker kind of
 * minimum hold, which keeps other hosts from repeating the same job. The owner
 * of either is the client that got the grant.
 */
#include "core/min_hold.h"

#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "core/age.h"
#include "core/policy.h"

/*
 * Return the value that identifies the owner in a record. Anybody can read
 * records, so it is a keyed hash of the owner id and the identity. Returns 0
 * outside an arbiter, or if the client has sent no owner id; 0 matches no
 * owner.
 */
static uint64_t hash_owner(const struct hf_op *op,
                           const uint8_t owner_id[HF_OWNER_ID_SIZE])
{
    const char *identity = op->request->caller.identity;
    /* The hashes for session ids and grant ids use the same secret. The prefix
     * "O" keeps this hash distinct from those. */
    char text[1 + HF_OWNER_ID_SIZE + HF_IDENTITY_SIZE] = "O";
    size_t size;

    if (!op->core->options.in_arbiter || hf_is_zero(owner_id, HF_OWNER_ID_SIZE))
        return 0;
    size = strlen(identity);
    memcpy(text + 1, owner_id, HF_OWNER_ID_SIZE);
    memcpy(text + 1 + HF_OWNER_ID_SIZE, identity, size);
    return 1 | hf_siphash(op->core->options.session_key_at, text,
                          1 + HF_OWNER_ID_SIZE + size);
}

/*
 * Return whether this request can get a duplicate window. Duplicates come from
 * other hosts, so a window exists only with an arbiter. A request that may wait
 * gets no window, and neither does a request for a slot. Slots are the keys
 * KEY/slot-1 to KEY/slot-N, which let N jobs run at once. If a slot is taken, a
 * job tries the next slot. A window on a slot would therefore stop no
 * duplicate, and would only block a free slot.
 */
static bool gets_window(const struct hf_op *op)
{
    const struct hf_request *request = op->request;

    return op->core->options.in_arbiter && request->in.acquire.wait_ms == 0 &&
           !hf_key_slot(request->key);
}

struct hf_min_hold hf_min_hold_of(const struct hf_op *op,
                                  const struct hf_class *class)
{
    const struct hf_acquire_in *asked = &op->request->in.acquire;
    struct hf_min_hold min_hold = {0};

    if (asked->mode == HF_SHARED || hf_key_is_slot_queue(op->request->key))
        return min_hold;
    min_hold.ms = MAX(asked->hold_min_ms, class->hold_min_ms);
    if (class->duplicate_window_ms && gets_window(op)) {
        min_hold.is_window = !min_hold.ms;
        min_hold.ms = MAX(min_hold.ms, class->duplicate_window_ms);
    }
    if (min_hold.ms)
        min_hold.owner = hash_owner(op, asked->owner_id);
    return min_hold;
}

bool hf_min_hold_is_owner(const struct hf_op *op,
                          const uint8_t owner_id[HF_OWNER_ID_SIZE],
                          const struct hf_holder *who)
{
    uint32_t uid = op->request->caller.uid;

    if (!op->core->options.in_arbiter)
        return uid == who->uid || uid == 0;
    return who->min_hold.owner &&
           who->min_hold.owner == hash_owner(op, owner_id);
}

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

/*
 * Return whether two records look like the same job. One user may have
 * different uids on different hosts, so uids are compared only if both records
 * come from the same host. A program may have different paths, so only its base
 * name counts. Arguments are ignored, because they may contain a date.
 */
static bool is_same_job(const struct hf_holder *a, const struct hf_holder *b)
{
    return strcmp(base_name(a->program), base_name(b->program)) == 0 &&
           (a->uid == b->uid ||
            strcmp(hf_holder_where(a), hf_holder_where(b)) != 0);
}

bool hf_min_hold_is_duplicate(const struct hf_op *op,
                              const struct hf_record *record)
{
    const struct hf_acquire_in *asked = &op->request->in.acquire;
    const struct hf_class *class =
        hf_policy_find_class(op->core, asked->holder.class_name);
    struct hf_hold_info info;

    if (!class || !class->duplicate_window_ms || asked->mode != HF_EXCLUSIVE ||
        !gets_window(op) || hf_record_info(record, &info, NULL))
        return false;
    hf_since_age(op->core, &info);
    return (info.who.min_hold.is_window ||
            info.age_ms < class->duplicate_window_ms) &&
           is_same_job(&info.who, &asked->holder) &&
           !hf_min_hold_is_owner(op, asked->owner_id, &info.who);
}

bool hf_min_hold_is_unused(const struct hf_holder *who, const char *session)
{
    return !who->min_hold.replaces_window && strcmp(who->session, session) == 0;
}

bool hf_min_hold_is_window(const struct hf_record *record,
                           struct hf_holder *who)
{
    return record && !hf_record_decode_holder(record->value, who, NULL) &&
           who->min_hold.is_window;
}

void hf_min_hold_guard(struct hf_op *op, uint64_t window_revision)
{
    if (window_revision)
        hf_txn_if_unchanged(&op->txn, op->paths.min_hold, window_revision);
    else
        hf_txn_if_absent(&op->txn, op->paths.min_hold);
}
