/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the local transport, which runs the lock service inside the client's
 * own process. The store is simulated.
 */
#include "client/local/local_transport.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/record.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/nth_malloc.h"
#include "tests/lib/sys_fake.h"
#include "tests/sim/store/sim.h"

#define KEY "t/n/k"

struct bed {
    struct sys_fake fake;
    char *folder;
    struct hf_sim_world *world;
    struct hf_transport *transport;
};

static struct hf_transport *open_over(struct bed *bed, bool read_only)
{
    struct hf_store *store = hf_sim_open(bed->world);
    struct hf_transport *transport;

    assert_non_null(store);
    transport = hf_local_new(&bed->fake.sys, store, bed->folder,
                             "/somewhere/lock.db", read_only);
    assert_non_null(transport);
    return transport;
}

static int set_up(void **state)
{
    struct hf_sim_options options = {
        .seed = 1,
        .traits = {.cheap_conflict = true, .local = true, .keeps_epoch = true},
    };
    struct bed *bed = calloc(1, sizeof(*bed));

    assert_non_null(bed);
    sys_fake_init(&bed->fake);
    bed->folder = folder_new();
    assert_int_equal(chmod(bed->folder, 0755), 0);
    bed->world = hf_sim_world_new(&options);
    assert_non_null(bed->world);
    bed->transport = open_over(bed, false);
    *state = bed;
    return 0;
}

static int tear_down(void **state)
{
    struct bed *bed = *state;

    bed->transport->ops->close(bed->transport);
    hf_sim_world_free(bed->world);
    folder_free(bed->folder);
    free(bed);
    return 0;
}

static void submit(struct bed *bed, struct hf_transport *transport,
                   struct hf_request *request)
{
    transport->ops->submit(transport, request, bed->fake.steady,
                           bed->fake.wall);
}

static struct hf_request *next(struct bed *bed, struct hf_transport *transport)
{
    hf_sim_world_advance(bed->world, bed->fake.steady);
    return transport->ops->next(transport, bed->fake.steady, bed->fake.wall);
}

/*
 * Submit a request, and check that it is answered at once. The simulated store
 * has no delays here.
 */
static void ask(struct bed *bed, struct hf_transport *transport,
                struct hf_request *request)
{
    submit(bed, transport, request);
    assert_ptr_equal(next(bed, transport), request);
}

static void put_class(const struct bed *bed, const char *name, const char *text)
{
    char path[4096];
    FILE *file;

    snprintf(path, sizeof(path), "%s/%s.yaml", bed->folder, name);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, 0644), 0);
}

static struct hf_request *describe(const char *class_name)
{
    struct hf_request *request = calloc(1, sizeof(*request));

    assert_non_null(request);
    request->kind = HF_REQUEST_DESCRIBE;
    snprintf(request->class_name, sizeof(request->class_name), "%s",
             class_name);
    return request;
}

static void get_key(struct bed *bed, struct hf_request *open,
                    struct hf_request *acquire)
{
    ask(bed, bed->transport, open);
    assert_int_equal(open->answer, HF_ANSWER_DONE);
    acquire->session = open->session;
    ask(bed, bed->transport, acquire);
    assert_int_equal(acquire->answer, HF_ANSWER_GRANTED);
}

static void the_uid_of_a_holder_comes_from_the_process(void **state)
{
    struct bed *bed = *state;
    struct hf_request open = {.kind = HF_REQUEST_SESSION_OPEN,
                              .class_name = "batch"};
    struct hf_request acquire = {.kind = HF_REQUEST_ACQUIRE,
                                 .class_name = "batch",
                                 .key = KEY,
                                 .caller.uid = 4711,
                                 .in.acquire.grant = {1},
                                 .in.acquire.holder = {.uid = 4711, .pid = 5}};
    struct hf_request show = {.kind = HF_REQUEST_SHOW, .key = KEY};

    get_key(bed, &open, &acquire);
    ask(bed, bed->transport, &show);
    assert_int_equal(show.answer, HF_ANSWER_DONE);
    assert_int_equal(show.out.records.info_count, 1);
    assert_int_equal(show.out.records.infos[0].who.pid, 5);
    assert_int_equal(show.out.records.infos[0].who.uid, geteuid());
    assert_int_equal(show.out.records.infos[0].token,
                     acquire.out.acquire.token);
    hf_request_clear(&show);
    hf_request_clear(&acquire);
    hf_request_clear(&open);
}

static int64_t age_ms(struct bed *bed, struct hf_transport *transport)
{
    struct hf_request show = {.kind = HF_REQUEST_SHOW, .key = KEY};
    int64_t age;

    ask(bed, transport, &show);
    assert_int_equal(show.out.records.info_count, 1);
    age = show.out.records.infos[0].age_ms;
    hf_request_clear(&show);
    return age;
}

/*
 * With a local store, all clients share one monotonic clock, so the age of a
 * hold is measured on that clock. With any other store, the age is measured on
 * the wall clock.
 */
static void an_age_needs_no_clock_of_another_host(void **state)
{
    struct bed *bed = *state;
    struct hf_request open = {.kind = HF_REQUEST_SESSION_OPEN,
                              .class_name = "batch"};
    struct hf_request acquire = {.kind = HF_REQUEST_ACQUIRE,
                                 .class_name = "batch",
                                 .key = KEY,
                                 .in.acquire.grant = {1}};
    struct hf_transport *reader = open_over(bed, true);
    struct hf_store *store = hf_sim_open(bed->world);
    struct hf_transport *remote;

    assert_non_null(store);
    store->traits.local = false;
    remote = hf_local_new(&bed->fake.sys, store, NULL, NULL, false);
    assert_non_null(remote);
    get_key(bed, &open, &acquire);
    assert_int_equal(age_ms(bed, bed->transport), 0);
    sys_fake_pass(&bed->fake, hf_duration_ms(5000));
    /* Step the wall clock forward by an hour. */
    bed->fake.wall.ns += hf_duration_ms(3600000).ns;
    assert_int_equal(age_ms(bed, bed->transport), 5000);
    assert_int_equal(age_ms(bed, reader), 5000);
    assert_int_equal(age_ms(bed, remote), 3605000);
    bed->fake.wall.ns -= hf_duration_ms(2 * 3600000).ns;
    assert_int_equal(age_ms(bed, bed->transport), 5000);
    assert_int_equal(age_ms(bed, remote), 0);
    hf_request_clear(&acquire);
    hf_request_clear(&open);
    remote->ops->close(remote);
    reader->ops->close(reader);
}

static void a_class_is_learned_when_a_request_names_it(void **state)
{
    struct bed *bed = *state;
    struct hf_request *request = describe("nightly");

    put_class(bed, "nightly", "ttl: {default: 33s}\n");
    assert_int_equal(bed->fake.count[FAKE_OPEN], 0);
    ask(bed, bed->transport, request);
    assert_int_equal(request->answer, HF_ANSWER_DONE);
    assert_int_equal(request->out.rules.ttl_default_ms, 33000);
    hf_request_clear(request);
    free(request);
}

static void a_class_that_cannot_be_read_fails_the_request_alone(void **state)
{
    struct bed *bed = *state;
    struct hf_request *bad = describe("nightly");
    struct hf_request *good = describe("batch");

    put_class(bed, "nightly", "mode: never\n");
    submit(bed, bed->transport, bad);
    submit(bed, bed->transport, good);
    assert_true(hf_time_reached(bed->transport->ops->wake_at(bed->transport),
                                bed->fake.steady));
    assert_ptr_equal(next(bed, bed->transport), bad);
    assert_int_equal(bad->answer, HF_ANSWER_FAILED);
    assert_int_equal(bad->error.code, HF_ERR_CONFIG);
    assert_non_null(strstr(bad->error.text, "nightly.yaml:1:7: mode: "));
    assert_ptr_equal(next(bed, bed->transport), good);
    assert_int_equal(good->answer, HF_ANSWER_DONE);
    assert_null(next(bed, bed->transport));
    assert_int_equal(hf_sim_world_commits(bed->world), 0);
    hf_request_clear(bad);
    hf_request_clear(good);
    free(bad);
    free(good);
}

static void what_is_cancelled_does_not_come_back(void **state)
{
    struct bed *bed = *state;
    struct hf_request *asked[3];
    size_t i;

    for (i = 0; i < 3; i++) {
        asked[i] = describe("nothing");
        submit(bed, bed->transport, asked[i]);
    }
    for (i = 1; i < 3; i++)
        bed->transport->ops->cancel(bed->transport, asked[i], bed->fake.steady,
                                    bed->fake.wall);
    assert_ptr_equal(next(bed, bed->transport), asked[0]);
    assert_null(next(bed, bed->transport));
    /*
     * Submit another request, to show that the cancellations have left the
     * transport's list of requests intact.
     */
    submit(bed, bed->transport, asked[2]);
    assert_ptr_equal(next(bed, bed->transport), asked[2]);
    assert_null(next(bed, bed->transport));
    for (i = 0; i < 3; i++)
        free(asked[i]);
}

static void reading_creates_no_files(void **state)
{
    struct bed *bed = *state;
    struct hf_transport *reader = open_over(bed, true);
    struct hf_request list = {.kind = HF_REQUEST_LIST, .in.list.limit = 10};
    struct hf_request show = {.kind = HF_REQUEST_SHOW, .key = KEY};
    struct hf_request epoch = {.kind = HF_REQUEST_EPOCH_SHOW};

    ask(bed, reader, &list);
    assert_int_equal(list.answer, HF_ANSWER_DONE);
    assert_int_equal(list.out.records.info_count, 0);
    ask(bed, reader, &show);
    assert_int_equal(show.answer, HF_ANSWER_DONE);
    ask(bed, reader, &epoch);
    assert_int_equal(epoch.answer, HF_ANSWER_DONE);
    assert_false(epoch.out.epoch.exists);
    assert_int_equal(hf_sim_world_commits(bed->world), 0);
    reader->ops->close(reader);
    /*
     * Unlike the read-only client, a client that may write initializes the
     * store with its first request. That one commit creates the record of the
     * epoch.
     */
    ask(bed, bed->transport, &list);
    assert_int_equal(hf_sim_world_commits(bed->world), 1);
    hf_request_clear(&list);
    hf_request_clear(&show);
    hf_request_clear(&epoch);
}

static void an_advance_keeps_who_asked_and_why(void **state)
{
    struct bed *bed = *state;
    struct hf_request list = {.kind = HF_REQUEST_LIST, .in.list.limit = 1};
    struct hf_request before = {.kind = HF_REQUEST_EPOCH_SHOW};
    struct hf_request after = {.kind = HF_REQUEST_EPOCH_SHOW};
    struct hf_request advance = {
        .kind = HF_REQUEST_EPOCH_ADVANCE,
        .in.advance = {.now = true, .by = "an operator", .why = "a drill"}};

    ask(bed, bed->transport, &list);
    ask(bed, bed->transport, &before);
    assert_string_equal(before.out.epoch.by, "store");
    advance.in.advance.revision = before.out.epoch.revision;
    ask(bed, bed->transport, &advance);
    assert_int_equal(advance.answer, HF_ANSWER_DONE);
    ask(bed, bed->transport, &after);
    assert_int_equal(after.out.epoch.epoch, before.out.epoch.epoch + 1);
    assert_string_equal(after.out.epoch.by, "an operator");
    assert_string_equal(after.out.epoch.why, "a drill");
    assert_string_equal(advance.out.epoch.why, "a drill");
    assert_int_equal(advance.out.epoch.at_wall_ms, after.out.epoch.at_wall_ms);
    hf_request_clear(&list);
    hf_request_clear(&before);
    hf_request_clear(&advance);
    hf_request_clear(&after);
}

static void without_memory_the_caller_keeps_the_store(void **state)
{
    struct bed *bed = *state;
    struct hf_store *store = hf_sim_open(bed->world);
    struct hf_transport *transport;
    unsigned int n;

    assert_non_null(store);
    for (n = 1;; n++) {
        nth_malloc_fail(n);
        transport = hf_local_new(&bed->fake.sys, store, bed->folder,
                                 "/somewhere/lock.db", false);
        if (!nth_malloc_end())
            break;
        assert_null(transport);
    }
    assert_true(n > 3);
    assert_non_null(transport);
    transport->ops->close(transport);
}

/* Whichever allocation fails, a held key must not be reported as free. */
static void without_memory_no_hold_is_left_out(void **state)
{
    struct bed *bed = *state;
    struct hf_request open = {.kind = HF_REQUEST_SESSION_OPEN,
                              .class_name = "batch"};
    struct hf_request acquire = {.kind = HF_REQUEST_ACQUIRE,
                                 .class_name = "batch",
                                 .key = KEY,
                                 .in.acquire.grant = {1},
                                 .in.acquire.holder = {.pid = 5}};
    unsigned int refused = 0;
    bool has_failed = true;

    get_key(bed, &open, &acquire);
    for (unsigned int n = 1; has_failed; n++) {
        struct hf_request show = {.kind = HF_REQUEST_SHOW, .key = KEY};
        struct hf_request *answered;

        nth_malloc_fail(n);
        submit(bed, bed->transport, &show);
        answered = next(bed, bed->transport);
        has_failed = nth_malloc_end();
        assert_ptr_equal(answered, &show);
        if (show.answer == HF_ANSWER_DONE)
            assert_int_equal(show.out.records.info_count, 1);
        else
            assert_int_equal(show.error.code, HF_ERR_NOMEM);
        refused += show.answer != HF_ANSWER_DONE;
        hf_request_clear(&show);
    }
    assert_true(refused > 10);
    hf_request_clear(&acquire);
    hf_request_clear(&open);
}

/*
 * Whichever allocation fails, a valid hold must not be reported as lost,
 * because its job would then be killed.
 */
static void without_memory_no_hold_is_lost(void **state)
{
    struct bed *bed = *state;
    struct hf_request open = {.kind = HF_REQUEST_SESSION_OPEN,
                              .class_name = "batch"};
    struct hf_request acquire = {.kind = HF_REQUEST_ACQUIRE,
                                 .class_name = "batch",
                                 .key = KEY,
                                 .in.acquire.grant = {1},
                                 .in.acquire.holder = {.pid = 5}};
    struct hf_hold_ref hold = {.key = KEY, .grant = {1}};
    unsigned int refused = 0;
    bool has_failed = true;

    get_key(bed, &open, &acquire);
    hold.mode = acquire.in.acquire.mode;
    hold.token = acquire.out.acquire.token;
    for (unsigned int n = 1; has_failed; n++) {
        struct hf_request renew = {.kind = HF_REQUEST_RENEW,
                                   .session = acquire.session,
                                   .in.renew.holds = &hold,
                                   .in.renew.hold_count = 1};

        hold.is_held = false;
        nth_malloc_fail(n);
        submit(bed, bed->transport, &renew);
        assert_ptr_equal(next(bed, bed->transport), &renew);
        has_failed = nth_malloc_end();
        if (renew.answer == HF_ANSWER_DONE)
            assert_true(hold.is_held);
        else
            assert_int_equal(renew.error.code, HF_ERR_NOMEM);
        refused += renew.answer != HF_ANSWER_DONE;
    }
    assert_true(refused > 5);
    hf_request_clear(&acquire);
    hf_request_clear(&open);
}

static void a_record_of_a_newer_version_is_neither_free_nor_busy(void **state)
{
    static const char path[] = HF_PATH_ROOT "hold/" KEY;
    static const char value[] = "{\"version\":2,\"new\":true}";
    static const enum hf_request_kind kinds[] = {HF_REQUEST_ACQUIRE,
                                                 HF_REQUEST_SHOW};
    struct bed *bed = *state;
    struct hf_store *store = hf_sim_open(bed->world);
    struct hf_action put = {.kind = HF_DO_PUT,
                            .key = {path, sizeof(path) - 1},
                            .value = {value, sizeof(value) - 1}};
    struct hf_branch branch = {.then = &put, .then_count = 1};
    struct hf_store_request plant = {.branches = &branch, .branch_count = 1};
    struct hf_request open = {.kind = HF_REQUEST_SESSION_OPEN,
                              .class_name = "batch"};

    hf_store_submit(store, &plant, bed->fake.steady);
    hf_sim_world_advance(bed->world, bed->fake.steady);
    assert_ptr_equal(hf_store_next(store, bed->fake.steady), &plant);
    hf_store_request_clear(&plant);
    store->ops->close(store);
    ask(bed, bed->transport, &open);
    for (size_t i = 0; i < 2; i++) {
        struct hf_request request = {.kind = kinds[i],
                                     .class_name = "batch",
                                     .key = KEY,
                                     .session = open.session};

        ask(bed, bed->transport, &request);
        assert_int_equal(request.answer, HF_ANSWER_FAILED);
        assert_non_null(
            strstr(request.error.text, "cannot be read: it has version 2"));
        hf_request_clear(&request);
    }
    hf_request_clear(&open);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_record_of_a_newer_version_is_neither_free_nor_busy, set_up,
            tear_down),
        T(the_uid_of_a_holder_comes_from_the_process),
        T(an_age_needs_no_clock_of_another_host),
        T(a_class_is_learned_when_a_request_names_it),
        T(a_class_that_cannot_be_read_fails_the_request_alone),
        T(what_is_cancelled_does_not_come_back),
        T(reading_creates_no_files),
        T(an_advance_keeps_who_asked_and_why),
        T(without_memory_the_caller_keeps_the_store),
        T(without_memory_no_hold_is_left_out),
        T(without_memory_no_hold_is_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
