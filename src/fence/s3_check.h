/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether an S3 store enforces conditional writes, which the fence relies
 * on. It runs the cases of s3_check.def on temporary objects. Used by
 * `lockfence s3 check`. It forks processes as concurrent writers, and waits
 * until they have exited.
 */
#ifndef HF_FENCE_S3_CHECK_H
#define HF_FENCE_S3_CHECK_H

#include "fence/s3_object.h"

enum hf_s3_check_case {
#define HF_S3_CASE(name, word, wanted, meaning) HF_S3_CHECK_##name,
#include "fence/s3_check.def"
#undef HF_S3_CASE
    HF_S3_CHECK_COUNT
};

enum hf_s3_check_result {
    HF_S3_CHECK_NOT_TRIED,
    HF_S3_CHECK_PASSED,
    HF_S3_CHECK_FAILED,
    HF_S3_CHECK_WARNED /* failed, but that matters only for deleted objects */
};

struct hf_s3_check {
    enum hf_s3_check_result results[HF_S3_CHECK_COUNT];
    /*
     * True if writing the same data with other metadata gives the same ETag, as
     * it does in most stores. The fence is then fully safe only with
     * lockfence's option --stamp, which makes the data of each put unique.
     */
    bool etag_is_of_bytes_alone;
};

/* The texts of s3_check.def. */
extern const struct hf_s3_check_texts {
    const char *word;
    const char *wanted;
    const char *meaning;
} hf_s3_check_texts[HF_S3_CHECK_COUNT];

/*
 * Run the cases on test objects, and delete those objects afterwards. Their
 * names are folder->key followed by ".lockfence-check-" and a random id.
 * Returns UNFENCED if a case failed; the message names it, and *check has the
 * results of all cases that were tried. DENIED, UNAVAILABLE, CONFIG, REJECTED
 * and NOMEM mean that the check could not be run.
 */
enum hf_err hf_s3_check_run(struct hf_s3 *s3, const struct hf_s3_config *config,
                            const char *user_agent,
                            const struct hf_s3_name *folder,
                            struct hf_s3_check *check, struct hf_error *error);

#endif
