/* SPDX-License-Identifier: Apache-2.0 */
#include <inttypes.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "arbiter/arbiter.h"
#include "arbiter/paths.h"
#include "audit/follow.h"
#include "audit/trail.h"
#include "base/fnv.h"

/* The writer commits this often, and sooner for a question that waits. */
#define COMMIT_EVERY hf_span_ms(1000)
#define LOOK_EVERY hf_span_ms(20)   /* while there are questions */
#define WAIT_LIMIT hf_span_ms(5000) /* for the writer */
#define READ_LIMIT hf_span_ms(15000)

enum { DAY_MS = 86400000, MIB = 1024 * 1024 };

/* A thread and the loop take turns. All that they share belongs to the loop
 * while `is_parked` is set, and to the thread otherwise. */
struct worker {
    pthread_t thread;
    bool is_started;
    sem_t go;
    atomic_bool is_parked;
};

/* What the writer says of itself. */
struct progress {
    struct arbiter_trail_health health;
    uint32_t epoch;
    uint64_t revision;
    int64_t whole_ms;
};

struct arbiter_trail {
    struct hf_follow follow; /* first; the writer's */
    struct hf_sys sys;
    char path[PATH_MAX + 64];
    int64_t keep_ms;
    int64_t offset_ms; /* of the wall clock from the steady one, at the start */
    uint64_t bytes_max;
    int wake; /* an eventfd, for the loop */
    atomic_bool is_closing;
    atomic_bool is_damaged; /* the reader has found that */

    struct worker writer;
    struct hf_request *wanted; /* from the service; NULL: only a pause */
    struct progress made;
    struct worker reader;
    struct hf_request page; /* a copy: the question may be given up */

    /* The loop's own. */
    struct progress seen;
    bool is_submitted;        /* the service has `wanted` */
    bool is_gathering;        /* its last request was a WATCH */
    struct hf_time looked_at; /* when its batch, or its pause, began */
    struct hf_time now;
    struct hf_request_queue questions; /* needed_by: when they came */
    struct hf_request *read; /* which of them the reader has, or NULL */
};

/* ---- the threads --------------------------------------------------------- */

/* Hand over to the loop, and wait. False: the thread must end. */
static bool park(struct arbiter_trail *trail, struct worker *worker)
{
    worker->is_parked = true;
    (void)eventfd_write(trail->wake, 1);
    while (!trail->is_closing && sem_wait(&worker->go))
        continue;
    return !trail->is_closing;
}

static enum hf_err ask(struct hf_follow *follow, struct hf_request *request,
                       struct hf_error *error)
{
    struct arbiter_trail *trail = (struct arbiter_trail *)follow;

    request->caller =
        (struct hf_caller){.identity = "arbiter", .sees_all = true};
    trail->wanted = request;
    if (!park(trail, &trail->writer))
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "the arbiter is stopping");
    if (request->answer != HF_ANSWER_FAILED)
        return HF_ERR_OK;
    *error = request->error;
    return error->code;
}

/* Keep a damaged file for whoever wants to save its rows, and begin anew. */
static void set_aside(struct arbiter_trail *trail)
{
    static const char *const endings[] = {"", "-wal", "-shm"};
    char from[sizeof(trail->path) + 16], to[sizeof(trail->path) + 16];

    for (size_t i = 0; i < sizeof(endings) / sizeof(*endings); i++) {
        snprintf(from, sizeof(from), "%s%s", trail->path, endings[i]);
        snprintf(to, sizeof(to), "%s.damaged%s", trail->path, endings[i]);
        (void)rename(from, to);
    }
    trail->made.health.gaps++;
}

static enum hf_err open_file(struct arbiter_trail *trail,
                             struct hf_error *error)
{
    char folder[sizeof(trail->path)];

    for (const char *at = trail->path; (at = strchr(at + 1, '/'));) {
        snprintf(folder, sizeof(folder), "%.*s", (int)(at - trail->path),
                 trail->path);
        (void)mkdir(folder, 0700);
    }
    return hf_trail_open(trail->path, &trail->follow.sink, error);
}

/* One batch. Only trouble with the file is an error: the probe tells of that
 * with the store. *must_pause: there was either. */
static enum hf_err write_batch(struct arbiter_trail *trail, bool *must_pause,
                               struct hf_error *error)
{
    struct hf_follow *follow = &trail->follow;
    struct progress *made = &trail->made;
    int64_t now_ms;
    bool is_done;

    *must_pause = true;
    if (atomic_exchange(&trail->is_damaged, false))
        return hf_error_set(error, HF_ERR_DAMAGED, "trail %.400s is damaged",
                            trail->path);
    if (!follow->sink && open_file(trail, error))
        return error->code;
    if (hf_follow_step(follow, &is_done, error))
        return follow->has_sink_failed ? error->code : HF_ERR_OK;
    /* A clock that jumps ahead must not make the rows old. */
    now_ms =
        MIN(follow->look.ms, follow->look.at.ns / 1000000 + trail->offset_ms);
    do {
        if (hf_trail_trim(follow->sink, now_ms - trail->keep_ms,
                          trail->bytes_max, &made->health.bytes, error))
            return error->code;
    } while (made->health.bytes > trail->bytes_max && !trail->is_closing);
    for (size_t i = 0; i < follow->count; i++)
        made->health.gaps += strcmp(follow->rows[i].change, "missed") == 0;
    if (is_done) {
        made->epoch = follow->whole.store.epoch;
        made->revision = follow->whole.store.store_revision;
        made->whole_ms = follow->whole.ms;
        made->health.whole_at = follow->whole.at;
    }
    *must_pause = false;
    return HF_ERR_OK;
}

static void *write_trail(void *argument)
{
    struct arbiter_trail *trail = argument;
    struct hf_error error;

    while (!trail->is_closing) {
        bool must_pause;

        if (write_batch(trail, &must_pause, &error)) {
            trail->made.health.trouble = error;
            hf_follow_close_sink(&trail->follow);
            trail->made.epoch = 0;
            if (error.code == HF_ERR_DAMAGED)
                set_aside(trail);
        } else if (!must_pause) {
            trail->made.health.trouble.code = HF_ERR_OK;
        }
        trail->wanted = NULL;
        if (must_pause)
            (void)park(trail, &trail->writer);
    }
    hf_follow_close_sink(&trail->follow);
    return NULL;
}

static void *read_trail(void *argument)
{
    struct arbiter_trail *trail = argument;
    struct hf_request *page = &trail->page;

    while (park(trail, &trail->reader)) {
        if (hf_trail_read(trail->path, page, &page->error) == HF_ERR_DAMAGED)
            trail->is_damaged = true;
    }
    return NULL;
}

/* ---- the loop ------------------------------------------------------------ */

static void resume(struct worker *worker)
{
    worker->is_parked = false;
    (void)sem_post(&worker->go);
}

static bool is_current(const struct arbiter_trail *trail,
                       const struct hf_request *question)
{
    const struct hf_trail_in *in = &question->in.trail;

    return !in->revision || trail->seen.epoch > in->epoch ||
           (trail->seen.epoch == in->epoch &&
            trail->seen.revision >= in->revision);
}

static bool has_waited(const struct arbiter_trail *trail, struct hf_time since,
                       struct hf_span span)
{
    return hf_time_reached(hf_time_add(since, span), trail->now);
}

/* Should the writer stop waiting? It has read up to `after`. Questions cannot
 * make it commit more often than LOOK_EVERY. */
static bool is_due(const struct arbiter_trail *trail, uint64_t after)
{
    if (!has_waited(trail, trail->looked_at, LOOK_EVERY))
        return false;
    for (const struct hf_request *one = trail->questions.first; one;
         one = one->link) {
        if (!is_current(trail, one) && one->in.trail.revision <= after)
            return true;
    }
    return has_waited(trail, trail->looked_at, COMMIT_EVERY);
}

static void tend_writer(struct arbiter *arbiter, struct arbiter_shard *shard)
{
    struct arbiter_trail *trail = shard->trail;
    const struct hf_error *trouble = &trail->made.health.trouble;
    struct hf_request *wanted = trail->wanted;

    if (trouble->code && trouble->code != trail->seen.health.trouble.code)
        arbiter_log(ARBITER_WARNING, "%s; %s; locks are not affected",
                    trouble->text,
                    trouble->code == HF_ERR_DAMAGED
                        ? "it is now called *.damaged, and a new one begins"
                        : "trying again");
    else if (!trouble->code && trail->seen.health.trouble.code)
        arbiter_log(ARBITER_NOTICE, "%sthe trail is written again",
                    shard->label);
    trail->seen = trail->made;
    if (wanted && !trail->is_submitted) {
        trail->is_submitted = true;
        if (!trail->is_gathering)
            trail->looked_at = arbiter->now;
        trail->is_gathering = wanted->kind == HF_REQUEST_WATCH;
        hf_service_submit(shard->service, wanted, arbiter->now, arbiter->wall);
    }
    if (wanted ? wanted->kind != HF_REQUEST_WATCH ||
                     !is_due(trail, wanted->in.watch.after)
               : !is_due(trail, trouble->code ? 0 : UINT64_MAX))
        return;
    if (wanted) {
        hf_service_cancel(shard->service, wanted, arbiter->now, arbiter->wall);
        hf_request_clear(wanted);
        wanted->answer = HF_ANSWER_BUSY;
    }
    trail->is_submitted = false;
    trail->looked_at = arbiter->now;
    resume(&trail->writer);
}

static void answer(struct arbiter *arbiter, struct arbiter_trail *trail,
                   struct hf_request *question, const char *why_not)
{
    (void)hf_request_remove(&trail->questions, question);
    if (question == trail->read)
        trail->read = NULL;
    if (why_not) {
        question->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&question->error, HF_ERR_UNAVAILABLE,
                           "the arbiter cannot read its history: %s", why_not);
    }
    arbiter_trail_answered(arbiter, question);
}

static void tend_reader(struct arbiter *arbiter, struct arbiter_shard *shard)
{
    struct arbiter_trail *trail = shard->trail;
    struct hf_request *page = &trail->page;
    struct hf_request *one = trail->read;

    if (one) {
        one->out.trail = page->out.trail;
        one->out.trail.now_ms = arbiter->wall.ns / 1000000;
        memset(&page->out, 0, sizeof(page->out));
        answer(arbiter, trail, one, page->error.code ? page->error.text : NULL);
    }
    hf_request_clear(page);
    for (one = trail->questions.first; one; one = one->link) {
        if (is_current(trail, one) || trail->seen.health.trouble.code ||
            has_waited(trail, one->needed_by, WAIT_LIMIT))
            break;
    }
    if (!one)
        return;
    trail->read = one;
    *page = *one;
    page->out.trail.is_current = is_current(trail, one);
    page->out.trail.whole_ms = trail->seen.whole_ms;
    memcpy(page->out.trail.clusters, shard->config.clusters,
           sizeof(page->out.trail.clusters));
    resume(&trail->reader);
}

void arbiter_trail_tick(struct arbiter *arbiter, struct arbiter_shard *shard)
{
    struct arbiter_trail *trail = shard->trail;
    struct hf_request *first;
    eventfd_t ignored;

    trail->now = arbiter->now;
    (void)eventfd_read(trail->wake, &ignored);
    if (trail->writer.is_parked)
        tend_writer(arbiter, shard);
    if (trail->reader.is_parked)
        tend_reader(arbiter, shard);
    while ((first = trail->questions.first) &&
           has_waited(trail, first->needed_by, READ_LIMIT))
        answer(arbiter, trail, first, "its disk does not answer");
}

void arbiter_trail_ask(struct arbiter *arbiter, struct arbiter_shard *shard,
                       struct hf_request *request)
{
    const struct hf_trail_in *in = &request->in.trail;

    if (in->last > HF_TRAIL_LAST_MAX) {
        request->answer = HF_ANSWER_FAILED;
        (void)hf_error_set(&request->error, HF_ERR_USAGE,
                           "\"last\" may be %d at most", HF_TRAIL_LAST_MAX);
        arbiter_trail_answered(arbiter, request);
        return;
    }
    request->needed_by = arbiter->now;
    hf_request_push(&shard->trail->questions, request);
}

bool arbiter_trail_take(struct arbiter_trail *trail,
                        const struct hf_request *request)
{
    if (!trail->is_submitted || request != trail->wanted)
        return false;
    trail->is_submitted = false;
    resume(&trail->writer);
    return true;
}

int arbiter_trail_fd(const struct arbiter_trail *trail)
{
    return trail->wake;
}

struct hf_time arbiter_trail_wake_at(const struct arbiter_trail *trail)
{
    struct hf_time at = hf_time_add(trail->looked_at, COMMIT_EVERY);

    if (trail->questions.first)
        return hf_time_add(trail->now, LOOK_EVERY);
    /* If that has passed, the writer or the store is at work, and wakes us. */
    return hf_time_reached(at, trail->now) ? HF_TIME_NEVER : at;
}

const struct arbiter_trail_health *
arbiter_trail_health(const struct arbiter_trail *trail)
{
    return &trail->seen.health;
}

/* ---- start and end ------------------------------------------------------- */

/* Beside the database or the state file. An arbiter that has neither keeps it
 * with the state of its user, under a name of its own. */
static void find_path(const struct arbiter_options *options,
                      struct arbiter_trail *trail)
{
    const char *state = options->etcd_state;
    const char *user = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    const char *name = options->shards.name;
    char text[PATH_MAX];
    struct hf_error error;

    if (!arbiter_cluster(options) && !arbiter_database(options, text, &error)) {
        snprintf(trail->path, sizeof(trail->path), "%s.trail", text);
    } else if (state && *state) {
        snprintf(trail->path, sizeof(trail->path), "%s/etcd%s%s.trail", state,
                 *name ? "-" : "", name);
    } else {
        snprintf(text, sizeof(text), "%s %s %s", name,
                 options->listen ? options->listen : "",
                 options->etcd_prefix ? options->etcd_prefix : "");
        snprintf(trail->path, sizeof(trail->path),
                 "%s%s/holdfast-arbiter/%016" PRIx64 ".trail",
                 user && *user ? user
                 : home        ? home
                               : "",
                 user && *user ? "" : "/.local/state",
                 hf_fnv(HF_FNV_START, text, strlen(text)));
        arbiter_log(ARBITER_NOTICE, "keeping the trail in %s", trail->path);
    }
}

/* The arbiter has blocked its signals, and threads inherit that. */
static bool start(struct arbiter_trail *trail, struct worker *worker,
                  void *(*run)(void *))
{
    worker->is_started = !sem_init(&worker->go, 0, 0) &&
                         !pthread_create(&worker->thread, NULL, run, trail);
    return worker->is_started;
}

enum hf_err arbiter_trail_open(struct arbiter_shard *shard,
                               const struct arbiter_options *options,
                               struct hf_error *error)
{
    struct arbiter_trail *trail = calloc(1, sizeof(*trail));

    if (!trail)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    shard->trail = trail;
    hf_sys_init_real(&trail->sys);
    trail->follow = (struct hf_follow){
        .ask = ask,
        .sys = &trail->sys,
        .is_live = true,
        .is_on_etcd = arbiter_cluster(options) != NULL,
        .rows = calloc(HF_SINK_APPEND_MAX, sizeof(struct hf_audit_row))};
    memcpy(trail->follow.cluster, options->shards.name, HF_CLUSTER_NAME_SIZE);
    trail->keep_ms = options->trail_days.number * DAY_MS;
    trail->bytes_max = (uint64_t)options->trail_size.number * MIB;
    trail->page.kind = HF_REQUEST_TRAIL;
    trail->made.health.whole_at = trail->sys.steady(&trail->sys);
    trail->offset_ms =
        (trail->sys.wall(&trail->sys).ns - trail->made.health.whole_at.ns) /
        1000000;
    trail->seen = trail->made;
    find_path(options, trail);
    trail->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (!trail->follow.rows || trail->wake < 0 ||
        !start(trail, &trail->writer, write_trail) ||
        !start(trail, &trail->reader, read_trail))
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "out of memory, descriptors or threads for the trail");
    return HF_ERR_OK;
}

static void wake_to_end(struct worker *worker)
{
    if (worker->is_started)
        (void)sem_post(&worker->go);
}

static bool join(struct worker *worker, const struct timespec *until)
{
    if (!worker->is_started)
        return true;
    return !pthread_timedjoin_np(worker->thread, NULL, until);
}

void arbiter_trail_close(struct arbiter_trail *trail)
{
    struct timespec until = {0};
    bool has_ended;

    if (!trail)
        return;
    until.tv_sec = trail->sys.wall(&trail->sys).ns / 1000000000 + 3;
    trail->is_closing = true;
    /* Both at once: a thread on a hung disk uses up all the time. */
    wake_to_end(&trail->writer);
    wake_to_end(&trail->reader);
    has_ended = join(&trail->writer, &until);
    if (!join(&trail->reader, &until) || !has_ended)
        return;
    hf_request_clear(&trail->page);
    if (trail->wake >= 0)
        (void)close(trail->wake);
    free(trail->follow.rows);
    free(trail);
}
