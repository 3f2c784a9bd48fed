/* SPDX-License-Identifier: Apache-2.0 */
/* Tests whether an S3 store enforces conditional writes; see s3_check.h. */
#include "fence/s3_check.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/launch.h"
#include "blob/s3_body.h"
#include "fence/s3_put.h"

/*
 * The number of concurrent writers, and how often they race. The race exposes a
 * store that checks the condition in one step and writes in another. Two
 * writers would be enough if the steps are a millisecond apart; more writers
 * also expose shorter gaps.
 */
enum { RACERS = 8, RACE_ROUNDS = 3 };
/*
 * In the case "overtaken", a slow write pauses half way while a second writer
 * overtakes it. SLOW_BYTES is the size of the slow write, which must be small
 * enough to be read back into memory. HALF_LIMIT_MS is the time allowed for
 * sending its first half. The second writer starts HEAD_START_MS after that
 * half was sent.
 */
enum { SLOW_BYTES = 48 * 1024, HALF_LIMIT_MS = 15000, HEAD_START_MS = 500 };

const struct hf_s3_check_texts hf_s3_check_texts[HF_S3_CHECK_COUNT] = {
#define HF_S3_CASE(name, word, wanted, meaning)                                \
    [HF_S3_CHECK_##name] = {word, wanted, meaning},
#include "fence/s3_check.def"
#undef HF_S3_CASE
};

struct checker {
    struct hf_s3 *s3;
    const struct hf_s3_config *config;
    const char *user_agent;
    struct hf_s3_name object;
    struct hf_s3_name absent;
    char id[HF_S3_PUT_ID_SIZE];
    char etag[HF_S3_ETAG_SIZE];          /* the current ETag of `object` */
    char previous_etag[HF_S3_ETAG_SIZE]; /* its ETag before the last write */
    struct hf_s3_check *check;
};

/* ---- one conditional write ---------------------------------------------- */

struct attempt {
    const struct hf_s3_name *name;
    /* The ETag that the object must have, or NULL if it must not exist. */
    const char *etag;
    const char *text;
    const char *token;
    int pause_fd;
};

/*
 * Try one conditional write. If this returns OK, *outcome says how the store
 * answered. After a successful write, `etag` (which may be NULL) gets the new
 * ETag.
 */
static enum hf_err try_write(struct checker *checker, struct hf_s3 *s3,
                             const struct attempt *attempt,
                             enum hf_s3_outcome *outcome, char *etag,
                             struct hf_error *error)
{
    struct hf_s3_bytes bytes;
    const struct hf_s3_call call = {
        .method = "PUT",
        .name = attempt->name,
        .own_headers = {{"if-match", attempt->etag},
                        {"if-none-match", attempt->etag ? NULL : "*"},
                        {HF_S3_META_TOKEN, attempt->token},
                        {HF_S3_META_SESSION, "lockfence"},
                        {HF_S3_META_PUT, checker->id}},
        .body = &bytes.body,
        .payload_hash = bytes.hash,
        .to_fd = -1,
    };
    struct hf_s3_answer answer;
    const char *found;
    enum hf_err err = hf_s3_bytes_make(hf_s3_sys(s3), &bytes, attempt->text,
                                       strlen(attempt->text), error);

    if (err)
        return err;
    bytes.body.pause_fd = attempt->pause_fd;
    err = hf_s3_send(s3, &call, &answer, error);
    hf_s3_bytes_clear(hf_s3_sys(s3), &bytes);
    if (err)
        return err;
    *outcome = hf_s3_classify(&answer);
    found = hf_s3_headers_find(&answer.headers, "etag");
    if (*outcome == HF_S3_DONE && etag)
        snprintf(etag, HF_S3_ETAG_SIZE, "%s", found ? found : "");
    if (*outcome == HF_S3_RETRYABLE || *outcome == HF_S3_MAYBE_DONE ||
        (*outcome == HF_S3_REFUSED && answer.status != 501))
        err = hf_s3_explain(s3, attempt->name, &answer, error);
    hf_s3_answer_clear(&answer);
    return err;
}

/*
 * Set *has to whether the object contains exactly `text`. If `text` is NULL,
 * set *has to whether the object is absent.
 */
static enum hf_err has_text(struct checker *checker,
                            const struct hf_s3_name *name, const char *text,
                            bool *has, struct hf_error *error)
{
    const struct hf_s3_call call = {.method = "GET", .name = name, .to_fd = -1};
    struct hf_s3_answer answer;
    enum hf_s3_outcome outcome;
    enum hf_err err = hf_s3_send(checker->s3, &call, &answer, error);

    if (err)
        return err;
    outcome = hf_s3_classify(&answer);
    if (outcome == HF_S3_DONE)
        *has = text && answer.body.size == strlen(text) &&
               (!answer.body.size ||
                !memcmp(answer.body.data, text, answer.body.size));
    else if (outcome == HF_S3_ABSENT)
        *has = !text;
    else
        err = hf_s3_explain(checker->s3, name, &answer, error);
    hf_s3_answer_clear(&answer);
    return err;
}

static void record_result(struct checker *checker, enum hf_s3_check_case which,
                          bool has_passed)
{
    /* Deleting an object deletes its mark, so no store can keep a stale writer
     * from creating it again. Failing the case MISSING takes no promise away.
     */
    enum hf_s3_check_result failure =
        which == HF_S3_CHECK_MISSING ? HF_S3_CHECK_WARNED : HF_S3_CHECK_FAILED;

    checker->check->results[which] = has_passed ? HF_S3_CHECK_PASSED : failure;
}

/*
 * Run one test case: try a conditional write. The write must succeed if
 * `must_succeed` is set, and must be refused otherwise. Afterwards the object
 * must contain `expected`, or be absent if `expected` is NULL.
 */
static enum hf_err run_write_case(struct checker *checker,
                                  enum hf_s3_check_case which,
                                  const struct attempt *attempt,
                                  bool must_succeed, const char *expected,
                                  struct hf_error *error)
{
    char etag[HF_S3_ETAG_SIZE] = "";
    enum hf_s3_outcome outcome;
    bool has = false;
    enum hf_err err =
        try_write(checker, checker->s3, attempt, &outcome, etag, error);

    if (!err)
        err = has_text(checker, attempt->name, expected, &has, error);
    if (err)
        return err;
    record_result(checker, which,
                  (outcome == HF_S3_DONE) == must_succeed && has);
    if (must_succeed && outcome == HF_S3_DONE) {
        memcpy(checker->previous_etag, checker->etag,
               sizeof(checker->previous_etag));
        memcpy(checker->etag, etag, sizeof(checker->etag));
    }
    return HF_ERR_OK;
}

/* ---- concurrent writers ------------------------------------------------- */

/* A child process reports the result of its write in its exit status. */
enum { CHILD_DONE = 0, CHILD_REFUSED = 1, CHILD_FAILED = 2 };

static void wait_for_close(int fd)
{
    char byte;

    (void)TEMP_FAILURE_RETRY(read(fd, &byte, 1));
}

/*
 * Try the write on a new connection, in a child process, and return the child's
 * exit status. If `start_fd` is not -1, the write is part of a race. The child
 * then connects, and closes `ready_fd` to say that it is ready. It writes when
 * the parent closes the other end of the pipe `start_fd`.
 */
static int write_in_child(struct checker *checker,
                          const struct attempt *attempt, int start_fd,
                          int ready_fd)
{
    struct hf_s3_object object;
    struct hf_error ignored;
    enum hf_s3_outcome outcome;
    struct hf_s3 *s3;

    if (hf_s3_new(hf_s3_sys(checker->s3), checker->config, checker->user_agent,
                  &s3, NULL))
        return CHILD_FAILED;
    if (start_fd >= 0) {
        (void)!hf_s3_read_mark(s3, attempt->name, &object, &ignored);
        close(ready_fd);
        wait_for_close(start_fd);
    }
    if (try_write(checker, s3, attempt, &outcome, NULL, NULL))
        return CHILD_FAILED;
    hf_s3_free(s3);
    return outcome == HF_S3_DONE ? CHILD_DONE : CHILD_REFUSED;
}

static enum hf_err report_start_failure(int errnum, struct hf_error *error)
{
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                              "cannot start a second writer");
}

/* Read the current ETag, whoever wrote the object. */
static enum hf_err refresh_etag(struct checker *checker, struct hf_error *error)
{
    struct hf_s3_object object;
    enum hf_err err =
        hf_s3_read_mark(checker->s3, &checker->object, &object, error);

    if (!err)
        memcpy(checker->etag, object.etag, sizeof(checker->etag));
    return err;
}

/*
 * Run one round of the race, in which all writers use the same ETag as their
 * condition. *is_right becomes true if no writer succeeded, or if exactly one
 * succeeded and the object has its data.
 */
static enum hf_err race_once(struct checker *checker, int round, bool *is_right,
                             struct hf_error *error)
{
    char texts[RACERS][32];
    pid_t children[RACERS];
    int started = 0;
    int winner = -1;
    int count = 0;
    int ends[2];
    int ready[2];
    bool has = false;
    enum hf_err err = HF_ERR_OK;

    if (pipe(ends) < 0)
        return report_start_failure(errno, error);
    if (pipe(ready) < 0) {
        int errnum = errno;

        close(ends[0]);
        close(ends[1]);
        return report_start_failure(errnum, error);
    }
    for (; started < RACERS && !err; started += !err) {
        struct attempt attempt = {&checker->object, checker->etag,
                                  texts[started], "7", -1};

        snprintf(texts[started], sizeof(texts[started]), "racer %d of round %d",
                 started, round);
        children[started] = fork();
        if (children[started] == 0) {
            close(ends[1]);
            close(ready[0]);
            _exit(write_in_child(checker, &attempt, ends[0], ready[1]));
        }
        if (children[started] < 0)
            err = report_start_failure(errno, error);
    }
    /* When all writers are connected, let them start together. */
    close(ready[1]);
    wait_for_close(ready[0]);
    close(ready[0]);
    close(ends[0]);
    close(ends[1]);
    for (int i = 0; i < started; i++)
        if (hf_wait_child(children[i]) == CHILD_DONE) {
            winner = i;
            count++;
        }
    /*
     * If no writer succeeded, all were refused or their answers were lost. The
     * round passes then, because it has not shown that two writers can both
     * succeed.
     */
    if (!err && count == 1)
        err = has_text(checker, &checker->object, texts[winner], &has, error);
    *is_right = count == 0 || (count == 1 && has);
    return err ? err : refresh_etag(checker, error);
}

static enum hf_err race(struct checker *checker, struct hf_error *error)
{
    bool is_right = true;

    for (int round = 0; round < RACE_ROUNDS && is_right; round++) {
        enum hf_err err = race_once(checker, round, &is_right, error);

        if (err)
            return err;
    }
    record_result(checker, HF_S3_CHECK_RACE, is_right);
    return HF_ERR_OK;
}

/* Wait until the slow writer has sent half of its data; false on timeout. */
static bool wait_until_half_sent(int fd)
{
    struct pollfd end = {.fd = fd, .events = POLLIN};
    char byte;

    return poll(&end, 1, HALF_LIMIT_MS) == 1 && read(fd, &byte, 1) == 1;
}

/* Start a slow write and pause it half way. Let a second writer write the same
 * object, and then let the slow write continue. */
static enum hf_err overtake(struct checker *checker, const char *slow,
                            struct hf_error *error)
{
    struct attempt attempt = {&checker->object, checker->etag,
                              "the one that overtook", "6", -1};
    enum hf_s3_outcome outcome = HF_S3_MAYBE_DONE;
    bool has = false;
    int slow_status;
    int ends[2];
    pid_t child;
    enum hf_err err = HF_ERR_OK;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return report_start_failure(errno, error);
    child = fork();
    if (child == 0) {
        attempt.text = slow;
        attempt.token = "5";
        attempt.pause_fd = ends[1];
        close(ends[0]);
        _exit(write_in_child(checker, &attempt, -1, -1));
    }
    if (child < 0)
        err = report_start_failure(errno, error);
    close(ends[1]);
    if (!err && wait_until_half_sent(ends[0])) {
        /*
         * Give the store time to receive the first half, so that a store that
         * checks the condition too early has done so.
         */
        (void)poll(NULL, 0, HEAD_START_MS);
        err = try_write(checker, checker->s3, &attempt, &outcome, NULL, error);
    }
    send(ends[0], "", 1, MSG_NOSIGNAL);
    close(ends[0]);
    slow_status = child > 0 ? hf_wait_child(child) : CHILD_FAILED;
    if (err)
        return err;
    /*
     * Exactly one of the two writes must succeed. That may be the slow write,
     * because a store may block the second writer until the slow write is done.
     */
    err =
        has_text(checker, &checker->object,
                 slow_status == CHILD_DONE ? slow : attempt.text, &has, error);
    record_result(checker, HF_S3_CHECK_OVERTAKEN,
                  (outcome == HF_S3_DONE) != (slow_status == CHILD_DONE) &&
                      has);
    return err ? err : refresh_etag(checker, error);
}

/* ---- the check ---------------------------------------------------------- */

static enum hf_err check_mark(struct checker *checker, struct hf_error *error)
{
    struct hf_s3_object object;
    enum hf_err err =
        hf_s3_read_mark(checker->s3, &checker->object, &object, error);

    if (err)
        return err;
    record_result(checker, HF_S3_CHECK_MARK,
                  object.exists && object.mark.token == INT64_MAX &&
                      !strcmp(object.mark.session, "lockfence") &&
                      !strcmp(object.put, checker->id) &&
                      !strcmp(object.etag, checker->etag));
    return HF_ERR_OK;
}

static enum hf_err check_same_bytes(struct checker *checker,
                                    struct hf_error *error)
{
    struct attempt attempt = {&checker->object, checker->etag, "same", "8", -1};
    char first[HF_S3_ETAG_SIZE] = "";
    char second[HF_S3_ETAG_SIZE] = "";
    enum hf_s3_outcome outcome;
    enum hf_err err =
        try_write(checker, checker->s3, &attempt, &outcome, first, error);

    attempt.etag = first;
    attempt.token = "9";
    if (!err)
        err =
            try_write(checker, checker->s3, &attempt, &outcome, second, error);
    checker->check->etag_is_of_bytes_alone = !strcmp(first, second);
    return err;
}

static bool has_failed(const struct hf_s3_check *check)
{
    for (int i = 0; i < HF_S3_CHECK_COUNT; i++)
        if (check->results[i] == HF_S3_CHECK_FAILED)
            return true;
    return false;
}

/*
 * Run the cases in order, and stop at the first that fails, because each case
 * builds on the object that the earlier cases left.
 */
static enum hf_err run_cases(struct checker *checker, char *slow,
                             struct hf_error *error)
{
    const struct hf_s3_name *name = &checker->object;
    const char *highest_token = "9223372036854775807";
    const struct attempt create = {name, NULL, "first", highest_token, -1};
    const struct attempt again = {name, NULL, "again", "1", -1};
    const struct attempt match = {name, checker->etag, "second", "2", -1};
    const struct attempt mismatch = {name, checker->previous_etag, "third", "3",
                                     -1};
    const struct attempt missing = {&checker->absent, checker->etag, "fourth",
                                    "4", -1};
    enum hf_err err = run_write_case(checker, HF_S3_CHECK_CREATE, &create, true,
                                     "first", error);

    if (!err && !has_failed(checker->check))
        err = check_mark(checker, error);
    if (!err && !has_failed(checker->check))
        err = run_write_case(checker, HF_S3_CHECK_CREATE_AGAIN, &again, false,
                             "first", error);
    if (!err && !has_failed(checker->check))
        err = run_write_case(checker, HF_S3_CHECK_MATCH, &match, true, "second",
                             error);
    if (!err && !has_failed(checker->check) &&
        !strcmp(checker->etag, checker->previous_etag))
        record_result(checker, HF_S3_CHECK_MATCH, false);
    if (!err && !has_failed(checker->check))
        err = run_write_case(checker, HF_S3_CHECK_MISMATCH, &mismatch, false,
                             "second", error);
    if (!err && !has_failed(checker->check))
        err = run_write_case(checker, HF_S3_CHECK_MISSING, &missing, false,
                             NULL, error);
    if (!err && !has_failed(checker->check))
        err = overtake(checker, slow, error);
    if (!err && !has_failed(checker->check))
        err = race(checker, error);
    if (!err && !has_failed(checker->check))
        err = check_same_bytes(checker, error);
    return err;
}

static void delete_object(struct checker *checker,
                          const struct hf_s3_name *name)
{
    const struct hf_s3_call call = {
        .method = "DELETE", .name = name, .to_fd = -1};
    struct hf_s3_answer answer;

    if (!hf_s3_send(checker->s3, &call, &answer, NULL))
        hf_s3_answer_clear(&answer);
}

static bool name_object(struct checker *checker,
                        const struct hf_s3_name *folder, const char *end,
                        struct hf_s3_name *name)
{
    int size;

    memcpy(name->bucket, folder->bucket, sizeof(name->bucket));
    size = snprintf(name->key, sizeof(name->key), "%s.lockfence-check-%s-%s",
                    folder->key, checker->id, end);
    return size < (int)sizeof(name->key);
}

enum hf_err hf_s3_check_run(struct hf_s3 *s3, const struct hf_s3_config *config,
                            const char *user_agent,
                            const struct hf_s3_name *folder,
                            struct hf_s3_check *check, struct hf_error *error)
{
    struct checker checker = {
        .s3 = s3, .config = config, .user_agent = user_agent, .check = check};
    enum hf_err err = hf_s3_put_id(hf_s3_sys(s3), checker.id, error);
    char slow[SLOW_BYTES + 1];

    *check = (struct hf_s3_check){.etag_is_of_bytes_alone = false};
    if (err)
        return err;
    if (!name_object(&checker, folder, "a", &checker.object) ||
        !name_object(&checker, folder, "b", &checker.absent))
        return hf_error_set(error, HF_ERR_USAGE,
                            "the name of the directory is too long");
    memset(slow, 's', SLOW_BYTES);
    slow[SLOW_BYTES] = '\0';
    err = run_cases(&checker, slow, error);
    delete_object(&checker, &checker.object);
    delete_object(&checker, &checker.absent);
    for (int i = 0; i < HF_S3_CHECK_COUNT && !err; i++)
        if (check->results[i] == HF_S3_CHECK_FAILED)
            err = hf_error_set(error, HF_ERR_UNFENCED,
                               "s3://%s cannot be fenced: %s", folder->bucket,
                               hf_s3_check_texts[i].meaning);
    return err;
}
