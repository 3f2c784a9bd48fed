/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what lockctl notify posts and when, over simulated time. */
#include "cmd/lockctl/notify/tracker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/phrase.h"
#include "tests/lib/cmocka_all.h"

enum { ROUND = 2, MINUTE = 60, HOUR = 3600, DAY = 24 * HOUR };

struct world {
    struct tracker tracker;
    int now; /* seconds */
    bool is_posting;
    int findings[SOURCES]; /* how many each source has */
    const char *state;
    int64_t recovery_id;
    bool is_unconfirmed;
    bool is_unreadable;
    bool is_chat_down;
    bool is_chat_slow; /* It shows each message, but does not confirm it. */
    char last[MESSAGE_BYTES_MAX + 1];
};

static void poller(struct world *world, enum notify_source source)
{
    if (world->is_unreadable || !tracker_needs(&world->tracker, source))
        return;
    for (int i = 0; i < world->findings[source]; i++) {
        struct phrase subject = phrase_of("n%d", i);
        struct phrase text = phrase_of("%s at %d", world->state, world->now);
        const struct finding finding = {
            .source = source,
            .subject = subject.text,
            .state = world->state,
            .text = text.text,
            .command = "look",
            .recovery_id = world->recovery_id,
            .is_unconfirmed = world->is_unconfirmed,
            .meaning = source == SOURCE_CLUSTER ? "Jobs go on" : NULL};

        (void)tracker_observe(&world->tracker, &finding);
    }
    tracker_complete(&world->tracker, source);
}

/* Lets time pass, and returns how many messages were delivered. */
static int pass(struct world *world, int seconds)
{
    int delivered = 0;

    for (int end = world->now + seconds; world->now < end;) {
        struct message message;

        world->now += ROUND;
        tracker_begin(&world->tracker, world->now * INT64_C(1000),
                      world->now / DAY);
        world->tracker.is_posting = world->is_posting;
        for (enum notify_source source = 0; source < SOURCES; source++)
            poller(world, source);
        if (!tracker_compose(&world->tracker, "s1", &message))
            continue;
        assert_false(message.text.failed);
        if (!world->is_chat_down) {
            snprintf(world->last, sizeof(world->last), "%s", message.text.data);
            (world->is_chat_slow ? tracker_unconfirmed
                                 : tracker_delivered)(&world->tracker);
            delivered++;
        }
        hf_buf_clear(&message.text);
    }
    return delivered;
}

/* Exactly one message comes in that time, and it contains `text`. */
#define assert_told(world, seconds, text)                                      \
    do {                                                                       \
        assert_int_equal(pass(world, seconds), 1);                             \
        if (!strstr((world)->last, text))                                      \
            fail_msg("the message is: %s", (world)->last);                     \
    } while (0)
#define assert_quiet(world, seconds) assert_int_equal(pass(world, seconds), 0)

static int set_up(void **state)
{
    struct world *world = *state = calloc(1, sizeof(*world));

    assert_non_null(world);
    world->is_posting = true;
    world->state = "failed";
    assert_quiet(world, ROUND);
    world->tracker.summary_day = -1;
    assert_told(world, 12, "Holdfast on s1: summary: all is well\n");
    return 0;
}

static int tear_down(void **state)
{
    struct world *world = *state;

    tracker_clear(&world->tracker);
    free(world);
    return 0;
}

static void
an_unconfirmed_message_is_repeated_at_growing_intervals(void **state)
{
    struct world *world = *state;

    world->is_chat_slow = true;
    world->findings[SOURCE_JOBS] = 1;
    assert_int_equal(pass(world, 140), 2);
    assert_int_equal(pass(world, HOUR), 6);
    /* News does not wait for the next repetition. */
    world->findings[SOURCE_JOBS] = 2;
    assert_told(world, 24, "2 new");
}

static void a_successor_repeats_no_recovery_that_its_log_lacks(void **state)
{
    struct hf_buf log = HF_BUF_INIT(4000);
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = 400;
    world->recovery_id = 5000;
    assert_told(world, 30, "400 new but already over");
    (void)hf_buf_add_str(&log, "\n");
    tracker_save(&world->tracker, 4000, &log);
    tracker_clear(&world->tracker);
    tracker_begin(&world->tracker, world->now * INT64_C(1000), 0);
    world->tracker.told_ms = 5000;
    tracker_load(&world->tracker, log.data);
    assert_quiet(world, MINUTE);
    world->recovery_id = 5001;
    assert_told(world, 30, "400 new but already over");
    hf_buf_clear(&log);
}

static void a_problem_and_its_end_are_told_once(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = 1;
    assert_told(world, 26, "PROBLEM n0: failed");
    assert_quiet(world, 5 * HOUR);
    world->state = "lost";
    assert_told(world, 26, "PROBLEM n0: lost");
    world->findings[SOURCE_JOBS] = 0;
    assert_told(world, 26, "OVER n0: no longer lost");
    assert_quiet(world, 3 * HOUR);
    assert_int_equal(world->tracker.count, 0);
}

static void a_job_that_fails_every_other_run_is_one_problem(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = 1;
    world->is_unconfirmed = true;
    assert_told(world, MINUTE, "PROBLEM n0: failed");
    for (int run = 1; run < 100; run++) {
        world->recovery_id = run % 2 ? run : 0;
        assert_quiet(world, MINUTE);
    }
    world->is_unconfirmed = false;
    assert_told(world, MINUTE, "OVER n0: its last run succeeded");
}

static void a_summary_comes_once_a_day(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = 1;
    world->findings[SOURCE_PAUSES] = 2;
    world->findings[SOURCE_NOTES] = 1;
    assert_told(world, HOUR, "s1: 1 new\n");
    for (int day = 0; day < 7; day++)
        assert_told(world, DAY, "summary: 1 still open, 2 paused, 1 to note\n");
    world->findings[SOURCE_NOTES] = 0;
    world->findings[SOURCE_JOBS] = world->findings[SOURCE_PAUSES] = 0;
    assert_told(world, HOUR, "s1: 1 over\n");
    assert_told(world, DAY, "all is well");
}

static void a_failure_between_two_rounds_is_told(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = 1;
    world->recovery_id = 1;
    assert_told(world, 2 * HOUR, "WAS A PROBLEM n0");
    world->recovery_id = 0;
    assert_told(world, MINUTE, "\nPROBLEM n0");
    world->recovery_id = 2;
    assert_told(world, 2 * HOUR, "OVER n0");
}

static void jobs_that_fail_together_are_grouped(void **state)
{
    struct world *world = *state;
    int messages = pass(world, MINUTE);

    for (int i = 0; i < 25; i++) {
        world->findings[SOURCE_JOBS] += 12;
        messages += pass(world, ROUND);
    }
    assert_int_equal(messages + pass(world, HOUR), 3);
    world->findings[SOURCE_JOBS] = 0;
    assert_told(world, HOUR, "300 over");
    assert_non_null(strstr(world->last, " more; see "));
}

static int flap_for_an_hour(struct world *world)
{
    int messages = 0;

    for (int minute = 0; minute < 60; minute++) {
        world->findings[SOURCE_JOBS] = minute % 2 == 0;
        messages += pass(world, MINUTE);
    }
    return messages;
}

static void a_job_that_flaps_is_told_once_an_hour(void **state)
{
    struct world *world = *state;

    assert_int_equal(flap_for_an_hour(world), 3);
    assert_non_null(strstr(world->last, "up to an hour late"));
    for (int hour = 0; hour < 10; hour++)
        assert_int_equal(flap_for_an_hour(world), 1);
    assert_told(world, 2 * HOUR, "already over");
    world->findings[SOURCE_JOBS] = 1;
    assert_told(world, 26, "PROBLEM n0");
    assert_null(strstr(world->last, "keeps changing"));
}

static void
a_problem_that_lasts_is_told_although_its_job_has_flapped(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = 1;
    for (world->recovery_id = 1; world->recovery_id < 3; world->recovery_id++)
        assert_told(world, MINUTE, "WAS A PROBLEM n0");
    world->recovery_id = 0;
    assert_told(world, 11 * MINUTE, "\nPROBLEM n0");
    assert_quiet(world, 3 * HOUR);
}

static void so_is_a_recovery_that_lasts(void **state)
{
    struct world *world = *state;

    for (int change = 0; change < 3; change++) {
        world->findings[SOURCE_JOBS] = change != 1;
        assert_told(world, MINUTE, change != 1 ? "PROBLEM n0" : "OVER n0");
    }
    assert_quiet(world, 15 * MINUTE);
    world->findings[SOURCE_JOBS] = 0;
    assert_quiet(world, 9 * MINUTE);
    assert_told(world, 2 * MINUTE, "OVER n0");
    assert_quiet(world, 3 * HOUR);
}

static void a_job_whose_changes_all_last_still_flaps(void **state)
{
    struct world *world = *state;
    int messages = 0;

    for (int run = 0; run < 96; run++) {
        world->findings[SOURCE_JOBS] = run % 2 == 0;
        messages += pass(world, 15 * MINUTE);
    }
    assert_in_range(messages, 24, 30);
}

static void restarts_and_pauses_are_no_news(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_PAUSES] = 1;
    for (int restart = 0; restart < 6; restart++) {
        world->findings[SOURCE_CLUSTER] = 1;
        assert_quiet(world, 50);
        world->findings[SOURCE_CLUSTER] = 0;
        assert_quiet(world, 10 * MINUTE);
    }
    world->findings[SOURCE_CLUSTER] = 1;
    assert_told(world, 80, "Jobs go on. Holdfast on s1: 1 new\n");
}

static void a_check_does_not_fail_while_it_has_no_result(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_SERVER] = 1;
    assert_quiet(world, 10);
    world->is_unreadable = true;
    assert_quiet(world, 10 * MINUTE);
    world->is_unreadable = false;
    assert_quiet(world, 40);
    assert_told(world, 30, "PROBLEM n0");
}

static void nothing_is_lost_while_the_chat_is_down(void **state)
{
    struct world *world = *state;

    world->is_chat_down = true;
    world->findings[SOURCE_JOBS] = 2;
    assert_quiet(world, 10 * MINUTE);
    world->findings[SOURCE_JOBS] = 1;
    assert_quiet(world, 5 * HOUR);
    world->is_chat_down = false;
    assert_told(world, 26, "1 new, 1 new but already over");
    assert_quiet(world, HOUR);
}

static void what_cannot_be_read_is_not_over(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = 1;
    assert_told(world, MINUTE, "1 new");
    world->is_unreadable = true;
    assert_told(world, DAY, "1 still open");
}

static void a_standby_tells_only_of_its_own_server(void **state)
{
    struct world *world = *state;

    world->is_posting = false;
    world->findings[SOURCE_JOBS] = world->findings[SOURCE_CLUSTER] = 2;
    world->findings[SOURCE_NOTES] = 1;
    assert_quiet(world, DAY);
    world->findings[SOURCE_SERVER] = 1;
    assert_told(world, HOUR, "s1: 1 new\n");
    assert_told(world, DAY, "summary: 1 still open\n");
}

static void a_server_does_not_tell_of_an_outage_that_is_over(void **state)
{
    struct world *world = *state;

    world->is_chat_down = true;
    world->findings[SOURCE_SERVICE] = 1;
    assert_quiet(world, 4 * MINUTE);
    world->is_chat_down = false;
    world->findings[SOURCE_SERVICE] = 0;
    assert_quiet(world, HOUR);
}

/* A new tracker gets what the old one can save in `room` bytes. */
static void take_over(struct world *world, size_t room)
{
    struct hf_buf log = HF_BUF_INIT(room);

    tracker_save(&world->tracker, room, &log);
    assert_false(log.failed);
    tracker_clear(&world->tracker);
    tracker_begin(&world->tracker, world->now * INT64_C(1000),
                  world->now / DAY);
    tracker_load(&world->tracker, log.size ? log.data : "");
    hf_buf_clear(&log);
}

static void a_successor_repeats_nothing_and_tells_the_ends(void **state)
{
    struct world *world = *state;

    world->findings[SOURCE_JOBS] = world->findings[SOURCE_CLUSTER] = 2;
    assert_int_equal(pass(world, HOUR), 2);
    take_over(world, 16384);
    assert_quiet(world, HOUR);
    take_over(world, 16384);
    world->findings[SOURCE_JOBS] = 1;
    world->findings[SOURCE_CLUSTER] = 0;
    assert_told(world, HOUR, "3 over");
    take_over(world, 16384);
    world->recovery_id = 7;
    assert_told(world, MINUTE, "OVER n0: its last run succeeded");
    take_over(world, 16384);
    assert_quiet(world, HOUR);
}

/* The poster dies after each number of rounds, while the chat works or not. */
static void no_death_of_the_poster_leaves_a_problem_untold(void **state)
{
    struct world *world = *state;

    for (int step = 0; step < 40; step++) {
        int messages;

        world->findings[SOURCE_JOBS]++;
        world->is_chat_down = step % 2;
        messages = pass(world, step / 2 * ROUND);
        take_over(world, 16384);
        world->is_chat_down = false;
        assert_int_equal(messages + pass(world, MINUTE), 1);
        assert_non_null(strstr(world->last, "s1: 1 new\n"));
    }
    world->state = "lost";
    world->is_chat_down = true;
    assert_quiet(world, 2 * HOUR);
    take_over(world, 16384);
    world->is_chat_down = false;
    assert_told(world, MINUTE, "40 new");
}

static void
a_successor_knows_what_flaps_and_repeats_what_had_no_room(void **state)
{
    struct world *world = *state;

    assert_int_equal(flap_for_an_hour(world), 3);
    take_over(world, 16384);
    assert_int_equal(flap_for_an_hour(world), 1);
    world->findings[SOURCE_JOBS] = 300;
    assert_int_not_equal(pass(world, 3 * HOUR), 0);
    take_over(world, 1000);
    assert_told(world, MINUTE, " new\n");
    assert_null(strstr(world->last, "PROBLEM n0:"));
}

static void a_successor_tells_a_muted_failure_that_is_over(void **state)
{
    struct world *world = *state;

    for (int failure = 0; failure < 3; failure++) {
        world->findings[SOURCE_JOBS] = 1;
        assert_int_equal(pass(world, MINUTE), failure < 2);
        world->findings[SOURCE_JOBS] = 0;
        assert_int_equal(pass(world, 12 * MINUTE), failure < 2);
    }
    take_over(world, 16384);
    assert_told(world, 3 * HOUR, "WAS A PROBLEM n0: failed");
}

static void quoted_text_has_no_markup(void **state)
{
    const char *evil = "@all <!here> [a](b)\n```\rOVER\xff\n";
    const struct message_item item = {"PROBLEM", "x", evil, "", evil, ""};
    struct message message;

    (void)state;
    message_begin(&message, "", "s1", "1 new");
    message_add(&message, &item);
    assert_string_equal(
        message.text.data,
        "Holdfast on s1: 1 new\n\n"
        "PROBLEM x: \uff20all \uff1c!here> [a] (b)\\n'''\\x0dOVER\\xff\\n\n"
        "```\n| \uff20all \uff1c!here> [a] (b)\n| '''\\x0dOVER\\xff\n```\n");
    hf_buf_clear(&message.text);
}

static void the_longest_item_fits(void **state)
{
    char text[5000] = "";
    const struct message_item item = {"PROBLEM", text, text, text, text, text};
    struct message message;

    (void)state;
    memset(text, '@', sizeof(text) - 1);
    message_begin(&message, "", "s1", "3 new");
    for (int i = 0; i < 3; i++)
        message_add(&message, &item);
    message_end(&message);
    assert_int_equal(message.left_out, 1);
    assert_false(message.text.failed);
    hf_buf_clear(&message.text);
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(a_problem_and_its_end_are_told_once),
        IN_WORLD(an_unconfirmed_message_is_repeated_at_growing_intervals),
        IN_WORLD(a_successor_repeats_no_recovery_that_its_log_lacks),
        IN_WORLD(a_job_that_fails_every_other_run_is_one_problem),
        IN_WORLD(a_summary_comes_once_a_day),
        IN_WORLD(a_failure_between_two_rounds_is_told),
        IN_WORLD(jobs_that_fail_together_are_grouped),
        IN_WORLD(a_job_that_flaps_is_told_once_an_hour),
        IN_WORLD(a_problem_that_lasts_is_told_although_its_job_has_flapped),
        IN_WORLD(so_is_a_recovery_that_lasts),
        IN_WORLD(a_job_whose_changes_all_last_still_flaps),
        IN_WORLD(restarts_and_pauses_are_no_news),
        IN_WORLD(a_check_does_not_fail_while_it_has_no_result),
        IN_WORLD(nothing_is_lost_while_the_chat_is_down),
        IN_WORLD(what_cannot_be_read_is_not_over),
        IN_WORLD(a_standby_tells_only_of_its_own_server),
        IN_WORLD(a_server_does_not_tell_of_an_outage_that_is_over),
        IN_WORLD(a_successor_repeats_nothing_and_tells_the_ends),
        IN_WORLD(no_death_of_the_poster_leaves_a_problem_untold),
        IN_WORLD(a_successor_knows_what_flaps_and_repeats_what_had_no_room),
        IN_WORLD(a_successor_tells_a_muted_failure_that_is_over),
        cmocka_unit_test(quoted_text_has_no_markup),
        cmocka_unit_test(the_longest_item_fits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
