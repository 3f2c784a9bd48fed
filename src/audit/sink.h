/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the rows of an audit trail are kept. All calls block. There is no
 * checkpoint beside the rows: the last row of a lineage is the checkpoint.
 *
 * Errors of all calls: UNAVAILABLE or NOSPACE (try again later), DENIED,
 * DAMAGED, USAGE, NOMEM. `error` must not be NULL.
 */
#ifndef HF_AUDIT_SINK_H
#define HF_AUDIT_SINK_H

#include "api/row.h"
#include "base/sys.h"

enum { HF_SINK_APPEND_MAX = 4096 }; /* rows in one call */

/* Which rows to read. All zero: all of them. */
struct hf_sink_query {
    /* NULL: any. Rows without a key concern all keys, so they match too. */
    const char *prefix;
    int64_t from_ms;                /* time_ms is at least this; 0: no limit */
    const char *lineage;            /* NULL: any */
    struct hf_audit_position after; /* only rows behind this position */
};

struct hf_sink;

struct hf_sink_ops {
    /*
     * Store 1 to HF_SINK_APPEND_MAX rows, which are in order. A position that
     * the sink has keeps its row. After an error or a crash, all are stored or
     * none, or only the first few.
     */
    enum hf_err (*append)(struct hf_sink *sink, const struct hf_audit_row *rows,
                          size_t count, struct hf_error *error);
    /* The highest position of a lineage; all zero if it has no row. */
    enum hf_err (*last)(struct hf_sink *sink, const char *lineage,
                        struct hf_audit_position *last, struct hf_error *error);
    /*
     * The first `room` rows that match, in order. *count is below `room` only
     * if there are no more. To continue, set `after` to the last position.
     */
    enum hf_err (*read)(struct hf_sink *sink, const struct hf_sink_query *query,
                        struct hf_audit_row *rows, size_t room, size_t *count,
                        struct hf_error *error);
    void (*close)(struct hf_sink *sink);
};

/* The first member of every sink. */
struct hf_sink {
    const struct hf_sink_ops *ops;
};

struct hf_sink_options {
    struct hf_sys *sys;
    /* The value of --sink, such as "sqlite:PATH". Must outlive the sink. */
    const char *url;
    bool read_only; /* otherwise the file or table is created if need be */
};

enum hf_err hf_sink_open(const struct hf_sink_options *options,
                         struct hf_sink **sink, struct hf_error *error);
/* `sink` may be NULL. */
void hf_sink_close(struct hf_sink *sink);

/* The kinds, for hf_sink_open. Each gets `url` without its scheme. */
enum hf_err hf_sink_sqlite_open(const struct hf_sink_options *options,
                                struct hf_sink **sink, struct hf_error *error);
enum hf_err hf_sink_clickhouse_open(const struct hf_sink_options *options,
                                    struct hf_sink **sink,
                                    struct hf_error *error);

#endif
