/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the store and sends requests to it, for all commands of lockctl; see
 * call.h.
 */
#include "cmd/lockctl/context/call.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/call.h"
#include "client/open.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/context/process.h"

/* In quiet mode, as during shell completion, we wait at most this long for a
 * locked SQLite file, so that the user's typing is not held up. */
#define QUIET_LOCK_LIMIT hf_duration_ms(500)

/* Prints the store's notices about damage that it has found and repaired. */
static void print_store_notices(struct lockctl *ctl)
{
    const char *notice;

    while ((notice = hf_open_notice(ctl->transport))) {
        if (!ctl->is_quiet)
            lockctl_note("note: %s", notice);
    }
}

enum hf_err lockctl_open(struct lockctl *ctl, bool read_only,
                         struct hf_error *error)
{
    const struct hf_open_options options = {
        .store = ctl->options.store,
        .classes = ctl->options.classes,
        .read_only = read_only,
        .keeps_order = true,
        /* A dry run must fail wherever the real command would. */
        .is_strict = ctl->options.is_dry_run,
        .lock_limit = ctl->is_quiet ? QUIET_LOCK_LIMIT : hf_duration_ms(0),
    };
    enum hf_err err;

    err = hf_open(&ctl->sys, &options, &ctl->transport, error);
    if (err)
        return err;
    print_store_notices(ctl);
    if (ctl->options.cluster &&
        !hf_supports(ctl->transport, HF_FEATURE_CLUSTERS))
        return hf_error_set(error, HF_ERR_USAGE,
                            "--cluster needs an arbiter, but the store is %s",
                            ctl->transport->name);
    /* A misspelled path would otherwise look like a store without locks. */
    if (read_only && !ctl->is_quiet && ctl->transport->path &&
        access(ctl->transport->name, F_OK) && errno == ENOENT)
        lockctl_note("no store at %s: nothing has been locked there",
                     ctl->transport->name);
    return HF_ERR_OK;
}

void lockctl_close(struct lockctl *ctl)
{
    if (ctl->transport)
        ctl->transport->ops->close(ctl->transport);
    ctl->transport = NULL;
}

struct hf_request *lockctl_request(struct lockctl *ctl,
                                   enum hf_request_kind kind)
{
    ctl->request.kind = kind;
    return &ctl->request;
}

/* An arbiter knows only whether a lease has expired. For a holder on this host
 * we can also look at the holder's processes, and mark the holder as alive if
 * they still run. */
static void check_local_processes(struct hf_request *request)
{
    for (size_t i = 0; i < request->out.records.info_count; i++) {
        struct hf_hold_info *info = &request->out.records.infos[i];
        struct process_tree tree;

        process_tree_read(info, &tree);
        if (tree.count > 0 && !tree.has_lost_holder)
            info->proof = HF_PROOF_LIVES;
    }
}

void lockctl_address(const struct lockctl *ctl, struct hf_request *request)
{
    if (ctl->options.cluster)
        (void)snprintf(request->cluster, sizeof(request->cluster), "%s",
                       ctl->options.cluster);
}

static enum hf_err ask_for_list(struct lockctl *ctl, struct hf_request *request,
                                bool is_partial, struct hf_error *error)
{
    hf_request_clear(request);
    request->is_partial = is_partial;
    request->missing[0] = '\0';
    return hf_call(&ctl->sys, ctl->transport, request, error);
}

/* The first time that a cluster is left out, asks for the whole list, because
 * another arbiter may reach all clusters. */
static enum hf_err call_partial(struct lockctl *ctl, struct hf_request *request,
                                struct hf_error *error)
{
    enum hf_err err = ask_for_list(ctl, request, true, error);

    if (!err && request->missing[0] && !ctl->missing[0] &&
        ask_for_list(ctl, request, false, error))
        return ask_for_list(ctl, request, true, error);
    return err;
}

enum hf_err lockctl_call(struct lockctl *ctl, struct hf_request *request,
                         struct hf_error *error)
{
    enum hf_err err;

    lockctl_address(ctl, request);
    err = ctl->accepts_partial
              ? call_partial(ctl, request, error)
              : hf_call(&ctl->sys, ctl->transport, request, error);
    if (!err && request->missing[0])
        memcpy(ctl->missing, request->missing, sizeof(ctl->missing));
    if (!err && hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS) &&
        (request->kind == HF_REQUEST_LIST || request->kind == HF_REQUEST_SHOW ||
         request->kind == HF_REQUEST_RELEASE))
        check_local_processes(request);
    print_store_notices(ctl);
    return err;
}

enum hf_err lockctl_ask_briefly(struct lockctl *ctl, struct hf_request *request,
                                struct hf_error *error)
{
    struct hf_sys *sys = &ctl->sys;
    enum hf_err err = HF_ERR_OK;

    if (!hf_store_is_remote(sys, ctl->options.store))
        return hf_error_set(error, HF_ERR_UNAVAILABLE, "there is no arbiter");
    if (lockctl_open(ctl, true, error))
        return error->code;
    hf_call_begin(sys, ctl->transport, request);
    if (!hf_call_wait(sys, ctl->transport, request,
                      hf_time_add(sys->steady(sys), hf_duration_ms(500)))) {
        hf_call_cancel(sys, ctl->transport, request);
        err = hf_error_set(error, HF_ERR_UNAVAILABLE, "no answer in time");
    } else if (request->answer == HF_ANSWER_FAILED) {
        *error = request->error;
        err = error->code;
    }
    lockctl_close(ctl);
    return err;
}

void lockctl_await_http(struct lockctl *ctl, struct hf_http_client *http,
                        struct hf_http_call *call, struct hf_time until)
{
    struct hf_sys *sys = &ctl->sys;

    while (call->conn && !hf_time_reached(until, sys->steady(sys))) {
        struct pollfd ready = {.fd = http->fd, .events = POLLIN};

        hf_sys_poll(sys, &ready, 1, hf_time_min(until, http->wake_at));
        http->ops->run(http, sys->steady(sys));
    }
    if (call->conn) {
        http->ops->cancel(http, call);
        (void)hf_error_set(&call->error, HF_ERR_UNAVAILABLE,
                           "no answer in time");
    }
}

void lockctl_begin_json(struct lockctl *ctl, struct hf_json *json)
{
    hf_json_begin_line(json, &ctl->out);
    hf_json_text(json, "store", ctl->transport->name);
}
