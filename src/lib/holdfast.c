/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The locks of lib/locks.h, run by a thread that alone uses the transport. A
 * second thread, the watchdog, calls the fence. It waits for nothing but the
 * clock, so it is on time whatever blocks the first one. The program and the
 * two threads share one entry for each key, under one mutex.
 */
#include "lib/holdfast.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "api/key.h"
#include "base/utf8.h"
#include "client/open.h"
#include "lib/locks.h"

/* How long the watchdog sleeps while no key is held. A grant wakes it. */
#define IDLE_SPAN hf_span_ms(3600000)
/* No class allows such a wait, and sums with it do not overflow. */
#define WAIT_MOST_MS (INT64_C(1) << 40)

struct entry {
    struct entry *next;
    char key[HF_KEY_SIZE];
    char name[HF_KEY_SIZE]; /* the key as the program has written it */
    enum hf_mode mode;
    int64_t wait_ms;
    enum { ASKING, HOLDING, LEAVING, FINISHED } stage;
    struct hf_lock *lock;       /* the thread's; NULL before it has begun */
    struct hf_lock_state state; /* a copy, which lags behind the lock's */
    /* The program reads this without the mutex, so it is written only once. */
    char grant[HF_SESSION_ID_SIZE];
    int64_t told_ms; /* `left_ms` of the last fence; -1: none yet */
    bool is_in_callback;
    unsigned callers; /* blocking calls that wait for it */
};

struct holdfast_session {
    struct hf_sys sys;
    struct hf_transport *transport;
    struct hf_locks *locks; /* the thread's */
    holdfast_fence *fence;
    void *context;
    pid_t pid;       /* that has opened it */
    int news_fd;     /* the threads wake the program */
    int command_fd;  /* the program wakes the thread */
    int watchdog_fd; /* its timer, which counts a suspension */
    pthread_t thread;
    pthread_t watchdog;
    bool has_thread;
    bool has_watchdog;
    struct hf_error shown; /* the program's */

    pthread_mutex_t mutex; /* for the rest */
    pthread_cond_t changed;
    struct entry *entries;
    bool is_closing;
    struct hf_error error;
};

static struct hf_time now_of(struct holdfast_session *session)
{
    return session->sys.steady(&session->sys);
}

/* A child of fork(2) has no threads, but shares the descriptors with which the
 * parent's are told to release. And the mutex may be locked for ever. */
static bool is_inherited(const struct holdfast_session *session)
{
    return session->pid != getpid();
}

static enum holdfast_status status_of(enum hf_err err)
{
    int status = hf_err_status(err);

    switch (status) {
    case HOLDFAST_OK:
    case HOLDFAST_INVALID:
    case HOLDFAST_BUSY:
    case HOLDFAST_DENIED:
    case HOLDFAST_CONFIG:
    case HOLDFAST_LOST:
    case HOLDFAST_FROZEN:
    case HOLDFAST_QUOTA:
        return (enum holdfast_status)status;
    default:
        return HOLDFAST_UNAVAILABLE;
    }
}

/* ---- with the mutex ------------------------------------------------------ */

static struct entry *find(struct holdfast_session *session, const char *name)
{
    struct entry *entry = session->entries;
    char key[HF_KEY_SIZE];

    if (hf_key_complete(name, key, &session->error))
        return NULL;
    while (entry && strcmp(entry->key, key) != 0)
        entry = entry->next;
    return entry;
}

static void remove_entry(struct holdfast_session *session, struct entry *entry)
{
    struct entry **at = &session->entries;

    while (*at != entry)
        at = &(*at)->next;
    *at = entry->next;
    free(entry);
}

/* After a pause the program may run before the threads do, so whoever looks at
 * a held key reads the clock. */
static void check_time(struct holdfast_session *session, struct entry *entry)
{
    struct hf_lock_state *state = &entry->state;

    if (entry->stage != HOLDING || state->is_lost ||
        !hf_time_reached(state->fence_at, now_of(session)))
        return;
    state->is_lost = true;
    (void)hf_error_set(&state->error, HF_ERR_LOST,
                       "the lock on %s is lost: its lease could not be renewed "
                       "in time",
                       entry->key);
}

static bool is_pending(const struct entry *entry)
{
    return entry->stage != HOLDING &&
           (entry->stage != FINISHED || entry->is_in_callback);
}

/* The program learns the status. A finished entry is then freed. */
static enum holdfast_status report(struct holdfast_session *session,
                                   struct entry *entry)
{
    enum hf_err err;

    check_time(session, entry);
    if (is_pending(entry))
        return HOLDFAST_PENDING;
    err = entry->state.error.code;
    if (err)
        session->error = entry->state.error;
    if (entry->stage == FINISHED && !entry->callers)
        remove_entry(session, entry);
    return status_of(err);
}

static int64_t left_ms_of(struct holdfast_session *session,
                          const struct entry *entry)
{
    struct hf_span left = hf_time_since(entry->state.deadline, now_of(session));

    return entry->stage == HOLDING && left.ns > 0 ? left.ns / 1000000 : 0;
}

static void announce(struct holdfast_session *session)
{
    (void)eventfd_write(session->news_fd, 1);
    pthread_cond_broadcast(&session->changed);
}

/* ---- the watchdog -------------------------------------------------------- */

/* With the mutex, or a call could undo a later one. */
static void wake_watchdog(struct holdfast_session *session, struct hf_span in)
{
    /* Zero would stop the timer. */
    const struct itimerspec timer = {
        .it_value = hf_span_to_timespec(hf_span_max(in, (struct hf_span){1}))};

    (void)timerfd_settime(session->watchdog_fd, 0, &timer, NULL);
}

/* The entry whose fence callback is due first, and when; or NULL. */
static struct entry *next_fence(const struct holdfast_session *session,
                                struct hf_time *due)
{
    struct entry *first = NULL;

    *due = HF_TIME_NEVER;
    for (struct entry *entry = session->entries; entry; entry = entry->next) {
        struct hf_time at =
            entry->told_ms < 0 ? entry->state.fence_at : entry->state.deadline;

        if (entry->stage == HOLDING && entry->told_ms != 0 && at.ns < due->ns) {
            first = entry;
            *due = at;
        }
    }
    return first;
}

/* Unlocks the mutex during the callback. */
static void call_fence(struct holdfast_session *session, struct entry *entry)
{
    int64_t left_ms = left_ms_of(session, entry);

    check_time(session, entry);
    entry->told_ms = left_ms;
    entry->is_in_callback = true;
    announce(session);
    pthread_mutex_unlock(&session->mutex);
    session->fence(session->context, entry->name, left_ms);
    pthread_mutex_lock(&session->mutex);
    entry->is_in_callback = false;
    announce(session);
}

static void *watchdog(void *argument)
{
    struct holdfast_session *session = argument;
    struct pollfd timer = {.fd = session->watchdog_fd, .events = POLLIN};

    pthread_mutex_lock(&session->mutex);
    while (!session->is_closing) {
        struct hf_time due, now = now_of(session);
        struct entry *entry = next_fence(session, &due);

        if (entry && hf_time_reached(due, now)) {
            call_fence(session, entry);
            continue;
        }
        wake_watchdog(session, entry ? hf_time_since(due, now) : IDLE_SPAN);
        pthread_mutex_unlock(&session->mutex);
        (void)poll(&timer, 1, -1);
        pthread_mutex_lock(&session->mutex);
    }
    pthread_mutex_unlock(&session->mutex);
    return NULL;
}

/* ---- the thread ---------------------------------------------------------- */

/* With the mutex, which is unlocked while the transport may block. An entry
 * that is not FINISHED stays in the list meanwhile. */
static void pass_commands(struct holdfast_session *session)
{
    for (struct entry *entry = session->entries; entry; entry = entry->next) {
        if (entry->stage != FINISHED && !entry->lock)
            entry->lock = hf_locks_acquire(session->locks, entry->key,
                                           entry->mode, entry->wait_ms);
        if (entry->stage != FINISHED && !entry->lock) {
            (void)hf_error_set(&entry->state.error, HF_ERR_NOMEM,
                               "out of memory");
            entry->stage = FINISHED;
            announce(session);
        } else if (entry->stage == LEAVING) {
            pthread_mutex_unlock(&session->mutex);
            hf_lock_release(entry->lock);
            pthread_mutex_lock(&session->mutex);
        }
    }
}

/* With the mutex: show the program the state of a lock. A loss stays, since the
 * program may have seen it. True: there is news. */
static bool publish(struct holdfast_session *session, struct entry *entry)
{
    const struct hf_lock_state *state = hf_lock_state(entry->lock);
    bool is_news = state->is_lost != entry->state.is_lost ||
                   state->in_doubt != entry->state.in_doubt;

    check_time(session, entry);
    if (entry->state.is_lost) {
        is_news = state->deadline.ns < entry->state.deadline.ns;
        if (is_news)
            entry->state.deadline = state->deadline;
    } else {
        entry->state = *state;
    }
    if (state->is_finished) {
        hf_lock_forget(entry->lock);
        entry->lock = NULL;
        entry->stage = FINISHED;
        return true;
    }
    if (entry->stage != ASKING || !state->is_granted)
        return is_news;
    memcpy(entry->grant, state->session, sizeof(entry->grant));
    entry->stage = HOLDING;
    return true;
}

static void *run_locks(void *argument)
{
    struct holdfast_session *session = argument;
    struct pollfd fds[] = {
        {.fd = session->transport->ops->fd(session->transport),
         .events = POLLIN},
        {.fd = session->command_fd, .events = POLLIN},
    };

    for (;;) {
        bool is_closing, is_news = false;
        eventfd_t count;

        (void)eventfd_read(session->command_fd, &count);
        pthread_mutex_lock(&session->mutex);
        is_closing = session->is_closing;
        pass_commands(session);
        pthread_mutex_unlock(&session->mutex);

        hf_locks_run(session->locks);

        pthread_mutex_lock(&session->mutex);
        for (struct entry *entry = session->entries; entry; entry = entry->next)
            is_news |= entry->lock && publish(session, entry);
        if (is_news)
            announce(session);
        wake_watchdog(session, hf_span_ms(0));
        pthread_mutex_unlock(&session->mutex);

        if (is_closing && hf_locks_is_idle(session->locks))
            return NULL;
        hf_sys_poll(&session->sys, fds, sizeof(fds) / sizeof(fds[0]),
                    hf_locks_wake_at(session->locks));
    }
}

/* ---- opening ------------------------------------------------------------- */

static void describe_holder(const char *note, struct hf_holder *holder)
{
    holder->pid = (uint32_t)getpid();
    holder->uid = geteuid();
    (void)gethostname(holder->host, sizeof(holder->host) - 1);
    snprintf(holder->program, sizeof(holder->program), "%s",
             program_invocation_name);
    snprintf(holder->note, sizeof(holder->note), "%s", note ? note : "");
    hf_utf8_mend(holder->host);
    hf_utf8_mend(holder->program);
    hf_utf8_mend(holder->note);
}

/* The signals of the program are not for these threads. */
static enum hf_err start_threads(struct holdfast_session *session)
{
    sigset_t all, before;
    int failed;

    /* The first reading changes `sys`, so it must come before any thread. */
    (void)now_of(session);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    failed = pthread_create(&session->watchdog, NULL, watchdog, session);
    session->has_watchdog = !failed;
    if (!failed)
        failed = pthread_create(&session->thread, NULL, run_locks, session);
    session->has_thread = !failed;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed)
        return hf_error_set_errno(&session->error, HF_ERR_UNAVAILABLE, failed,
                                  "cannot start a thread");
    return HF_ERR_OK;
}

static enum hf_err set_up(struct holdfast_session *session,
                          const struct holdfast_options *options)
{
    const char *class_name =
        options->class_name ? options->class_name : hf_class_default.name;
    const struct hf_open_options open = {.store = options->store};
    struct hf_locks_options for_locks = {.ttl_ms = options->ttl_ms};
    struct hf_error *error = &session->error;

    session->news_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    session->command_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    session->watchdog_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (session->news_fd < 0 || session->watchdog_fd < 0 ||
        session->command_fd < 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot open a session");
    if (!options->fence)
        return hf_error_set(error, HF_ERR_USAGE,
                            "a session needs a fence callback, which stops the "
                            "work when the lease is lost");
    if (strlen(class_name) >= HF_CLASS_NAME_SIZE)
        return hf_error_set(error, HF_ERR_USAGE,
                            "the name of the class is too long");
    session->fence = options->fence;
    session->context = options->context;
    memcpy(for_locks.class_name, class_name, strlen(class_name));
    describe_holder(options->note, &for_locks.holder);
    if (hf_open(&session->sys, &open, &session->transport, error))
        return error->code;
    session->locks =
        hf_locks_new(&session->sys, session->transport, &for_locks);
    if (!session->locks)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return start_threads(session);
}

enum holdfast_status holdfast_open(const struct holdfast_options *options,
                                   struct holdfast_session **made)
{
    struct holdfast_session *session = *made = malloc(sizeof(*session));

    if (!session)
        return HOLDFAST_UNAVAILABLE;
    *session = (struct holdfast_session){.pid = getpid(),
                                         .mutex = PTHREAD_MUTEX_INITIALIZER,
                                         .changed = PTHREAD_COND_INITIALIZER};
    hf_sys_init_real(&session->sys);
    return status_of(set_up(session, options));
}

/* With the mutex. */
static void begin_release(struct holdfast_session *session, struct entry *entry)
{
    check_time(session, entry); /* has the lease lasted? */
    if (entry->stage == ASKING || entry->stage == HOLDING)
        entry->stage = LEAVING;
    (void)eventfd_write(session->command_fd, 1);
}

void holdfast_close(struct holdfast_session *session)
{
    if (!session || is_inherited(session))
        return;
    pthread_mutex_lock(&session->mutex);
    for (struct entry *entry = session->entries; entry; entry = entry->next)
        begin_release(session, entry);
    session->is_closing = true;
    (void)eventfd_write(session->command_fd, 1);
    wake_watchdog(session, hf_span_ms(0));
    pthread_mutex_unlock(&session->mutex);
    if (session->has_thread)
        pthread_join(session->thread, NULL);
    if (session->has_watchdog)
        pthread_join(session->watchdog, NULL);
    while (session->entries)
        remove_entry(session, session->entries);
    hf_locks_free(session->locks);
    if (session->transport)
        session->transport->ops->close(session->transport);
    close(session->news_fd);
    close(session->command_fd);
    close(session->watchdog_fd);
    free(session);
}

/* ---- acquiring and releasing --------------------------------------------- */

/* With the mutex. NULL: see the error of the session. */
static struct entry *begin_wait(struct holdfast_session *session,
                                const char *name, enum holdfast_mode mode,
                                int64_t wait_ms)
{
    struct hf_error *error = &session->error;
    char key[HF_KEY_SIZE];
    struct entry *entry;

    if (!session->has_thread || hf_key_complete(name, key, error))
        return NULL;
    if (wait_ms < 0 || wait_ms > WAIT_MOST_MS) {
        (void)hf_error_set(error, HF_ERR_USAGE, "the wait is out of range");
        return NULL;
    }
    if (find(session, key)) {
        (void)hf_error_set(error, HF_ERR_USAGE,
                           "this session has asked for %s already; release it "
                           "first",
                           key);
        return NULL;
    }
    entry = calloc(1, sizeof(*entry));
    if (!entry) {
        (void)hf_error_set(error, HF_ERR_NOMEM, "out of memory");
        return NULL;
    }
    memcpy(entry->key, key, sizeof(key));
    snprintf(entry->name, sizeof(entry->name), "%s", name);
    entry->mode = mode == HOLDFAST_SHARED ? HF_SHARED : HF_EXCLUSIVE;
    entry->wait_ms = wait_ms;
    entry->told_ms = -1;
    entry->next = session->entries;
    session->entries = entry;
    (void)eventfd_write(session->command_fd, 1);
    return entry;
}

/* With the mutex: wait until the status is not PENDING. */
static void await(struct holdfast_session *session, struct entry *entry)
{
    entry->callers++;
    while (is_pending(entry))
        pthread_cond_wait(&session->changed, &session->mutex);
    entry->callers--;
    check_time(session, entry);
}

enum holdfast_status holdfast_begin_wait(struct holdfast_session *session,
                                         const char *key,
                                         enum holdfast_mode mode,
                                         int64_t wait_ms)
{
    enum holdfast_status status = HOLDFAST_PENDING;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    if (!begin_wait(session, key, mode, wait_ms))
        status = status_of(session->error.code);
    pthread_mutex_unlock(&session->mutex);
    return status;
}

/* With the mutex. Only a key that is held is reported as OK. */
static enum holdfast_status await_grant(struct holdfast_session *session,
                                        struct entry *entry)
{
    await(session, entry);
    if (entry->stage == HOLDING && entry->state.is_lost) {
        begin_release(session, entry);
        await(session, entry);
    }
    if (entry->stage == HOLDING)
        return HOLDFAST_OK;
    if (entry->state.error.code)
        return report(session, entry);
    (void)hf_error_set(&session->error, HF_ERR_BUSY,
                       "another thread has ended the wait for %s", entry->key);
    (void)report(session, entry);
    return HOLDFAST_BUSY;
}

enum holdfast_status holdfast_wait(struct holdfast_session *session,
                                   const char *key, enum holdfast_mode mode,
                                   int64_t wait_ms)
{
    enum holdfast_status status;
    struct entry *entry;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    entry = begin_wait(session, key, mode, wait_ms);
    status =
        entry ? await_grant(session, entry) : status_of(session->error.code);
    pthread_mutex_unlock(&session->mutex);
    return status;
}

enum holdfast_status holdfast_try(struct holdfast_session *session,
                                  const char *key, enum holdfast_mode mode)
{
    return holdfast_wait(session, key, mode, 0);
}

static enum holdfast_status release(struct holdfast_session *session,
                                    const char *key, bool blocks)
{
    enum holdfast_status status = HOLDFAST_OK;
    struct entry *entry;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    entry = find(session, key);
    if (entry) {
        begin_release(session, entry);
        if (blocks)
            await(session, entry);
        status = report(session, entry);
    }
    pthread_mutex_unlock(&session->mutex);
    return status;
}

enum holdfast_status holdfast_begin_release(struct holdfast_session *session,
                                            const char *key)
{
    return release(session, key, false);
}

enum holdfast_status holdfast_release(struct holdfast_session *session,
                                      const char *key)
{
    return release(session, key, true);
}

/* ---- questions ----------------------------------------------------------- */

int holdfast_fd(const struct holdfast_session *session)
{
    return session->news_fd;
}

enum holdfast_status holdfast_status(struct holdfast_session *session,
                                     const char *key)
{
    enum holdfast_status status = HOLDFAST_INVALID;
    struct entry *entry;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    entry = find(session, key);
    if (entry)
        status = report(session, entry);
    else
        (void)hf_error_set(&session->error, HF_ERR_USAGE,
                           "this session has not asked for %.512s", key);
    pthread_mutex_unlock(&session->mutex);
    return status;
}

/* What the program may ask about a key; all zero unless it is held. */
struct facts {
    int64_t left_ms;
    bool in_doubt;
    int64_t token;
    const char *grant;
};

static struct facts facts_of(struct holdfast_session *session, const char *key)
{
    struct facts facts = {.grant = ""};
    struct entry *entry;

    if (is_inherited(session))
        return facts;
    pthread_mutex_lock(&session->mutex);
    entry = find(session, key);
    if (entry && entry->stage == HOLDING) {
        check_time(session, entry);
        facts = (struct facts){
            .left_ms = left_ms_of(session, entry),
            .in_doubt = entry->state.in_doubt || entry->state.is_lost,
            .token = (int64_t)entry->state.token,
            .grant = entry->grant,
        };
    }
    pthread_mutex_unlock(&session->mutex);
    return facts;
}

int64_t holdfast_left_ms(struct holdfast_session *session, const char *key)
{
    return facts_of(session, key).left_ms;
}

int holdfast_in_doubt(struct holdfast_session *session, const char *key)
{
    return facts_of(session, key).in_doubt;
}

int64_t holdfast_token(struct holdfast_session *session, const char *key)
{
    return facts_of(session, key).token;
}

const char *holdfast_grant(struct holdfast_session *session, const char *key)
{
    return facts_of(session, key).grant;
}

const char *holdfast_error(struct holdfast_session *session)
{
    if (!session)
        return hf_err_text(HF_ERR_NOMEM);
    if (is_inherited(session))
        return "this session belongs to the parent process; after a fork, open "
               "a new one";
    pthread_mutex_lock(&session->mutex);
    session->shown = session->error;
    pthread_mutex_unlock(&session->mutex);
    return session->shown.text;
}
