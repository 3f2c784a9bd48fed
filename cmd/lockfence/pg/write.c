/* SPDX-License-Identifier: Apache-2.0 */
/* lockfence pg write: runs SQL or copies data in one transaction, which fails
 * if the fencing token is stale. */
#include "fence/pg_write.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/escape.h"
#include "base/file.h"
#include "cmd/lockfence/frame.h"

enum {
    SCRIPT_BYTES_MAX = 64 << 20,
    NOTICE_BYTES_MAX = 4 << 20,
    DEFAULT_TRIES = 10
};

/* Read `fd` to its end. */
static enum hf_err read_all(int fd, const char *name, struct hf_buf *text,
                            struct hf_error *error)
{
    int errnum = hf_read_all(fd, text);

    if (errnum == EFBIG)
        return hf_error_set(error, HF_ERR_USAGE,
                            "%s has more than %d MiB of SQL", name,
                            SCRIPT_BYTES_MAX >> 20);
    if (hf_buf_add_str(text, ""))
        return hf_error_set(error, HF_ERR_NOMEM, "no memory to read %s", name);
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_REJECTED, errnum,
                                  "cannot read %s", name);
    if (text->size > 0 && memchr(text->data, '\0', text->size))
        return hf_error_set(error, HF_ERR_USAGE,
                            "%s is not a text file (it contains a NUL byte)",
                            name);
    return HF_ERR_OK;
}

static enum hf_err read_script(const struct lockfence_run *run,
                               struct hf_buf *text)
{
    const char *name = run->options->pg.file;
    struct hf_sys *sys = run->sys;
    enum hf_err err;
    int fd;

    if (run->options->pg.command)
        return hf_buf_add_str(text, run->options->pg.command);
    if (!name || strcmp(name, "-") == 0)
        return read_all(STDIN_FILENO, "standard input", text, run->error);
    fd = sys->open(sys, AT_FDCWD, name, O_RDONLY, 0);
    if (fd < 0)
        return hf_error_set_errno(run->error, HF_ERR_USAGE, -fd,
                                  "cannot open %s", name);
    err = read_all(fd, name, text, run->error);
    sys->close(sys, fd);
    return err;
}

/* Print a notice of the server on standard error, line by line as psql does. */
static void show_notice(const char *text)
{
    struct hf_buf lines = HF_BUF_INIT(NOTICE_BYTES_MAX);

    while (*text) {
        size_t size = strcspn(text, "\n");

        hf_escape_line(&lines, "%.*s", (int)size, text);
        text += size + (text[size] == '\n');
    }
    /* Ignore errors: the transaction does not depend on its notices. */
    if (!lines.failed)
        (void)hf_write_all(STDERR_FILENO, lines.data, lines.size);
    hf_buf_clear(&lines);
}

enum hf_err command_pg_write(const struct lockfence_run *run)
{
    const struct lockfence_options *options = run->options;
    struct hf_pg_write write = {
        .dsn = options->pg.dsn,
        .isolation = options->pg.isolation.is_given
                         ? (enum hf_pg_isolation)options->pg.isolation.index
                         : HF_PG_READ_COMMITTED,
        .copy = options->pg.copy,
        .copy_options =
            options->pg.copy_options ? options->pg.copy_options : "",
        .input = STDIN_FILENO,
        .tries = options->pg.tries.is_given ? options->pg.tries.number
                                            : DEFAULT_TRIES,
        .on_notice = show_notice,
    };
    struct hf_buf script = HF_BUF_INIT(SCRIPT_BYTES_MAX);
    struct hf_fence_holder holder;
    enum hf_err err = frame_writer(options, &holder, run->error);

    if (!err && !holder.key[0])
        err = hf_error_set(
            run->error, HF_ERR_USAGE,
            "no key for the token: LOCK_KEY is not set; give --key KEY");
    if (!err && !write.copy)
        err = read_script(run, &script);
    write.sql = script.data;
    write.sql_size = script.size;
    if (!err)
        err = hf_pg_write(run->sys, &write, &holder, run->error);
    hf_buf_clear(&script);
    return err;
}
