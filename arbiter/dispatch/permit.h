/* SPDX-License-Identifier: Apache-2.0 */
/* Who asks, and may that client make this kind of request? The rules of a class
 * are checked later, by src/core/policy.c. */
#ifndef ARBITER_DISPATCH_PERMIT_H
#define ARBITER_DISPATCH_PERMIT_H

#include "arbiter/policy/policy.h"

/* The texts that the `caller` of a request points to, from malloc. */
struct caller_texts {
    char *identity;
    char *names;  /* NULL unless a class has rules about names */
    char *person; /* may be NULL; a copy, since the policy may change */
};

/* Set request->caller. Returns 0, or the HTTP status of the refusal in `error`.
 * In either case the caller frees what *texts has. */
int permit_request(const struct arbiter_context *context,
                   const struct policy *policy,
                   const struct hf_exchange *exchange,
                   struct hf_request *request, struct caller_texts *texts,
                   struct hf_error *error);

#endif
