/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the kind of sink from the scheme of its URL.
 */
#include "audit/sink.h"

#include <string.h>

#include "audit/archive.h"

static const struct {
    const char *scheme;
    enum hf_err (*open)(const struct hf_sink_options *options,
                        struct hf_sink **sink, struct hf_error *error);
} kinds[] = {
    {"sqlite:", hf_sink_sqlite_open},
    {"clickhouse:", hf_sink_clickhouse_open},
    {"archive:", hf_sink_archive_open},
};

enum hf_err hf_sink_open(const struct hf_sink_options *options,
                         struct hf_sink **sink, struct hf_error *error)
{
    struct hf_sink_options rest = *options;

    if (strcspn(rest.url, ":") >= strcspn(rest.url, "/"))
        return hf_sink_sqlite_open(options, sink, error);
    if (strncmp(rest.url, "s3://", 5) == 0)
        return hf_sink_archive_open(options, sink, error);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        size_t size = strlen(kinds[i].scheme);

        if (strncmp(rest.url, kinds[i].scheme, size) == 0) {
            rest.url += size;
            return kinds[i].open(&rest, sink, error);
        }
    }
    return hf_error_set(
        error, HF_ERR_USAGE,
        "unknown kind of sink \"%.*s\"; lockaudit --help-all lists the kinds",
        (int)strcspn(rest.url, ":"), rest.url);
}

void hf_sink_close(struct hf_sink *sink)
{
    if (sink)
        sink->ops->close(sink);
}
