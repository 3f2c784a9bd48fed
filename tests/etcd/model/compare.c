/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the simulator's model of etcd (tests/sim/etcd/data.h) against a real,
 * new etcd with one member. It sends the same random requests to both, and
 * exits with 1 at the first answer that differs. One watch stream stays open
 * throughout, and its messages are compared after each request.
 *
 * usage: compare URL SEED REQUESTS
 */
#include <err.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/etcd/grpc/grpc.h"
#include "store/etcd/net/open.h"
#include "tests/etcd/model/generate.h"
#include "tests/etcd/model/print.h"

enum { TEXT_MAX = 1 << 24, FRAME_HEAD = 5, WATCH_ANSWERS_MAX = 1024 };

/* How long to wait for an answer from etcd before it counts as missing. */
#define PATIENCE hf_duration_ms(10000)

static const ProtobufCMessageDescriptor *const answer_types[ETCD_METHODS] = {
    [ETCD_RANGE] = &hf__range_response__descriptor,
    [ETCD_TXN] = &hf__txn_response__descriptor,
    /*
     * Holdfast's etcd store reads only the header of these three answers, so
     * one message type can decode them all.
     */
    [ETCD_COMPACT] = &hf__lease_revoke_response__descriptor,
    [ETCD_LEASE_GRANT] = &hf__lease_revoke_response__descriptor,
    [ETCD_LEASE_REVOKE] = &hf__lease_revoke_response__descriptor,
    [ETCD_LEASE_KEEP_ALIVE] = &hf__lease_keep_alive_response__descriptor,
    [ETCD_LEASE_TIME_TO_LIVE] = &hf__lease_time_to_live_response__descriptor,
    [ETCD_WATCH] = &hf__watch_response__descriptor,
};

struct comparison {
    struct hf_sys sys;
    struct hf_grpc *grpc;
    struct hf_rpc watch;

    struct etcd_data *model;
    struct etcd_watch_stream *model_watch;
    Hf__Header member; /* The ids and the Raft term of the real member. */

    struct generator generator;
    uint64_t number;       /* The number of the current request. */
    struct hf_buf request; /* The current request, as text. */
    /* The number of requests that both sides have refused. */
    uint64_t refusals;
    uint64_t events; /* The number of watch events that both sides have sent. */
};

/* ---- the real etcd ------------------------------------------------------- */

static struct hf_time now_of(struct comparison *run)
{
    return run->sys.steady(&run->sys);
}

/*
 * Process the connection's I/O for up to 10 ms. Returns false once the time
 * `until` has passed.
 */
static bool pump(struct comparison *run, struct hf_time until)
{
    struct pollfd ready = {.fd = hf_grpc_fd(run->grpc), .events = POLLIN};

    if (!hf_grpc_next(run->grpc, now_of(run)))
        (void)poll(&ready, 1, 10);
    return !hf_time_reached(until, now_of(run));
}

/* Start a call whose request is already packed, and wait until it has ended. */
static void call_etcd(struct comparison *run, struct hf_rpc *call)
{
    struct hf_time until = hf_time_add(now_of(run), PATIENCE);

    hf_grpc_start(run->grpc, call, now_of(run));
    while (call->end == HF_RPC_OPEN || call->is_ready) {
        if (!pump(run, until))
            break;
    }
    if (call->end != HF_RPC_ANSWERED)
        errx(69, "etcd has not answered %s: %s", call->path, call->why);
}

static void *unpack(enum etcd_method method, const void *bytes, size_t size)
{
    void *message =
        protobuf_c_message_unpack(answer_types[method], NULL, size, bytes);

    if (!message)
        errx(1, "an answer is no valid %s", answer_types[method]->short_name);
    return message;
}

/*
 * Return the next message that etcd has sent in `call`, or NULL. The caller
 * frees it.
 */
static void *take_real(enum etcd_method method, struct hf_rpc *call)
{
    const uint8_t *bytes;
    size_t size;

    return hf_rpc_take(call, &bytes, &size) ? unpack(method, bytes, size)
                                            : NULL;
}

/*
 * Like take_real, for the model's answers in `frames`. *at is the offset of the
 * next frame, and is advanced.
 */
static void *take_modelled(enum etcd_method method, const struct hf_buf *frames,
                           size_t *at)
{
    const uint8_t *frame;
    size_t size = 0;

    if (*at == frames->size)
        return NULL;
    frame = (const uint8_t *)frames->data + *at;
    for (int i = 1; i < FRAME_HEAD; i++)
        size = size << 8 | frame[i];
    *at += FRAME_HEAD + size;
    return unpack(method, frame + FRAME_HEAD, size);
}

static void connect_etcd(struct comparison *run, const char *url)
{
    const struct hf_etcd_options options = {.endpoints = url};
    struct hf_time until = hf_time_add(now_of(run), PATIENCE);
    Hf__RangeRequest range = HF__RANGE_REQUEST__INIT;
    Hf__RangeResponse *answer;
    struct hf_dialer *dialer;
    struct hf_error error;
    struct hf_rpc call;

    if (hf_dialer_open(&options, &dialer, &error))
        errx(64, "%s", error.text);
    run->grpc = hf_grpc_new(dialer);
    hf_assert(run->grpc);
    hf_grpc_set_probe_key(run->grpc, "probe");
    while (!hf_grpc_connection(run->grpc)) {
        if (!pump(run, until))
            errx(69, "no connection to %s: %s", url, hf_grpc_why(run->grpc));
    }
    range.key = (ProtobufCBinaryData){1, (uint8_t *)(uintptr_t) "a"};
    hf_rpc_init(&call, etcd_path_of(ETCD_RANGE), false);
    hf_assert(hf_rpc_pack(&call, &range.base));
    call_etcd(run, &call);
    answer = take_real(ETCD_RANGE, &call);
    if (!answer || !answer->header || answer->header->revision != 1)
        errx(69, "%s is not a new etcd", url);
    run->member = *answer->header;
    hf__range_response__free_unpacked(answer, NULL);
    hf_rpc_clear(&call);
    hf_rpc_init(&run->watch, etcd_path_of(ETCD_WATCH), true);
    hf_grpc_start(run->grpc, &run->watch, now_of(run));
}

/*
 * Raise or disarm the alarm NOSPACE on both sides. The store sends no
 * AlarmRequest, so etcd.proto lacks it, and it is encoded by hand. Its fields
 * are the action (1: raise, 2: disarm), a member's id, and the alarm (1:
 * NOSPACE).
 */
static void set_alarm(struct comparison *run, bool is_raised)
{
    const uint8_t frame[] = {0,    0, 0,    0, 6, 0x08, is_raised ? 1 : 2,
                             0x10, 1, 0x18, 1};
    struct hf_rpc call;

    hf_rpc_init(&call, "/etcdserverpb.Maintenance/Alarm", false);
    hf_assert(!hf_buf_add(&call.out, frame, sizeof(frame)));
    call.is_out_over = true;
    call_etcd(run, &call);
    if (call.status != HF_RPC_OK)
        errx(69, "cannot change the alarm: %s", call.why);
    hf_rpc_clear(&call);
    etcd_data_set_alarm(run->model, is_raised);
}

/* ---- comparing ----------------------------------------------------------- */

/* Exit with a report if the two texts differ. Otherwise clear both. */
static void expect_equal(const struct comparison *run, struct hf_buf *real,
                         struct hf_buf *modelled)
{
    const char *real_text = real->size ? real->data : "nothing\n";
    const char *model_text = modelled->size ? modelled->data : "nothing\n";

    hf_assert(!real->failed && !modelled->failed);
    if (strcmp(real_text, model_text) != 0) {
        printf("request %" PRIu64 ", at revision %" PRId64 "%s:\n%s"
               "etcd answers:\n%sthe model answers:\n%s",
               run->number, run->generator.revision,
               etcd_data_has_alarm(run->model) ? ", with NOSPACE" : "",
               run->request.data, real_text, model_text);
        exit(1);
    }
    hf_buf_clear(real);
    hf_buf_clear(modelled);
}

/*
 * Round a lease's remaining time down to whole hours. The model's clock does
 * not advance here, so the seconds cannot agree. The hours still show whether
 * both sides report less than the full TTL, which is a whole number of hours.
 */
static void drop_seconds(Hf__LeaseTimeToLiveResponse *answer)
{
    if (answer->ttl > 0)
        answer->ttl -= answer->ttl % 3600;
}

/*
 * Append the status and the answer as text. Frees `answer`, which may be NULL.
 */
static void print_outcome(struct etcd_status status, ProtobufCMessage *answer,
                          struct hf_buf *to)
{
    if (status.code)
        (void)hf_buf_printf(to, "status %d: %s\n", status.code, status.message);
    if (!answer)
        return;
    if (answer->descriptor == answer_types[ETCD_LEASE_TIME_TO_LIVE])
        drop_seconds((Hf__LeaseTimeToLiveResponse *)answer);
    print_message(answer, to);
    protobuf_c_message_free_unpacked(answer, NULL);
}

/*
 * Is this the one known difference? The model refuses every transaction that
 * can write a key twice. etcd accepts some such transactions if the writes are
 * in nested transactions, but Holdfast's etcd store must not rely on that.
 */
static bool is_stricter_on_purpose(const struct comparison *run,
                                   struct etcd_status status)
{
    return strstr(status.message, "duplicate key") &&
           strstr(run->request.data, " txn{");
}

static void compare_call(struct comparison *run,
                         const struct etcd_request *request)
{
    struct hf_buf real = HF_BUF_INIT(TEXT_MAX);
    struct hf_buf modelled = HF_BUF_INIT(TEXT_MAX);
    struct hf_buf frames = HF_BUF_INIT(TEXT_MAX);
    struct etcd_status status;
    struct hf_rpc call;
    size_t at = 0;

    status = etcd_data_execute(run->model, &run->member, request, &frames);
    if (is_stricter_on_purpose(run, status))
        return;
    hf_rpc_init(&call, etcd_path_of(request->method), false);
    hf_assert(hf_rpc_pack(&call, request->message));
    call.is_out_over = true;
    call_etcd(run, &call);
    print_outcome((struct etcd_status){call.status, call.why},
                  take_real(request->method, &call), &real);
    hf_rpc_clear(&call);

    print_outcome(status, take_modelled(request->method, &frames, &at),
                  &modelled);
    hf_buf_clear(&frames);

    expect_equal(run, &real, &modelled);
    run->refusals += status.code != HF_RPC_OK;
    run->member.revision = etcd_data_revision(run->model);
}

/*
 * Print and free the answers of a stream, sorted by watch id, because etcd
 * guarantees no order between different watches.
 */
static void print_by_watch(Hf__WatchResponse **answers, size_t count,
                           struct hf_buf *to)
{
    while (count) {
        size_t least = 0;

        for (size_t i = 1; i < count; i++) {
            if (answers[i]->watch_id < answers[least]->watch_id)
                least = i;
        }
        print_message(&answers[least]->base, to);
        hf__watch_response__free_unpacked(answers[least], NULL);
        count--;
        memmove(&answers[least], &answers[least + 1],
                (count - least) * sizeof(*answers));
    }
}

/*
 * Wait for as many messages on etcd's watch stream as the model has put into
 * `frames`, compare them, and return their number. If etcd sends an extra
 * message, this comparison or a later one fails.
 */
static size_t compare_stream(struct comparison *run, struct hf_buf *frames)
{
    struct hf_time until = hf_time_add(now_of(run), PATIENCE);
    Hf__WatchResponse *answers[WATCH_ANSWERS_MAX];
    struct hf_buf real = HF_BUF_INIT(TEXT_MAX);
    struct hf_buf modelled = HF_BUF_INIT(TEXT_MAX);
    Hf__WatchResponse *answer;
    size_t expected = 0;
    size_t count = 0;
    size_t at = 0;

    while ((answer = take_modelled(ETCD_WATCH, frames, &at))) {
        hf_assert(expected < WATCH_ANSWERS_MAX);
        answers[expected++] = answer;
        run->events += answer->n_events;
    }
    hf_buf_clear(frames);
    print_by_watch(answers, expected, &modelled);
    while (count < WATCH_ANSWERS_MAX) {
        answer = take_real(ETCD_WATCH, &run->watch);
        if (answer)
            answers[count++] = answer;
        else if (count >= expected || !pump(run, until))
            break;
    }
    print_by_watch(answers, count, &real);
    expect_equal(run, &real, &modelled);
    return count;
}

/*
 * Send `request` on both watch streams, and compare the answers. Returns their
 * number.
 */
static size_t compare_watch_request(struct comparison *run,
                                    const Hf__WatchRequest *request)
{
    struct hf_buf frames = HF_BUF_INIT(TEXT_MAX);

    hf_assert(hf_rpc_pack(&run->watch, &request->base));
    hf_grpc_send(run->grpc, &run->watch);
    etcd_watch_stream_take(run->model_watch, run->model, &run->member, request,
                           &frames);
    return compare_stream(run, &frames);
}

/*
 * Cancel a watch on both sides. Returns the number of answers, which is 0 if
 * the stream has no such watch.
 */
static size_t cancel_watch(struct comparison *run, int64_t id)
{
    Hf__WatchRequest request = HF__WATCH_REQUEST__INIT;
    Hf__WatchCancel cancel = HF__WATCH_CANCEL__INIT;

    cancel.watch_id = id;
    request.is_case = HF__WATCH_REQUEST__IS_CANCEL;
    request.cancel = &cancel;
    return compare_watch_request(run, &request);
}

/*
 * Wait until etcd has processed all earlier messages of the watch stream,
 * including those that get no answer. etcd processes the messages in order, so
 * create a dummy watch and wait until etcd has answered that request.
 */
static void wait_until_stream_is_read(struct comparison *run)
{
    Hf__WatchRequest request = HF__WATCH_REQUEST__INIT;
    Hf__WatchCreate create = HF__WATCH_CREATE__INIT;

    create.key = (ProtobufCBinaryData){1, (uint8_t *)(uintptr_t) "a"};
    create.watch_id = INT64_MAX;
    request.is_case = HF__WATCH_REQUEST__IS_CREATE;
    request.create = &create;
    (void)compare_watch_request(run, &request);
    (void)cancel_watch(run, create.watch_id);
}

static void compare_watch(struct comparison *run,
                          const Hf__WatchRequest *request)
{
    size_t answers = compare_watch_request(run, request);

    if (!answers)
        wait_until_stream_is_read(run);
    if (request->is_case != HF__WATCH_REQUEST__IS_CREATE)
        return;
    /*
     * Cancel a watch that starts in the past but has no past events. Nothing
     * shows when etcd has caught up with such a watch, and its later answers
     * would depend on that moment.
     */
    if (answers == 1 && request->create->start_revision <= run->member.revision)
        (void)cancel_watch(run, request->create->watch_id);
    /*
     * The generator cancels only the two newest watches. Cancel the third
     * newest here, so that old watches do not accumulate.
     */
    if (request->create->watch_id > 2)
        (void)cancel_watch(run, request->create->watch_id - 2);
}

static void compare_next(struct comparison *run)
{
    struct hf_buf frames = HF_BUF_INIT(TEXT_MAX);
    bool has_alarm = etcd_data_has_alarm(run->model);
    struct etcd_request request;

    if (!hf_sim_random_below(&run->generator.random, has_alarm ? 30 : 300))
        set_alarm(run, !has_alarm);
    run->generator.revision = etcd_data_revision(run->model);
    request = generate(&run->generator);
    hf_buf_reset(&run->request);
    print_message(request.message, &run->request);
    if (request.method == ETCD_WATCH) {
        compare_watch(run, (const Hf__WatchRequest *)request.message);
        return;
    }
    compare_call(run, &request);
    etcd_watch_stream_send(run->model_watch, run->model, &run->member, &frames);
    (void)compare_stream(run, &frames);
}

int main(int argc, char **argv)
{
    struct comparison run = {.request = HF_BUF_INIT(TEXT_MAX)};
    uint64_t count = argc == 4 ? strtoull(argv[3], NULL, 10) : 0;

    if (!count)
        errx(64, "usage: compare URL SEED REQUESTS");
    run.generator.random.state = strtoull(argv[2], NULL, 10);
    run.model = etcd_data_new();
    run.model_watch = etcd_watch_stream_new();
    hf_sys_init_real(&run.sys);
    connect_etcd(&run, argv[1]);
    for (run.number = 1; run.number <= count; run.number++)
        compare_next(&run);
    wait_until_stream_is_read(&run);
    printf("%" PRIu64 " requests agree: %" PRIu64 " refusals, %" PRId64
           " revisions, %" PRIu64 " events\n",
           count, run.refusals, run.member.revision, run.events);
    hf_grpc_close(run.grpc);
    hf_rpc_clear(&run.watch);
    etcd_watch_stream_free(run.model_watch);
    etcd_data_free(run.model);
    generator_clear(&run.generator);
    hf_buf_clear(&run.request);
    return 0;
}
