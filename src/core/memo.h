/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a shared service remembers so that it need not read the store. It is
 * bounded, and to forget something only costs a read. Private to the core.
 */
#ifndef HF_CORE_MEMO_H
#define HF_CORE_MEMO_H

#include "base/hash_table.h"
#include "core/record.h"

struct hf_core;

/* A hold that this service has put. */
struct hf_memo_grant {
    uint64_t name; /* a hash of the store, the path and the token */
    struct hf_value holder;
    bool has_session_record;
};

/* Starts zeroed. */
struct hf_memo {
    struct hf_memo_grant *grants;
    struct hf_table renewals; /* a set of digests */
    struct hf_table old_renewals;
};

/* Takes over `holder`. The epoch must be that of the token. */
void hf_memo_put_grant(struct hf_core *core, const char *path, uint64_t token,
                       struct hf_value *holder, bool has_session_record);
/* NULL: unknown. Valid until the next hf_memo_put_grant. */
const struct hf_memo_grant *hf_memo_grant(const struct hf_core *core,
                                          const char *path, uint64_t token);

/* Stands for "all holds of this renewal exist, and the session is not revoked,
 * as long as the lease has this version". 0 if `version` is. */
uint64_t hf_memo_digest(const struct hf_core *core,
                        const struct hf_request *renew, uint64_t version);
void hf_memo_put_renewal(struct hf_memo *memo, uint64_t digest);
bool hf_memo_has_renewal(struct hf_memo *memo, uint64_t digest);

void hf_memo_clear(struct hf_memo *memo);

#endif
