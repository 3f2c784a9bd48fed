/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the HTTP server with too many clients, too few descriptors, and too
 * little memory.
 */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tests/lib/cmocka_all.h"
#include "tests/lib/net_lab.h"
#include "tests/lib/nth_malloc.h"

#define GET(path) "GET " path " HTTP/1.1\r\nHost: a\r\n\r\n"
#define REFUSED(status, code, why)                                             \
    status " {\"title\":\"" code "\",\"status\":" status ",\"detail\":\"" why  \
           "\",\"code\":\"" code "\"}"

static char text[NET_LAB_TEXT];

static int setup(void **state)
{
    static struct net_lab lab;

    net_lab_init(&lab);
    *state = &lab;
    return 0;
}

static int teardown(void **state)
{
    net_lab_stop(*state);
    return 0;
}

/* ---- too many clients --------------------------------------------------- */

/* Return whether the connection is still open, and has nothing to read. */
static bool is_open(int fd)
{
    return !*net_lab_received(fd, text);
}

static void the_least_important_connection_is_closed_first(void **state)
{
    struct net_lab *lab = *state;
    struct hf_server_count count;
    struct hf_exchange *waiting[2];
    int fds[13];

    net_lab_start(lab);
    /*
     * Fill all 8 connections. Clients 0 to 3 each wait for an answer. The
     * requests of clients 2 and 3 are long polls. Clients 4 to 7 get their
     * answers, and are then idle.
     */
    for (int i = 0; i < 8; i++) {
        struct hf_exchange *exchange;

        fds[i] = net_lab_connect(lab);
        net_lab_send(fds[i], GET("/a"));
        exchange = net_lab_request(lab, "GET /a");
        if (i >= 4)
            net_lab_answer(lab, exchange, "");
        if (i == 2 || i == 3) {
            waiting[i - 2] = exchange;
            hf_exchange_mark_long_poll(exchange, lab->now);
        }
        net_lab_quiet(lab);
        if (i >= 4)
            assert_string_equal(net_lab_received(fds[i], text), "200 ");
    }
    for (int i = 8; i < 12; i++) {
        fds[i] = net_lab_connect(lab);
        net_lab_quiet(lab);
        assert_string_equal(net_lab_received(fds[i - 4], text), "end");
        assert_true(i == 11 || is_open(fds[i - 3]));
    }
    /*
     * Another client connects, so the server must close a connection. Clients 8
     * to 11 have sent nothing yet, but the server does not close a connection
     * that is less than a second old. So it closes the connection with the
     * oldest long poll.
     */
    fds[12] = net_lab_connect(lab);
    assert_ptr_equal(net_lab_next(lab), waiting[0]);
    assert_int_equal(waiting[0]->event, HF_EXCHANGE_GONE);
    net_lab_quiet(lab);
    assert_string_equal(
        net_lab_received(fds[2], text),
        REFUSED("503", "overloaded", "too many clients are waiting") "|end");
    assert_true(is_open(fds[0]) && is_open(fds[1]) && is_open(fds[3]));
    lab->now = hf_time_add(lab->now, hf_duration_ms(1000));
    fds[2] = net_lab_connect(lab);
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(fds[8], text), "end");
    assert_true(is_open(fds[3]));
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 8);
    assert_int_equal(count.shed, 6);
    for (int i = 0; i < 13; i++)
        (void)close(fds[i]);
}

/*
 * All connections are in use, and idle. In the same iteration of its loop, the
 * server sees a new connection and a new request from the client that has been
 * idle longest. The server must answer that request, and close another idle
 * connection to make room.
 */
static void an_idle_client_that_asks_again_is_kept(void **state)
{
    struct net_lab *lab = *state;
    int fds[9];

    net_lab_start(lab);
    for (int i = 0; i < 8; i++) {
        fds[i] = net_lab_connect(lab);
        net_lab_send(fds[i], GET("/a"));
        net_lab_answer(lab, net_lab_request(lab, "GET /a"), "");
        net_lab_quiet(lab);
        assert_string_equal(net_lab_received(fds[i], text), "200 ");
    }
    net_lab_send(fds[0], GET("/b"));
    fds[8] = net_lab_connect(lab);
    net_lab_answer(lab, net_lab_request(lab, "GET /b"), "b");
    net_lab_quiet(lab);
    assert_string_equal(net_lab_received(fds[0], text), "200 b");
    assert_string_equal(net_lab_received(fds[1], text), "end");
    assert_true(is_open(fds[2]));
    for (int i = 0; i < 9; i++)
        (void)close(fds[i]);
}

/*
 * Clients 0 to 5 are idle. Clients 6 and 7 connected a second ago. The request
 * of client 6 is just arriving, and client 7 has sent nothing.
 */
static void a_silent_client_is_closed_before_an_idle_one(void **state)
{
    struct net_lab *lab = *state;
    int fds[9];

    net_lab_start(lab);
    for (int i = 0; i < 6; i++) {
        fds[i] = net_lab_connect(lab);
        net_lab_send(fds[i], GET("/a"));
        net_lab_answer(lab, net_lab_request(lab, "GET /a"), "");
        assert_string_equal(net_lab_received(fds[i], text), "200 ");
    }
    fds[6] = net_lab_connect(lab);
    fds[7] = net_lab_connect(lab);
    net_lab_quiet(lab);
    net_lab_pass(lab, 1000);
    net_lab_send(fds[6], "GET");
    fds[8] = net_lab_connect(lab);
    net_lab_quiet(lab);
    for (int i = 0; i < 9; i++) {
        assert_int_equal(is_open(fds[i]), i != 7);
        (void)close(fds[i]);
    }
}

static void a_new_client_queues_if_no_connection_can_be_closed(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *exchange = NULL;
    int fds[9];

    net_lab_start(lab);
    for (int i = 0; i < 9; i++) {
        fds[i] = net_lab_connect(lab);
        net_lab_send(fds[i], GET("/a"));
        if (i < 8)
            exchange = net_lab_request(lab, "GET /a");
    }
    net_lab_quiet(lab);
    assert_int_equal(net_lab_wakes_in_ms(lab), 100);
    net_lab_pass(lab, 100);
    net_lab_answer(lab, exchange, "");
    net_lab_quiet(lab);
    /* One connection is idle now, so it can be closed for the queued client. */
    lab->now = hf_time_add(lab->now, hf_duration_ms(100));
    (void)net_lab_request(lab, "GET /a");
    assert_string_equal(net_lab_received(fds[7], text), "200 |end");
    for (int i = 0; i < 9; i++)
        (void)close(fds[i]);
}

static void waiting_clients_leave_a_reserve(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *first = NULL;
    struct hf_server_count count;
    int fds[7];

    net_lab_start(lab);
    for (int i = 0; i < 7; i++) {
        struct hf_exchange *exchange;

        fds[i] = net_lab_connect(lab);
        net_lab_send(fds[i], GET("/a"));
        exchange = net_lab_request(lab, "GET /a");
        first = first ? first : exchange;
        hf_exchange_mark_long_poll(exchange, lab->now);
        if (i < 6)
            net_lab_quiet(lab);
    }
    assert_ptr_equal(net_lab_next(lab), first);
    assert_int_equal(first->event, HF_EXCHANGE_GONE);
    net_lab_quiet(lab);
    hf_server_count(lab->server, &count);
    assert_int_equal(count.waiting, 6);
    for (int i = 0; i < 7; i++)
        (void)close(fds[i]);
}

static void running_out_of_descriptors_is_survived(void **state)
{
    struct net_lab *lab = *state;
    struct rlimit before;
    struct rlimit after;
    int fds[3];

    net_lab_start(lab);
    /*
     * Skip this under valgrind, which enforces its own limit on descriptors and
     * closes the connections that the kernel accepts.
     */
    if (getenv("HF_SANITIZED"))
        return;
    fds[0] = net_lab_connect(lab);
    net_lab_send(fds[0], GET("/a"));
    net_lab_answer(lab, net_lab_request(lab, "GET /a"), "");
    net_lab_quiet(lab);
    fds[1] = net_lab_connect(lab);
    fds[2] = dup(fds[1]);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    after = before;
    after.rlim_cur = (rlim_t)fds[2] + 1;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &after), 0);
    net_lab_send(fds[1], GET("/b"));
    /*
     * The server closes the idle connection to get a descriptor for the new
     * one.
     */
    net_lab_answer(lab, net_lab_request(lab, "GET /b"), "b");
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_string_equal(net_lab_received(fds[0], text), "200 |end");
    assert_string_equal(net_lab_received(fds[1], text), "200 b");
    for (int i = 0; i < 3; i++)
        (void)close(fds[i]);
}

/* ---- memory ------------------------------------------------------------- */

/*
 * Raise the limit on descriptors. Returns how many of the `wanted` connections
 * are possible, at two descriptors each.
 */
static int raise_limit(int wanted)
{
    struct rlimit limit;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = limit.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    return limit.rlim_cur > (rlim_t)wanted * 2 + 100
               ? wanted
               : (int)(limit.rlim_cur - 100) / 2;
}

static void idle_connections_cost_little(void **state)
{
    struct net_lab *lab = *state;
    struct hf_server_count count;
    int wanted = raise_limit(10000);
    int *fds = calloc((size_t)wanted, sizeof(*fds));
    size_t before;
    size_t each;

    lab->options.connections_max = 20000;
    net_lab_start(lab);
    before = mallinfo2().uordblks;
    for (int i = 0; i < wanted; i++) {
        fds[i] = net_lab_connect(lab);
        net_lab_send(fds[i], GET("/a"));
        net_lab_answer(lab, net_lab_request(lab, "GET /a"), "");
        net_lab_quiet(lab);
    }
    hf_server_count(lab->server, &count);
    assert_int_equal(count.idle, wanted);
    each = (mallinfo2().uordblks - before) / (size_t)wanted;
    print_message("%d idle connections, %zu bytes each\n", wanted, each);
    assert_true(each < 2048);
    for (int i = 0; i < wanted; i++)
        (void)close(fds[i]);
    net_lab_quiet(lab);
    hf_server_count(lab->server, &count);
    assert_int_equal(count.connections, 0);
    free(fds);
}

static void each_allocation_may_fail(void **state)
{
    struct net_lab *lab = *state;
    struct hf_exchange *exchange;
    bool has_failed = true;
    struct hf_error error;

    nth_malloc_fail(1);
    assert_int_equal(hf_server_new(&lab->options, &lab->server, &error),
                     HF_ERR_NOMEM);
    assert_true(nth_malloc_end());
    net_lab_start(lab);
    /*
     * Send two valid requests and an invalid one. If no allocation fails, all
     * three are answered; otherwise the server must at least close the
     * connection. Either way it goes on to serve the next client.
     */
    for (unsigned int n = 1; has_failed; n++) {
        int fd = net_lab_connect(lab);

        net_lab_send(fd, GET("/1") GET("/2") "GET\r\n\r\n");
        nth_malloc_fail(n);
        while ((exchange = net_lab_next(lab))) {
            if (exchange->event != HF_EXCHANGE_REQUEST)
                continue;
            if (exchange->request->path[1] == '1') {
                net_lab_answer(lab, exchange, "a");
                continue;
            }
            net_lab_answer(lab, exchange, "b");
        }
        has_failed = nth_malloc_end();
        (void)net_lab_received(fd, text);
        if (!has_failed)
            assert_string_equal(
                text, "200 a|200 b|" REFUSED("400", "usage",
                                             "the first line is not METHOD "
                                             "TARGET VERSION") "|end");
        else
            assert_non_null(strstr(text, "end"));
        (void)close(fd);
        net_lab_quiet(lab);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_least_important_connection_is_closed_first),
        TEST(an_idle_client_that_asks_again_is_kept),
        TEST(a_silent_client_is_closed_before_an_idle_one),
        TEST(a_new_client_queues_if_no_connection_can_be_closed),
        TEST(waiting_clients_leave_a_reserve),
        TEST(running_out_of_descriptors_is_survived),
        TEST(idle_connections_cost_little),
        TEST(each_allocation_may_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
