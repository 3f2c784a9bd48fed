/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs stories, which are test scripts for the lock service. The real service
 * runs on the simulated store. Each line of a story is one action, and the text
 * after "->" is the answer that it must get. c1, c2, ... are clients, and T1,
 * T2, ... are names for tokens. The lines are:
 *
 *   store local|server|shared the kind of store (first line of a chapter);
 *                             shared: like server, but each service runs as
 *                             in an arbiter, and checks clients' identities
 *   one service               all clients of this chapter share one service
 *   c1 open [TTL] -> done     opens a session; by default each client has a
 *                             service of its own
 *   c1 acquire KEY [shared] [wait TIME] -> granted T1 | busy c2 [place N] |
 *                                          lost | failed WORD | waiting
 *   c1 hears -> granted T1    the answer to a waiting acquire, or "silence"
 *   c1 freezes|thaws -> done  stops or resumes new grants of all keys
 *   c1 renew -> stands | gone | lost | failed WORD
 *   c1 release [T1] [last] -> done | not-held | failed WORD
 *                             releases T1, or else the client's newest grant;
 *                             "last" also ends the session
 *   c1 acquire KEY started TIME ...  as a run of a job, which was started that
 *                             long after 00:00; the service's clock says 12:00
 *   c1 acquire KEY started TIME per PERIOD [until-success] [may-repeat] ...
 *                             with a period; the answer may be "duplicate"
 *   c1 acquire KEY started TIME same-run ...  as a retry of c1's last run
 *   c1 release succeeded|failing|unstarted ...  with the outcome of the run
 *   c1 on-machine N           sets the owner id of c1 to N, or with 0 to none;
 *                             an owner is an identity with an owner id
 *   c1 acquire KEY two-slots ...  with a class that has two slots
 *   c1 acquire KEY again ...  repeats the acquire with the same grant id
 *   c1 forgets                c1's service is restarted while c1 waits
 *   c1 steals[-hold] c2       uses c2's session and hold, or only its hold
 *   c1 acts-as c2             takes c2's identity and c2's last grant id
 *   c1 invents-session        uses a session id that nobody gave out
 *   c1 leaves -> done         cancels its acquire, without an answer
 *   c1 forces c2 [by-session] -> done
 *                             asks that the hold of c2 be ended
 *   c1 approves c2 -> done    approves the forced release that c2 requested
 *   c1 close -> done
 *   c1 dies [alone]           with "alone", c1's job survives
 *   c1 job started|gone -> done
 *   c1 advance [now] -> epoch N | failed WORD
 *                             raises the epoch
 *   why TEXT                  the trace since the last request has this text
 *   pass TIME                 time passes; all clients get their turns
 *   fault NAME [CHANCE]       a fault of sim.h; "calm" ends all faults
 *   snapshot                  copies the store
 *   restore rising|epoch|new-life
 *                             restores that copy, in one of the ways of sim.h
 *   T1 < T2, T1 = T2          compares tokens
 *   commits N                 the number of commits since the last such line
 *   key KEY held by c1|nobody [waiting N]
 *   c1 watches [KEY]          from now on; all keys, or one
 *   c1 sees queued c2 granted c1 | missed | nothing
 *                             the watch's events since the last such line
 *
 * usage: story FILE...
 *
 * A chapter begins with "chapter NAME", and counts as one test. For each line
 * that gets an unexpected answer, the program prints that answer and the
 * decisions of the core that led to it.
 */
#include "tests/story/story.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/duration.h"

static const struct hf_class two_slots = {
    .name = "two-slots", .shared = true, .slots = 2};
static const struct hf_class *const class_list[] = {
    &hf_class_default, &hf_class_batch, &two_slots};
static const struct hf_core_classes classes = {.list = class_list, .count = 3};
const struct hf_wall story_wall = {12 * HF_PERIOD_HOUR * 1000000};

void story_wrong(struct story *story, const char *what, const char *got)
{
    printf("%s:%d: %s: got \"%s\"\n%s", story->file, story->line, what, got,
           story->trace);
    story->broken = true;
}

const char *story_word(const struct story *story, size_t at)
{
    return at < story->count ? story->words[at] : "";
}

bool story_has(const struct story *story, const char *text)
{
    size_t i;

    for (i = 0; i < story->count; i++) {
        if (strcmp(story->words[i], text) == 0)
            return true;
    }
    return false;
}

void story_expected(const struct story *story, char to[LINE_MAX_])
{
    size_t i = 0;

    to[0] = '\0';
    while (i < story->count && strcmp(story->words[i], "->") != 0)
        i++;
    for (i++; i < story->count; i++) {
        snprintf(to + strlen(to), LINE_MAX_ - strlen(to), "%s%s",
                 to[0] ? " " : "", story->words[i]);
    }
}

int64_t story_duration_ms(struct story *story, const char *text)
{
    struct hf_duration duration = {0};

    if (hf_duration_parse(text, &duration, NULL))
        story_wrong(story, "a duration", text);
    return duration.ns / 1000000;
}

/* ---- the world ------------------------------------------------------------
 */

/* Return whether another client shares the service of this client. */
static bool is_used(const struct story *story, const struct client *client)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (&story->clients[i] != client &&
            story->clients[i].service == client->service)
            return true;
    }
    return false;
}

void story_close_client(const struct story *story, struct client *client)
{
    if (!client->service)
        return;
    if (!is_used(story, client))
        hf_service_close(client->service);
    hf_request_clear(&client->acquire);
    hf_request_clear(&client->watch);
    memset(client, 0, sizeof(*client));
}

static void end_world(struct story *story)
{
    size_t i;

    for (i = 0; i < CLIENTS_MAX; i++)
        story_close_client(story, &story->clients[i]);
    story->is_one = false;
    hf_sim_snapshot_free(story->snapshot);
    story->snapshot = NULL;
    hf_sim_world_free(story->world);
    story->world = NULL;
}

static void new_world(struct story *story, bool local)
{
    struct hf_sim_options options = {
        .seed = 1,
        .traits = {.cheap_conflict = local,
                   .local = true,
                   .keeps_epoch = true,
                   .shows_all_leases = !local},
        .first_revision = 100,
        .expires_by_itself = !local,
    };

    end_world(story);
    story->world = hf_sim_world_new(&options);
    story->now = (struct hf_time){1};
    memset(&story->faults, 0, sizeof(story->faults));
    story->commits = 0;
    hf_sim_world_advance(story->world, story->now);
}

/* Return any client that has already been created, or NULL. */
static const struct client *any_client(const struct story *story)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        if (story->clients[i].service)
            return &story->clients[i];
    }
    return NULL;
}

struct client *story_client_of(struct story *story, const char *name)
{
    const struct client *other = story->is_one ? any_client(story) : NULL;
    int number = (int)strtol(name + 1, NULL, 10);
    struct hf_core_options options = {
        .answer_limit = hf_duration_ms(5000),
        .ops_max = 64,
    };
    struct client *client;

    if (name[0] != 'c' || number < 1 || number > CLIENTS_MAX)
        return NULL;
    client = &story->clients[number - 1];
    if (!client->identity[0])
        snprintf(client->identity, sizeof(client->identity), "%s", name);
    if (!client->service && other) {
        client->store = other->store;
        client->service = other->service;
    } else if (!client->service) {
        client->store = hf_sim_open(story->world);
        options.traits = client->store->traits;
        options.in_arbiter = story->is_shared;
        client->service = hf_service_new(client->store, &classes, &options);
        /* The first call switches the tracing on. */
        (void)hf_service_trace(client->service);
    }
    return client;
}

/*
 * Record the events in a watch's answer as text, for the client's next "sees"
 * line to check. Then send the next watch request.
 */
static void note_events(struct story *story, struct client *client)
{
    struct hf_request *watch = &client->watch;
    size_t i;

    if (watch->answer != HF_ANSWER_DONE)
        story_wrong(story, "a watch", watch->error.text);
    for (i = 0; i < watch->out.watch.event_count; i++)
        snprintf(client->events + strlen(client->events),
                 sizeof(client->events) - strlen(client->events), "%s%s c%u",
                 client->events[0] ? " " : "",
                 hf_event_names[watch->out.watch.events[i].kind],
                 (unsigned)watch->out.watch.events[i].info.who.pid);
    if (watch->out.watch.missed) {
        snprintf(client->events + strlen(client->events),
                 sizeof(client->events) - strlen(client->events), "%smissed",
                 client->events[0] ? " " : "");
        client->watching = false;
        hf_request_clear(watch);
        return;
    }
    if (watch->out.watch.revision <= watch->in.watch.after)
        story_wrong(story, "a later revision", "an old revision");
    watch->in.watch.after = watch->out.watch.revision;
    hf_request_clear(watch);
    hf_service_submit(client->service, watch, story->now, story_wall);
}

/*
 * Return the next answered request of a service, or NULL. Also append the
 * decisions that the service has traced to story->trace.
 */
static const struct hf_request *next_answer(struct story *story,
                                            struct hf_service *service)
{
    const struct hf_request *request =
        hf_service_next(service, story->now, story_wall);
    const char *trace = hf_service_trace(service);
    size_t used = strlen(story->trace);

    if (trace)
        snprintf(story->trace + used, sizeof(story->trace) - used, "%s", trace);
    return request;
}

/* Handle the answer to a background request: a waiting acquire, or a watch. */
static void handle_background_answer(struct story *story,
                                     const struct hf_request *request)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        struct client *client = &story->clients[i];

        if (request == &client->acquire) {
            client->answered = true;
            return;
        }
        if (request == &client->watch) {
            note_events(story, client);
            return;
        }
    }
    story_wrong(story, "an unexpected answer", "?");
}

void story_run_services(struct story *story)
{
    for (size_t i = 0; i < CLIENTS_MAX; i++) {
        struct hf_service *service = story->clients[i].service;
        const struct hf_request *request;

        while (service && (request = next_answer(story, service)))
            handle_background_answer(story, request);
    }
}

void story_pass(struct story *story, int64_t ms)
{
    struct hf_time end = hf_time_add(story->now, hf_duration_ms(ms));

    while (story->now.ns < end.ns) {
        struct hf_time step = hf_time_add(story->now, hf_duration_ms(10));

        story->now = hf_time_min(step, end);
        hf_sim_world_advance(story->world, story->now);
        story_run_services(story);
    }
}

bool story_ask(struct story *story, struct client *client,
               struct hf_request *request)
{
    int tries;

    hf_service_submit(client->service, request, story->now, story_wall);
    for (tries = 0; tries < 6000; tries++) {
        const struct hf_request *done = next_answer(story, client->service);

        if (done == request)
            return true;
        if (done)
            handle_background_answer(story, done);
        story->now = hf_time_add(story->now, hf_duration_ms(tries ? 10 : 0));
        hf_sim_world_advance(story->world, story->now);
    }
    hf_service_cancel(client->service, request, story->now, story_wall);
    return false;
}

static void do_fault(struct story *story)
{
    static const struct {
        const char *name;
        size_t offset;
    } switches[] = {
        {"unknown_done", offsetof(struct hf_sim_faults, unknown_done)},
        {"unknown_not", offsetof(struct hf_sim_faults, unknown_not)},
        {"unknown_late", offsetof(struct hf_sim_faults, unknown_late)},
        {"failed", offsetof(struct hf_sim_faults, failed)},
        {"answer_lost", offsetof(struct hf_sim_faults, answer_lost)},
        {"watch_lost", offsetof(struct hf_sim_faults, watch_lost)},
        {"keepalive_lies", offsetof(struct hf_sim_faults, keepalive_lies)},
    };
    size_t i;

    for (i = 0; i < sizeof(switches) / sizeof(switches[0]); i++) {
        if (strcmp(story_word(story, 1), switches[i].name) == 0) {
            *(uint32_t *)((char *)&story->faults + switches[i].offset) =
                story->count > 2
                    ? (uint32_t)(int)strtol(story_word(story, 2), NULL, 10)
                    : 65536;
            story->faults.late_max = hf_duration_ms(3000);
            hf_sim_world_faults(story->world, &story->faults);
            return;
        }
    }
    if (strcmp(story_word(story, 1), "no_space") == 0) {
        story->faults.no_space = true;
        hf_sim_world_faults(story->world, &story->faults);
        return;
    }
    story_wrong(story, "a fault", story_word(story, 1));
}

static void do_restore(struct story *story)
{
    enum hf_sim_restore how = HF_SIM_RESTORE_RISING;

    if (story_has(story, "epoch"))
        how = HF_SIM_RESTORE_EPOCH;
    else if (story_has(story, "new-life"))
        how = HF_SIM_RESTORE_NEW_LIFE;
    hf_sim_snapshot_restore(story->world, story->snapshot, how);
}

static void do_commits(struct story *story)
{
    uint64_t commits = hf_sim_world_commits(story->world);
    char got[32];

    snprintf(got, sizeof(got), "%u", (unsigned)(commits - story->commits));
    if (strcmp(story_word(story, 1), got) != 0)
        story_wrong(story, "commits", got);
    story->commits = commits;
}

static void do_key(struct story *story)
{
    struct client *asker = story_client_of(story, "c16");
    struct hf_request request;
    char got[LINE_MAX_] = "nobody";
    size_t i;

    story_start_request(asker, &request, HF_REQUEST_SHOW);
    snprintf(request.key, sizeof(request.key), "t/n/%s", story_word(story, 1));
    if (!story_ask(story, asker, &request) ||
        request.answer != HF_ANSWER_DONE) {
        story_wrong(story, "SHOW", "no answer");
        return;
    }
    for (i = 0; i < request.out.records.info_count; i++) {
        if (request.out.records.infos[i].kind != HF_WAITER)
            snprintf(got, sizeof(got), "c%u",
                     (unsigned)request.out.records.infos[i].who.pid);
    }
    if (strcmp(story_word(story, 4), got) != 0)
        story_wrong(story, "holder", got);
    if (strcmp(story_word(story, 5), "waiting") == 0 &&
        (uint64_t)(int)strtol(story_word(story, 6), NULL, 10) !=
            request.out.records.waiting) {
        snprintf(got, sizeof(got), "%u waiting",
                 (unsigned)request.out.records.waiting);
        story_wrong(story, "queue", got);
    }
    hf_request_clear(&request);
}

static void do_why(struct story *story)
{
    char want[LINE_MAX_] = "";
    size_t i;

    for (i = 1; i < story->count; i++)
        snprintf(want + strlen(want), sizeof(want) - strlen(want), "%s%s",
                 want[0] ? " " : "", story->words[i]);
    if (!strstr(story->trace, want))
        story_wrong(story, want, "another reason");
}

static void end_chapter(struct story *story)
{
    if (!story->chapter[0])
        return;
    printf("%s %s\n", story->broken ? "not ok" : "ok", story->chapter);
    if (story->broken)
        story->failed++;
    else
        story->passed++;
    story->chapter[0] = '\0';
}

static void do_line(struct story *story)
{
    const char *first = story_word(story, 0);
    int left;
    int right;

    if (strcmp(first, "chapter") == 0) {
        size_t i;

        end_chapter(story);
        for (i = 1; i < story->count; i++)
            snprintf(story->chapter + strlen(story->chapter),
                     sizeof(story->chapter) - strlen(story->chapter), "%s%s",
                     i > 1 ? " " : "", story->words[i]);
        story->broken = false;
        story->is_shared = false;
        new_world(story, true);
    } else if (strcmp(first, "store") == 0) {
        new_world(story, strcmp(story_word(story, 1), "local") == 0);
        story->is_shared = strcmp(story_word(story, 1), "shared") == 0;
    } else if (strcmp(first, "why") == 0) {
        do_why(story);
    } else if (strcmp(first, "one") == 0) {
        story->is_one = true;
    } else if (strcmp(first, "pass") == 0) {
        story_pass(story, story_duration_ms(story, story_word(story, 1)));
    } else if (strcmp(first, "fault") == 0) {
        do_fault(story);
    } else if (strcmp(first, "calm") == 0) {
        memset(&story->faults, 0, sizeof(story->faults));
        hf_sim_world_faults(story->world, &story->faults);
    } else if (strcmp(first, "snapshot") == 0) {
        hf_sim_snapshot_free(story->snapshot);
        story->snapshot = hf_sim_snapshot_take(story->world);
    } else if (strcmp(first, "restore") == 0) {
        do_restore(story);
    } else if (strcmp(first, "commits") == 0) {
        do_commits(story);
    } else if (strcmp(first, "key") == 0) {
        do_key(story);
    } else if (first[0] == 'T' && sscanf(first, "T%d", &left) == 1 &&
               sscanf(story_word(story, 2), "T%d", &right) == 1) {
        if (strcmp(story_word(story, 1), "=") == 0
                ? story->tokens[left] != story->tokens[right]
                : story->tokens[left] >= story->tokens[right])
            story_wrong(story, "tokens as compared", "others");
    } else if (story_client_of(story, first)) {
        if (strcmp(story_word(story, 1), "hears") != 0)
            story->trace[0] = '\0';
        story_do_client(story, story_client_of(story, first),
                        (int)strtol(first + 1, NULL, 10));
    } else {
        story_wrong(story, "a valid line", first);
    }
}

static void tell(struct story *story, FILE *file)
{
    char line[LINE_MAX_];

    story->line = 0;
    while (fgets(line, sizeof(line), file)) {
        char *save = NULL;
        char *hash = strchr(line, '#');
        char *next;

        story->line++;
        if (hash)
            *hash = '\0';
        story->count = 0;
        for (next = strtok_r(line, " \t\n", &save);
             next && story->count < WORDS_MAX;
             next = strtok_r(NULL, " \t\n", &save))
            story->words[story->count++] = next;
        if (story->count > 0)
            do_line(story);
    }
    end_chapter(story);
    end_world(story);
}

int main(int argc, char **argv)
{
    struct story story = {0};
    int i;

    for (i = 1; i < argc; i++) {
        FILE *file = fopen(argv[i], "r");

        if (!file) {
            fprintf(stderr, "story: cannot open %s\n", argv[i]);
            return 2;
        }
        story.file = argv[i];
        tell(&story, file);
        fclose(file);
    }
    printf("%d passed, %d failed\n", story.passed, story.failed);
    return story.failed > 0 || story.passed == 0;
}
