/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A model of what one etcd cluster stores, and of how it answers: keys with
 * their history, transactions, leases, compaction and watches. It speaks the
 * messages of src/store/etcd/etcd.proto. It has no members and no clock; those
 * are in tests/sim/fleet/cluster.c. Leases never expire, because Holdfast's
 * last for an hour or more.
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
    ETCD_LOCAL, /* nothing: it answers from its own copy, which may lag */
    ETCD_READ,  /* ask the leader how far it has to catch up */
    ETCD_WRITE  /* have the request committed */
};

struct etcd_request {
    enum etcd_method method;
    ProtobufCMessage *message; /* free it with etcd_request_clear */
};

/* How a call ends. `message` is static. */
struct etcd_status {
    int code; /* of gRPC; 0: OK */
    const char *message;
};

/* The method with this gRPC path, or ETCD_METHODS. */
enum etcd_method etcd_method_of(const char *path);
const char *etcd_path_of(enum etcd_method method);
/* Decode one message of a call, without the five bytes before it. */
struct etcd_request etcd_request_decode(enum etcd_method method,
                                        const void *bytes, size_t size);
void etcd_request_clear(struct etcd_request *request);
enum etcd_access etcd_access_of(const struct etcd_request *request);
/* Append a message as gRPC frames it. */
void etcd_frame(const ProtobufCMessage *message, struct hf_buf *to);

/* An empty cluster, at revision 1. */
struct etcd_data *etcd_data_new(void);
void etcd_data_free(struct etcd_data *data);
/* What a snapshot has. With a `bump` above 0, what etcdutl makes of it with
 * --bump-revision and --mark-compacted. */
struct etcd_data *etcd_data_copy(const struct etcd_data *data, int64_t bump);
int64_t etcd_data_revision(const struct etcd_data *data);
/* Set the time of the requests that follow, in milliseconds from any origin. */
void etcd_data_set_time(struct etcd_data *data, int64_t now_ms);
/* A new leader lets the time of each lease begin again, at `from_ms`. */
void etcd_data_restart_leases(struct etcd_data *data, int64_t from_ms);
/* Raise or disarm the alarm NOSPACE. */
void etcd_data_set_alarm(struct etcd_data *data, bool is_raised);
bool etcd_data_has_alarm(const struct etcd_data *data);

/*
 * Execute a request of the methods from ETCD_RANGE to ETCD_LEASE_TIME_TO_LIVE,
 * and append the framed answer unless it fails. `member` gives the ids and the
 * term for the answer's header. A request with ETCD_LOCAL sees the data as it
 * was at member->revision.
 */
struct etcd_status etcd_data_execute(struct etcd_data *data,
                                     const Hf__Header *member,
                                     const struct etcd_request *request,
                                     struct hf_buf *answer);

/* The state of one Watch stream. */
struct etcd_watch_stream;

struct etcd_watch_stream *etcd_watch_stream_new(void);
void etcd_watch_stream_free(struct etcd_watch_stream *stream);
/* Take a message of the client, and append the framed answers. `member` is the
 * header of the member that serves the stream, which has member->revision. */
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
