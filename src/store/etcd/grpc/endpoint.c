/* SPDX-License-Identifier: Apache-2.0 */
/* Finding and describing the addresses of etcd members. See endpoint.h. */
#include "store/etcd/grpc/endpoint.h"

#include <stdio.h>
#include <string.h>

size_t hf_endpoints_find(const struct hf_endpoint_list *endpoints,
                         const struct hf_endpoint *wanted)
{
    for (size_t i = 0; i < endpoints->count; i++) {
        const struct hf_endpoint *one = &endpoints->at[i];

        if (one->address_size == wanted->address_size &&
            memcmp(&one->address, &wanted->address, one->address_size) == 0)
            return i;
    }
    return endpoints->count;
}

void hf_endpoint_describe(const struct hf_endpoint *endpoint, const char *what,
                          char *to, size_t size)
{
    if (!endpoint->address_size)
        snprintf(to, size, "etcd at %s: %s: %s", endpoint->authority, what,
                 endpoint->look_up_error ? endpoint->look_up_error
                                         : "no answer so far");
    else if (endpoint->numeric[0] &&
             strcmp(endpoint->numeric, endpoint->host) != 0)
        snprintf(to, size, "etcd at %s (%s): %s", endpoint->authority,
                 endpoint->numeric, what);
    else
        snprintf(to, size, "etcd at %s: %s", endpoint->authority, what);
}
