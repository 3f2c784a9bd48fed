/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "cmd/lockfence/s3/s3.h"
#include "fence/s3_claim.h"

enum { TRIES_MAX = 5 };

/* The object goes to a file, or to standard output: then target->path is NULL.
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
                                struct hf_temp_file *target, enum hf_err failed)
{
    int errnum = 0;

    if (failed)
        hf_file_abort(target);
    else
        errnum = hf_file_commit(target, HF_FILE_DURABLE);
    if (errnum)
        return hf_error_set_errno(run->error, HF_ERR_UNAVAILABLE, errnum,
                                  "%.300s", target->path);
    return failed;
}

/* Read exactly the version that was checked. *again: a retry may succeed. */
static enum hf_err fetch_once(const struct lockfence_run *run,
                              struct s3_session *session,
                              const struct hf_s3_object *object,
                              const struct hf_temp_file *target, bool *again)
{
    const struct hf_s3_call call = {
        .method = "GET",
        .name = &session->name,
        .own_headers = {{"if-match", object->etag}},
        .to_fd = target->fd,
    };
    struct hf_s3_answer answer;
    enum hf_s3_fate fate;
    enum hf_err failed = hf_s3_do(session->s3, &call, &answer, run->error);

    *again = false;
    if (failed)
        return failed;
    fate = hf_s3_judge(&answer);
    if (answer.write_errno == ENOSPC || answer.write_errno == EDQUOT) {
        failed = hf_error_set(run->error, HF_ERR_NOSPACE,
                              "no space left to write %.300s",
                              target->path ? target->path : "standard output");
    } else if (answer.write_errno) {
        failed =
            hf_error_set_errno(run->error, HF_ERR_UNAVAILABLE,
                               answer.write_errno, "cannot write %.300s",
                               target->path ? target->path : "standard output");
    } else if (fate != HF_S3_DONE) {
        failed =
            hf_s3_explain(session->s3, &session->name, &answer, run->error);
        if (failed == HF_ERR_UNSETTLED)
            failed = HF_ERR_UNAVAILABLE;
        /* Bytes on standard output cannot be taken back, so a partial transfer
         * is not retried there. */
        *again = fate == HF_S3_LATER || fate == HF_S3_CONFLICT ||
                 (target->path && fate == HF_S3_OPEN);
    }
    hf_s3_answer_clear(&answer);
    return failed;
}

/* Check the token of a reader, if it has one, and claim the object unless the
 * reader is shared. */
static enum hf_err admit_reader(const struct lockfence_run *run,
                                struct s3_session *session,
                                const struct hf_fence_claim *claim,
                                const struct hf_s3_object *object)
{
    bool is_fenced =
        !object->exists || object->is_marked || run->options->s3.adopt;
    enum hf_err failed;

    /* A token of another key says nothing about this object. */
    if (!claim->token ||
        hf_fence_judge(&object->mark, claim) == HF_FENCE_OTHER_KEY)
        return HF_ERR_OK;
    failed = hf_fence_check(&object->mark, claim, session->url, run->error);
    if (failed || claim->shared || !is_fenced)
        return failed;
    return hf_s3_claim(session->s3, &session->name, object, claim, run->error);
}

static enum hf_err look_and_judge(const struct lockfence_run *run,
                                  struct s3_session *session,
                                  const struct hf_fence_claim *claim,
                                  struct hf_s3_object *object)
{
    enum hf_err failed =
        hf_s3_look(session->s3, &session->name, object, run->error);

    if (!failed)
        failed = admit_reader(run, session, claim, object);
    if (!failed && !object->exists)
        failed = hf_error_set(run->error, HF_ERR_REJECTED, "%s: no such object",
                              session->url);
    return failed;
}

enum hf_err command_s3_get(const struct lockfence_run *run)
{
    struct hf_fence_claim claim;
    struct hf_s3_object object;
    struct s3_session session;
    struct hf_temp_file target;
    bool again = true;
    enum hf_err failed = frame_reader(run->options, &claim, run->error);

    if (failed)
        return failed;
    failed = s3_open(run, false, &session);
    if (failed)
        return failed;
    failed = open_target(run, &target);
    for (unsigned int count = 1; !failed && again; count++) {
        failed = look_and_judge(run, &session, &claim, &object);
        again = false;
        if (!failed)
            failed = fetch_once(run, &session, &object, &target, &again);
        again = again && count < TRIES_MAX;
        if (again) {
            failed = HF_ERR_OK;
            hf_s3_wait(session.s3, count);
            if (target.path &&
                (run->sys->truncate(run->sys, target.fd, 0) < 0 ||
                 lseek(target.fd, 0, SEEK_SET) < 0))
                failed =
                    hf_error_set(run->error, HF_ERR_UNAVAILABLE,
                                 "%.300s cannot be truncated for another try",
                                 target.temp_path);
        }
    }
    if (target.path && target.fd >= 0)
        failed = close_target(run, &target, failed);
    s3_close(&session);
    return failed;
}
