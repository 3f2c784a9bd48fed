/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lockfence filter: reads lines of TOKEN, a tab and data, and passes on the
 * data of lines whose token is not lower than any token accepted before.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lockfence/frame.h"
#include "fence/file_mark.h"

enum { CHUNK_BYTES = 65536, LINE_BYTES_MAX = 1 << 20 };

struct filter {
    const struct lockfence_run *run;
    struct hf_fence_path location;
    char key[HF_KEY_SIZE];
    struct hf_buf in; /* input that has been read, but not checked yet */
    uint64_t line;
    enum hf_err refused; /* the error of the first refused line, or OK */
};

/*
 * Check the token against the mark, as hf_fence_check does, but with other
 * error messages. The messages of hf_fence_check advise the user to pass
 * LOCK_SESSION or --rekey, and the filter uses neither.
 */
static enum hf_err check_token(const struct hf_fence_mark *mark,
                               const struct hf_fence_holder *holder,
                               const char *path, struct hf_error *error)
{
    enum hf_fence_verdict verdict = hf_fence_decide(mark, holder);
    enum hf_err err = hf_fence_verdict_error(verdict);

    if (!err)
        return HF_ERR_OK;
    if (verdict == HF_FENCE_OTHER_KEY)
        return hf_error_set(error, err, "%s is guarded under key %s, not %s",
                            path, mark->key, holder->key);
    if (verdict == HF_FENCE_OTHER_SESSION)
        return hf_error_set(
            error, err, "token %" PRIu64 " has already been used by session %s",
            holder->token, mark->session);
    return hf_error_set(error, err,
                        "token %" PRIu64
                        " is stale: a newer holder has written with token "
                        "%" PRIu64,
                        holder->token, mark->token);
}

/* Check one line (without its newline): append its data to the output buffer,
 * or report why the line is refused. */
static void filter_line(struct filter *filter, struct hf_fence_file_mark *mark,
                        const char *line, size_t size)
{
    const char *tab = memchr(line, '\t', size);
    struct hf_fence_holder holder = {.token = 0};
    struct hf_error error = {HF_ERR_OK, ""};
    enum hf_err err;

    filter->line++;
    memcpy(holder.key, filter->key, sizeof(holder.key));
    if (!tab || !hf_token_parse(line, (size_t)(tab - line), &holder.token))
        err = hf_error_set(&error, HF_ERR_USAGE,
                           "it does not begin with a token and a tab");
    else
        err = check_token(&mark->mark, &holder, filter->location.path, &error);
    if (!err) {
        hf_fence_raise(&mark->mark, &holder);
        hf_buf_add(filter->run->out, tab + 1, size - (size_t)(tab + 1 - line));
        hf_buf_add(filter->run->out, "\n", 1);
        return;
    }
    hf_error_wrap(&error, "line %" PRIu64 " dropped", filter->line);
    frame_warn(error.text);
    if (!filter->refused)
        filter->refused = err;
}

/* Check all complete lines in `in`. At the end of the input (`is_end`) the last
 * line may lack its newline. */
static enum hf_err filter_lines(struct filter *filter,
                                struct hf_fence_file_mark *mark, bool is_end)
{
    size_t done = 0;
    struct hf_buf rest;
    enum hf_err err;

    while (done < filter->in.size) {
        const char *line = filter->in.data + done;
        const char *end = memchr(line, '\n', filter->in.size - done);

        if (!end && !is_end)
            break;
        if (!end)
            end = filter->in.data + filter->in.size;
        filter_line(filter, mark, line, (size_t)(end - line));
        done += (size_t)(end - line) + 1;
    }
    if (filter->run->out->failed)
        return hf_error_set(filter->run->error, filter->run->out->failed,
                            "out of memory");
    if (done >= filter->in.size) {
        hf_buf_reset(&filter->in);
        return HF_ERR_OK;
    }
    hf_buf_init(&rest, filter->in.limit);
    err = hf_buf_add(&rest, filter->in.data + done, filter->in.size - done);
    hf_buf_clear(&filter->in);
    filter->in = rest;
    return err;
}

/*
 * Check the lines that have been read so far, and write the accepted ones. The
 * mark is kept in a file. That file stays locked until the lines are written,
 * so that two filters cannot overtake each other. A raised mark is stored
 * durably before any line is written.
 */
static enum hf_err flush_lines(struct filter *filter, bool is_end)
{
    const struct lockfence_run *run = filter->run;
    struct hf_fence_file_mark mark;
    uint64_t before;
    int fd = -1;
    enum hf_err err =
        hf_fence_mark_lock(&filter->location, run->sys, &fd, &mark, run->error);

    if (err)
        return err;
    before = mark.mark.token;
    err = filter_lines(filter, &mark, is_end);
    if (!err && mark.mark.token != before)
        err = hf_fence_mark_write(&filter->location, run->sys, fd, &mark,
                                  run->error);
    if (!err)
        err = frame_print(run);
    run->sys->close(run->sys, fd);
    return err;
}

static enum hf_err read_input(struct filter *filter)
{
    char chunk[CHUNK_BYTES];
    enum hf_err err = HF_ERR_OK;

    while (!err) {
        ssize_t got =
            TEMP_FAILURE_RETRY(read(STDIN_FILENO, chunk, sizeof(chunk)));

        if (got < 0)
            return hf_error_set_errno(filter->run->error, HF_ERR_REJECTED,
                                      errno, "cannot read standard input");
        if (hf_buf_add(&filter->in, chunk, (size_t)got))
            return hf_error_set(filter->run->error, filter->in.failed,
                                "line %" PRIu64 " is longer than %d bytes",
                                filter->line + 1, LINE_BYTES_MAX);
        if (got == 0)
            return filter->in.size > 0 ? flush_lines(filter, true) : HF_ERR_OK;
        if (memchr(chunk, '\n', (size_t)got))
            err = flush_lines(filter, false);
    }
    return err;
}

enum hf_err command_filter(const struct lockfence_run *run)
{
    struct filter filter = {.run = run, .location = {.folder = -1}};
    enum hf_err err;

    if (!run->options->filter.mark)
        return hf_error_set(run->error, HF_ERR_USAGE,
                            "filter: --mark FILE is missing");
    err = frame_key(run, filter.key);
    if (err)
        return err;
    hf_buf_init(&filter.in, LINE_BYTES_MAX + CHUNK_BYTES);
    err = hf_fence_path_find(&filter.location, run->sys,
                             run->options->filter.mark, run->error);
    if (!err)
        err =
            hf_fence_path_check_local(&filter.location, run->sys,
                                      "put --mark on a local disk", run->error);
    if (!err)
        err = read_input(&filter);
    hf_fence_path_clear(&filter.location, run->sys);
    hf_buf_clear(&filter.in);
    if (err || !filter.refused)
        return err;
    /* The refusals were already reported line by line. */
    *run->answer = hf_err_status(filter.refused);
    return HF_ERR_OK;
}
