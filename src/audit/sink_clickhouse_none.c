/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces sink_clickhouse.c in a build without libcurl. */
#include "audit/sink.h"

enum hf_err hf_sink_clickhouse_open(const struct hf_sink_options *options,
                                    struct hf_sink **sink,
                                    struct hf_error *error)
{
    (void)options;
    (void)sink;
    return hf_error_set(error, HF_ERR_USAGE,
                        "ClickHouse needs libcurl, and this lockaudit was "
                        "built without it; use the one of the Debian package");
}
