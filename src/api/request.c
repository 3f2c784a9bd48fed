/* SPDX-License-Identifier: Apache-2.0 */
#include "api/request.h"

#include <stdlib.h>
#include <string.h>

const char *const hf_mode_names[] = {
    [HF_EXCLUSIVE] = "exclusive",
    [HF_SHARED] = "shared",
    NULL,
};

const char *const hf_event_names[] = {
    [HF_EVENT_QUEUED] = "queued",
    [HF_EVENT_LEFT] = "left",
    [HF_EVENT_WAIT_ENDED] = "wait-ended",
    [HF_EVENT_GRANTED] = "granted",
    [HF_EVENT_HANDED_OVER] = "handed-over",
    [HF_EVENT_RELEASED] = "released",
    [HF_EVENT_ENDED] = "ended",
    [HF_EVENT_OUTDATED] = "outdated",
    [HF_EVENT_FORCE_ASKED] = "force-asked",
    [HF_EVENT_REVOKED] = "revoked",
    [HF_EVENT_FORCED] = "forced",
    [HF_EVENT_NOT_STARTED] = "not-started",
    [HF_EVENT_KEPT] = "kept",
    [HF_EVENT_FREED] = "freed",
    NULL,
};

const char *const hf_ending_names[] = {
    [HF_ENDING_UNKNOWN] = "unknown",
    [HF_ENDING_EXIT] = "exit",
    [HF_ENDING_SIGNAL] = "signal",
    [HF_ENDING_MAX_RUN] = "max-run",
    [HF_ENDING_LOST] = "lost",
    [HF_ENDING_NOT_STARTED] = "not-started",
    NULL,
};

bool hf_result_is_valid(const struct hf_result *result)
{
    const uint64_t most_ms = UINT64_C(1) << 40;

    return (unsigned)result->ending <= HF_ENDING_NOT_STARTED &&
           result->status <= 255 && (uint64_t)result->ran_ms <= most_ms &&
           (uint64_t)result->waited_ms <= most_ms;
}

enum hf_err hf_bookmark_check(const char *name, struct hf_error *error)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");

    if (size && size <= HF_BOOKMARK_NAME_MAX && !name[size])
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_USAGE,
        "the name of a bookmark has 1 to %d of the characters a-z, 0-9 and -",
        HF_BOOKMARK_NAME_MAX);
}

void hf_request_clear(struct hf_request *request)
{
    free((char *)(uintptr_t)request->state_path);
    free(request->infos);
    free(request->events);
    free(request->risks);
    free(request->forces);
    free(request->maps);
    free(request->freezes);
    free(request->quotas);
    memset(&request->answer, 0,
           sizeof(*request) - offsetof(struct hf_request, answer));
    request->state_fd = -1;
}

bool hf_request_is_personal(enum hf_request_kind kind)
{
    return kind == HF_REQUEST_FORCE || kind == HF_REQUEST_APPROVE ||
           kind == HF_REQUEST_FREEZE || kind == HF_REQUEST_THAW;
}

const char *hf_request_name(enum hf_request_kind kind)
{
    static const char *const names[] = {
#define HF_REQUEST(name, method, path, text) [HF_REQUEST_##name] = #name,
#include "api/request.def"
#undef HF_REQUEST
    };

    hf_assert(kind < HF_REQUEST_COUNT);
    return names[kind];
}
