/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the mark and the ETag of an S3 object; see s3_object.h. */
#include "fence/s3_object.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HEAD_TRIES = 5 };

/* Copy the value of a header, or "". Returns false if it does not fit. */
static bool copy_header(const struct hf_s3_answer *answer, const char *name,
                        char *to, size_t room)
{
    const char *value = hf_s3_headers_find(&answer->headers, name);

    if (value && strlen(value) >= room)
        return false;
    snprintf(to, room, "%s", value ? value : "");
    return true;
}

static bool read_mark(const struct hf_s3_answer *answer,
                      struct hf_s3_object *object)
{
    struct hf_fence_mark *mark = &object->mark;
    const char *token = hf_s3_headers_find(&answer->headers, HF_S3_META_TOKEN);

    if (!token)
        return true;
    object->is_marked = true;
    return hf_token_parse(token, strlen(token), &mark->token) &&
           copy_header(answer, HF_S3_META_SESSION, mark->session,
                       sizeof(mark->session)) &&
           hf_fence_session_is_valid(mark->session) &&
           copy_header(answer, HF_S3_META_KEY, mark->key, sizeof(mark->key)) &&
           (!mark->key[0] || !hf_key_check(mark->key, NULL)) &&
           copy_header(answer, HF_S3_META_READ, object->read,
                       sizeof(object->read)) &&
           copy_header(answer, HF_S3_META_PUT, object->put,
                       sizeof(object->put));
}

/* Fill in *object from the headers of a successful HEAD request. */
static enum hf_err read_object(const struct hf_s3_name *name,
                               const struct hf_s3_answer *answer,
                               struct hf_s3_object *object,
                               struct hf_error *error)
{
    const char *size = hf_s3_headers_find(&answer->headers, "content-length");
    struct hf_s3_object found = {.exists = true};

    if (!copy_header(answer, "etag", found.etag, sizeof(found.etag)) ||
        !found.etag[0])
        return hf_error_set(error, HF_ERR_UNFENCED,
                            "s3://%s/%.200s: the store returns no ETag, so "
                            "conditional writes are impossible",
                            name->bucket, name->key);
    if (!read_mark(answer, &found))
        return hf_error_set(
            error, HF_ERR_REJECTED,
            "s3://%s/%.200s: its mark (" HF_S3_META_TOKEN
            " and related metadata) is invalid; nothing was changed",
            name->bucket, name->key);
    copy_header(answer, "last-modified", found.modified,
                sizeof(found.modified));
    found.size = size ? strtoull(size, NULL, 10) : 0;
    *object = found;
    return HF_ERR_OK;
}

/*
 * Find out why a HEAD request was refused. Its answer has no body, and so gives
 * no reason. Therefore send a GET for one byte of the object. The store refuses
 * the GET for the same reason, and states that reason in the body.
 */
static enum hf_err explain_refused_head(struct hf_s3 *s3,
                                        const struct hf_s3_name *name,
                                        const struct hf_s3_answer *refusal,
                                        struct hf_error *error)
{
    const struct hf_s3_call call = {.method = "GET",
                                    .name = name,
                                    .own_headers = {{"range", "bytes=0-0"}},
                                    .to_fd = -1};
    struct hf_s3_answer answer;
    enum hf_err err = hf_s3_send(s3, &call, &answer, error);

    if (err)
        return err;
    if (hf_s3_classify(&answer) == HF_S3_REFUSED)
        refusal = &answer;
    err = hf_s3_explain(s3, name, refusal, error);
    hf_s3_answer_clear(&answer);
    return err;
}

enum hf_err hf_s3_read_mark(struct hf_s3 *s3, const struct hf_s3_name *name,
                            struct hf_s3_object *object, struct hf_error *error)
{
    const struct hf_s3_call call = {
        .method = "HEAD", .name = name, .to_fd = -1};

    for (unsigned int count = 1;; count++) {
        struct hf_s3_answer answer;
        enum hf_s3_outcome outcome;
        enum hf_err err = hf_s3_send(s3, &call, &answer, error);

        if (err)
            return err;
        outcome = hf_s3_classify(&answer);
        if (outcome == HF_S3_DONE) {
            err = read_object(name, &answer, object, error);
        } else if (outcome == HF_S3_ABSENT) {
            *object = (struct hf_s3_object){.exists = false};
        } else if (outcome == HF_S3_REFUSED) {
            err = explain_refused_head(s3, name, &answer, error);
        } else {
            err = hf_s3_explain(s3, name, &answer, error);
            /* HEAD changes nothing, so its outcome is never in doubt. */
            if (err == HF_ERR_UNSETTLED) {
                err = HF_ERR_UNAVAILABLE;
                if (error)
                    error->code = err;
            }
        }
        hf_s3_answer_clear(&answer);
        if (err != HF_ERR_UNAVAILABLE || count == HEAD_TRIES)
            return err;
        hf_s3_back_off(s3, count);
    }
}
