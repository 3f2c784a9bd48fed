/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the gRPC client of the etcd store, including when it switches to
 * another member. The members are scripted peers: HTTP/2 servers in this
 * process that answer each call as the test prescribes. The clock is simulated.
 *
 * A "probe" is the read with which the client checks that a member still works.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <nghttp2/nghttp2.h>

#include "store/etcd/grpc/grpc_state.h"
#include "store/etcd/net/connection.h"
#include "store/etcd/net/open.h"
#include "tests/lib/cmocka_all.h"

/* How the peer answers. */
enum way {
    ECHO, /* Send the call's own message back, followed by trailers. */
    /* Send the status "not found" in the first and only block of headers. */
    TRAILERS_ONLY,
    NO_STATUS,  /* End the call without a status. */
    COMPRESSED, /* Set the flag "compressed" on the message. */
    TOO_LONG,   /* Send a message whose length field says 1 GB. */
    RESET,      /* Send RST_STREAM with the code CANCEL. */
    /* Send RST_STREAM with REFUSED_STREAM, which means "not processed". */
    REFUSED,
    SILENT,     /* Do not answer. */
    HTTP_ERROR, /* Send the HTTP status 502, as a proxy would. */
    BIG         /* Send 5 MB, which exceeds every flow-control window. */
};

enum { BIG_SIZE = 5 * 1024 * 1024, ROUNDS_MAX = 20000 };

struct peer {
    int listener;
    int fd;
    nghttp2_session *session;
    enum way way;
    uint8_t *body; /* The body of the answer that is being sent. */
    size_t body_size;
    size_t sent;
    const uint8_t *out; /* Output that the socket has not accepted yet. */
    size_t out_size;
    uint8_t got[256]; /* The body of the last call. */
    size_t got_size;
    unsigned int calls;
    unsigned int probes;
    int32_t probe_stream; /* The stream of the last probe. */
    bool is_probe;        /* The last call was a probe. */
    /*
     * The Raft term to send in answers to probes. If it is 0, the peer does not
     * answer probes.
     */
    uint8_t term;
    unsigned int pings;
    bool has_token;
    bool has_te;
};

struct bench {
    struct peer peers[2];
    struct hf_grpc *grpc;
    struct hf_time now;
};

/* ---- the peer ------------------------------------------------------------ */

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                        .value = (uint8_t *)(uintptr_t)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

static ssize_t give(nghttp2_session *session, int32_t stream, uint8_t *to,
                    size_t room, uint32_t *flags, nghttp2_data_source *source,
                    void *user)
{
    struct peer *peer = user;
    size_t size = peer->body_size - peer->sent;
    nghttp2_nv ok = header("grpc-status", "0");

    (void)source;
    if (size > room)
        size = room;
    memcpy(to, peer->body + peer->sent, size);
    peer->sent += size;
    if (peer->sent < peer->body_size)
        return (ssize_t)size;
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (peer->way != NO_STATUS) {
        *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        assert_int_equal(nghttp2_submit_trailer(session, stream, &ok, 1), 0);
    }
    return (ssize_t)size;
}

static void set_body(struct peer *peer, uint8_t flag, size_t claimed,
                     const void *data, size_t size)
{
    free(peer->body);
    peer->body = malloc(size + 5);
    assert_non_null(peer->body);
    for (int i = 0; i < 4; i++)
        peer->body[1 + i] = (uint8_t)(claimed >> (24 - 8 * i));
    peer->body[0] = flag;
    if (data)
        memcpy(peer->body + 5, data, size);
    else
        memset(peer->body + 5, 'b', size);
    peer->body_size = size + 5;
    peer->sent = 0;
}

static void answer(struct peer *peer, int32_t stream)
{
    const nghttp2_nv headers[] = {
        header(":status", peer->way == HTTP_ERROR ? "502" : "200"),
        header("content-type", "application/grpc"),
        header("grpc-status", "5"),
        header("grpc-message", "no%20lease%0a100%25"),
    };
    nghttp2_data_provider body = {.read_callback = give};

    if (peer->is_probe) {
        const uint8_t message[] = {0x0a, 2, 0x20, peer->term};

        peer->probes++;
        peer->probe_stream = stream;
        set_body(peer, 0, sizeof(message), message, sizeof(message));
        if (peer->term)
            (void)nghttp2_submit_response(peer->session, stream, headers, 2,
                                          &body);
        return;
    }
    peer->calls++;
    switch (peer->way) {
    case SILENT:
        return;
    case RESET:
    case REFUSED:
        (void)nghttp2_submit_rst_stream(
            peer->session, 0, stream,
            peer->way == RESET ? NGHTTP2_CANCEL : NGHTTP2_REFUSED_STREAM);
        return;
    case TRAILERS_ONLY:
        (void)nghttp2_submit_response(peer->session, stream, headers, 4, NULL);
        return;
    case HTTP_ERROR:
        (void)nghttp2_submit_response(peer->session, stream, headers, 1, NULL);
        return;
    case BIG:
        set_body(peer, 0, BIG_SIZE, NULL, BIG_SIZE);
        break;
    case TOO_LONG:
        set_body(peer, 0, 1 << 30, "x", 1);
        break;
    case ECHO:
    case NO_STATUS:
    case COMPRESSED:
        set_body(peer, peer->way == COMPRESSED, peer->got_size - 5,
                 peer->got + 5, peer->got_size - 5);
        break;
    }
    (void)nghttp2_submit_response(peer->session, stream, headers, 2, &body);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame,
                     const uint8_t *name, size_t name_size,
                     const uint8_t *value, size_t size, uint8_t flags,
                     void *user)
{
    struct peer *peer = user;

    (void)session;
    (void)frame;
    (void)flags;
    if (name_size == 5 && memcmp(name, "token", 5) == 0)
        peer->has_token = size == 6 && memcmp(value, "secret", 6) == 0;
    if (name_size == 5 && memcmp(name, ":path", 5) == 0)
        peer->is_probe = memmem(value, size, "/Range", 6) != NULL;
    if (name_size == 2 && memcmp(name, "te", 2) == 0)
        peer->has_te = size == 8 && memcmp(value, "trailers", 8) == 0;
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream,
                   const uint8_t *data, size_t size, void *user)
{
    struct peer *peer = user;

    (void)session;
    (void)flags;
    (void)stream;
    assert_true(peer->got_size + size <= sizeof(peer->got));
    memcpy(peer->got + peer->got_size, data, size);
    peer->got_size += size;
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame,
                    void *user)
{
    struct peer *peer = user;

    (void)session;
    if (frame->hd.type == NGHTTP2_HEADERS)
        peer->got_size = 0;
    if (frame->hd.type == NGHTTP2_PING)
        peer->pings++;
    if (frame->hd.type == NGHTTP2_DATA &&
        frame->hd.flags & NGHTTP2_FLAG_END_STREAM)
        answer(peer, frame->hd.stream_id);
    return 0;
}

static void peer_open(struct peer *peer, uint16_t *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);

    *peer = (struct peer){.fd = -1};
    peer->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_true(peer->listener >= 0);
    assert_int_equal(bind(peer->listener, (struct sockaddr *)&address, size),
                     0);
    assert_int_equal(listen(peer->listener, 100), 0);
    assert_int_equal(
        getsockname(peer->listener, (struct sockaddr *)&address, &size), 0);
    *port = ntohs(address.sin_port);
}

static void peer_accept(struct peer *peer)
{
    nghttp2_session_callbacks *callbacks;

    peer->fd = accept4(peer->listener, NULL, NULL, SOCK_NONBLOCK);
    if (peer->fd < 0)
        return;
    /*
     * Disable Nagle's algorithm. Otherwise an answer can wait 40 ms of real
     * time for an ACK, while the test's simulated clock runs far ahead.
     */
    assert_int_equal(
        setsockopt(peer->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)),
        0);
    assert_int_equal(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks,
                                                              on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    assert_int_equal(
        nghttp2_session_server_new(&peer->session, callbacks, peer), 0);
    nghttp2_session_callbacks_del(callbacks);
    assert_int_equal(nghttp2_submit_settings(peer->session, 0, NULL, 0), 0);
}

static void peer_hang_up(struct peer *peer)
{
    if (peer->fd >= 0)
        close(peer->fd);
    peer->fd = -1;
    nghttp2_session_del(peer->session);
    peer->session = NULL;
    peer->out_size = 0;
}

static void peer_close(struct peer *peer)
{
    peer_hang_up(peer);
    if (peer->listener >= 0)
        close(peer->listener);
    peer->listener = -1;
    free(peer->body);
    peer->body = NULL;
}

static void peer_turn(struct peer *peer)
{
    uint8_t bytes[16384];
    ssize_t size;

    if (peer->fd < 0 && peer->listener >= 0)
        peer_accept(peer);
    if (peer->fd < 0)
        return;
    size = recv(peer->fd, bytes, sizeof(bytes), 0);
    if (size == 0 || (size < 0 && errno != EAGAIN)) {
        peer_hang_up(peer);
        return;
    }
    if (size > 0)
        assert_int_equal(
            nghttp2_session_mem_recv(peer->session, bytes, (size_t)size), size);
    for (;;) {
        if (!peer->out_size) {
            size = nghttp2_session_mem_send(peer->session, &peer->out);
            assert_true(size >= 0);
            peer->out_size = (size_t)size;
        }
        if (!peer->out_size)
            return;
        size = send(peer->fd, peer->out, peer->out_size, MSG_NOSIGNAL);
        if (size < 0)
            return; /* The socket is full until the client has read from it. */
        peer->out += size;
        peer->out_size -= (size_t)size;
    }
}

/* ---- the client ---------------------------------------------------------- */

static int setup(void **state)
{
    struct bench *bench = calloc(1, sizeof(*bench));
    struct hf_dialer *dialer;
    struct hf_error error;
    uint16_t ports[2];
    char text[100];
    const struct hf_etcd_options options = {.endpoints = text};

    assert_non_null(bench);
    peer_open(&bench->peers[0], &ports[0]);
    peer_open(&bench->peers[1], &ports[1]);
    snprintf(text, sizeof(text), "http://127.0.0.1:%u,http://127.0.0.1:%u/",
             ports[0], ports[1]);
    if (hf_dialer_open(&options, &dialer, &error))
        fail_msg("%s", error.text);
    assert_int_equal(dialer->endpoints.count, 2);
    bench->grpc = hf_grpc_new(dialer);
    assert_non_null(bench->grpc);
    bench->now = hf_time_add(bench->now, hf_duration_ms(1000));
    *state = bench;
    return 0;
}

static int teardown(void **state)
{
    struct bench *bench = *state;

    hf_grpc_close(bench->grpc);
    peer_close(&bench->peers[0]);
    peer_close(&bench->peers[1]);
    free(bench);
    return 0;
}

/*
 * Run the client once, and return a call that is ready. If there is none, run
 * both peers once and return NULL.
 */
static struct hf_rpc *turn(struct bench *bench)
{
    struct pollfd ready = {.fd = hf_grpc_fd(bench->grpc), .events = POLLIN};
    struct hf_rpc *call = hf_grpc_next(bench->grpc, bench->now);

    if (call)
        return call;
    peer_turn(&bench->peers[0]);
    peer_turn(&bench->peers[1]);
    (void)poll(&ready, 1, 1);
    return NULL;
}

static void connect_to(struct bench *bench, int peer)
{
    for (int i = 0; i < ROUNDS_MAX && (!hf_grpc_connection(bench->grpc) ||
                                       !bench->peers[peer].session);
         i++) {
        assert_null(turn(bench));
        bench->now = hf_time_add(bench->now, hf_duration_ms(1));
    }
    assert_true(hf_grpc_connection(bench->grpc) > 0);
    assert_non_null(bench->peers[peer].session);
}

static void pass(struct bench *bench, int64_t ms)
{
    for (; ms > 0; ms -= 100) {
        bench->now = hf_time_add(bench->now, hf_duration_ms(100));
        for (int i = 0; i < 3; i++)
            assert_null(turn(bench));
    }
}

static void start(struct bench *bench, struct hf_rpc *call, bool is_stream)
{
    const char message[] = {0, 0, 0, 0, 3, 'a', 'b', 'c'};

    hf_rpc_init(call, "/test/Call", is_stream);
    assert_int_equal(hf_buf_add(&call->out, message, sizeof(message)), 0);
    call->is_out_over = !is_stream;
    hf_grpc_start(bench->grpc, call, bench->now);
}

static void wait_for(struct bench *bench, struct hf_rpc *call)
{
    for (int i = 0; i < ROUNDS_MAX; i++) {
        struct hf_rpc *next = turn(bench);

        if (!next)
            continue;
        assert_ptr_equal(next, call);
        if (call->end != HF_RPC_OPEN)
            return;
    }
    fail_msg("the call does not end");
}

/*
 * Make one call to the first peer, which answers in this `way`, and wait until
 * the call has ended.
 */
static void task(struct bench *bench, enum way way, struct hf_rpc *call)
{
    connect_to(bench, 0);
    bench->peers[0].way = way;
    start(bench, call, false);
    wait_for(bench, call);
}

/* ---- tests --------------------------------------------------------------- */

static void a_call_is_answered(void **state)
{
    struct bench *bench = *state;
    const uint8_t *data;
    size_t size;

    assert_true(hf_grpc_set_auth_token(bench->grpc, "secret"));
    for (int i = 0; i < 100; i++) {
        struct hf_rpc call;

        task(bench, ECHO, &call);
        assert_int_equal(call.end, HF_RPC_ANSWERED);
        assert_int_equal(call.status, HF_RPC_OK);
        assert_true(hf_rpc_take(&call, &data, &size));
        assert_int_equal(size, 3);
        assert_memory_equal(data, "abc", 3);
        assert_false(hf_rpc_take(&call, &data, &size));
        hf_rpc_clear(&call);
    }
    assert_true(bench->peers[0].has_te);
    assert_true(bench->peers[0].has_token);
    assert_int_equal(bench->peers[0].calls, 100);
}

static void a_status_may_come_without_a_message(void **state)
{
    struct hf_rpc call;

    task(*state, TRAILERS_ONLY, &call);
    assert_int_equal(call.end, HF_RPC_ANSWERED);
    assert_int_equal(call.status, HF_RPC_NOT_FOUND);
    assert_string_equal(call.why, "no lease\n100%");
    hf_rpc_clear(&call);
}

static void an_answer_without_a_status_is_none(void **state)
{
    const enum way ways[] = {NO_STATUS, COMPRESSED, TOO_LONG, RESET,
                             HTTP_ERROR};

    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        const uint8_t *data;
        struct hf_rpc call;
        size_t size;

        task(*state, ways[i], &call);
        assert_int_equal(call.end, HF_RPC_LOST);
        assert_string_not_equal(call.why, "");
        if (ways[i] != NO_STATUS)
            assert_false(hf_rpc_take(&call, &data, &size));
        hf_rpc_clear(&call);
    }
}

static void a_refused_call_was_certainly_not_executed(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    task(bench, REFUSED, &call);
    assert_int_equal(call.end, HF_RPC_UNSENT);
    hf_rpc_clear(&call);
}

static void a_call_without_a_connection_is_not_sent(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    start(bench, &call, false);
    assert_ptr_equal(hf_grpc_next(bench->grpc, bench->now), &call);
    assert_int_equal(call.end, HF_RPC_UNSENT);
    hf_rpc_clear(&call);
}

static void big_messages_are_read(void **state)
{
    const uint8_t *data;
    struct hf_rpc call;
    size_t size;

    task(*state, BIG, &call);
    assert_int_equal(call.end, HF_RPC_ANSWERED);
    assert_true(hf_rpc_take(&call, &data, &size));
    assert_int_equal(size, BIG_SIZE);
    assert_int_equal(data[size - 1], 'b');
    hf_rpc_clear(&call);
}

static void silence_ends_a_call_and_another_member_is_asked(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;
    uint64_t first;

    connect_to(bench, 0);
    first = hf_grpc_connection(bench->grpc);
    bench->peers[1].term = 1;
    bench->peers[0].way = SILENT;
    start(bench, &call, false);
    pass(bench, 1900);
    assert_int_equal(bench->peers[0].calls, 1);
    /*
     * The other member's answer to the probe takes real time to arrive, so wait
     * for that answer. The client switches to that member 200 ms of simulated
     * time later.
     */
    for (int i = 0; i < ROUNDS_MAX && !bench->grpc->search.winner; i++)
        assert_null(turn(bench));
    bench->now = hf_time_add(bench->now, hf_duration_ms(200));
    wait_for(bench, &call);
    assert_int_equal(call.end, HF_RPC_LOST);
    hf_rpc_clear(&call);
    connect_to(bench, 1);
    assert_true(hf_grpc_connection(bench->grpc) > first);
    start(bench, &call, false);
    wait_for(bench, &call);
    assert_int_equal(call.end, HF_RPC_ANSWERED);
    assert_int_equal(bench->peers[0].calls, 1);
    assert_int_equal(bench->peers[1].calls, 1);
    hf_rpc_clear(&call);
}

/*
 * Start a call that the first peer does not answer, let `ms` pass, and check
 * that the client has kept its connection.
 */
static void start_slow(struct bench *bench, struct hf_rpc *call, int64_t ms)
{
    connect_to(bench, 0);
    bench->peers[0].way = SILENT;
    start(bench, call, false);
    pass(bench, ms);
    assert_int_equal(hf_grpc_connection(bench->grpc), 1);
}

static void answer_the_first(struct bench *bench, struct hf_rpc *call)
{
    bench->peers[0].way = TRAILERS_ONLY;
    bench->peers[0].is_probe = false;
    answer(&bench->peers[0], 1);
    wait_for(bench, call);
    assert_int_equal(call->end, HF_RPC_ANSWERED);
    hf_rpc_clear(call);
}

static void a_slow_member_that_makes_progress_is_kept(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    bench->peers[0].term = bench->peers[1].term = 1;
    start_slow(bench, &call, 20000);
    assert_in_range(bench->peers[0].probes, 10, 100);
    answer_the_first(bench, &call);
}

static void a_stalled_member_is_kept_if_no_other_does_better(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    start_slow(bench, &call, 20000);
    assert_true(bench->peers[1].probes > 0);
    answer_the_first(bench, &call);
}

/* Let the first peer answer its pending probe after a delay of 1.2 s. */
static void answer_a_probe_late(struct bench *bench)
{
    struct peer *peer = &bench->peers[0];

    pass(bench, 1200);
    if (!peer->session)
        return;
    peer->is_probe = true;
    peer->term = 1;
    answer(peer, peer->probe_stream);
    peer->term = 0;
}

static void a_lagging_member_is_left_without_losing_a_call(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    bench->peers[1].term = 1;
    start_slow(bench, &call, 500);
    for (int i = 0; i < 10 && hf_grpc_connection(bench->grpc); i++)
        answer_a_probe_late(bench);
    assert_int_equal(hf_grpc_connection(bench->grpc), 0);
    answer_the_first(bench, &call);
    answer_a_probe_late(bench);
    connect_to(bench, 1);
    start(bench, &call, false);
    wait_for(bench, &call);
    assert_int_equal(bench->peers[1].calls, 1);
    hf_rpc_clear(&call);
}

static void a_lagging_member_is_kept_if_no_other_does_better(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    start_slow(bench, &call, 500);
    for (int i = 0; i < 10; i++)
        answer_a_probe_late(bench);
    assert_int_equal(hf_grpc_connection(bench->grpc), 1);
    answer_the_first(bench, &call);
}

static void a_new_leader_ends_old_calls_but_not_the_connection(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    bench->peers[0].term = 1;
    start_slow(bench, &call, 1000);
    answer_the_first(bench, &call);
    start_slow(bench, &call, 1000);
    bench->peers[0].term = 2;
    bench->now = hf_time_add(bench->now, hf_duration_ms(200));
    wait_for(bench, &call);
    assert_int_equal(call.end, HF_RPC_LOST);
    assert_non_null(strstr(call.why, "the leader changed"));
    assert_int_equal(hf_grpc_connection(bench->grpc), 1);
    hf_rpc_clear(&call);
}

static void a_call_that_is_never_answered_ends_alone(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc call;

    bench->peers[0].term = 1;
    start_slow(bench, &call, 29900);
    bench->now = hf_time_add(bench->now, hf_duration_ms(100));
    wait_for(bench, &call);
    assert_int_equal(call.end, HF_RPC_LOST);
    assert_int_equal(hf_grpc_connection(bench->grpc), 1);
    hf_rpc_clear(&call);
}

static void the_end_of_a_connection_ends_its_calls(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc calls[2];
    unsigned int ended = 0;

    connect_to(bench, 0);
    bench->peers[0].way = SILENT;
    start(bench, &calls[0], false);
    start(bench, &calls[1], true);
    while (!bench->peers[0].calls)
        assert_null(turn(bench));
    peer_close(&bench->peers[0]);
    while (ended < 2) {
        const struct hf_rpc *call = turn(bench);

        if (call)
            assert_int_equal(call->end, HF_RPC_LOST);
        ended += call != NULL;
    }
    hf_rpc_clear(&calls[0]);
    hf_rpc_clear(&calls[1]);
    connect_to(bench, 1);
}

/*
 * After GOAWAY a server finishes the calls that it has begun, but accepts no
 * new ones.
 */
static void after_goaway_calls_are_ended_and_new_ones_go_elsewhere(void **state)
{
    struct bench *bench = *state;
    struct peer *peer = &bench->peers[0];
    struct hf_rpc call;
    struct hf_rpc late;

    connect_to(bench, 0);
    peer->way = SILENT;
    start(bench, &call, false);
    while (!peer->calls)
        assert_null(turn(bench));
    assert_int_equal(
        nghttp2_submit_goaway(peer->session, 0, 1, NGHTTP2_NO_ERROR, NULL, 0),
        0);
    for (int i = 0; i < ROUNDS_MAX && hf_grpc_connection(bench->grpc); i++)
        assert_null(turn(bench));
    assert_int_equal(hf_grpc_connection(bench->grpc), 0);
    start(bench, &late, false);
    wait_for(bench, &late);
    assert_int_equal(late.end, HF_RPC_UNSENT);
    hf_rpc_clear(&late);
    peer->way = ECHO;
    answer(peer, 1);
    wait_for(bench, &call);
    assert_int_equal(call.end, HF_RPC_ANSWERED);
    hf_rpc_clear(&call);
    connect_to(bench, 1);
}

static void an_idle_connection_is_pinged_but_not_often(void **state)
{
    struct bench *bench = *state;

    connect_to(bench, 0);
    pass(bench, 9000);
    assert_int_equal(bench->peers[0].pings, 0);
    pass(bench, 52000);
    assert_in_range(bench->peers[0].pings, 4, 6);
}

static void a_peer_that_answers_no_ping_is_left(void **state)
{
    struct bench *bench = *state;

    connect_to(bench, 0);
    pass(bench, 1000); /* Let both sides finish exchanging their SETTINGS. */
    bench->now = hf_time_add(bench->now, hf_duration_ms(10000));
    /* This call sends the ping. */
    assert_null(hf_grpc_next(bench->grpc, bench->now));
    bench->now = hf_time_add(bench->now, hf_duration_ms(4900));
    assert_null(hf_grpc_next(bench->grpc, bench->now));
    assert_true(hf_grpc_connection(bench->grpc) > 0);
    bench->now = hf_time_add(bench->now, hf_duration_ms(200));
    assert_null(hf_grpc_next(bench->grpc, bench->now));
    assert_int_equal(hf_grpc_connection(bench->grpc), 0);
    connect_to(bench, 1);
}

static void a_cancelled_call_is_never_returned(void **state)
{
    struct bench *bench = *state;
    struct hf_rpc *call = malloc(sizeof(*call));

    assert_non_null(call);
    connect_to(bench, 0);
    for (int turns = 0; turns < 6; turns++) {
        start(bench, call, false);
        for (int i = 0; i < turns; i++)
            peer_turn(&bench->peers[0]);
        hf_grpc_cancel(bench->grpc, call);
        hf_rpc_clear(call);
    }
    free(call);
    pass(bench, 6000);
    assert_true(hf_grpc_connection(bench->grpc) > 0);
}

static void bad_addresses_are_refused(void **state)
{
    const char *const bad[] = {"",
                               "127.0.0.1:2379",
                               "http://127.0.0.1",
                               "http://:2379",
                               "http://127.0.0.1:",
                               "http://127.0.0.1:x",
                               "http://127.0.0.1:2379/v3",
                               "ftp://127.0.0.1:2379",
                               "http://127.0.0.1:2379,https://127.0.0.1:2380"};
    struct hf_endpoint_list endpoints;
    struct hf_error error;

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_int_equal(hf_endpoints_read(bad[i], &endpoints, &error),
                         HF_ERR_USAGE);
        assert_string_not_equal(error.text, "");
    }
    assert_int_equal(
        hf_endpoints_read("https://[::1]:2379", &endpoints, &error), HF_ERR_OK);
    assert_string_equal(endpoints.at[0].host, "::1");
    assert_string_equal(endpoints.at[0].authority, "[::1]:2379");
    assert_true(endpoints.is_https);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_call_is_answered),
        TEST(a_status_may_come_without_a_message),
        TEST(an_answer_without_a_status_is_none),
        TEST(a_refused_call_was_certainly_not_executed),
        TEST(a_call_without_a_connection_is_not_sent),
        TEST(big_messages_are_read),
        TEST(silence_ends_a_call_and_another_member_is_asked),
        TEST(a_slow_member_that_makes_progress_is_kept),
        TEST(a_lagging_member_is_left_without_losing_a_call),
        TEST(a_lagging_member_is_kept_if_no_other_does_better),
        TEST(a_stalled_member_is_kept_if_no_other_does_better),
        TEST(a_new_leader_ends_old_calls_but_not_the_connection),
        TEST(a_call_that_is_never_answered_ends_alone),
        TEST(the_end_of_a_connection_ends_its_calls),
        TEST(after_goaway_calls_are_ended_and_new_ones_go_elsewhere),
        TEST(an_idle_connection_is_pinged_but_not_often),
        TEST(a_peer_that_answers_no_ping_is_left),
        TEST(a_cancelled_call_is_never_returned),
        cmocka_unit_test(bad_addresses_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
