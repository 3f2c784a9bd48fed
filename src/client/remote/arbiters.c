/* SPDX-License-Identifier: Apache-2.0 */
/* Splits a list of arbiter addresses into single transports; see arbiters.h. */
#include "client/remote/arbiters.h"

#include "base/words.h"
#include "client/open.h"
#include "client/remote/remote.h"

size_t hf_arbiters_count(const struct hf_transport *transport)
{
    if (!hf_begins_with(transport->name, "https:"))
        return 1;
    return hf_remote_http(transport)->endpoints.count;
}

size_t hf_arbiters_current(const struct hf_transport *transport)
{
    return hf_remote_http(transport)->endpoints.current;
}

enum hf_err hf_arbiters_open(struct hf_sys *sys,
                             const struct hf_transport *transport, size_t index,
                             struct hf_transport **one, struct hf_error *error)
{
    const struct hf_open_options options = {
        .store = hf_remote_http(transport)->addresses[index],
        .read_only = true,
        .keeps_addresses = true};

    return hf_open(sys, &options, one, error);
}
