/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes what is read from etcd: HTTP/2 frames, gRPC messages and protobuf. The
 * first byte of the input chooses the type of the messages, and the second the
 * size of the pieces in which the rest arrives. Two calls are open. A call that
 * has ended must have been reported, and must have a status or a reason.
 *
 * Few mutations leave HTTP/2 intact, so the same bytes are also used directly
 * as the body of an answer.
 */
#include <string.h>
#include <sys/param.h>

#include "store/etcd/net/h2.h"
#include "store/etcd/pb.h"
#include "tests/fuzz/fuzz.h"

enum { CALLS = 2 };

static const ProtobufCMessageDescriptor *const types[] = {
    &hf__txn_response__descriptor,
    &hf__watch_response__descriptor,
    &hf__status_response__descriptor,
    &hf__member_list_response__descriptor,
    &hf__authenticate_response__descriptor,
    &hf__lease_keep_alive_response__descriptor,
    &hf__lease_revoke_response__descriptor,
    &hf__lease_time_to_live_response__descriptor,
};

static void take_messages(struct hf_rpc *call,
                          const ProtobufCMessageDescriptor *type)
{
    const ProtobufCMessage *message;
    void *memory = NULL;

    while ((message = hf_etcd_unpack(call, type, &memory)))
        must(!call->is_broken && protobuf_c_message_check(message));
    must(call->taken <= call->in.size);
    hf_etcd_free(&memory);
}

/* Discard the session's output. Returns false after a fatal error. */
static bool discard_output(struct hf_h2 *h2)
{
    const uint8_t *bytes;
    ssize_t size;

    while ((size = hf_h2_give(h2, &bytes)) > 0)
        continue;
    return size == 0;
}

static void check_end(const struct hf_rpc *call)
{
    if (call->end == HF_RPC_OPEN)
        return;
    must(call->is_ready && call->stream == -1);
    if (call->end == HF_RPC_ANSWERED)
        must(call->status >= 0 && !call->is_broken);
    else
        must(call->why[0] && memchr(call->why, '\0', sizeof(call->why)));
}

static void read_frames(struct fuzz_input input, size_t piece,
                        const ProtobufCMessageDescriptor *type)
{
    struct hf_rpc_list ready = {.end = &ready.first};
    struct hf_h2 *h2 = hf_h2_new(&ready, "localhost:2379", false);
    struct hf_rpc calls[CALLS];

    for (int i = 0; i < CALLS; i++) {
        hf_rpc_init(&calls[i], "/any", i > 0);
        calls[i].is_out_over = !calls[i].is_stream;
        must(hf_h2_start(h2, &calls[i], ""));
    }
    for (size_t at = 0; discard_output(h2) && at < input.size; at += piece) {
        if (!hf_h2_take(h2, input.data + at, MIN(piece, input.size - at)))
            break;
        for (struct hf_rpc *call = ready.first; call; call = call->next_ready)
            take_messages(call, type);
    }
    hf_h2_free(h2);
    for (int i = 0; i < CALLS; i++) {
        check_end(&calls[i]);
        hf_rpc_clear(&calls[i]);
    }
}

static void read_body(struct fuzz_input input, size_t piece,
                      const ProtobufCMessageDescriptor *type)
{
    struct hf_rpc call;

    hf_rpc_init(&call, "/any", true);
    for (size_t at = 0; at < input.size; at += piece) {
        if (!hf_rpc_add_data(&call, input.data + at,
                             MIN(piece, input.size - at)))
            break;
        take_messages(&call, type);
    }
    hf_rpc_clear(&call);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size};
    size_t type = fuzz_byte(&input) % (sizeof(types) / sizeof(types[0]));
    size_t piece = 1 + (size_t)fuzz_byte(&input);

    read_frames(input, piece, types[type]);
    read_body(input, piece, types[type]);
    return 0;
}
