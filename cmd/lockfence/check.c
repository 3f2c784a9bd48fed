/* SPDX-License-Identifier: Apache-2.0 */
/* lockfence check KEY TOKEN: is this the token of the current holder? */
#include <inttypes.h>

#include "base/json.h"
#include "cmd/lockfence/frame.h"
#include "cmd/lockfence/key_status.h"

static enum hf_err show_json(const struct lockfence_run *run,
                             const struct key_status *answer, const char *key,
                             uint64_t token)
{
    struct hf_json json;

    hf_json_begin_line(&json, run->out);
    hf_json_text(&json, "key", key);
    hf_json_decimal(&json, "token", token);
    hf_json_bool(&json, "is_current",
                 answer->is_held && answer->token == token);
    hf_json_bool(&json, "is_held", answer->is_held);
    if (answer->is_held) {
        hf_json_decimal(&json, "holder_token", answer->token);
        if (answer->who.identity[0])
            hf_json_text(&json, "holder_identity", answer->who.identity);
        hf_json_text(&json, "holder_host", answer->who.host);
        hf_json_u64(&json, "holder_pid", answer->who.pid);
    }
    hf_json_end_line(&json);
    return frame_print(run);
}

static enum hf_err check_is_current(const struct key_status *answer,
                                    const char *key, uint64_t token,
                                    struct hf_error *error)
{
    if (!answer->is_held)
        return hf_error_set(error, HF_ERR_STALE,
                            "token %" PRIu64 " is not current: nobody holds %s",
                            token, key);
    if (answer->token != token)
        return hf_error_set(error, HF_ERR_STALE,
                            "token %" PRIu64
                            " is not current: %s is held with token %" PRIu64
                            " (%s, pid %u)",
                            token, key, answer->token,
                            hf_holder_where(&answer->who), answer->who.pid);
    return HF_ERR_OK;
}

enum hf_err command_check(const struct lockfence_run *run)
{
    const struct hf_fence_words words = {
        .token = run->operands[1],
        .token_name = "TOKEN",
        .key = run->operands[0],
    };
    struct hf_fence_holder holder = {.token = 0};
    struct key_status answer;
    enum hf_err err = hf_fence_holder_make(&words, &holder, run->error);

    if (!err)
        err = key_status_read(run->sys, frame_store(run->options), holder.key,
                              &answer, run->error);
    if (!err && run->options->json)
        err = show_json(run, &answer, holder.key, holder.token);
    if (!err)
        err = check_is_current(&answer, holder.key, holder.token, run->error);
    return err;
}
