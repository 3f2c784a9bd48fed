/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the shard map; see map.h. */
#include "cmd/lockctl/read/map.h"

#include <stdio.h>
#include <string.h>

#include "cmd/lockctl/context/call.h"

enum hf_err lockctl_map(struct lockctl *ctl, const char *cluster,
                        struct hf_map_info *info, struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_MAP_SHOW};
    enum hf_err err;

    memset(info, 0, sizeof(*info));
    (void)snprintf(request.cluster, sizeof(request.cluster), "%s", cluster);
    err = lockctl_call(ctl, &request, error);
    if (!err && request.out.maps.count)
        *info = request.out.maps.items[0];
    hf_request_clear(&request);
    return err;
}
