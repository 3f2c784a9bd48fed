/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authorization: identifies the sender of a request, and checks that it may
 * send this kind of request. The access rules of the lock class that the
 * request names are checked later, in src/core/access/access.c.
 */
#ifndef ARBITER_DISPATCH_PERMIT_H
#define ARBITER_DISPATCH_PERMIT_H

#include "arbiter/policy/policy.h"

/* Owns the strings that the `caller` member of a request points to. Each is
 * from malloc. */
struct caller_texts {
    char *identity;
    /* The client's user and group names. It is NULL if they were not needed. */
    char *names;
    /* The person that the identity belongs to, or NULL. It is a copy, because
     * the policy can change while the request runs. */
    char *person;
};

/* Authenticate and authorize the request, and set request->caller. Returns 0,
 * or the HTTP status with which to send `error`. In both cases the caller frees
 * the strings in *texts. */
int permit_request(const struct arbiter_context *context,
                   const struct policy *policy,
                   const struct hf_exchange *exchange,
                   struct hf_request *request, struct caller_texts *texts,
                   struct hf_error *error);

/* In the answer to `peer`, mark as foreign each record whose host is
 * SERVER+NAME with another server (base/host_name.h). Any user there can choose
 * NAME, and could otherwise make the tools here take its hold for one of this
 * host. */
void permit_mark_other_servers(const struct hf_peer *peer,
                               struct hf_request *request);

#endif
