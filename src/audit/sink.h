/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A sink stores the rows of an audit trail: in SQLite, in ClickHouse or in an
 * archive. Each row has a position, which includes its lineage (the id of the
 * store that it comes from). A sink does not record separately how far it has
 * been filled; a writer asks for the last row of its store's lineage, and
 * continues after that row.
 *
 * All calls block. Errors of all calls: UNAVAILABLE or NOSPACE (try again
 * later), DENIED, DAMAGED, USAGE, NOMEM, and from an archive in S3 also CONFIG
 * and REJECTED. `error` must not be NULL.
 */
#ifndef HF_AUDIT_SINK_H
#define HF_AUDIT_SINK_H

#include "api/row.h"
#include "base/sys.h"

enum { HF_SINK_APPEND_MAX = 4096 }; /* the most rows in one append */

/* Which rows to read. A query that is all zero matches every row. */
struct hf_sink_query {
    /*
     * A prefix of the key, or NULL for any key. Rows without a key, such as
     * gaps, concern all keys, so they always match.
     */
    const char *prefix;
    int64_t from_ms;                /* the lowest time_ms; 0 for no limit */
    const char *lineage;            /* NULL for any lineage */
    struct hf_audit_position after; /* only rows after this position */
};

struct hf_sink;

struct hf_sink_ops {
    /*
     * Store 1 to HF_SINK_APPEND_MAX rows, which are sorted by position. A row
     * whose position the sink already has is ignored. After an error or a
     * crash, any prefix of the rows may have been stored, but no row without
     * those before it.
     */
    enum hf_err (*append)(struct hf_sink *sink, const struct hf_audit_row *rows,
                          size_t count, struct hf_error *error);
    /* Get the highest position of a lineage; all zero if it has no rows. */
    enum hf_err (*last)(struct hf_sink *sink, const char *lineage,
                        struct hf_audit_position *last, struct hf_error *error);
    /*
     * Read the first `room` rows that match, in the order of their positions.
     * *count is below `room` only if there are no more. To continue, set
     * query->after to the position of the last row.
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
    /* Unless this is set, a missing file or table is created. */
    bool read_only;
    /* NULL, or where a ClickHouse sink notes the pause that the last answer has
     * asked for, also if it cannot be opened. Must outlive the sink. */
    struct hf_duration *retry_after;
};

/*
 * Open the kind of sink that the scheme of options->url names. A URL without a
 * scheme is the path of an SQLite file. Close the sink with hf_sink_close.
 */
enum hf_err hf_sink_open(const struct hf_sink_options *options,
                         struct hf_sink **sink, struct hf_error *error);
/* Close and free the sink, which may be NULL. */
void hf_sink_close(struct hf_sink *sink);

/*
 * Two of the implementations between which hf_sink_open chooses; the third is
 * in archive.h. Each gets options->url without its scheme.
 */
enum hf_err hf_sink_sqlite_open(const struct hf_sink_options *options,
                                struct hf_sink **sink, struct hf_error *error);
enum hf_err hf_sink_clickhouse_open(const struct hf_sink_options *options,
                                    struct hf_sink **sink,
                                    struct hf_error *error);

#endif
