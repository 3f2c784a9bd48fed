/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockctl-s3 get|put|create s3://BUCKET/KEY: copies one object to standard
 * output or from standard input, which must be files. blob.c runs it, so that
 * lockctl does not need libcurl.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lockctl/cluster/blob.h"
#include "fence/s3.h"
#include "fence/s3_body.h"

enum { TRIES = 4 };

/* NOT_HELD: the object of a GET is absent, or that of a create exists. */
static enum hf_err send_call(struct hf_s3 *s3, const struct hf_s3_call *call,
                             struct hf_error *error)
{
    for (unsigned int tries = 1;; tries++) {
        struct hf_s3_answer answer;
        enum hf_s3_fate fate;
        enum hf_err err = hf_s3_do(s3, call, &answer, error);

        if (err)
            return err;
        fate = hf_s3_judge(&answer);
        if (answer.write_errno)
            err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE,
                                     answer.write_errno, "cannot save %s",
                                     call->name->key);
        else if (fate == (call->body ? HF_S3_CONFLICT : HF_S3_ABSENT))
            err = HF_ERR_NOT_HELD;
        else if (fate != HF_S3_DONE)
            err = hf_s3_explain(s3, call->name, &answer, error);
        hf_s3_answer_clear(&answer);
        if (tries == TRIES || (fate != HF_S3_LATER && fate != HF_S3_OPEN))
            return err;
        if (!call->body &&
            (ftruncate(call->to_fd, 0) || lseek(call->to_fd, 0, SEEK_SET)))
            return err;
        hf_s3_wait(s3, tries);
    }
}

/* Some stores ignore the condition. So a second try must be refused. */
static enum hf_err create(struct hf_s3 *s3, struct hf_s3_call call,
                          struct hf_error *error)
{
    struct hf_s3_headers headers = {.count = 0};
    enum hf_err err = hf_s3_headers_add(&headers, "if-none-match", "*", error);

    call.headers = &headers;
    if (!err)
        err = send_call(s3, &call, error);
    if (!err) {
        err = send_call(s3, &call, error);
        if (err == HF_ERR_NOT_HELD)
            err = HF_ERR_OK;
        else if (!err)
            err = hf_error_set(error, HF_ERR_UNFENCED,
                               "the store of s3://%s ignores If-None-Match, so "
                               "it cannot be a witness",
                               call.name->bucket);
    }
    hf_s3_headers_clear(&headers);
    return err;
}

static enum hf_err run(struct hf_s3 *s3, const char *verb,
                       const struct hf_s3_name *name, struct hf_error *error)
{
    struct hf_s3_call call = {
        .method = "GET", .name = name, .to_fd = STDOUT_FILENO};
    struct hf_s3_bytes bytes;
    enum hf_err err;

    if (strcmp(verb, "get") == 0)
        return send_call(s3, &call, error);
    err = hf_s3_bytes_take(hf_s3_sys(s3), "/dev/stdin", NULL, &bytes, error);
    if (err)
        return err;
    call.method = "PUT";
    call.to_fd = -1;
    call.body = &bytes.body;
    call.payload_hash = bytes.hash;
    err = strcmp(verb, "create") == 0 ? create(s3, call, error)
                                      : send_call(s3, &call, error);
    hf_s3_bytes_clear(hf_s3_sys(s3), &bytes);
    return err;
}

static bool is_verb(const char *word)
{
    return !strcmp(word, "get") || !strcmp(word, "put") ||
           !strcmp(word, "create");
}

int main(int argc, char **argv)
{
    struct hf_error error = {HF_ERR_USAGE, "only lockctl runs this program"};
    const struct hf_s3_choices choices = {.profile = NULL};
    struct hf_s3_config config;
    struct hf_s3_name name;
    struct hf_s3 *s3 = NULL;
    enum hf_err err = HF_ERR_USAGE;
    struct hf_sys sys;

    hf_sys_init_real(&sys);
    if (argc == 3 && is_verb(argv[1]))
        err = hf_s3_name_parse(argv[2], false, &name, &error);
    if (!err)
        err = hf_s3_config_find(&sys, &choices, environ, &config, &error);
    if (!err) {
        err = hf_s3_new(&sys, &config, "lockctl/" PACKAGE_VERSION, &s3, &error);
        if (!err)
            err = run(s3, argv[1], &name, &error);
        hf_s3_free(s3);
        hf_s3_config_clear(&config);
    }
    if (err == HF_ERR_NOT_HELD)
        return PLACE_S3_NO;
    if (err)
        fprintf(stderr, "%s\n", error.text);
    return hf_err_status(err);
}
