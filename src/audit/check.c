/* SPDX-License-Identifier: Apache-2.0 */
#include "audit/check.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Shared holds that begin in one revision have the same token. */
struct hold {
    uint64_t token;
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint64_t trusted_until_us;
};

struct key {
    const char *name; /* stored behind the struct */
    /* What a gap makes unknown: */
    uint64_t gaps; /* of the history, at the last change of this key */
    uint64_t revision;
    struct hold exclusive; /* token 0: none */
    void *shares;          /* a tree of struct hold */
    /* The last grant that no older hold of this mode can have outlasted. */
    uint64_t bars_exclusive;
    uint64_t bars_shared;
    /* What stays true over a gap: */
    uint64_t token; /* the highest one that was granted */
    bool was_shared;
    uint64_t written;
    struct hold trusted; /* the hold that is relied on for longest */
    struct hold trusted_exclusive;
};

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct key *)a)->name, ((const struct key *)b)->name);
}

static int compare_holds(const void *left, const void *right)
{
    const struct hold *a = left;
    const struct hold *b = right;

    if (a->token != b->token)
        return a->token < b->token ? -1 : 1;
    return memcmp(a->grant, b->grant, sizeof(a->grant));
}

static struct hold hold_of(const struct hf_audit_change *change)
{
    struct hold hold = {.token = change->token,
                        .trusted_until_us = change->trusted_until_us};

    memcpy(hold.grant, change->grant, sizeof(hold.grant));
    return hold;
}

/* NULL: out of memory. */
static struct key *key_of(struct hf_audit_check *check, const char *name)
{
    struct key wanted = {.name = name};
    struct key **node = tfind(&wanted, &check->tree, compare_keys);
    size_t size = strlen(name) + 1;
    struct key *key;

    if (node)
        return *node;
    key = calloc(1, sizeof(*key) + size);
    if (!key)
        return NULL;
    key->name = memcpy(key + 1, name, size);
    node = tsearch(key, &check->tree, compare_keys);
    if (!node) {
        free(key);
        return NULL;
    }
    *node = key; /* as it is; this shows analyzers who owns it */
    check->keys++;
    return key;
}

/* The first finding about a change counts. */
__attribute__((format(printf, 3, 4))) static void
find(struct hf_audit_finding *finding, const char *rule, const char *format,
     ...)
{
    va_list args;

    if (finding->rule)
        return;
    finding->rule = rule;
    va_start(args, format);
    vsnprintf(finding->text, sizeof(finding->text), format, args);
    va_end(args);
}

static void judge_trust(const struct hold *hold,
                        const struct hf_audit_change *change,
                        struct hf_audit_finding *finding)
{
    if (change->seen_us && change->seen_us < hold->trusted_until_us)
        find(finding, "deadline",
             "token %" PRIu64 " lost the key at least %" PRIu64
             " us before its holder stopped relying on it",
             hold->token, hold->trusted_until_us - change->seen_us);
}

static enum hf_err add_share(struct key *key, const struct hold *hold)
{
    struct hold *share = malloc(sizeof(*share));
    struct hold **node;

    if (!share)
        return HF_ERR_NOMEM;
    *share = *hold;
    node = tsearch(share, &key->shares, compare_holds);
    if (!node) {
        free(share);
        return HF_ERR_NOMEM;
    }
    *node = share; /* as in key_of */
    return HF_ERR_OK;
}

static enum hf_err begin(struct key *key, const struct hf_audit_change *change,
                         struct hf_audit_finding *finding)
{
    struct hold hold = hold_of(change);
    bool is_shared = change->mode == HF_SHARED;
    bool is_open = tfind(&hold, &key->shares, compare_holds) != NULL;
    bool may_equal = is_shared && key->was_shared && key->shares && !is_open;

    if (key->exclusive.token && change->effect != HF_AUDIT_REPLACE)
        find(finding, "overlap",
             "token %" PRIu64 " was granted while %" PRIu64 " held the key",
             hold.token, key->exclusive.token);
    if (!is_shared && key->shares)
        find(finding, "overlap",
             "token %" PRIu64 " was granted while others shared the key",
             hold.token);
    if (hold.token < key->token || (hold.token == key->token && !may_equal))
        find(finding, "token", "token %" PRIu64 " was granted after %" PRIu64,
             hold.token, key->token);
    else
        key->token = hold.token;
    judge_trust(is_shared ? &key->trusted_exclusive : &key->trusted, change,
                finding);

    key->was_shared = is_shared;
    key->bars_exclusive = hold.token;
    if (hold.trusted_until_us > key->trusted.trusted_until_us)
        key->trusted = hold;
    if (is_shared) {
        key->exclusive.token = 0;
        return is_open ? HF_ERR_OK : add_share(key, &hold);
    }
    if (hold.trusted_until_us > key->trusted_exclusive.trusted_until_us)
        key->trusted_exclusive = hold;
    key->exclusive = hold;
    key->bars_shared = hold.token;
    return HF_ERR_OK;
}

/* A hold that is not known began before the history, or in a gap. */
static void end(struct key *key, const struct hf_audit_change *change,
                struct hf_audit_finding *finding)
{
    struct hold hold = hold_of(change);
    struct hold **node = tfind(&hold, &key->shares, compare_holds);
    uint64_t bar =
        change->mode == HF_SHARED ? key->bars_shared : key->bars_exclusive;

    if (node) {
        struct hold *share = *node;

        judge_trust(share, change, finding);
        (void)tdelete(share, &key->shares, compare_holds);
        free(share);
    } else if (hold.token && hold.token == key->exclusive.token) {
        judge_trust(&key->exclusive, change, finding);
        key->exclusive.token = 0;
    } else if (hold.token && (key->exclusive.token || hold.token < bar ||
                              (key->shares && change->mode != HF_SHARED))) {
        find(finding, "overlap",
             "token %" PRIu64 " ended only after %" PRIu64 " was granted",
             hold.token, key->token);
    }
    if (hold.token > key->token)
        key->token = hold.token;
}

enum hf_err hf_audit_check_step(struct hf_audit_check *check,
                                const struct hf_audit_change *change,
                                struct hf_audit_finding *finding)
{
    struct key *key;

    finding->rule = NULL;
    if (change->effect == HF_AUDIT_GAP || change->effect == HF_AUDIT_START) {
        check->gaps += change->effect == HF_AUDIT_GAP || check->changes;
        return HF_ERR_OK;
    }
    check->changes++;
    if (change->effect == HF_AUDIT_NOTHING)
        return HF_ERR_OK;
    key = key_of(check, change->key);
    if (!key)
        return HF_ERR_NOMEM;
    if (change->effect == HF_AUDIT_WRITE) {
        if (change->token < key->written)
            find(finding, "fence",
                 "a write with token %" PRIu64 " was accepted after %" PRIu64,
                 change->token, key->written);
        else
            key->written = change->token;
        return HF_ERR_OK;
    }
    if (key->gaps != check->gaps) {
        tdestroy(key->shares, free);
        key->shares = NULL;
        key->exclusive.token = key->revision = 0;
        key->bars_exclusive = key->bars_shared = 0;
        key->gaps = check->gaps;
    }
    /* In a new epoch the key may be in another cluster. */
    if (change->at_revision && change->at_revision < key->revision &&
        hf_token_epoch(change->token) <= hf_token_epoch(key->token))
        find(finding, "order", "revision %" PRIu64 " comes after %" PRIu64,
             change->at_revision, key->revision);
    key->revision = change->at_revision;
    if (change->effect == HF_AUDIT_END) {
        end(key, change, finding);
        return HF_ERR_OK;
    }
    check->holds++;
    return begin(key, change, finding);
}

static void key_free(void *key)
{
    tdestroy(((struct key *)key)->shares, free);
    free(key);
}

void hf_audit_check_clear(struct hf_audit_check *check)
{
    tdestroy(check->tree, key_free);
    *check = (struct hf_audit_check){.tree = NULL};
}
