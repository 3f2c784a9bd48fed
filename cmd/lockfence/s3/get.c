/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence s3 get: checks the reader's token, claims the object, and reads it.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "cmd/lockfence/s3/s3.h"
#include "fence/s3_claim.h"

enum { TRIES_MAX = 5 };

/*
 * Open the destination: a temporary file that will replace the named file, or
 * standard output. For standard output, target->path is NULL.
 */
static enum hf_err open_target(const struct lockfence_run *run,
                               struct hf_temp_file *target)
{
    const char *path = run->operand_count > 1 ? run->operands[1] : "-";
    int errnum = 0;

    *target = (struct hf_temp_file){.fd = STDOUT_FILENO};
    if (strcmp(path, "-") != 0)
        errnum = hf_file_begin(target, AT_FDCWD, path, 0666);
    if (errnum)
        return hf_error_set_errno(run->error, HF_ERR_UNAVAILABLE, errnum,
                                  "%.300s", path);
    return HF_ERR_OK;
}

static enum hf_err close_target(const struct lockfence_run *run,
                                struct hf_temp_file *target, enum hf_err err)
{
    int errnum = 0;

    if (err)
        hf_file_abort(target);
    else
        errnum = hf_file_commit(target, HF_FILE_DURABLE);
    if (errnum)
        return hf_error_set_errno(run->error, HF_ERR_UNAVAILABLE, errnum,
                                  "%.300s", target->path);
    return err;
}

/*
 * Download the object, but only if it still has the ETag that check_object
 * read. Sets *again if the download has failed but a retry may succeed.
 */
static enum hf_err fetch_once(const struct lockfence_run *run,
                              struct s3_remote *remote,
                              const struct hf_s3_object *object,
                              const struct hf_temp_file *target, bool *again)
{
    const struct hf_s3_call call = {
        .method = "GET",
        .name = &remote->name,
        .own_headers = {{"if-match", object->etag}},
        .to_fd = target->fd,
    };
    struct hf_s3_answer answer;
    enum hf_s3_outcome outcome;
    enum hf_err err = hf_s3_send(remote->s3, &call, &answer, run->error);

    *again = false;
    if (err)
        return err;
    outcome = hf_s3_classify(&answer);
    if (answer.write_errno == ENOSPC || answer.write_errno == EDQUOT) {
        err = hf_error_set(run->error, HF_ERR_NOSPACE,
                           "no space left to write %.300s",
                           target->path ? target->path : "standard output");
    } else if (answer.write_errno) {
        err =
            hf_error_set_errno(run->error, HF_ERR_UNAVAILABLE,
                               answer.write_errno, "cannot write %.300s",
                               target->path ? target->path : "standard output");
    } else if (outcome != HF_S3_DONE) {
        err = hf_s3_explain(remote->s3, &remote->name, &answer, run->error);
        if (err == HF_ERR_UNSETTLED)
            err = HF_ERR_UNAVAILABLE;
        /* A partial transfer is retried only if it went to a file, because
         * bytes on standard output cannot be taken back. */
        *again = outcome == HF_S3_RETRYABLE || outcome == HF_S3_CONFLICT ||
                 (target->path && outcome == HF_S3_MAYBE_DONE);
    }
    hf_s3_answer_clear(&answer);
    return err;
}

/*
 * Check the token of a reader, and claim the object, so that older holders can
 * no longer overwrite it. Nothing is checked or claimed if the reader has no
 * token, or a token of another key. A shared holder is checked, but does not
 * claim. An existing object without a mark is claimed only if --adopt is given.
 */
static enum hf_err admit_reader(const struct lockfence_run *run,
                                struct s3_remote *remote,
                                const struct hf_fence_holder *holder,
                                const struct hf_s3_object *object)
{
    bool is_fenced =
        !object->exists || object->is_marked || run->options->s3.adopt;
    enum hf_err err;

    /*
     * A job that holds another key may read the object: its token cannot be
     * compared with the object's mark, which is a token of a different key.
     */
    if (!holder->token ||
        hf_fence_decide(&object->mark, holder) == HF_FENCE_OTHER_KEY)
        return HF_ERR_OK;
    err = hf_fence_check(&object->mark, holder, remote->url, run->error);
    if (err || holder->shared || !is_fenced)
        return err;
    return hf_s3_claim(remote->s3, &remote->name, object, holder, run->error);
}

static enum hf_err check_object(const struct lockfence_run *run,
                                struct s3_remote *remote,
                                const struct hf_fence_holder *holder,
                                struct hf_s3_object *object)
{
    enum hf_err err =
        hf_s3_read_mark(remote->s3, &remote->name, object, run->error);

    if (!err)
        err = admit_reader(run, remote, holder, object);
    if (!err && !object->exists)
        err = hf_error_set(run->error, HF_ERR_REJECTED, "%s: no such object",
                           remote->url);
    return err;
}

enum hf_err command_s3_get(const struct lockfence_run *run)
{
    struct hf_fence_holder holder;
    struct hf_s3_object object;
    struct s3_remote remote;
    struct hf_temp_file target;
    bool again = true;
    enum hf_err err = frame_reader(run->options, &holder, run->error);

    if (err)
        return err;
    err = s3_open(run, false, &remote);
    if (err)
        return err;
    err = open_target(run, &target);
    for (unsigned int count = 1; !err && again; count++) {
        err = check_object(run, &remote, &holder, &object);
        again = false;
        if (!err)
            err = fetch_once(run, &remote, &object, &target, &again);
        again = again && count < TRIES_MAX;
        if (again) {
            err = HF_ERR_OK;
            hf_s3_back_off(remote.s3, count);
            if (target.path &&
                (run->sys->truncate(run->sys, target.fd, 0) < 0 ||
                 lseek(target.fd, 0, SEEK_SET) < 0))
                err = hf_error_set(run->error, HF_ERR_UNAVAILABLE,
                                   "%.300s cannot be truncated for another try",
                                   target.temp_path);
        }
    }
    if (target.path && target.fd >= 0)
        err = close_target(run, &target, err);
    s3_close(&remote);
    return err;
}
