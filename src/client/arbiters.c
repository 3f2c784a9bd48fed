/* SPDX-License-Identifier: Apache-2.0 */
/* Splits a list of arbiter addresses into single transports; see arbiters.h. */
#include "client/arbiters.h"

#include <stdio.h>
#include <string.h>

#include "base/words.h"
#include "client/open.h"

static const char *next_address(const char *list)
{
    list += strcspn(list, ",");
    return list + strspn(list, ", ");
}

size_t hf_arbiters_count(const struct hf_transport *transport)
{
    size_t count = 0;

    if (!hf_begins_with(transport->name, "https:"))
        return 1;
    for (const char *at = transport->name; *at; at = next_address(at))
        count++;
    return count;
}

enum hf_err hf_arbiters_open(struct hf_sys *sys,
                             const struct hf_transport *transport, size_t index,
                             struct hf_transport **one, struct hf_error *error)
{
    const char *at = transport->name;
    char address[512];
    const struct hf_open_options options = {.store = address,
                                            .read_only = true};

    while (index-- > 0)
        at = next_address(at);
    snprintf(address, sizeof(address), "%.*s", (int)strcspn(at, ","), at);
    return hf_open(sys, &options, one, error);
}
