/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the S3 store for all s3 commands, and implements lockfence s3 status
 * and lockfence s3 check.
 */
#include "cmd/lockfence/s3/s3.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/json.h"
#include "fence/s3_check.h"

const char s3_user_agent[] = "holdfast-lockfence/" PACKAGE_VERSION;

enum hf_err s3_open(const struct lockfence_run *run, bool key_may_be_empty,
                    struct s3_remote *remote)
{
    const struct lockfence_options *options = run->options;
    const struct hf_s3_choices choices = {
        .profile = options->s3.profile,
        .region = options->s3.region,
        .endpoint = options->s3.endpoint,
    };
    enum hf_err err = hf_s3_name_parse(run->operands[0], key_may_be_empty,
                                       &remote->name, run->error);

    if (err)
        return err;
    snprintf(remote->url, sizeof(remote->url), "s3://%s/%s",
             remote->name.bucket, remote->name.key);
    err = hf_s3_config_find(run->sys, &choices, environ, &remote->config,
                            run->error);
    if (err)
        return err;
    if (options->s3.style.is_given)
        remote->config.style = (enum hf_s3_style)options->s3.style.index;
    err = hf_s3_new(run->sys, &remote->config, s3_user_agent, &remote->s3,
                    run->error);
    if (err)
        hf_s3_config_clear(&remote->config);
    return err;
}

void s3_close(struct s3_remote *remote)
{
    hf_s3_free(remote->s3);
    hf_s3_config_clear(&remote->config);
}

/* ---- status ------------------------------------------------------------- */

static void print_status(const struct hf_s3_name *name,
                         const struct hf_s3_object *object, struct hf_buf *out)
{
    hf_buf_printf(out, "object    s3://%s/%s\n", name->bucket, name->key);
    if (!object->exists) {
        hf_buf_add_str(out, "state     absent\n");
        return;
    }
    hf_buf_printf(out, "state     %s\n",
                  object->is_marked ? "fenced" : "without a mark");
    if (object->is_marked) {
        hf_buf_printf(out, "token     %" PRIu64 "\n", object->mark.token);
        hf_buf_printf(out, "session   %s\n", object->mark.session);
        hf_buf_printf(out, "key       %s\n", object->mark.key);
    }
    hf_buf_printf(out, "size      %" PRIu64 "\n", object->size);
    hf_buf_printf(out, "etag      %s\n", object->etag);
    hf_buf_printf(out, "modified  %s\n", object->modified);
}

static void print_status_json(const struct hf_s3_name *name,
                              const struct hf_s3_object *object,
                              struct hf_buf *out)
{
    struct hf_json json;

    hf_json_begin_line(&json, out);
    hf_json_text(&json, "bucket", name->bucket);
    hf_json_text(&json, "object", name->key);
    hf_json_bool(&json, "exists", object->exists);
    hf_json_bool(&json, "fenced", object->is_marked);
    if (object->is_marked) {
        hf_json_decimal(&json, "token", object->mark.token);
        hf_json_text(&json, "session", object->mark.session);
        hf_json_text(&json, "key", object->mark.key);
    }
    if (object->exists) {
        hf_json_u64(&json, "size", object->size);
        hf_json_text(&json, "etag", object->etag);
        hf_json_text(&json, "modified", object->modified);
    }
    hf_json_end_line(&json);
}

enum hf_err command_s3_status(const struct lockfence_run *run)
{
    struct hf_s3_object object;
    struct s3_remote remote;
    enum hf_err err = s3_open(run, false, &remote);

    if (err)
        return err;
    err = hf_s3_read_mark(remote.s3, &remote.name, &object, run->error);
    if (!err) {
        if (run->options->json)
            print_status_json(&remote.name, &object, run->out);
        else
            print_status(&remote.name, &object, run->out);
        err = frame_print(run);
    }
    s3_close(&remote);
    return err;
}

/* ---- check -------------------------------------------------------------- */

static const char *const result_words[] = {
    [HF_S3_CHECK_NOT_TRIED] = "not tried",
    [HF_S3_CHECK_PASSED] = "yes",
    [HF_S3_CHECK_FAILED] = "NO",
    [HF_S3_CHECK_WARNED] = "no",
};

static void print_check(const struct hf_s3_check *check, bool is_fence,
                        struct hf_buf *out)
{
    for (int i = 0; i < HF_S3_CHECK_COUNT; i++)
        hf_buf_printf(out, "%-9s  %s\n", result_words[check->results[i]],
                      hf_s3_check_texts[i].wanted);
    if (!is_fence)
        return;
    if (check->results[HF_S3_CHECK_MISSING] == HF_S3_CHECK_WARNED)
        hf_buf_printf(
            out,
            "warning    %s, so a stale writer can bring back a deleted object: "
            "neither delete fenced objects nor let them expire\n",
            hf_s3_check_texts[HF_S3_CHECK_MISSING].meaning);
    if (check->etag_is_of_bytes_alone)
        hf_buf_add_str(out, "note       objects with the same bytes have the "
                            "same ETag, whoever wrote them: see --stamp and "
                            "--guard of lockfence s3 put\n");
    hf_buf_add_str(out, "This store can be fenced.\n");
}

static void print_check_json(const struct hf_s3_check *check, bool is_fence,
                             struct hf_buf *out)
{
    struct hf_json json;

    hf_json_begin_line(&json, out);
    hf_json_bool(&json, "fence", is_fence);
    hf_json_object(&json, "cases");
    for (int i = 0; i < HF_S3_CHECK_COUNT; i++) {
        const char *word = hf_s3_check_texts[i].word;

        if (check->results[i] == HF_S3_CHECK_NOT_TRIED)
            hf_json_null(&json, word);
        else
            hf_json_bool(&json, word, check->results[i] == HF_S3_CHECK_PASSED);
    }
    hf_json_object_end(&json);
    hf_json_bool(&json, "etag_is_of_bytes_alone",
                 check->etag_is_of_bytes_alone);
    hf_json_end_line(&json);
}

enum hf_err command_s3_check(const struct lockfence_run *run)
{
    struct s3_remote remote;
    struct hf_s3_check check;
    enum hf_err err = s3_open(run, true, &remote);

    if (err)
        return err;
    err = hf_s3_check_run(remote.s3, &remote.config, s3_user_agent,
                          &remote.name, &check, run->error);
    if (!err || err == HF_ERR_UNFENCED) {
        struct hf_error finding = *run->error;

        if (run->options->json)
            print_check_json(&check, !err, run->out);
        else
            print_check(&check, !err, run->out);
        /*
         * If the S3 store has failed the check, report that error. A failure to
         * print must not overwrite it.
         */
        if (!err)
            err = frame_print(run);
        else if (frame_print(run))
            *run->error = finding;
    }
    s3_close(&remote);
    return err;
}
