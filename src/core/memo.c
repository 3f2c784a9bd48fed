/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The caches with which an arbiter avoids reads of the store; see core/memo.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/lock/acquire.h"
#include "core/memo.h"

/*
 * With these sizes the cache of grants takes about 5 MB, and each set of hashes
 * about 8 MB.
 */
enum { GRANTS = 16384, GENERATION_SIZE = 100000 };

/*
 * Add `data` to a running hash. The hash is keyed with the store's secret, so
 * no client can construct a collision.
 */
static uint64_t mix(const struct hf_core *core, uint64_t hash, const void *data,
                    size_t size)
{
    const uint8_t *key = core->options.session_key_at;
    const uint64_t pair[] = {hash, hf_siphash(key, data, size)};

    return hf_siphash(key, pair, sizeof(pair));
}

static uint64_t hash_of_path(const struct hf_core *core, const char *path,
                             uint64_t token)
{
    return mix(core, mix(core, token, path, strlen(path)), &core->seal.identity,
               sizeof(core->seal.identity));
}

struct hf_field_cache *hf_memo_records(struct hf_core *core)
{
    if (!core->memo.records && core->options.in_arbiter)
        core->memo.records = hf_field_cache_new();
    return core->memo.records;
}

void hf_memo_put_grant(struct hf_op *op)
{
    struct hf_core *core = op->core;
    struct hf_acquire *acquire = &op->u.acquire;
    struct hf_hold_ref hold = {.mode = acquire->mode,
                               .token = op->request->out.acquire.token};
    const struct hf_renew_in first = {.holds = &hold, .hold_count = 1};
    uint64_t name = hash_of_path(core, hf_acquire_hold_path(op), hold.token);
    struct hf_memo_grant *slot;

    memcpy(hold.key, op->request->key, sizeof(hold.key));
    memcpy(hold.grant, acquire->grant, sizeof(hold.grant));
    hf_memo_put_renewal(&core->memo,
                        hf_memo_digest(core, acquire->session.id, &first, 1));
    if (!core->memo.grants)
        core->memo.grants = calloc(GRANTS, sizeof(*slot));
    if (!core->memo.grants)
        return;
    slot = &core->memo.grants[name % GRANTS];
    hf_value_clear(&slot->holder);
    hf_value_clear(&slot->job);
    *slot = (struct hf_memo_grant){name, acquire->holder_value, op->job.value,
                                   acquire->session.revision != 0};
    acquire->holder_value = op->job.value = (struct hf_value){NULL, 0};
}

const struct hf_memo_grant *hf_memo_grant(const struct hf_core *core,
                                          const char *path, uint64_t token)
{
    uint64_t name = hash_of_path(core, path, token);
    const struct hf_memo_grant *slot =
        core->memo.grants ? &core->memo.grants[name % GRANTS] : NULL;

    return slot && slot->name == name ? slot : NULL;
}

uint64_t hf_memo_digest(const struct hf_core *core, const char *session,
                        const struct hf_renew_in *renew, uint64_t version)
{
    uint64_t digest = mix(core, hash_of_path(core, session, version),
                          &core->seal.epoch, sizeof(core->seal.epoch));

    for (size_t i = 0; version && i < renew->hold_count; i++) {
        const struct hf_hold_ref *hold = &renew->holds[i];

        digest = mix(core, digest ^ hold->token, hold->key, strlen(hold->key));
        digest =
            mix(core, digest ^ hold->mode, hold->grant, sizeof(hold->grant));
    }
    return version ? digest : 0;
}

static void set_add(struct hf_memo_set *set, uint64_t digest)
{
    if (set->recent.count >= GENERATION_SIZE) {
        hf_table_clear(&set->older);
        set->older = set->recent;
        set->recent = (struct hf_table){.rows = NULL};
    }
    if (digest && !hf_table_find(&set->recent, digest))
        (void)hf_table_add(&set->recent, digest, set);
}

static bool set_has(const struct hf_memo_set *set, uint64_t digest)
{
    return hf_table_find(&set->recent, digest) ||
           hf_table_find(&set->older, digest);
}

static void set_clear(struct hf_memo_set *set)
{
    hf_table_clear(&set->recent);
    hf_table_clear(&set->older);
}

void hf_memo_put_renewal(struct hf_memo *memo, uint64_t digest)
{
    set_add(&memo->renewals, digest);
}

bool hf_memo_has_renewal(struct hf_memo *memo, uint64_t digest)
{
    if (!set_has(&memo->renewals, digest))
        return false;
    /* Add the hash to the set again, so that an entry in use is not evicted. */
    set_add(&memo->renewals, digest);
    return true;
}

static uint64_t digest_of_grant(const struct hf_core *core, const char *key,
                                const uint8_t grant[HF_GRANT_ID_SIZE])
{
    return mix(core, mix(core, 0, key, strlen(key)), grant, HF_GRANT_ID_SIZE);
}

void hf_memo_put_finished(struct hf_core *core, const char *key,
                          const uint8_t grant[HF_GRANT_ID_SIZE])
{
    if (core->options.in_arbiter)
        set_add(&core->memo.finished, digest_of_grant(core, key, grant));
}

bool hf_memo_is_finished(const struct hf_core *core, const char *key,
                         const uint8_t grant[HF_GRANT_ID_SIZE])
{
    return core->options.in_arbiter &&
           set_has(&core->memo.finished, digest_of_grant(core, key, grant));
}

void hf_memo_clear(struct hf_memo *memo)
{
    for (size_t i = 0; memo->grants && i < GRANTS; i++) {
        hf_value_clear(&memo->grants[i].holder);
        hf_value_clear(&memo->grants[i].job);
    }
    free(memo->grants);
    hf_field_cache_free(memo->records);
    set_clear(&memo->renewals);
    set_clear(&memo->finished);
}
