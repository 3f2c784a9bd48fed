/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether a store can be fenced: runs the cases of s3_probe.def on
 * objects of its own. Used by `lockfence s3 probe`. Forks processes for
 * concurrent writers and waits for them; they use only the network.
 */
#ifndef HF_FENCE_S3_PROBE_H
#define HF_FENCE_S3_PROBE_H

#include "fence/s3_object.h"

enum hf_s3_probe_case {
#define HF_PROBE(name, word, wanted, meaning) HF_S3_PROBE_##name,
#include "fence/s3_probe.def"
#undef HF_PROBE
    HF_S3_PROBE_COUNT
};

enum hf_s3_probe_result {
    HF_S3_PROBE_NOT_TRIED,
    HF_S3_PROBE_PASSED,
    HF_S3_PROBE_FAILED
};

struct hf_s3_probe {
    enum hf_s3_probe_result results[HF_S3_PROBE_COUNT];
    /* The same data with another mark has the same ETag, as in most stores. See
     * --stamp. */
    bool etag_is_of_bytes_alone;
};

/* The texts of s3_probe.def. */
extern const struct hf_s3_probe_texts {
    const char *word;
    const char *wanted;
    const char *meaning;
} hf_s3_probe_texts[HF_S3_PROBE_COUNT];

/*
 * Create test objects FOLDER.lockfence-probe-... and delete them again. Errors:
 * UNFENCED: a case failed (the message names the first one, *probe has the
 * results of all that were tried); DENIED, UNAVAILABLE, CONFIG, REJECTED,
 * NOMEM: the probe could not be run.
 */
enum hf_err hf_s3_probe_run(struct hf_s3 *s3, const struct hf_s3_config *config,
                            const char *user_agent,
                            const struct hf_s3_name *folder,
                            struct hf_s3_probe *probe, struct hf_error *error);

#endif
