/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One gRPC call: the messages that it sends and receives, and how it ended. A
 * message has five bytes before it: a flag and its size. The status of a call
 * comes in the last block of headers, which may be the only one. No I/O here;
 * a channel (dialer.h) moves the bytes.
 */
#ifndef HF_STORE_ETCD_RPC_H
#define HF_STORE_ETCD_RPC_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/time.h"

/* The largest message that is accepted: a full list of the longest values. */
enum { HF_RPC_MESSAGE_MAX = 64 * 1024 * 1024 };

/* The largest request that etcd takes by default. */
enum { HF_RPC_REQUEST_MAX = 1536 * 1024 };

enum hf_rpc_end {
    HF_RPC_OPEN,
    HF_RPC_ANSWERED, /* the server has sent `status` */
    HF_RPC_LOST,     /* no status: it may have been executed, or will be */
    HF_RPC_UNSENT    /* certainly not executed */
};

/* The status codes of gRPC that mean something to the store. */
enum hf_rpc_status {
    HF_RPC_OK = 0,
    HF_RPC_INVALID_ARGUMENT = 3,
    HF_RPC_NOT_FOUND = 5,
    HF_RPC_PERMISSION_DENIED = 7,
    HF_RPC_RESOURCE_EXHAUSTED = 8,
    HF_RPC_FAILED_PRECONDITION = 9,
    HF_RPC_OUT_OF_RANGE = 11,
    HF_RPC_UNIMPLEMENTED = 12,
    HF_RPC_UNAVAILABLE = 14,
    HF_RPC_DATA_LOSS = 15,
    HF_RPC_UNAUTHENTICATED = 16
};

struct hf_rpc {
    /* For grpc.c. */
    struct hf_rpc *next;
    struct hf_rpc **link; /* NULL: not started, or over */
    struct hf_rpc *next_ready;
    struct hf_time started;
    uint64_t term; /* of Raft, as known at the start; 0: unknown */
    bool is_ready;

    const char *path; /* "/etcdserverpb.KV/Txn" */
    bool is_stream;   /* stays open, and has no time limit */
    int32_t stream;   /* its number on the connection */

    struct hf_buf out; /* messages to send; the first `sent` bytes are gone */
    size_t sent;
    bool is_out_over; /* nothing follows */
    struct hf_buf in; /* the first `taken` bytes are gone */
    size_t taken;

    enum hf_rpc_end end;
    int status;     /* ANSWERED */
    bool is_broken; /* the server has broken the rules */
    char why[256];  /* a sentence, if it was not OK */
};

void hf_rpc_init(struct hf_rpc *call, const char *path, bool is_stream);
void hf_rpc_clear(struct hf_rpc *call);

/* Add a message to the call. False: no memory, or it is too long. */
bool hf_rpc_pack(struct hf_rpc *call, const ProtobufCMessage *message);

/*
 * Take the next complete message. It is valid until the next call of
 * hf_grpc_next. False: there is none yet.
 */
bool hf_rpc_take(struct hf_rpc *call, const uint8_t **data, size_t *size);

/* Calls that have a new message or are over, oldest first. */
struct hf_rpc_list {
    struct hf_rpc *first;
    struct hf_rpc **end; /* points to `first` in an empty list */
};

/* ---- for channels -------------------------------------------------------- */

/* Add the call to the list, unless it is in it. */
void hf_rpc_set_ready(struct hf_rpc_list *ready, struct hf_rpc *call);

void hf_rpc_add_header(struct hf_rpc *call, const char *name, size_t name_size,
                       const char *value, size_t size);
/* False: the server breaks the rules, and the call must be given up. */
bool hf_rpc_add_data(struct hf_rpc *call, const uint8_t *data, size_t size);
/* `is_refused`: the server says that it has not looked at the call. */
void hf_rpc_close(struct hf_rpc *call, bool is_refused);

#endif
