/* SPDX-License-Identifier: Apache-2.0 */
/* Implements --dry-run; see dry_run.h. */
#include "cmd/lockrun/dry_run.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/escape.h"
#include "base/utc.h"
#include "cli/date.h"
#include "client/call.h"
#include "client/open.h"
#include "client/session/deadline.h"
#include "cmd/lockrun/acquire/nested.h"
#include "cmd/lockrun/fsm/slots.h"
#include "cmd/lockrun/holder/busy.h"
#include "cmd/lockrun/holder/naming.h"
#include "cmd/lockrun/holder/place.h"
#include "cmd/lockrun/messages/event.h"
#include "cmd/lockrun/options/limits.h"
#include "cmd/lockrun/options/once.h"

static void add_line(const char *name, const char *line, struct hf_buf *out)
{
    if (line)
        hf_escape_line(out, "%s %s", name, line);
}

static void add_command(const struct lockrun_options *options,
                        const struct program *program, struct hf_buf *out)
{
    (void)hf_buf_add_str(out, "command  ");
    (void)hf_escape_add(out, program->absolute, strlen(program->absolute));
    for (size_t i = 1; options->command[i]; i++) {
        (void)hf_buf_add_str(out, " '");
        (void)hf_escape_add(out, options->command[i],
                            strlen(options->command[i]));
        (void)hf_buf_add_str(out, "'");
    }
    (void)hf_buf_add_str(out, "\n");
    add_line("note    ", options->note, out);
    add_line("on-busy ", options->on_busy, out);
    add_line("on-doubt", options->on_doubt, out);
    add_line("on-failure", options->on_failure, out);
    if (options->output == OUTPUT_ON_FAILURE)
        add_line("output  ", "only on failure", out);
    if (options->log.index != LOG_TO_NONE)
        add_line("log     ", log_names[options->log.index], out);
    if (options->leftover_word.is_given)
        add_line("leftover", leftover_names[options->leftover], out);
}

static void add_class(const struct lockrun_options *options,
                      const struct hf_class *class, struct hf_buf *out)
{
    struct hf_duration ttl = limits_ttl(options, class);
    struct hf_duration grace = options->grace.is_given
                                   ? options->grace.duration
                                   : hf_deadline_default_grace(ttl);

    (void)hf_buf_printf(out, "class    %s\n", class->name);
    (void)hf_buf_printf(
        out, "ttl      %s, renewed every %s, grace %s\n",
        hf_duration_print(ttl).text,
        hf_duration_print((struct hf_duration){ttl.ns / 3}).text,
        hf_duration_print(grace).text);
}

static void add_span(const char *name, struct hf_duration duration,
                     const char *more, struct hf_buf *out)
{
    (void)hf_buf_printf(out, "%s %s%s\n", name,
                        hf_duration_print(duration).text, more);
}

/* Appends the lock mode and the exit status for a busy key, unless they are the
 * defaults. */
static void add_mode(const struct lockrun_options *options, struct hf_buf *out)
{
    if (options->mode == HF_SHARED)
        (void)hf_buf_add_str(out, "mode     shared\n");
    if (options->skips || options->conflict.is_given)
        (void)hf_buf_printf(
            out, "if busy  exit with %d%s\n",
            options->conflict.is_given ? (int)options->conflict.number : 0,
            options->skips ? " and print nothing" : "");
}

/* Appends how long lockrun would wait for the key, and how long the job may
 * run. */
static void add_times(const struct lockrun_options *options,
                      const struct hf_class *class, struct hf_buf *out)
{
    struct hf_duration wait = hf_duration_ms(class->wait_default_ms);
    const char *origin = ", set by the class";

    if (options->wait.is_given && options->wait.duration.ns != INT64_MAX) {
        wait = options->wait.duration;
        origin = "";
    } else if (options->wait.is_given || options->restarts) {
        wait = hf_duration_ms(class->wait_max_ms);
        origin = ", the maximum of the class";
    }
    if (options->is_try || wait.ns == 0)
        (void)hf_buf_add_str(out, "wait     no\n");
    else
        add_span("wait    ", wait, origin, out);
    if (options->max_run.is_given)
        add_span("max-run ", options->max_run.duration, "", out);
    else if (class->hold_max_ms > 0)
        add_span("max-run ", hf_duration_ms(class->hold_max_ms),
                 ", set by the class", out);
    if (options->retry.number)
        (void)hf_buf_printf(out, "retry    up to %d times\n",
                            (int)options->retry.number);
}

static void add_period(const struct lockrun_options *options,
                       const struct hf_class *class, struct hf_sys *sys,
                       struct hf_buf *out)
{
    struct hf_job_run run = {.started_ms = sys->wall(sys).ns / 1000000};

    once_set_period(options, class, &run);
    if (run.period_ms)
        (void)hf_buf_printf(out,
                            "once per %s: skipped if it has %s since %s%s\n",
                            hf_period_print(run.period_ms).text,
                            run.until_success ? "succeeded" : "been started",
                            hf_date_print(run.period_start_ms).text,
                            run.may_repeat ? " by another host or user" : "");
}

/*
 * Checks whether we run inside the job of another lockrun that holds the key.
 * In that case a real run would either share that hold (--nested=join) or be
 * refused. This function then appends a line that says so, or returns the error
 * of the refusal. It does nothing if both lockruns use shared mode. `show` is
 * the store's list of holders.
 */
static enum hf_err check_nesting(const struct lockrun_options *options,
                                 const char *key, const struct hf_request *show,
                                 struct hf_buf *out, struct hf_error *error)
{
    const struct hf_hold_info *outer = nested_among(show);

    if (!outer || (outer->kind == HF_SHARE && options->mode == HF_SHARED))
        return HF_ERR_OK;
    if (nested_check(options, key, outer, error))
        return error->code;
    (void)hf_buf_printf(out, "nested   joins the hold of pid %u\n",
                        (unsigned int)outer->who.pid);
    return HF_ERR_OK;
}

static enum hf_err add_slots(struct hf_transport *transport, const char *key,
                             struct hf_sys *sys,
                             const struct lockrun_options *options,
                             const struct hf_class *rules, struct hf_buf *out,
                             struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST};
    struct slots slots = {.count = 0};
    unsigned free_count = 0;
    enum hf_err err = slots_init(&slots, options, rules, key, error);

    if (!err) {
        slots_list_request(&slots, &list);
        err = hf_call(sys, transport, &list, error);
    }
    if (!err)
        err = slots_filter_list(&slots, &list, error);
    if (!err) {
        for (unsigned slot = 1; slot <= slots.count; slot++)
            free_count += !slots_holder(&list, slot);
        (void)hf_buf_printf(out, "slots    %u\nnow      %u free\n", slots.count,
                            free_count);
        err = check_nesting(options, key, &list, out, error);
    }
    hf_request_clear(&list);
    return err;
}

/* Appends a line that describes the holder of the key, or says "free". */
static enum hf_err add_holder(struct hf_transport *transport, const char *key,
                              struct hf_sys *sys,
                              const struct lockrun_options *options,
                              struct hf_buf *out, struct hf_error *error)
{
    struct hf_request show = {.kind = HF_REQUEST_SHOW};
    struct hf_buf text = HF_BUF_INIT(BUSY_BYTES_MAX);
    enum hf_err err;

    memcpy(show.key, key, sizeof(show.key));
    err = hf_call(sys, transport, &show, error);
    if (!err) {
        if (show.out.records.info_count > 0 &&
            !hold_is_stale(&show.out.records.infos[0])) {
            (void)hf_buf_add_str(&text, "the key ");
            busy_describe(&show.out.records.infos[0], sys, &text);
        }
        hf_escape_line(out, "now      %s", text.data ? text.data : "free");
        hf_buf_clear(&text);
        err = check_nesting(options, key, &show, out, error);
    }
    hf_request_clear(&show);
    return err;
}

static enum hf_err add_freezes(struct hf_transport *transport, const char *key,
                               struct hf_sys *sys, struct hf_buf *out,
                               struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_FREEZE_LIST};
    enum hf_err err;

    memcpy(list.key, key, sizeof(list.key));
    err = hf_call(sys, transport, &list, error);
    for (size_t i = 0; i < list.out.freezes.count; i++) {
        const struct hf_freeze *freeze = &list.out.freezes.items[i];

        hf_escape_line(out, "frozen   until %s by %s: %s",
                       hf_utc_print_ms(freeze->until_wall_ms, 0).text,
                       hf_freeze_author(freeze), freeze->why);
    }
    hf_request_clear(&list);
    return err;
}

static enum hf_err add_plan(struct hf_transport *transport, struct hf_sys *sys,
                            const struct lockrun_options *options,
                            const struct program *program, struct hf_buf *out,
                            struct hf_error *error)
{
    struct hf_store_name name = hf_store_name(options->store);
    struct hf_request describe = {.kind = HF_REQUEST_DESCRIBE};
    char key[HF_KEY_SIZE];
    const struct hf_class *rules = &describe.out.rules;
    enum hf_err err;

    memcpy(describe.class_name, options->class_name,
           strlen(options->class_name) + 1);
    err = hf_call(sys, transport, &describe, error);
    if (!err) {
        struct place place = place_find(sys, transport, options, rules);

        err = limits_check(options, rules, &place, error);
    }
    if (!err)
        err = naming_key(options, program, rules, key, error);
    if (!err) {
        add_class(options, rules, out);
        add_mode(options, out);
        add_times(options, rules, out);
        add_period(options, rules, sys, out);
        add_line("key     ", key, out);
        hf_escape_line(out, "store    %s%s%s", transport->name,
                       name.from ? ", named by " : "",
                       name.from ? name.from : "");
        if (limits_slots(options, rules))
            err = add_slots(transport, key, sys, options, rules, out, error);
        else
            err = add_holder(transport, key, sys, options, out, error);
    }
    if (!err)
        err = add_freezes(transport, key, sys, out, error);
    hf_request_clear(&describe);
    return err;
}

/* Checks that the store can be written or created. */
static enum hf_err check_store_access(const char *store_path,
                                      const char *folder,
                                      struct hf_error *error)
{
    int errnum = 0;

    if (faccessat(AT_FDCWD, store_path, R_OK | W_OK, AT_EACCESS))
        errnum = errno;
    if (errnum == ENOENT)
        errnum =
            faccessat(AT_FDCWD, folder, W_OK | X_OK, AT_EACCESS) ? errno : 0;
    if (!errnum)
        return HF_ERR_OK;
    return hf_error_set_errno(
        error, errnum == EACCES ? HF_ERR_DENIED : HF_ERR_UNAVAILABLE, errnum,
        "open %s", store_path);
}

/*
 * Checks that the descriptor of --json-fd is writable. If a local store was
 * named explicitly, also checks that this store is writable. A real run would
 * fail if either is not. A dry run writes to neither, so it needs these checks
 * to notice the problem.
 */
static enum hf_err check_write_access(const struct lockrun_options *options,
                                      struct hf_transport *transport,
                                      struct hf_error *error)
{
    const char *store_path = transport->name;
    const char *slash = strrchr(store_path, '/');
    char folder[PATH_MAX];
    struct stat about;

    if (options->json_fd.is_given &&
        !events_fd_is_writable((int)options->json_fd.number))
        return events_fd_error(options->json_fd.number, error);
    if (!transport->path || !slash || slash == store_path ||
        !hf_store_name(options->store).from)
        return HF_ERR_OK;
    snprintf(folder, sizeof(folder), "%.*s", (int)(slash - store_path),
             store_path);
    if (stat(folder, &about))
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot open the store's directory %s",
                                  folder);
    return check_store_access(store_path, folder, error);
}

int dry_run(struct hf_sys *sys, const struct lockrun_options *options,
            struct hf_buf *out, struct hf_error *error)
{
    struct hf_open_options store = {
        .store = options->store,
        .classes = getenv("HOLDFAST_CLASSES"),
        .read_only = true,
        .is_strict = true,
    };
    struct hf_transport *transport;
    struct program program;
    int status =
        program_find(&program, options->command[0], getenv("PATH"), error);

    if (!status && program_is_folder(program.path, error))
        status = 126;
    if (!status && !hf_open(sys, &store, &transport, error)) {
        if (!check_write_access(options, transport, error) &&
            !add_plan(transport, sys, options, &program, out, error)) {
            add_command(options, &program, out);
            error->code = HF_ERR_OK;
        }
        transport->ops->close(transport);
    }
    program_clear(&program);
    return status ? status : hf_err_status(error->code);
}
