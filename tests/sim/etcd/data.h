/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A model of the data of one etcd cluster, and of its answers: keys with their
 * versions, transactions, leases, compaction and watches. Requests and answers
 * are the messages of src/store/etcd/etcd.proto. Members and the passing of
 * time are simulated in tests/sim/fleet/cluster.c. Leases never expire in the
 * model, because Holdfast gives its etcd leases a TTL of an hour or more.
 */
#ifndef TESTS_SIM_ETCD_DATA_H
#define TESTS_SIM_ETCD_DATA_H

#include <etcd.pb-c.h>
#include <stdbool.h>

#include "base/buf.h"

struct etcd_data;

enum etcd_method {
    ETCD_RANGE,
    ETCD_TXN,
    ETCD_COMPACT,
    ETCD_LEASE_GRANT,
    ETCD_LEASE_REVOKE,
    ETCD_LEASE_KEEP_ALIVE,
    ETCD_LEASE_TIME_TO_LIVE,
    ETCD_WATCH,
    ETCD_STATUS,
    ETCD_MEMBER_LIST,
    ETCD_METHODS
};

/* What a member has to do before it can answer a request. */
enum etcd_access {
    /* Nothing: it answers from its own copy of the data, which may lag. */
    ETCD_LOCAL,
    ETCD_READ, /* It must contact the leader, and catch up with it. */
    ETCD_WRITE /* It must get the request committed by a majority. */
};

struct etcd_request {
    enum etcd_method method;
    ProtobufCMessage *message; /* Freed by etcd_request_clear. */
};

/* The gRPC status of a call. `message` is a static string. */
struct etcd_status {
    int code; /* The gRPC status code; 0 means success. */
    const char *message;
};

/* Return the method that has this gRPC path, or ETCD_METHODS if none has. */
enum etcd_method etcd_method_of(const char *path);
/* Return the gRPC path of the method, in static storage. */
const char *etcd_path_of(enum etcd_method method);
/*
 * Decode one request message. `bytes` must not include the five bytes of gRPC's
 * framing. Aborts if the message is malformed.
 */
struct etcd_request etcd_request_decode(enum etcd_method method,
                                        const void *bytes, size_t size);
/* Free the message of a request from etcd_request_decode. */
void etcd_request_clear(struct etcd_request *request);
/* Return what a member has to do before it can answer this request. */
enum etcd_access etcd_access_of(const struct etcd_request *request);
/*
 * Append `message` to the buffer, preceded by the five bytes of gRPC's framing.
 */
void etcd_frame(const ProtobufCMessage *message, struct hf_buf *to);

/* Create the data of an empty cluster, at revision 1. */
struct etcd_data *etcd_data_new(void);
/* Free the data. `data` may be NULL. */
void etcd_data_free(struct etcd_data *data);
/*
 * Copy the data, as a snapshot does. If `bump` is above 0, also change the copy
 * as etcdutl's options --bump-revision and --mark-compacted do.
 */
struct etcd_data *etcd_data_copy(const struct etcd_data *data, int64_t bump);
/* Return the current revision. */
int64_t etcd_data_revision(const struct etcd_data *data);
/*
 * Return the next existing key that begins with `prefix`, or NULL. Set *at to 0
 * before the first call. The result belongs to `data`.
 */
const Hf__KeyValue *etcd_data_next(const struct etcd_data *data,
                                   const char *prefix, size_t *at);
/* Like etcd_data_next, for the keys that the latest revision has put. */
const Hf__KeyValue *etcd_data_next_put(const struct etcd_data *data,
                                       size_t *at);
/*
 * Return the version that `key` had at `revision`, even if that is compacted,
 * or NULL if the key did not exist. The result belongs to `data`.
 */
const Hf__KeyValue *etcd_data_get(const struct etcd_data *data, const char *key,
                                  int64_t revision);
/*
 * Return whether a key that begins with `prefix` has existed at any revision
 * from `from` to `to`.
 */
bool etcd_data_has_had(const struct etcd_data *data, const char *prefix,
                       int64_t from, int64_t to);
/* Return whether `lease` had a key at `revision` that was put before that. */
bool etcd_data_has_older_key(const struct etcd_data *data, int64_t lease,
                             int64_t revision);
/* Put a key, or delete it if `value` is NULL, in a new revision, as etcdctl
 * would. */
void etcd_data_change(struct etcd_data *data, const char *key,
                      const char *value);
/* Set the time of the requests that follow, in milliseconds from any origin. */
void etcd_data_set_time(struct etcd_data *data, int64_t now_ms);
/*
 * Restart the TTL of every lease at the time `from_ms`, as a new leader does.
 */
void etcd_data_restart_leases(struct etcd_data *data, int64_t from_ms);
/* Raise or disarm the alarm NOSPACE. */
void etcd_data_set_alarm(struct etcd_data *data, bool is_raised);
/* Return whether the alarm NOSPACE is raised. */
bool etcd_data_has_alarm(const struct etcd_data *data);

/*
 * Execute a request with a method from ETCD_RANGE to ETCD_LEASE_TIME_TO_LIVE.
 * If the request succeeds, append the framed answer. `member` gives the ids and
 * the term for the answer's header. A request whose access is ETCD_LOCAL sees
 * the data as it was at member->revision.
 */
struct etcd_status etcd_data_execute(struct etcd_data *data,
                                     const Hf__Header *member,
                                     const struct etcd_request *request,
                                     struct hf_buf *answer);

/* The state of one Watch stream, which can carry several watches. */
struct etcd_watch_stream;

/* Create a stream without watches. Free it with etcd_watch_stream_free. */
struct etcd_watch_stream *etcd_watch_stream_new(void);
/* Free the stream and its watches. `stream` may be NULL. */
void etcd_watch_stream_free(struct etcd_watch_stream *stream);
/*
 * Process a message that the client has sent on the stream, and append the
 * framed answers. `member` is the response header of the member that serves the
 * stream; that member has seen the data up to member->revision.
 */
void etcd_watch_stream_take(struct etcd_watch_stream *stream,
                            const struct etcd_data *data,
                            const Hf__Header *member,
                            const Hf__WatchRequest *request,
                            struct hf_buf *answers);
/* Append the events up to member->revision that have not been sent yet. */
void etcd_watch_stream_send(struct etcd_watch_stream *stream,
                            const struct etcd_data *data,
                            const Hf__Header *member, struct hf_buf *answers);

#endif
