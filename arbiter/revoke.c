/* SPDX-License-Identifier: Apache-2.0 */
#include "arbiter/revoke.h"

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "arbiter/listen.h"
#include "base/utc.h"
#include "client/call.h"
#include "client/remote.h"

enum hf_err arbiter_revoke(const struct arbiter_options *options,
                           const char *host, struct hf_error *error)
{
    const char *place = strstr(options->listen ? options->listen : "", "unix:");
    struct hf_request request = {.kind = HF_REQUEST_REVOKE};
    const struct hf_revocation *done = &request.out.revocation;
    char store[PATH_MAX] = ARBITER_DEFAULT_LISTEN;
    const struct hf_open_options open = {.store = store};
    struct hf_transport *transport;
    struct hf_sys sys;
    enum hf_err err;

    if (snprintf(request.in.policy.identity, HF_IDENTITY_SIZE, "%s%s",
                 strchr(host, ':') ? "" : "cert:", host) >= HF_IDENTITY_SIZE)
        return hf_error_set(error, HF_ERR_USAGE, "\"%.64s...\" is too long",
                            host);
    if (place)
        snprintf(store, sizeof(store), "%.*s", (int)strcspn(place, ","), place);
    hf_sys_init_real(&sys);
    if (hf_remote_open(&sys, &open, &transport, error))
        return error->code;
    err = hf_call(&sys, transport, &request, error);
    transport->ops->close(transport);
    if (!err) {
        /* Certificates count in seconds, and the next one must be later. */
        (void)poll(NULL, 0, (int)(1010 - done->at_ms % 1000));
        printf("%s: all certificates issued until %s are revoked; its holds "
               "end with their leases\n",
               done->identity,
               hf_utc_print((struct hf_wall){done->at_ms * 1000000}, 0).text);
    }
    hf_request_clear(&request);
    return err;
}
