/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether an S3 store enforces conditional writes, which the fence relies
 * on. It runs the cases of s3_probe.def on temporary objects. Used by
 * `lockfence s3 probe`. It forks processes as concurrent writers, and waits
 * until they have exited.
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
    /*
     * Writing the same data with other metadata gives the same ETag, as in most
     * stores. Then the fence needs --stamp to be fully safe.
     */
    bool etag_is_of_bytes_alone;
};

/* The texts of s3_probe.def. */
extern const struct hf_s3_probe_texts {
    const char *word;
    const char *wanted;
    const char *meaning;
} hf_s3_probe_texts[HF_S3_PROBE_COUNT];

/*
 * Run the cases on test objects, and delete those objects afterwards. Their
 * names are folder->key followed by ".lockfence-probe-" and a random id.
 * Returns UNFENCED if a case failed; the message names it, and *probe has the
 * results of all cases that were tried. DENIED, UNAVAILABLE, CONFIG, REJECTED
 * and NOMEM mean that the probe could not be run.
 */
enum hf_err hf_s3_probe_run(struct hf_s3 *s3, const struct hf_s3_config *config,
                            const char *user_agent,
                            const struct hf_s3_name *folder,
                            struct hf_s3_probe *probe, struct hf_error *error);

#endif
