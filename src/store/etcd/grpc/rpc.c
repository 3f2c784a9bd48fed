/* SPDX-License-Identifier: Apache-2.0 */
/* The framing of gRPC messages, and the status of a call. See rpc.h. */
#include "store/etcd/grpc/rpc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hex.h"

enum { PREFIX_SIZE = 5, STATUS_NONE = -1 };

void hf_rpc_init(struct hf_rpc *call, const char *path, bool is_stream)
{
    *call = (struct hf_rpc){.path = path,
                            .is_stream = is_stream,
                            .stream = -1,
                            .status = STATUS_NONE};
    hf_buf_init(&call->out, HF_RPC_MESSAGE_MAX);
    /* The buffer may hold one complete message and a part of the next. */
    hf_buf_init(&call->in, 2 * HF_RPC_MESSAGE_MAX);
}

void hf_rpc_clear(struct hf_rpc *call)
{
    hf_buf_clear(&call->out);
    hf_buf_clear(&call->in);
}

/* ---- messages ------------------------------------------------------------ */

bool hf_rpc_pack(struct hf_rpc *call, const ProtobufCMessage *message)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    const char prefix[] = {0, (char)(size >> 24), (char)(size >> 16),
                           (char)(size >> 8), (char)size};
    uint8_t *bytes;

    /* Pack into a flat array. protobuf-c's function for packing into a growing
     * buffer would compute the size again at each level of nesting. */
    bytes = size > HF_RPC_REQUEST_MAX ? NULL : malloc(size + 1);
    if (!bytes) {
        call->out.failed =
            size > HF_RPC_REQUEST_MAX ? HF_ERR_USAGE : HF_ERR_NOMEM;
        return false;
    }
    (void)hf_buf_add(&call->out, prefix, sizeof(prefix));
    (void)hf_buf_add(&call->out, bytes,
                     protobuf_c_message_pack(message, bytes));
    free(bytes);
    return !call->out.failed;
}

static size_t size_of_message(const char *at)
{
    const uint8_t *byte = (const uint8_t *)at;

    return (size_t)byte[1] << 24 | (size_t)byte[2] << 16 |
           (size_t)byte[3] << 8 | byte[4];
}

bool hf_rpc_take(struct hf_rpc *call, const uint8_t **data, size_t *size)
{
    size_t left = call->in.size - call->taken;
    const char *at;

    if (call->is_broken || left < PREFIX_SIZE)
        return false;
    at = call->in.data + call->taken;
    if (left - PREFIX_SIZE < size_of_message(at))
        return false;
    *size = size_of_message(at);
    *data = (const uint8_t *)at + PREFIX_SIZE;
    call->taken += PREFIX_SIZE + *size;
    return true;
}

static bool mark_broken(struct hf_rpc *call, const char *why)
{
    call->is_broken = true;
    snprintf(call->why, sizeof(call->why), "%s", why);
    return false;
}

/*
 * Drop the consumed bytes from the receive buffer, by moving the unread bytes
 * to the front. To limit the copying, do nothing if there are more unread bytes
 * than consumed bytes.
 */
static void make_room(struct hf_rpc *call)
{
    size_t left = call->in.size - call->taken;

    if (!call->taken || left > call->taken)
        return;
    memmove(call->in.data, call->in.data + call->taken, left);
    call->in.size = left;
    call->taken = 0;
}

/*
 * Check the prefix of each message as soon as it has arrived. A message that is
 * too long is then rejected before memory is spent on it.
 */
static bool is_acceptable(struct hf_rpc *call)
{
    size_t at = call->taken;
    size_t most =
        call->is_stream ? HF_RPC_STREAM_MESSAGE_MAX : HF_RPC_MESSAGE_MAX;

    while (call->in.size - at >= PREFIX_SIZE) {
        size_t size = size_of_message(call->in.data + at);

        if (call->in.data[at])
            return mark_broken(call, "etcd sent a compressed message");
        if (size > most)
            return mark_broken(call, "etcd sent a message that is too long");
        if (call->in.size - at - PREFIX_SIZE < size)
            break;
        at += PREFIX_SIZE + size;
    }
    return true;
}

bool hf_rpc_add_data(struct hf_rpc *call, const uint8_t *data, size_t size)
{
    if (call->is_broken)
        return false;
    make_room(call);
    if (hf_buf_add(&call->in, data, size))
        return mark_broken(call, "no memory for a message from etcd");
    return is_acceptable(call);
}

/* ---- status -------------------------------------------------------------- */

/*
 * Decode the percent-encoding of a grpc-message header, and truncate the text
 * if it does not fit. Unprintable characters are left for hf_error_set to
 * replace.
 */
static void percent_decode(const char *from, size_t size, char *to, size_t room)
{
    size_t used = 0;

    for (size_t i = 0; i < size && used + 1 < room; i++) {
        char c = from[i];

        if (c == '%' && i + 2 < size && hf_hex_any_case(from[i + 1]) >= 0 &&
            hf_hex_any_case(from[i + 2]) >= 0) {
            c = (char)(hf_hex_any_case(from[i + 1]) * 16 +
                       hf_hex_any_case(from[i + 2]));
            i += 2;
        }
        if (c)
            to[used++] = c;
    }
    to[used] = '\0';
}

static bool text_equals(const char *name, size_t size, const char *wanted)
{
    return size == strlen(wanted) && memcmp(name, wanted, size) == 0;
}

/* Parse a number of one to three digits. Returns -1 for any other text. */
static int parse_status(const char *text, size_t size)
{
    int value = 0;

    if (!size || size > 3)
        return -1;
    for (size_t i = 0; i < size; i++) {
        if (text[i] < '0' || text[i] > '9')
            return -1;
        value = value * 10 + text[i] - '0';
    }
    return value;
}

void hf_rpc_add_header(struct hf_rpc *call, const char *name, size_t name_size,
                       const char *value, size_t size)
{
    if (call->is_broken)
        return;
    if (text_equals(name, name_size, ":status")) {
        int status = parse_status(value, size);

        if (status != 200 && status / 100 != 1) {
            char why[80];

            snprintf(why, sizeof(why),
                     "this is no etcd server: it answered with HTTP status %d",
                     status);
            (void)mark_broken(call, why);
        }
    } else if (text_equals(name, name_size, "grpc-status")) {
        call->status = parse_status(value, size);
    } else if (text_equals(name, name_size, "grpc-message")) {
        percent_decode(value, size, call->why, sizeof(call->why));
    } else if (text_equals(name, name_size, "grpc-encoding") &&
               !text_equals(value, size, "identity")) {
        (void)mark_broken(call, "etcd sent a compressed message");
    }
}

void hf_rpc_close(struct hf_rpc *call, bool is_refused)
{
    if (call->end != HF_RPC_OPEN)
        return;
    if (!call->is_broken && call->status != STATUS_NONE) {
        call->end = HF_RPC_ANSWERED;
        return;
    }
    call->end = is_refused ? HF_RPC_UNSENT : HF_RPC_LOST;
    if (!call->why[0])
        snprintf(call->why, sizeof(call->why), "%s",
                 is_refused ? "etcd refused the call"
                            : "etcd ended the call without an answer");
}

void hf_rpc_set_ready(struct hf_rpc_list *ready, struct hf_rpc *call)
{
    if (call->is_ready)
        return;
    call->is_ready = true;
    call->next_ready = NULL;
    *ready->end = call;
    ready->end = &call->next_ready;
}
