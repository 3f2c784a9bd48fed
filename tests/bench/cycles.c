/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A throughput benchmark, run by tests/bench/cluster. Each client acquires and
 * releases a key of its own as fast as it can. With a SOCKET each client goes
 * through an arbiter, and reports a job's outcome with each release. With an
 * ETCD-URL each client sends etcd the minimum that a lock needs: "if absent,
 * put" and then "delete". The program prints the grants per second, and the
 * median and 99th percentile of the time for a grant in milliseconds.
 *
 * For https, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY name the PEM files.
 *
 * With --no-outcome a release has no outcome, like that of a client library.
 *
 * With --rate=N, N grants are due each second. The time for a grant counts from
 * then, so it includes the wait for a free client. The figures of each minute
 * are printed before those of the whole run.
 *
 * usage: cycles SOCKET|ETCD-URL CLIENTS GRANTS [--no-outcome|--rate=N]
 */
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "store/etcd/net/open.h"
#include "store/etcd/pb.h"
#include "store/etcd/state.h"

enum { CLIENTS_MAX = 64, GRANTS_MAX = 20000000 };

static struct client {
    struct hf_rpc call; /* Must be the first member. */
    char key[40];
    bool holds;
    bool is_idle; /* It waits until the next grant is due. */
    struct hf_time asked_at;
    char answer[2048];
} clients[CLIENTS_MAX];

static struct pollfd sockets[CLIENTS_MAX];
/* The connection to etcd, or NULL if the clients use an arbiter. */
static struct hf_grpc *grpc;
static struct hf_sys sys;
static int64_t times[GRANTS_MAX];
static size_t wanted, asked, granted, released;
static size_t rate; /* 0 means as fast as possible */
static struct hf_time from;
static const char *outcome = "&outcome=exit&ran_ms=1";

static void ask_etcd(struct client *client)
{
    _Alignas(max_align_t) char memory[8 * HF_BUILD_OP] = "";
    struct hf_build build = {.at = memory, .left = sizeof(memory)};
    ProtobufCBinaryData key = {strlen(client->key), (uint8_t *)client->key};
    Hf__TxnRequest *txn = hf_build_txn(&build, 1, 1, 0);

    hf_build_if(&build, txn, key, HF__COMPARE_TARGET__COMPARE_CREATE,
                client->holds ? HF__COMPARE_RESULT__COMPARE_GREATER
                              : HF__COMPARE_RESULT__COMPARE_EQUAL,
                0);
    txn->success[txn->n_success++] = client->holds
                                         ? hf_build_delete(&build, key)
                                         : hf_build_put(&build, key, key, 0);
    hf_rpc_init(&client->call, "/etcdserverpb.KV/Txn", false);
    (void)hf_rpc_pack(&client->call, &txn->base);
    client->call.is_out_over = true;
    hf_grpc_start(grpc, &client->call, sys.steady(&sys));
}

/*
 * Return what follows `text` in the client's last answer. Exits if the answer
 * does not contain `text`.
 */
static const char *after(const struct client *client, const char *text)
{
    const char *found = strstr(client->answer, text);

    if (!found)
        errx(1, "the arbiter says: %s", client->answer);
    return found + strlen(text);
}

static void ask(struct client *client)
{
    int fd = sockets[client - clients].fd;

    client->asked_at = sys.steady(&sys);
    if (rate && !client->holds) {
        struct hf_time due = {from.ns + (int64_t)(asked * 1000000000 / rate)};

        client->is_idle = !hf_time_reached(due, client->asked_at);
        if (client->is_idle)
            return;
        client->asked_at = due;
    }
    if (!client->holds && asked++ >= wanted)
        return;
    if (grpc)
        ask_etcd(client);
    else if (client->holds)
        dprintf(fd,
                "DELETE /v1/locks/%s?token=%llu&session=%.32s&last=true%s "
                "HTTP/1.1\r\nHost: a\r\n\r\n",
                client->key, strtoull(after(client, "\"token\":\""), NULL, 10),
                after(client, "\"session\":\""), outcome);
    else
        dprintf(fd,
                "POST /v1/locks/%s HTTP/1.1\r\nHost: a\r\nContent-Length: "
                "2\r\n\r\n{}",
                client->key);
}

static void answered(struct client *client)
{
    if (client->holds)
        released++;
    else
        times[granted++] = hf_time_since(sys.steady(&sys), client->asked_at).ns;
    client->holds = !client->holds;
    ask(client);
}

static void hear_etcd(void)
{
    struct pollfd ready = {.fd = hf_grpc_fd(grpc), .events = POLLIN};
    struct hf_rpc *call = hf_grpc_next(grpc, sys.steady(&sys));

    if (hf_grpc_why(grpc)[0])
        errx(1, "%s", hf_grpc_why(grpc));
    if (!call) {
        (void)poll(&ready, 1, rate ? 1 : 10);
    } else if (call->end != HF_RPC_OPEN) {
        if (call->end != HF_RPC_ANSWERED || call->status != HF_RPC_OK)
            errx(1, "etcd says: %s", call->why);
        hf_rpc_clear(call);
        answered((struct client *)call);
    }
}

/*
 * Read the arbiter's answers. They are short and written in one piece, so one
 * read(2) gets a whole answer.
 */
static void hear_arbiter(size_t count)
{
    (void)poll(sockets, count, rate ? 1 : -1);
    for (size_t i = 0; i < count; i++) {
        struct client *client = &clients[i];
        ssize_t size;

        if (!sockets[i].revents)
            continue;
        size = read(sockets[i].fd, client->answer, sizeof(client->answer) - 1);
        client->answer[size > 0 ? size : 0] = '\0';
        (void)after(client, client->holds ? "HTTP/1.1 204" : "HTTP/1.1 201");
        answered(client);
    }
}

static void connect_etcd(const char *url)
{
    const struct hf_etcd_options options = {.endpoints = url,
                                            .ca = getenv("ETCDCTL_CACERT"),
                                            .certificate =
                                                getenv("ETCDCTL_CERT"),
                                            .key = getenv("ETCDCTL_KEY")};
    struct hf_dialer *dialer;
    struct hf_error error;

    if (hf_dialer_open(&options, &dialer, &error))
        errx(1, "%s", error.text);
    grpc = hf_grpc_new(dialer);
    hf_assert(grpc);
    while (!hf_grpc_connection(grpc))
        hear_etcd();
}

static void connect_arbiter(const char *path, struct pollfd *to)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    to->events = POLLIN;
    to->fd = socket(AF_UNIX, SOCK_STREAM, 0);
    if (connect(to->fd, (struct sockaddr *)&address, sizeof(address)))
        err(1, "%s", path);
}

static int by_time(const void *left, const void *right)
{
    const int64_t *a = left;
    const int64_t *b = right;

    return (*a > *b) - (*a < *b);
}

/* Sorts these times. */
static void print_figures(int64_t *part, size_t count, double per_second)
{
    qsort(part, count, sizeof(*part), by_time);
    printf("%f %f %f\n", per_second, (double)part[count / 2] / 1e6,
           (double)part[count * 99 / 100] / 1e6);
}

int main(int argc, char **argv)
{
    size_t count;
    double seconds;

    if (argc == 5 && strcmp(argv[4], "--no-outcome") == 0) {
        outcome = "";
        argc--;
    } else if (argc == 5 && strncmp(argv[4], "--rate=", 7) == 0) {
        rate = strtoul(argv[--argc] + 7, NULL, 10);
    }
    count = argc == 4 ? strtoul(argv[2], NULL, 10) : 0;
    wanted = count ? strtoul(argv[3], NULL, 10) : 0;
    if (count > CLIENTS_MAX || !wanted || wanted > GRANTS_MAX)
        errx(64, "usage: cycles SOCKET|ETCD-URL CLIENTS GRANTS "
                 "[--no-outcome|--rate=N]");
    hf_sys_init_real(&sys);
    if (strstr(argv[1], "://"))
        connect_etcd(argv[1]);
    for (size_t i = 0; !grpc && i < count; i++)
        connect_arbiter(argv[1], &sockets[i]);
    from = sys.steady(&sys);
    for (size_t i = 0; i < count; i++) {
        snprintf(clients[i].key, sizeof(clients[i].key), "bench/cycle/%zu", i);
        ask(&clients[i]);
    }
    for (size_t turn = 0; released < wanted; turn++) {
        if (grpc)
            hear_etcd();
        else
            hear_arbiter(count);
        /* Begin with another client each time. At a low rate the last ones
         * would stay idle, and the arbiter would close their connections. */
        for (size_t i = turn; rate && i < turn + count; i++)
            if (clients[i % count].is_idle)
                ask(&clients[i % count]);
    }
    seconds = (double)hf_time_since(sys.steady(&sys), from).ns / 1e9;
    for (size_t at = 0; rate && at + 60 * rate <= wanted; at += 60 * rate)
        print_figures(times + at, 60 * rate, (double)rate);
    print_figures(times, wanted, (double)wanted / seconds);
    return 0;
}
