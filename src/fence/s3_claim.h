/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The claim of an S3 object FOLDER/NAME, which is kept in the claim object
 * FOLDER/.NAME.fence: the token of the newest holder that has read the object,
 * and the version that this holder has read.
 *
 * The claim is not firm, because a store cannot make a write to one object
 * conditional on another: a put that has looked at the claim object before can
 * still arrive. The version lets the new holder notice that, so it is refused
 * instead of losing the update. See docs/internals/s3-fence.md.
 */
#ifndef HF_FENCE_S3_CLAIM_H
#define HF_FENCE_S3_CLAIM_H

#include "fence/s3_object.h"

/*
 * Claim the object `name` before reading the version `object`, which the caller
 * has just looked at, and which may be absent. A grant that has claimed the
 * object before is only checked. Errors: those of hf_s3_claim_check, USAGE (the
 * name is too long), DENIED, UNSETTLED.
 */
enum hf_err hf_s3_claim(struct hf_s3 *s3, const struct hf_s3_name *name,
                        const struct hf_s3_object *object,
                        const struct hf_fence_claim *claim,
                        struct hf_error *error);

/*
 * May this holder replace the version `object`? Look at the object first and
 * call this afterwards, so that no claim in between is missed. Errors: STALE,
 * OTHER_GRANT, OTHER_KEY (somebody else has claimed it); REJECTED (this holder
 * has claimed another version, and has not written this one); those of
 * hf_s3_look except DENIED.
 */
enum hf_err hf_s3_claim_check(struct hf_s3 *s3, const struct hf_s3_name *name,
                              const struct hf_s3_object *object,
                              const struct hf_fence_claim *claim,
                              struct hf_error *error);

#endif
