/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests a whole client under failures, on the embedded (local SQLite) store.
 * The client opens the store, acquires a key and releases it. This is repeated
 * with one fault at a time: each system call fails in turn, the process dies at
 * each system call in turn, and each allocation fails in turn.
 *
 * Whatever the client was told must be true. While the client holds the key, no
 * other client may get that key. Every failure must come with a reason. After
 * the fault, the key must become available again.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/open.h"
#include "client/session/session.h"
#include "client/session/state_file.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/nth_malloc.h"
#include "tests/lib/sys_fake.h"

#define KEY "t/n/k"

enum { TTL_MS = 15000, ROUNDS_MAX = 200, CALLS_MIN = 40 };

struct bed {
    /* The system calls of the client under test, which are made to fail. */
    struct sys_fake fake;
    /*
     * The system calls of all other clients. These calls never fail, and their
     * clocks show the same time as those of `fake`.
     */
    struct sys_fake sound;
    char *folder;
    char path[256];
};

/* The state of one client. */
struct client {
    struct bed *bed;
    struct sys_fake *fake;
    struct hf_transport *transport;
    struct hf_session *session;
    bool is_granted;
    uint64_t token;
    bool may_run; /* The store has recorded that a job may be running. */
    bool is_lost;
    bool is_over;
    struct hf_error error;
};

static int set_up(void **state)
{
    struct bed *bed = calloc(1, sizeof(*bed));

    assert_non_null(bed);
    sys_fake_init(&bed->fake);
    sys_fake_init(&bed->sound);
    bed->sound.seed = 99;
    *state = bed;
    return 0;
}

static int tear_down(void **state)
{
    struct bed *bed = *state;

    if (bed->folder)
        folder_free(bed->folder);
    free(bed);
    return 0;
}

static void make_folder(struct bed *bed)
{
    if (bed->folder)
        folder_free(bed->folder);
    bed->folder = folder_new();
    snprintf(bed->path, sizeof(bed->path), "%s/db", bed->folder);
}

/* ---- a client, step by step ---------------------------------------------- */

static enum hf_session_event next(struct client *client)
{
    return hf_session_next(client->session, client->fake->steady,
                           client->fake->wall);
}

static void check_error(const struct client *client)
{
    const struct hf_error *error = &client->error;

    assert_true(error->text[0] != '\0');
    assert_null(strchr(error->text, '\n'));
    /*
     * A failed system call must not be reported as a usage error or as an
     * internal error. A class file that cannot be read counts as a
     * configuration error.
     */
    if (error->code == HF_ERR_CONFIG) {
        assert_int_equal(strncmp(error->text, "cannot read ", 12), 0);
        return;
    }
    assert_true(error->code == HF_ERR_UNAVAILABLE ||
                error->code == HF_ERR_NOMEM || error->code == HF_ERR_NOSPACE ||
                error->code == HF_ERR_DENIED || error->code == HF_ERR_DAMAGED ||
                error->code == HF_ERR_LOST);
}

static bool open_client(struct client *client)
{
    const struct hf_open_options place = {.store = client->bed->path,
                                          .classes = client->bed->folder};
    struct hf_session_options with = {.class_name = "batch",
                                      .ttl_ms = TTL_MS,
                                      .grace = {-1},
                                      .holder = {.host = "h", .pid = 7}};
    int failed;

    if (hf_open(&client->fake->sys, &place, &client->transport,
                &client->error)) {
        check_error(client);
        return false;
    }
    failed = client->fake->sys.random(&client->fake->sys, with.random,
                                      sizeof(with.random));
    client->session = failed ? NULL : hf_session_new(client->transport, &with);
    return client->session != NULL;
}

/*
 * Handle the session's next event. Returns false if there is none, in which
 * case time has to pass first.
 */
static bool handle_event(struct client *client)
{
    const struct hf_session_want want = {.key = KEY};

    switch (next(client)) {
    case HF_SESSION_NO_EVENT:
        return false;
    case HF_SESSION_READY:
        hf_session_acquire(client->session, &want, client->fake->steady,
                           client->fake->wall);
        return true;
    case HF_SESSION_GRANTED:
        client->is_granted = true;
        client->token = hf_session_token(client->session);
        return true;
    case HF_SESSION_TERM:
    case HF_SESSION_KILL:
        client->is_lost = true;
        client->error = *hf_session_error(client->session);
        return true;
    case HF_SESSION_FAILED:
        client->error = *hf_session_error(client->session);
        check_error(client);
        client->is_over = true;
        return true;
    case HF_SESSION_BUSY:
    case HF_SESSION_RELEASED:
    case HF_SESSION_ENDED:
        client->error = *hf_session_error(client->session);
        client->is_over = true;
        return true;
    case HF_SESSION_PLACE_LOST:
    case HF_SESSION_DOUBT:
    case HF_SESSION_RENEWED:
        return true;
    }
    return false;
}

static void pass(struct bed *bed, struct hf_duration duration)
{
    sys_fake_pass(&bed->fake, duration);
    bed->sound.steady = bed->fake.steady;
    bed->sound.wall = bed->fake.wall;
}

/* Run the client until it has the key or has failed. */
static void get_key(struct client *client)
{
    int rounds = 0;

    while (!client->is_granted && !client->is_over) {
        assert_true(++rounds < ROUNDS_MAX);
        if (!handle_event(client))
            pass(client->bed, hf_duration_ms(200));
    }
}

static void close_client(struct client *client)
{
    if (client->session)
        hf_session_free(client->session, client->fake->steady,
                        client->fake->wall);
    if (client->transport)
        client->transport->ops->close(client->transport);
    client->session = NULL;
    client->transport = NULL;
}

static void release(struct client *client)
{
    int rounds = 0;

    client->is_over = false;
    hf_session_release(client->session, client->fake->steady,
                       client->fake->wall);
    while (!client->is_over) {
        assert_true(++rounds < ROUNDS_MAX);
        if (!handle_event(client))
            pass(client->bed, hf_duration_ms(200));
    }
}

/* ---- other clients ---------------------------------------------------------
 */

/*
 * Let a second client, whose calls do not fail, request the key and release it.
 * Returns whether that client got the key.
 */
static bool rival_gets_it(struct bed *bed, uint64_t *token)
{
    struct client rival = {.bed = bed, .fake = &bed->sound};
    bool got;

    nth_malloc_pause(true);
    if (!open_client(&rival))
        fail_msg("a rival cannot open the store: %s", rival.error.text);
    get_key(&rival);
    if (rival.is_over && !rival.is_granted && rival.error.code)
        fail_msg("a rival cannot ask: %s", rival.error.text);
    got = rival.is_granted;
    *token = rival.token;
    if (got) {
        release(&rival);
        assert_int_equal(rival.error.code, HF_ERR_OK);
    }
    close_client(&rival);
    nth_malloc_pause(false);
    return got;
}

static void has_no_rival(const struct client *client)
{
    uint64_t token;

    bool is_dead = client->fake->is_death && client->fake->has_failed;

    if (client->is_granted && !client->is_lost && !is_dead)
        assert_false(rival_gets_it(client->bed, &token));
}

/* ---- the whole life of a client ---------------------------------------------
 */

static void write_state_file(struct client *client)
{
    struct hf_state_file state = {.state = HF_STATE_HELD,
                                  .token = client->token};
    struct hf_state_file told;
    int fd = hf_session_state_fd(client->session);

    state.deadline = hf_deadline_kill_at(hf_session_deadline(client->session));
    assert_true(fd >= 0);
    if (hf_state_file_write(&client->fake->sys, fd, &state, &client->error)) {
        check_error(client);
        return;
    }
    assert_int_equal(
        hf_state_file_read(&client->bed->sound.sys, fd, &told, NULL),
        HF_ERR_OK);
    assert_true(told.token == client->token);
}

/* Run the client for two thirds of its TTL, in which it renews twice. */
static void renew(struct client *client)
{
    for (int i = 0; i < 20 && !client->is_lost; i++) {
        pass(client->bed, hf_duration_ms(TTL_MS / 30));
        while (handle_event(client))
            continue;
    }
}

static void live(struct client *client)
{
    if (!open_client(client)) {
        close_client(client);
        return;
    }
    get_key(client);
    if (client->is_granted) {
        has_no_rival(client);
        write_state_file(client);
        client->may_run =
            !hf_session_job(client->session, HF_PHASE_STARTED, NULL,
                            client->fake->steady, client->fake->wall);
        has_no_rival(client);
        renew(client);
        has_no_rival(client);
        (void)!hf_session_job(client->session, HF_PHASE_GONE, NULL,
                              client->fake->steady, client->fake->wall);
        release(client);
    }
    close_client(client);
}

/*
 * Check that the key is available after the fault, either at once or when the
 * lease has expired, and that the next token is higher.
 */
static void key_can_be_had(struct bed *bed, const struct client *before)
{
    uint64_t token;

    if (!rival_gets_it(bed, &token)) {
        pass(bed, hf_duration_ms(TTL_MS + 1000));
        assert_true(rival_gets_it(bed, &token));
    }
    assert_true(token > before->token);
}

/* ---- the tests -------------------------------------------------------------
 */

typedef void (*begin_fn)(struct bed *bed, unsigned int n);
typedef bool (*end_fn)(struct bed *bed);

static bool end_calls(struct bed *bed)
{
    return sys_fake_end(&bed->fake);
}

static bool end_mallocs(struct bed *bed)
{
    (void)bed;
    return nth_malloc_end();
}

static void fail_eio(struct bed *bed, unsigned int n)
{
    sys_fake_fail(&bed->fake, FAKE_ANY, n, EIO);
}

static void fail_enospc(struct bed *bed, unsigned int n)
{
    sys_fake_fail(&bed->fake, FAKE_ANY, n, ENOSPC);
}

static void fail_emfile(struct bed *bed, unsigned int n)
{
    sys_fake_fail(&bed->fake, FAKE_ANY, n, EMFILE);
}

static void fail_eacces(struct bed *bed, unsigned int n)
{
    sys_fake_fail(&bed->fake, FAKE_ANY, n, EACCES);
}

static void fail_malloc(struct bed *bed, unsigned int n)
{
    (void)bed;
    nth_malloc_fail(n);
}

static void die(struct bed *bed, unsigned int n)
{
    sys_fake_die(&bed->fake, FAKE_ANY, n);
}

static void walk(struct bed *bed, begin_fn begin, end_fn end, bool is_fresh)
{
    /*
     * There are more than a thousand allocations. Under the slow sanitizers,
     * fail only every seventh.
     */
    unsigned int step = begin == fail_malloc && getenv("HF_SANITIZED") ? 7 : 1;
    unsigned int n;
    bool has_failed = true;

    make_folder(bed);
    if (!is_fresh) {
        uint64_t token;

        assert_true(rival_gets_it(bed, &token));
    }
    for (n = 1; has_failed; n += step) {
        struct client client = {.bed = bed, .fake = &bed->fake};
        unsigned int fds = folder_count("/proc/self/fd");

        if (is_fresh)
            make_folder(bed);
        begin(bed, n);
        live(&client);
        has_failed = end(bed);
        assert_int_equal(folder_count("/proc/self/fd"), fds);
        assert_true(has_failed || (client.is_granted && !client.is_lost &&
                                   client.error.code == HF_ERR_OK));
        key_can_be_had(bed, &client);
        assert_int_equal(folder_count("/proc/self/fd"), fds);
    }
    assert_true(n > CALLS_MIN);
}

static void any_call_may_fail(void **state)
{
    walk(*state, fail_eio, end_calls, false);
    walk(*state, fail_eacces, end_calls, false);
}

static void any_call_may_find_no_room(void **state)
{
    walk(*state, fail_enospc, end_calls, false);
    walk(*state, fail_emfile, end_calls, false);
}

static void any_call_may_fail_in_a_new_store(void **state)
{
    walk(*state, fail_eio, end_calls, true);
    walk(*state, fail_enospc, end_calls, true);
}

static void any_call_may_be_the_last(void **state)
{
    walk(*state, die, end_calls, false);
}

static void any_allocation_may_fail(void **state)
{
    walk(*state, fail_malloc, end_mallocs, false);
    walk(*state, fail_malloc, end_mallocs, true);
}

#define WALK(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WALK(any_call_may_fail),
        WALK(any_call_may_find_no_room),
        WALK(any_call_may_fail_in_a_new_store),
        WALK(any_call_may_be_the_last),
        WALK(any_allocation_may_fail),
    };

    return cmocka_run_group_tests_name("client, failures", tests, NULL, NULL);
}
