/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One gRPC call: the messages that it sends and receives, and how it ended. On
 * the wire each message has a prefix of five bytes: a compression flag and the
 * size. The status of a call comes in the last block of HTTP/2 headers, which
 * may be the only block. This module does no I/O; a channel (dialer.h) moves
 * the bytes.
 */
#ifndef HF_STORE_ETCD_RPC_H
#define HF_STORE_ETCD_RPC_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/time.h"

/*
 * The largest message that is accepted from etcd. It is enough for a list of
 * the maximum length in which all values have the maximum size.
 */
enum { HF_RPC_MESSAGE_MAX = 64 * 1024 * 1024 };

/* The same for a stream, whose messages etcd can be asked to split. */
enum { HF_RPC_STREAM_MESSAGE_MAX = 16 * 1024 * 1024 };

/* The largest request that etcd takes by default. */
enum { HF_RPC_REQUEST_MAX = 1536 * 1024 };

enum hf_rpc_end {
    HF_RPC_OPEN,
    HF_RPC_ANSWERED, /* the server has sent `status` */
    /* No status has arrived. The server may have executed the call, or may
     * still do so. */
    HF_RPC_LOST,
    HF_RPC_UNSENT /* the server has certainly not executed the call */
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
    /* These members are for the bookkeeping of grpc.c. */
    struct hf_rpc *next;
    /* The address of the pointer that links this call into the handle's list.
     * NULL if the call has not started or is finished. */
    struct hf_rpc **link;
    struct hf_rpc *next_ready;
    struct hf_time started;
    /* The Raft term that was known when the call started, or 0. */
    uint64_t term;
    bool is_ready;

    const char *path; /* the method, such as "/etcdserverpb.KV/Txn" */
    bool is_stream;   /* the call stays open and has no time limit */
    int32_t stream;   /* its HTTP/2 stream id, or -1 */

    /* The messages to send. The first `sent` bytes have been sent already. */
    struct hf_buf out;
    size_t sent;
    bool is_out_over; /* no more messages will be added to `out` */
    /* The received messages. The first `taken` bytes have been consumed. */
    struct hf_buf in;
    size_t taken;

    enum hf_rpc_end end;
    int status;     /* the gRPC status, if `end` is HF_RPC_ANSWERED */
    bool is_broken; /* the server's answer was not acceptable */
    char why[256];  /* the error message, if the call did not succeed */
};

/* Initialize a call of the method `path`. The string is not copied. */
void hf_rpc_init(struct hf_rpc *call, const char *path, bool is_stream);
/* Free the buffers of a call that no handle has any more. */
void hf_rpc_clear(struct hf_rpc *call);

/*
 * Append a message to call->out. Returns false if memory ran out or the message
 * is too long; call->out.failed then says which.
 */
bool hf_rpc_pack(struct hf_rpc *call, const ProtobufCMessage *message);

/*
 * Take the next complete message that was received. `*data` is valid until the
 * next call of hf_grpc_next. Returns false if there is no complete message yet.
 */
bool hf_rpc_take(struct hf_rpc *call, const uint8_t **data, size_t *size);

/* A list of the calls that have a new message or have ended, oldest first. */
struct hf_rpc_list {
    struct hf_rpc *first;
    struct hf_rpc **end; /* points to `first` in an empty list */
};

/* ---- for channels -------------------------------------------------------- */

/* Append the call to the ready list, unless it is already in the list. */
void hf_rpc_set_ready(struct hf_rpc_list *ready, struct hf_rpc *call);

/* Pass a received HTTP/2 header or trailer to the call. */
void hf_rpc_add_header(struct hf_rpc *call, const char *name, size_t name_size,
                       const char *value, size_t size);
/*
 * Pass received body bytes to the call. Returns false if they are not
 * acceptable or memory ran out. The channel must then reset the stream.
 */
bool hf_rpc_add_data(struct hf_rpc *call, const uint8_t *data, size_t size);
/*
 * Mark an open call as ended. `is_refused` means that the server has certainly
 * not processed the call, which makes it UNSENT rather than LOST.
 */
void hf_rpc_close(struct hf_rpc *call, bool is_refused);

#endif
