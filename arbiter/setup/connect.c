/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the local arbiter's Unix socket and connects to it; see connect.h. */
#include "arbiter/setup/connect.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/remote/remote.h"
#include "client/remote/remote_open.h"

enum hf_err arbiter_connect(const struct arbiter_options *options,
                            struct hf_sys *sys, struct hf_transport **transport,
                            struct hf_error *error)
{
    const char *place = strstr(options->listen ? options->listen : "", "unix:");
    char store[PATH_MAX] = ARBITER_DEFAULT_LISTEN;
    const struct hf_open_options open = {.store = store};

    if (place)
        snprintf(store, sizeof(store), "%.*s", (int)strcspn(place, ","), place);
    if (access(store + strlen("unix:"), F_OK) != 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot reach the arbiter at %s", store);
    return hf_remote_open(sys, &open, transport, error);
}
