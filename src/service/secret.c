/* SPDX-License-Identifier: Apache-2.0 */
/* Reads or creates the store's secret key; see service/secret.h. */
#include "service/secret.h"

#include <poll.h>
#include <string.h>

#include "core/record.h"

#define LIMIT hf_duration_ms(10000)
/*
 * The longest pause between two checks for the answer, because a store may have
 * no descriptor to wait on.
 */
enum { POLL_MS = 20 };

/*
 * Submit the request and wait for its answer. Any outcome but COMMITTED is an
 * error.
 */
static enum hf_err ask(struct hf_store *store, struct hf_sys *sys,
                       struct hf_store_request *request, struct hf_error *error)
{
    struct hf_time until = hf_time_add(sys->steady(sys), LIMIT);
    struct pollfd ready = {.fd = store->ops->fd(store), .events = POLLIN};

    hf_store_submit(store, request, sys->steady(sys));
    while (hf_store_next(store, sys->steady(sys)) != request) {
        if (hf_time_reached(until, sys->steady(sys))) {
            store->ops->cancel(store, request);
            return hf_error_set(error, HF_ERR_UNAVAILABLE,
                                "the store does not answer");
        }
        (void)poll(&ready, 1, POLL_MS);
    }
    if (request->outcome == HF_OUTCOME_COMMITTED)
        return HF_ERR_OK;
    return hf_error_set(error, request->error.code, "%s", request->error.text);
}

static enum hf_err take(const struct hf_store_request *request,
                        uint8_t key[HF_SIPHASH_KEY_SIZE],
                        struct hf_error *error)
{
    const struct hf_record *found = request->branches[0].results[0].records;

    if (!found || found->value.size != HF_SIPHASH_KEY_SIZE)
        return hf_error_set(error, HF_ERR_DAMAGED,
                            "the record of the session key is damaged");
    memcpy(key, found->value.data, HF_SIPHASH_KEY_SIZE);
    return HF_ERR_OK;
}

/*
 * Put a new key if there is none, and then read the record. The outcome of the
 * put is ignored, because another process may have put its key first.
 */
enum hf_err hf_secret_need(struct hf_store *store, struct hf_sys *sys,
                           uint8_t key[HF_SIPHASH_KEY_SIZE],
                           struct hf_error *error)
{
    struct hf_bytes path = hf_bytes_of(HF_PATH_ROOT "secret");
    struct hf_condition absent = {.kind = HF_IF_ABSENT, .key = path};
    struct hf_action put = {.kind = HF_DO_PUT,
                            .key = path,
                            .value = {(const char *)key, HF_SIPHASH_KEY_SIZE}};
    struct hf_action get = {.kind = HF_DO_GET, .key = path};
    struct hf_branch branch = {.conditions = &absent,
                               .condition_count = 1,
                               .then = &put,
                               .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};
    enum hf_err err = HF_ERR_UNAVAILABLE;
    int errnum = -sys->random(sys, key, HF_SIPHASH_KEY_SIZE);

    if (errnum)
        return hf_error_set_errno(error, err, errnum,
                                  "cannot get random bytes from the kernel");
    (void)ask(store, sys, &request, NULL);
    hf_store_request_clear(&request);
    branch = (struct hf_branch){.then = &get, .then_count = 1};
    err = ask(store, sys, &request, error);
    if (!err)
        err = take(&request, key, error);
    hf_store_request_clear(&request);
    return err;
}

enum hf_err hf_secret_wait(struct hf_store *store, struct hf_sys *sys,
                           struct hf_error *error)
{
    struct hf_action get = {.kind = HF_DO_GET,
                            .key = hf_bytes_of(HF_STORE_EPOCH_KEY)};
    struct hf_branch branch = {.then = &get, .then_count = 1};
    struct hf_store_request request = {
        .kind = HF_STORE_TXN, .branches = &branch, .branch_count = 1};
    enum hf_err err = ask(store, sys, &request, error);

    hf_store_request_clear(&request);
    return err;
}
