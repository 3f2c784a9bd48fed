/* SPDX-License-Identifier: Apache-2.0 */
#include "fence/s3_put.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "fence/s3_claim.h"

/*
 * Each round is one look and one write. Writers of the same grant may collide
 * several times; after this many rounds, somebody is ignoring the rule.
 */
enum { ROUNDS_MAX = 10, GUARD_MAX = 2048 };

/* State that is kept between rounds. */
struct attempt {
    struct hf_s3 *s3;
    const struct hf_s3_put *put;
    struct hf_s3_object object;
    char what[HF_S3_BUCKET_MAX + HF_S3_KEY_MAX + 16];
    bool is_open; /* the outcome of an earlier write of ours is unknown */
    struct hf_error last; /* why the last write failed */
};

enum hf_err hf_s3_put_id(struct hf_sys *sys, char id[HF_S3_PUT_ID_SIZE],
                         struct hf_error *error)
{
    uint64_t chance[2];
    int got = sys->random(sys, chance, sizeof(chance));

    if (got < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, -got,
                                  "cannot get random bytes from the kernel");
    snprintf(id, HF_S3_PUT_ID_SIZE, "%016" PRIx64 "%016" PRIx64, chance[0],
             chance[1]);
    return HF_ERR_OK;
}

/* ---- one round ---------------------------------------------------------- */

/* Write on the condition that the object has not changed since we looked. If
 * this returns OK, *fate is the result. */
static enum hf_err write_once(struct attempt *attempt, enum hf_s3_fate *fate,
                              struct hf_s3_put_result *result,
                              struct hf_error *error)
{
    const struct hf_s3_put *put = attempt->put;
    const struct hf_fence_claim *claim = put->claim;
    const struct hf_s3_object *object = &attempt->object;
    const char *key = claim->key[0] ? claim->key : object->mark.key;
    char token[HF_TOKEN_TEXT_SIZE + 1];
    const struct hf_s3_call call = {
        .method = "PUT",
        .name = put->name,
        .headers = put->headers,
        .own_headers = {{HF_S3_META_TOKEN, token},
                        {HF_S3_META_GRANT,
                         claim->grant[0] ? claim->grant : NULL},
                        {HF_S3_META_KEY, key[0] ? key : NULL},
                        {HF_S3_META_PUT, put->id},
                        {object->exists ? "if-match" : "if-none-match",
                         object->exists ? object->etag : "*"}},
        .body = &put->bytes->body,
        .payload_hash = put->bytes->hash,
        .to_fd = -1,
    };
    struct hf_s3_answer answer;
    const char *etag;
    enum hf_err failed;

    snprintf(token, sizeof(token), "%" PRIu64, claim->token);
    failed = hf_s3_do(attempt->s3, &call, &answer, error);
    if (failed)
        return failed;
    *fate = hf_s3_judge(&answer);
    /* 404 for a write: the object was deleted since we looked, or the store
     * (AWS) reports If-Match on a missing object this way. */
    if (*fate == HF_S3_ABSENT)
        *fate = HF_S3_CONFLICT;
    etag = hf_s3_headers_find(&answer.headers, "etag");
    if (*fate == HF_S3_DONE)
        snprintf(result->etag, sizeof(result->etag), "%s", etag ? etag : "");
    else
        hf_s3_explain(attempt->s3, put->name, &answer, &attempt->last);
    hf_s3_answer_clear(&answer);
    return HF_ERR_OK;
}

/* May this claim write, given the object we saw? */
static enum hf_err judge(const struct attempt *attempt,
                         struct hf_s3_put_result *result,
                         struct hf_error *error)
{
    const struct hf_s3_put *put = attempt->put;
    const struct hf_s3_object *object = &attempt->object;
    enum hf_err failed;

    if (object->exists && !object->is_marked && !put->adopt)
        return hf_error_set(
            error, HF_ERR_UNFENCED,
            "%s has no mark: it was last written by a program that does not "
            "use the fence; nothing was changed (use --adopt once to fence it)",
            attempt->what);
    result->verdict = hf_fence_judge(&object->mark, put->claim);
    failed = hf_fence_check(&object->mark, put->claim, attempt->what, error);
    if (!failed && !put->is_guard)
        failed = hf_s3_claim_check(attempt->s3, put->name, object, put->claim,
                                   error);
    if (failed && attempt->is_open)
        hf_error_wrap(error, "after a write whose outcome is unknown");
    return failed;
}

static bool is_ours(const struct attempt *attempt)
{
    return attempt->object.exists &&
           !strcmp(attempt->object.put, attempt->put->id);
}

static enum hf_err give_up(const struct attempt *attempt, enum hf_s3_fate fate,
                           struct hf_error *error)
{
    if (attempt->is_open)
        return hf_error_set(error, HF_ERR_UNSETTLED,
                            "%s; it is unknown whether the write was done",
                            attempt->last.text);
    if (fate == HF_S3_CONFLICT)
        return hf_error_set(error, HF_ERR_REJECTED,
                            "%s was changed by others between looking and "
                            "writing, %d times in a row; nothing was changed",
                            attempt->what, ROUNDS_MAX);
    return hf_error_set(error, attempt->last.code, "%s", attempt->last.text);
}

enum hf_err hf_s3_put(struct hf_s3 *s3, const struct hf_s3_put *put,
                      struct hf_s3_put_result *result, struct hf_error *error)
{
    struct attempt attempt = {.s3 = s3, .put = put};
    enum hf_s3_fate fate = HF_S3_REFUSED;
    char before[HF_S3_ETAG_SIZE] = ""; /* of the object that we replace */

    *result = (struct hf_s3_put_result){.tries = 0};
    snprintf(attempt.what, sizeof(attempt.what), "s3://%s/%s",
             put->name->bucket, put->name->key);
    for (;;) {
        struct hf_error unread;
        enum hf_err failed =
            hf_s3_look(s3, put->name, &attempt.object, &unread);

        if (failed && (attempt.is_open || result->tries == ROUNDS_MAX))
            return give_up(&attempt, fate, error);
        if (failed)
            return hf_error_set(error, failed, "%s", unread.text);
        /* Did an earlier write of ours succeed? This includes one that was
         * answered with 412 because libcurl or a proxy had sent it twice. */
        if (result->tries && is_ours(&attempt)) {
            result->was_settled = true;
            memcpy(result->etag, attempt.object.etag, sizeof(result->etag));
            break;
        }
        if (result->tries == ROUNDS_MAX)
            return give_up(&attempt, fate, error);
        failed = judge(&attempt, result, error);
        /* A claim leaves the ETag as it is, so the earlier write can still
         * arrive although this one is refused. */
        if (failed && attempt.is_open && !strcmp(attempt.object.etag, before))
            return give_up(&attempt, fate, error);
        if (failed)
            return failed;
        result->tries++;
        memcpy(before, attempt.object.etag, sizeof(before));
        failed = write_once(&attempt, &fate, result, error);
        if (failed)
            return failed;
        if (fate == HF_S3_DONE)
            break;
        if (fate == HF_S3_REFUSED)
            return give_up(&attempt, fate, error);
        if (fate == HF_S3_OPEN)
            attempt.is_open = true;
        hf_s3_wait(s3, result->tries);
    }
    result->is_etag_kept = before[0] && !strcmp(result->etag, before);
    return HF_ERR_OK;
}

static enum hf_err make_guard_bytes(struct hf_sys *sys,
                                    const struct hf_fence_claim *claim,
                                    const char *id, struct hf_s3_bytes *bytes,
                                    struct hf_error *error)
{
    struct hf_json json;
    struct hf_buf text = HF_BUF_INIT(GUARD_MAX);
    enum hf_err failed;

    hf_json_begin(&json, &text);
    hf_json_object(&json, NULL);
    hf_json_i64(&json, "version", 1);
    hf_json_decimal(&json, "token", claim->token);
    hf_json_text(&json, "grant", claim->grant);
    hf_json_text(&json, "key", claim->key);
    hf_json_text(&json, "put", id);
    hf_json_object_end(&json);
    failed = hf_json_end(&json);
    if (failed)
        hf_error_set(error, failed, "no memory for the guard object");
    else
        failed = hf_s3_bytes_make(sys, bytes, text.data, text.size, error);
    hf_buf_clear(&text);
    return failed;
}

enum hf_err hf_s3_put_guard(struct hf_s3 *s3, const struct hf_s3_put *put,
                            struct hf_s3_put_result *result,
                            struct hf_error *error)
{
    struct hf_sys *sys = hf_s3_sys(s3);
    struct hf_s3_put filled = *put;
    struct hf_s3_bytes bytes;
    char id[HF_S3_PUT_ID_SIZE];
    enum hf_err failed = hf_s3_put_id(sys, id, error);

    if (!failed)
        failed = make_guard_bytes(sys, put->claim, id, &bytes, error);
    if (failed)
        return failed;
    filled.bytes = &bytes;
    filled.id = id;
    filled.is_guard = true;
    failed = hf_s3_put(s3, &filled, result, error);
    hf_s3_bytes_clear(sys, &bytes);
    return failed;
}
