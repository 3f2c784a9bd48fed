/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Claims on S3 objects. The holder of a lock claims an object before reading
 * the object, so that older holders can no longer overwrite it. The claim on
 * FOLDER/NAME is kept in the claim object FOLDER/.NAME.fence. The claim
 * consists of the token of the newest holder that has read the object, and of
 * the version that this holder has read.
 *
 * A store cannot make a write to one object conditional on another object. So
 * an older holder can still write if it checked the claim object just before
 * the new holder made its claim. The recorded version lets the new holder
 * notice such a write: the new holder's put is then refused, and no update is
 * lost.
 */
#ifndef HF_FENCE_S3_CLAIM_H
#define HF_FENCE_S3_CLAIM_H

#include "fence/s3_object.h"

/*
 * Claim the object `name` before reading it. `object` is what hf_s3_read_mark
 * has just returned for it; the object need not exist. If the holder has
 * already claimed the object with the same token, the claim object is not
 * written again, and this only does what hf_s3_claim_check does. Errors: those
 * of hf_s3_claim_check, USAGE (the name is too long), DENIED, UNSETTLED.
 */
enum hf_err hf_s3_claim(struct hf_s3 *s3, const struct hf_s3_name *name,
                        const struct hf_s3_object *object,
                        const struct hf_fence_holder *holder,
                        struct hf_error *error);

/*
 * Check that the claim object lets this holder replace the version that
 * `object` describes. Call this function after the hf_s3_read_mark that
 * returned `object`. In the opposite order, a claim made between the two calls
 * would be missed.
 *
 * Errors: STALE, OTHER_SESSION or OTHER_KEY if somebody else has claimed the
 * object; REJECTED if somebody else has changed it since this holder claimed
 * it; those of hf_s3_read_mark except DENIED.
 */
enum hf_err hf_s3_claim_check(struct hf_s3 *s3, const struct hf_s3_name *name,
                              const struct hf_s3_object *object,
                              const struct hf_fence_holder *holder,
                              struct hf_error *error);

#endif
