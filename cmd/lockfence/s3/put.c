/* SPDX-License-Identifier: Apache-2.0 */
#include "fence/s3_put.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "cmd/lockfence/s3/s3.h"

/* Headers that the fence sets itself, or that would defeat it. */
static bool is_own_header(const char *name)
{
    static const char *const own[] = {
        "host",       "content-length",   "transfer-encoding", "expect",
        "if-match",   "if-none-match",    "authorization",     "content-type",
        "connection", "x-amz-copy-source"};

    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
        if (!strcasecmp(name, own[i]))
            return true;
    return !strncasecmp(name, "x-amz-meta-lock-", 16) ||
           !strcasecmp(name, "x-amz-date") ||
           !strcasecmp(name, "x-amz-content-sha256") ||
           !strcasecmp(name, "x-amz-security-token");
}

static enum hf_err add_pair(struct hf_s3_headers *headers, const char *pair,
                            struct hf_error *error)
{
    const char *sign = strchr(pair, '=');
    char name[128];

    if ((size_t)(sign - pair) >= sizeof(name))
        return hf_error_set(error, HF_ERR_USAGE,
                            "--header: the name is too long");
    memcpy(name, pair, (size_t)(sign - pair));
    name[sign - pair] = '\0';
    if (is_own_header(name))
        return hf_error_set(error, HF_ERR_USAGE,
                            "--header: \"%s\" cannot be set this way", name);
    if (hf_s3_headers_add(headers, name, sign + 1, error))
        return hf_error_wrap(error, "--header");
    return HF_ERR_OK;
}

static enum hf_err make_headers(const struct lockfence_run *run,
                                struct hf_s3_headers *headers)
{
    const struct hf_opt_pairs *pairs = &run->options->s3.headers;
    const char *type = run->options->s3.type;
    enum hf_err failed = HF_ERR_OK;

    if (type)
        failed = hf_s3_headers_add(headers, "content-type", type, run->error);
    for (size_t i = 0; i < pairs->count && !failed; i++)
        failed = add_pair(headers, pairs->pairs[i], run->error);
    return failed;
}

/* ---- what was done ------------------------------------------------------ */

static enum hf_err show(const struct lockfence_run *run,
                        const struct hf_s3_put *put,
                        const struct hf_s3_put_result *result)
{
    struct hf_json json;

    if (!run->options->json)
        return HF_ERR_OK;
    hf_json_begin_line(&json, run->out);
    hf_json_text(&json, "bucket", put->name->bucket);
    hf_json_text(&json, "object", put->name->key);
    hf_json_decimal(&json, "token", put->claim->token);
    hf_json_text(&json, "verdict", hf_fence_verdict_name(result->verdict));
    hf_json_text(&json, "etag", result->etag);
    hf_json_bool(&json, "etag_kept", result->is_etag_kept);
    hf_json_bool(&json, "settled", result->was_settled);
    hf_json_u64(&json, "tries", result->tries);
    hf_json_end_line(&json);
    return frame_print(run);
}

/* Warn about the one hole of a fence that relies on ETags, when it is open. */
static void warn_of_same_bytes(const struct lockfence_run *run,
                               const struct hf_s3_put_result *result)
{
    if (result->is_etag_kept && !run->options->quiet)
        frame_say("note: the object already had the same bytes, so its ETag "
                  "has not changed: a writer that was suspended since before "
                  "this write would not be refused (--stamp gives each write "
                  "its own ETag; --quiet omits this note)");
}

/* ---- guard -------------------------------------------------------------- */

static enum hf_err raise_guard(const struct lockfence_run *run,
                               struct hf_s3 *s3, const struct hf_s3_name *name,
                               const struct hf_fence_claim *claim, bool shows)
{
    struct hf_s3_put_result result;
    const struct hf_s3_put put = {
        .name = name,
        .claim = claim,
        .adopt = run->options->s3.adopt,
    };
    enum hf_err failed = hf_s3_put_guard(s3, &put, &result, run->error);

    return failed || !shows ? failed : show(run, &put, &result);
}

enum hf_err command_s3_guard(const struct lockfence_run *run)
{
    struct hf_fence_claim claim;
    struct s3_session session;
    enum hf_err failed = frame_claim(run->options, &claim, run->error);

    if (!failed)
        failed = s3_open(run, false, &session);
    if (failed)
        return failed;
    failed = raise_guard(run, session.s3, &session.name, &claim, true);
    s3_close(&session);
    return failed;
}

/* ---- put ---------------------------------------------------------------- */

static enum hf_s3_stamp stamp_of(const struct lockfence_options *options)
{
    if (options->s3.stamp_line)
        return HF_S3_STAMP_LINE;
    if (!options->s3.stamp.is_given)
        return HF_S3_STAMP_NONE;
    return options->s3.stamp.index ? HF_S3_STAMP_ZSTD : HF_S3_STAMP_GZIP;
}

static enum hf_err add_stamp(const struct lockfence_run *run,
                             struct hf_s3_bytes *bytes,
                             const struct hf_fence_claim *claim, const char *id)
{
    char text[sizeof(claim->grant) + HF_S3_PUT_ID_SIZE + 64];

    snprintf(text, sizeof(text),
             "lock-token=%" PRIu64 " lock-grant=%s lock-put=%s", claim->token,
             claim->grant[0] ? claim->grant : "none", id);
    return hf_s3_bytes_stamp(run->sys, bytes, stamp_of(run->options),
                             run->options->s3.stamp_line, text, run->error);
}

/* Refuse a stale token before a stream is read into a temporary file. The check
 * that counts comes with the write. */
static enum hf_err judge_early(const struct lockfence_run *run,
                               struct s3_session *session,
                               const struct hf_fence_claim *claim)
{
    struct hf_s3_object object;
    enum hf_err failed =
        hf_s3_look(session->s3, &session->name, &object, run->error);

    return failed
               ? failed
               : hf_fence_check(&object.mark, claim, session->url, run->error);
}

static enum hf_err put_bytes(const struct lockfence_run *run,
                             struct s3_session *session,
                             const struct hf_fence_claim *claim,
                             struct hf_s3_bytes *bytes)
{
    const struct lockfence_options *options = run->options;
    struct hf_s3_headers headers = {.count = 0};
    struct hf_s3_put_result result;
    struct hf_s3_name guard;
    char id[HF_S3_PUT_ID_SIZE];
    struct hf_s3_put put = {
        .name = &session->name,
        .claim = claim,
        .bytes = bytes,
        .headers = &headers,
        .id = id,
        .adopt = options->s3.adopt,
    };
    enum hf_err failed = hf_s3_put_id(run->sys, id, run->error);

    if (!failed)
        failed = add_stamp(run, bytes, claim, id);
    if (!failed)
        failed = make_headers(run, &headers);
    if (!failed && options->s3.guard)
        failed = hf_s3_name_parse(options->s3.guard, false, &guard, run->error);
    if (!failed && options->s3.guard)
        failed = raise_guard(run, session->s3, &guard, claim, false);
    if (!failed)
        failed = hf_s3_put(session->s3, &put, &result, run->error);
    hf_s3_headers_clear(&headers);
    if (failed)
        return failed;
    warn_of_same_bytes(run, &result);
    return show(run, &put, &result);
}

enum hf_err command_s3_put(const struct lockfence_run *run)
{
    const char *path = run->operand_count > 1 ? run->operands[1] : "-";
    struct hf_fence_claim claim;
    struct s3_session session;
    struct hf_s3_bytes bytes;
    enum hf_err failed = frame_claim(run->options, &claim, run->error);

    /* Check the file first: do not wait for the store if there is nothing to
     * send. */
    if (!failed && strcmp(path, "-") != 0 && access(path, R_OK))
        failed = hf_error_set_errno(run->error, HF_ERR_UNAVAILABLE, errno,
                                    "%.300s", path);
    if (!failed)
        failed = s3_open(run, false, &session);
    if (failed)
        return failed;
    failed = judge_early(run, &session, &claim);
    if (!failed)
        failed = hf_s3_bytes_take(run->sys, path, getenv("TMPDIR"), &bytes,
                                  run->error);
    if (!failed) {
        failed = put_bytes(run, &session, &claim, &bytes);
        hf_s3_bytes_clear(run->sys, &bytes);
    }
    s3_close(&session);
    return failed;
}
