/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rule that all fences share: what a guarded resource remembers (a mark),
 * what a writer presents (a claim), and whether the write is accepted. Pure: no
 * files, servers or environment. The file and S3 fences and the filter call
 * this code. PostgreSQL repeats the rule in SQL (pg_guard.sql); the same table
 * of cases in tests/fence tests both.
 *
 * A token is an integer from 1 to 2^63-1 in strict decimal: no sign, blank or
 * leading zero. Tokens below 2^48 (epoch 0) are accepted although Holdfast
 * never issues them: a fence only compares, and may serve other issuers.
 *
 * A claim also has the id of the grant. An equal token with another id is
 * refused, in case a store ever issues a token twice. An empty id is an id like
 * any other. LOCK_SESSION serves as the id: a session that takes a key twice
 * gets two tokens, and two incarnations of a store share no session, so token
 * and session together identify one grant.
 */
#ifndef HF_FENCE_RULE_H
#define HF_FENCE_RULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "api/key.h"
#include "api/token.h"
#include "base/err.h"

/* An id has 1 to 128 characters of [A-Za-z0-9._@:+=%-]. The size includes the
 * NUL. */
enum { HF_FENCE_GRANT_MAX = 128, HF_FENCE_GRANT_SIZE = HF_FENCE_GRANT_MAX + 1 };

/* What a resource remembers: the highest token that it has accepted. */
struct hf_fence_mark {
    uint64_t token;                  /* 0: no token was accepted yet */
    char grant[HF_FENCE_GRANT_SIZE]; /* "": no id was given */
    char key[HF_KEY_SIZE];           /* "": unknown */
};

/* What a writer presents. */
struct hf_fence_claim {
    uint64_t token;
    char grant[HF_FENCE_GRANT_SIZE];
    char key[HF_KEY_SIZE];
    bool strict; /* one write per grant: refuse an equal token too */
    bool shared; /* the key is held shared: raise the mark only by writing */
    bool rekey;  /* move the resource to this key: ignore its old key */
};

enum hf_fence_verdict {
#define HF_FENCE(name, word, error) HF_FENCE_##name,
#include "fence/rule.def"
#undef HF_FENCE
    HF_FENCE_COUNT
};

/* The word from rule.def. Static storage. */
const char *hf_fence_verdict_name(enum hf_fence_verdict verdict);
/* OK if the write is accepted, or else the error to return. */
enum hf_err hf_fence_verdict_error(enum hf_fence_verdict verdict);

/*
 * Check a claim. If both keys are known, they are compared first, because
 * tokens of different keys have no common order.
 */
enum hf_fence_verdict hf_fence_judge(const struct hf_fence_mark *mark,
                                     const struct hf_fence_claim *claim);

/* Update the mark after an accepted claim. If the claim has no key, the old one
 * is kept. */
void hf_fence_raise(struct hf_fence_mark *mark,
                    const struct hf_fence_claim *claim);

/*
 * Check a claim, and set an error message about `what` (the name of the
 * resource for the user) if it is refused. Errors: STALE, OTHER_GRANT,
 * REPEATED, OTHER_KEY.
 */
enum hf_err hf_fence_check(const struct hf_fence_mark *mark,
                           const struct hf_fence_claim *claim, const char *what,
                           struct hf_error *error);

/* ---- reading a claim ------------------------------------------- */

/* Values from the command line and the environment; NULL: not given. */
struct hf_fence_words {
    const char *token;      /* --token, or the option that token_name says */
    const char *token_name; /* NULL: --token */
    const char *grant;      /* --grant */
    const char *key;        /* --key: a full key, or a name without a slash */
    const char *env_token;
    const char *env_session;
    const char *env_key;
    const char *env_shared;
};

/*
 * Build a claim from `words`. Options take precedence over the environment.
 * LOCK_SESSION belongs to LOCK_TOKEN: with a different --token the id is empty
 * unless --grant is given, and LOCK_SHARED does not apply. `strict` and `rekey`
 * are left alone. Errors: NO_TOKEN (none was given), USAGE (malformed).
 */
enum hf_err hf_fence_claim_make(const struct hf_fence_words *words,
                                struct hf_fence_claim *claim,
                                struct hf_error *error);

/* Is it a valid grant id? "" means no id, and is valid too. */
bool hf_fence_grant_is_valid(const char *grant);

#endif
