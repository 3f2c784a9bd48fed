/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a history of locks for violations of safety; see check.h. */
#include "audit/check.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * A hold is identified by token and grant id, because shared holds that begin
 * in the same revision have the same token.
 */
struct hold {
    uint64_t token;
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint64_t trusted_until_us;
};

struct key {
    const char *name; /* stored directly after the struct */
    /* The members from here to `bars_shared` are reset after a gap in the
     * history. */
    uint64_t gaps; /* check->gaps at the last change of this key */
    uint64_t revision;
    struct hold exclusive; /* its token is 0 if there is none */
    void *shares;          /* a tree of struct hold */
    /*
     * These two members detect overlapping holds. `bars_exclusive` is the token
     * of the latest grant of any mode; every exclusive hold with a lower token
     * must have ended before that grant. `bars_shared` is the token of the
     * latest exclusive grant; every shared hold with a lower token must have
     * ended before that grant. If such a hold ends later, two conflicting holds
     * have overlapped.
     */
    uint64_t bars_exclusive;
    uint64_t bars_shared;
    /* The remaining members stay valid across a gap. */
    uint64_t token; /* the highest token that was granted */
    bool was_shared;
    uint64_t written;
    /*
     * A hold's `trusted_until_us` is the time until which its holder relied on
     * it. `trusted` is the hold with the latest such time so far; no exclusive
     * hold may be granted before that time. `trusted_exclusive` is the
     * exclusive hold with the latest such time; no shared hold may be granted
     * before that time.
     */
    struct hold trusted;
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

/* Find or create the entry of a key. Returns NULL if memory runs out. */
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
    *node = key; /* no effect; keeps analyzers from reporting a leak */
    check->keys++;
    return key;
}

/* Record a violation, unless one was already recorded for this change. */
__attribute__((format(printf, 3, 4))) static void
record_violation(struct hf_audit_finding *finding, const char *rule,
                 const char *format, ...)
{
    va_list args;

    if (finding->rule)
        return;
    finding->rule = rule;
    va_start(args, format);
    vsnprintf(finding->text, sizeof(finding->text), format, args);
    va_end(args);
}

static void check_deadline(const struct hold *hold,
                           const struct hf_audit_change *change,
                           struct hf_audit_finding *finding)
{
    if (change->seen_us && change->seen_us < hold->trusted_until_us)
        record_violation(finding, "deadline",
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
    *node = share; /* no effect; keeps analyzers from reporting a leak */
    return HF_ERR_OK;
}

static enum hf_err begin_hold(struct key *key,
                              const struct hf_audit_change *change,
                              struct hf_audit_finding *finding)
{
    struct hold hold = hold_of(change);
    bool is_shared = change->mode == HF_SHARED;
    bool is_open = tfind(&hold, &key->shares, compare_holds) != NULL;
    bool may_equal = is_shared && key->was_shared && key->shares && !is_open;

    if (key->exclusive.token && change->effect != HF_AUDIT_REPLACE)
        record_violation(finding, "overlap",
                         "token %" PRIu64 " was granted while %" PRIu64
                         " held the key",
                         hold.token, key->exclusive.token);
    if (!is_shared && key->shares)
        record_violation(finding, "overlap",
                         "token %" PRIu64
                         " was granted while others shared the key",
                         hold.token);
    if (hold.token < key->token || (hold.token == key->token && !may_equal))
        record_violation(finding, "token",
                         "token %" PRIu64 " was granted after %" PRIu64,
                         hold.token, key->token);
    else
        key->token = hold.token;
    check_deadline(is_shared ? &key->trusted_exclusive : &key->trusted, change,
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

/*
 * Check the end of a hold. An end without a matching grant is not in itself a
 * violation, because the hold may have begun before the history or in a gap.
 */
static void end_hold(struct key *key, const struct hf_audit_change *change,
                     struct hf_audit_finding *finding)
{
    struct hold hold = hold_of(change);
    struct hold **node = tfind(&hold, &key->shares, compare_holds);
    uint64_t bar =
        change->mode == HF_SHARED ? key->bars_shared : key->bars_exclusive;

    if (node) {
        struct hold *share = *node;

        check_deadline(share, change, finding);
        (void)tdelete(share, &key->shares, compare_holds);
        free(share);
    } else if (hold.token && hold.token == key->exclusive.token) {
        check_deadline(&key->exclusive, change, finding);
        key->exclusive.token = 0;
    } else if (hold.token && (key->exclusive.token || hold.token < bar ||
                              (key->shares && change->mode != HF_SHARED))) {
        record_violation(finding, "overlap",
                         "token %" PRIu64 " ended only after %" PRIu64
                         " was granted",
                         hold.token, key->token);
    }
    if (hold.token > key->token)
        key->token = hold.token;
}

/* Whether no change of this cluster has been checked yet. Returns false if
 * there are too many names to tell. */
static bool is_new_cluster(const struct hf_audit_check *check, const char *name)
{
    for (size_t i = 0; i < check->cluster_count; i++) {
        if (strcmp(check->clusters[i], name) == 0)
            return false;
    }
    return check->cluster_count <= HF_CLUSTERS_MAX;
}

enum hf_err hf_audit_check_step(struct hf_audit_check *check,
                                const struct hf_audit_change *change,
                                struct hf_audit_finding *finding)
{
    bool is_first = is_new_cluster(check, change->cluster);
    struct key *key;

    finding->rule = NULL;
    if (change->effect == HF_AUDIT_GAP || change->effect == HF_AUDIT_START) {
        check->gaps += change->effect == HF_AUDIT_GAP || !is_first;
        return HF_ERR_OK;
    }
    if (is_first)
        memcpy(check->clusters[check->cluster_count++], change->cluster,
               sizeof(change->cluster));
    check->changes++;
    if (change->effect == HF_AUDIT_NOTHING)
        return HF_ERR_OK;
    key = key_of(check, change->key);
    if (!key)
        return HF_ERR_NOMEM;
    if (change->effect == HF_AUDIT_WRITE) {
        if (change->token < key->written)
            record_violation(finding, "fence",
                             "a write with token %" PRIu64
                             " was accepted after %" PRIu64,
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
    /*
     * Revisions may go back if the epoch has risen, because the key may have
     * moved to another etcd cluster.
     */
    if (change->at_revision && change->at_revision < key->revision &&
        hf_token_epoch(change->token) <= hf_token_epoch(key->token))
        record_violation(finding, "order",
                         "revision %" PRIu64 " comes after %" PRIu64,
                         change->at_revision, key->revision);
    key->revision = change->at_revision;
    if (change->effect == HF_AUDIT_END) {
        end_hold(key, change, finding);
        return HF_ERR_OK;
    }
    check->holds++;
    return begin_hold(key, change, finding);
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
