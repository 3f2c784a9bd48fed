/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces archive.c in a build without libcurl. */
#include "audit/archive.h"

enum hf_err hf_sink_archive_open(const struct hf_sink_options *options,
                                 struct hf_sink **sink, struct hf_error *error)
{
    (void)options;
    (void)sink;
    return hf_error_set(
        error, HF_ERR_USAGE,
        "this lockaudit was configured --enable-portable, so it "
        "cannot use archives");
}

enum hf_err hf_archive_verify(const struct hf_sink_options *options,
                              const char *head, struct hf_archive_proof *proof,
                              struct hf_error *error)
{
    struct hf_sink *sink;

    (void)head;
    *proof = (struct hf_archive_proof){.segments = 0};
    return hf_sink_archive_open(options, &sink, error);
}

enum hf_err hf_archive_check(struct hf_sink *archive, struct hf_error *error)
{
    (void)archive;
    return hf_sink_archive_open(NULL, NULL, error);
}
