/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The access of lockctl's commands to the store: opening it, and sending
 * requests. The store is either a local SQLite file or an arbiter.
 */
#ifndef LOCKCTL_CONTEXT_CALL_H
#define LOCKCTL_CONTEXT_CALL_H

#include "client/remote/http.h"
#include "cmd/lockctl/context/lockctl.h"

/*
 * Opens the store as ctl->transport. With `read_only`, a local store is neither
 * created nor changed. If the store had to be repaired, a note is printed on
 * standard error. Errors: those of hf_open; USAGE if --cluster was given and
 * the store is not an arbiter.
 */
enum hf_err lockctl_open(struct lockctl *ctl, bool read_only,
                         struct hf_error *error);

/* Closes the store, if it is open. */
void lockctl_close(struct lockctl *ctl);

/*
 * Returns ctl->request, set to `kind`, for use as the command's main request.
 * Call this at most once per command. main.c frees the answer, however the
 * command ends.
 */
struct hf_request *lockctl_request(struct lockctl *ctl,
                                   enum hf_request_kind kind);

/*
 * Sends a request to the open store and waits for the answer, like hf_call
 * (client/call.h), whose errors it returns. It also applies --cluster, and
 * prints notes about repairs on standard error.
 */
enum hf_err lockctl_call(struct lockctl *ctl, struct hf_request *request,
                         struct hf_error *error);

/* Opens the store, sends a request, and closes the store again. This is for
 * commands that must work without an arbiter. Errors: UNAVAILABLE if none has
 * answered within half a second; those of lockctl_open and of the request. */
enum hf_err lockctl_ask_briefly(struct lockctl *ctl, struct hf_request *request,
                                struct hf_error *error);

/* Directs the request to the cluster that --cluster names, if any. This is
 * needed only for requests that do not go through lockctl_call. */
void lockctl_address(const struct lockctl *ctl, struct hf_request *request);

/* Waits for a submitted call, such as one for /health. At `until` it is
 * cancelled, and gets the error UNAVAILABLE. */
void lockctl_await_http(struct lockctl *ctl, struct hf_http_client *http,
                        struct hf_http_call *call, struct hf_time until);

/* Begins the output as a JSON object, with the member "store". The store must
 * be open. */
void lockctl_begin_json(struct lockctl *ctl, struct hf_json *json);

#endif
