/* SPDX-License-Identifier: Apache-2.0 */
/* The shelf in S3. It needs the rights to list, get and put, not to delete. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "audit/shelf.h"
#include "fence/s3.h"
#include "fence/s3_body.h"

enum { TRIES = 4, PAGE_BYTES_MAX = 8 << 20 };

struct bucket {
    struct hf_shelf shelf;
    struct hf_s3_config config;
    struct hf_s3_name prefix; /* its key is empty or ends with a slash */
    struct hf_s3 *s3;
    bool is_proved; /* the store has refused to replace an object */
};

static struct hf_s3_name name_of(const struct bucket *bucket, uint64_t number)
{
    struct hf_s3_name name = bucket->prefix;

    snprintf(name.key, sizeof(name.key), "%s%s", bucket->prefix.key,
             hf_shelf_name(number).text);
    return name;
}

/* `to` gets the body of the answer; it may be NULL. */
static enum hf_err ask_once(struct bucket *bucket, struct hf_s3_call *call,
                            struct hf_buf *to, struct hf_error *error)
{
    struct hf_s3_answer answer;
    enum hf_s3_fate fate;
    enum hf_err err = hf_s3_do(bucket->s3, call, &answer, error);

    if (err)
        return err;
    fate = hf_s3_judge(&answer);
    if (fate == HF_S3_DONE)
        err = to ? hf_shelf_load(bucket->shelf.sys, call->to_fd, to, error)
                 : HF_ERR_OK;
    else if (fate == HF_S3_ABSENT && to)
        err = hf_error_set(error, HF_ERR_DAMAGED, "it is missing");
    else if (answer.status == 416)
        err = hf_error_set(error, HF_ERR_DAMAGED, "it is empty");
    else if (fate == HF_S3_CONFLICT)
        err = hf_error_set(error, HF_ERR_BUSY, "it exists");
    else
        err = hf_s3_explain(bucket->s3, call->name, &answer, error);
    if (fate == HF_S3_LATER || fate == HF_S3_OPEN)
        err = error->code = HF_ERR_UNAVAILABLE;
    hf_s3_answer_clear(&answer);
    return err;
}

static enum hf_err ask(struct bucket *bucket, struct hf_s3_call *call,
                       struct hf_buf *to, struct hf_error *error)
{
    for (unsigned int try = 1;; try++) {
        enum hf_err err;

        call->to_fd = memfd_create("answer", MFD_CLOEXEC);
        if (call->to_fd < 0)
            return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                      "cannot make room for an answer");
        err = ask_once(bucket, call, to, error);
        (void)close(call->to_fd);
        if (err != HF_ERR_UNAVAILABLE || try == TRIES)
            return err;
        hf_s3_wait(bucket->s3, try);
    }
}

static void count_keys(const char *page, uint64_t *highest)
{
    for (const char *end = strstr(page, "</Key>"); end;
         end = strstr(end + 1, "</Key>")) {
        const char *name = end;

        while (name > page && name[-1] != '/' && name[-1] != '>')
            name--;
        hf_shelf_count(name, (size_t)(end - name), highest);
    }
}

static enum hf_err scan_page(struct bucket *bucket, uint64_t *highest,
                             struct hf_error *error)
{
    struct hf_s3_name name = name_of(bucket, *highest);
    struct hf_s3_call call = {.method = "GET", .name = &name};
    struct hf_buf query;
    struct hf_buf page;
    enum hf_err err;

    hf_buf_init(&query, 8 * HF_S3_KEY_MAX);
    hf_buf_init(&page, PAGE_BYTES_MAX);
    (void)hf_buf_add_str(&query, "delimiter=%2F&list-type=2&prefix=");
    (void)hf_s3_encode(&query, name.key, strlen(bucket->prefix.key), false);
    (void)hf_buf_add_str(&query, "&start-after=");
    (void)hf_s3_encode(&query, name.key, strlen(name.key), false);
    call.query = query.data;
    name.key[0] = '\0';
    err = query.failed ? hf_error_set(error, HF_ERR_NOMEM, "out of memory")
                       : ask(bucket, &call, &page, error);
    if (!err && page.size && strstr(page.data, "</ListBucketResult>"))
        count_keys(page.data, highest);
    else if (!err)
        err = hf_error_set(error, HF_ERR_UNAVAILABLE,
                           "the answer is not a list of objects");
    hf_buf_clear(&query);
    hf_buf_clear(&page);
    return err;
}

static enum hf_err bucket_scan(struct hf_shelf *shelf, uint64_t *highest,
                               struct hf_error *error)
{
    uint64_t before;
    enum hf_err err;

    do {
        before = *highest;
        err = scan_page((struct bucket *)shelf, highest, error);
    } while (!err && *highest > before);
    return err;
}

static enum hf_err bucket_get(struct hf_shelf *shelf, uint64_t number,
                              struct hf_buf *to, struct hf_error *error)
{
    struct bucket *bucket = (struct bucket *)shelf;
    struct hf_s3_name name = name_of(bucket, number);
    struct hf_s3_headers headers = {.count = 0};
    struct hf_s3_call call = {
        .method = "GET", .name = &name, .headers = &headers};
    char range[32];
    enum hf_err err;

    snprintf(range, sizeof(range), "bytes=0-%zu", to->limit - 1);
    err = hf_s3_headers_add(&headers, "range", range, error);
    if (!err)
        err = ask(bucket, &call, to, error);
    hf_s3_headers_clear(&headers);
    return err;
}

/* Some stores ignore If-None-Match. Sending a new file twice finds that out. */
static enum hf_err prove(struct bucket *bucket, struct hf_s3_call *call,
                         struct hf_error *error)
{
    enum hf_err err = ask(bucket, call, NULL, error);

    if (!err)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "this store ignores If-None-Match, so it could "
                            "replace segments; use a folder or another store");
    bucket->is_proved = err == HF_ERR_BUSY;
    return bucket->is_proved ? HF_ERR_OK : err;
}

static enum hf_err bucket_create(struct hf_shelf *shelf, uint64_t number,
                                 const struct hf_buf *file,
                                 struct hf_error *error)
{
    struct bucket *bucket = (struct bucket *)shelf;
    struct hf_s3_name name = name_of(bucket, number);
    struct hf_s3_headers headers = {.count = 0};
    struct hf_s3_bytes bytes;
    struct hf_s3_call call = {.method = "PUT",
                              .name = &name,
                              .headers = &headers,
                              .body = &bytes.body,
                              .payload_hash = bytes.hash};
    enum hf_err err =
        hf_s3_bytes_make(shelf->sys, &bytes, file->data, file->size, error);

    if (err)
        return err;
    err = hf_s3_headers_add(&headers, "if-none-match", "*", error);
    if (!err)
        err = ask(bucket, &call, NULL, error);
    if (!err && !bucket->is_proved)
        err = prove(bucket, &call, error);
    hf_s3_headers_clear(&headers);
    hf_s3_bytes_clear(shelf->sys, &bytes);
    return err;
}

static void bucket_close(struct hf_shelf *shelf)
{
    struct bucket *bucket = (struct bucket *)shelf;

    hf_s3_free(bucket->s3);
    hf_s3_config_clear(&bucket->config);
    free(bucket);
}

enum hf_err hf_shelf_s3_open(const struct hf_sink_options *options,
                             struct hf_shelf **shelf, struct hf_error *error)
{
    static const struct hf_shelf_ops ops = {bucket_scan, bucket_get,
                                            bucket_create, bucket_close};
    const struct hf_s3_choices choices = {.profile = NULL};
    struct hf_s3_name prefix;
    struct bucket *bucket;
    size_t size;

    if (hf_s3_name_parse(options->url, true, &prefix, error))
        return error->code;
    size = strlen(prefix.key);
    if (size + sizeof(struct hf_shelf_name) > HF_S3_KEY_MAX)
        return hf_error_set(error, HF_ERR_USAGE, "the prefix is too long");
    if (size && prefix.key[size - 1] != '/')
        memcpy(prefix.key + size, "/", 2);
    bucket = malloc(sizeof(*bucket));
    if (!bucket)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    *bucket = (struct bucket){.shelf = {&ops, options->sys}, .prefix = prefix};
    if (hf_s3_config_find(options->sys, &choices, environ, &bucket->config,
                          error) ||
        hf_s3_new(options->sys, &bucket->config, "lockaudit/" PACKAGE_VERSION,
                  &bucket->s3, error)) {
        bucket_close((struct hf_shelf *)bucket);
        return error->code;
    }
    *shelf = (struct hf_shelf *)bucket;
    return HF_ERR_OK;
}
