/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The public functions of libholdfast. Each session has two threads. The worker
 * acquires, renews and releases the locks through lib/locks.h, and is the only
 * thread that uses the network. The watchdog calls the program's fence
 * callback, which tells the program to stop using a lock that is being lost.
 * The watchdog waits only for a timer and for the mutex, which the worker does
 * not hold while it uses the network. So the callback is on time even if the
 * worker is blocked. The program and both threads share one entry for each key,
 * under one mutex.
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
#define IDLE_DURATION hf_duration_ms(3600000)
/*
 * The largest accepted `wait_ms`. It is above any limit that can be configured
 * for a class of locks, and small enough that adding it to a time cannot
 * overflow.
 */
#define WAIT_MAX_MS (INT64_C(1) << 40)

struct entry {
    struct entry *next;
    char key[HF_KEY_SIZE];
    char name[HF_KEY_SIZE]; /* the key as the program has written it */
    enum hf_mode mode;
    int64_t wait_ms;
    enum { ASKING, HOLDING, LEAVING, FINISHED } stage;
    /*
     * Only the worker uses `lock`. It is NULL until the worker has started the
     * acquisition, and again when the lock has finished.
     */
    struct hf_lock *lock;
    /* A copy of the lock's state. The worker updates the copy after each call
     * of hf_locks_run. */
    struct hf_lock_state state;
    /*
     * The session id that holdfast_session_id returns. The program reads it
     * without the mutex, so it is written only once.
     */
    char grant[HF_SESSION_ID_SIZE];
    /*
     * The `left_ms` of the last fence callback, or -1 if there has been none.
     */
    int64_t notified_left_ms;
    bool is_in_callback;
    /* The number of threads that are blocked waiting for this entry. */
    unsigned callers;
};

struct holdfast_session {
    struct hf_sys sys;
    struct hf_transport *transport;
    struct hf_locks *locks; /* used only by the worker */
    holdfast_fence *fence;
    void *context;
    pid_t pid;      /* the process that opened the session */
    int notify_fd;  /* an eventfd with which the threads wake the program */
    int command_fd; /* an eventfd with which the program wakes the worker */
    /*
     * The watchdog's timerfd. Its clock, CLOCK_BOOTTIME, keeps running while
     * the machine is suspended.
     */
    int watchdog_fd;
    pthread_t worker;
    pthread_t watchdog;
    bool has_worker;
    bool has_watchdog;
    /*
     * The copy of `error` whose text holdfast_error has returned to the
     * program.
     */
    struct hf_error returned_error;

    pthread_mutex_t mutex; /* protects the members below */
    pthread_cond_t changed;
    struct entry *entries;
    bool is_closing;
    struct hf_error error;
};

static struct hf_time now_of(struct holdfast_session *session)
{
    return session->sys.steady(&session->sys);
}

/*
 * Return whether this process is a child of fork(2) that inherited the session.
 * Such a child must not touch the session: the child has no worker or watchdog,
 * writing to the inherited descriptors would wake the parent's threads, and the
 * mutex may stay locked for ever.
 */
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

/* ---- entries; the caller holds the mutex --------------------------------- */

static struct entry *find_entry(struct holdfast_session *session,
                                const char *name)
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

/*
 * Mark a held key as lost if the time for its fence callback has come. After
 * the process was paused, the program may run before the watchdog does, and
 * must not see the key as still held. So every reader of a held key's state
 * calls this function first.
 */
static void check_deadline(struct holdfast_session *session,
                           struct entry *entry)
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

/*
 * Return the status of an entry to the program. A finished entry is then freed,
 * unless other threads still wait for it.
 */
static enum holdfast_status report_status(struct holdfast_session *session,
                                          struct entry *entry)
{
    enum hf_err err;

    check_deadline(session, entry);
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
    struct hf_duration left =
        hf_time_since(entry->state.deadline, now_of(session));

    return entry->stage == HOLDING && left.ns > 0 ? left.ns / 1000000 : 0;
}

static void notify_program(struct holdfast_session *session)
{
    (void)eventfd_write(session->notify_fd, 1);
    pthread_cond_broadcast(&session->changed);
}

/* ---- the watchdog -------------------------------------------------------- */

/*
 * Set the watchdog's timer. The caller holds the mutex; otherwise it could
 * overwrite a newer setting by another thread.
 */
static void set_watchdog_timer(struct holdfast_session *session,
                               struct hf_duration in)
{
    /* Use at least one nanosecond, because zero would disarm the timer. */
    const struct itimerspec timer = {
        .it_value = hf_duration_to_timespec(
            hf_duration_max(in, (struct hf_duration){1}))};

    (void)timerfd_settime(session->watchdog_fd, 0, &timer, NULL);
}

/*
 * Return the entry whose fence callback is due first, and set *due to that
 * time. Returns NULL if no callback is outstanding.
 */
static struct entry *next_fence(const struct holdfast_session *session,
                                struct hf_time *due)
{
    struct entry *first = NULL;

    *due = HF_TIME_NEVER;
    for (struct entry *entry = session->entries; entry; entry = entry->next) {
        struct hf_time at = entry->notified_left_ms < 0 ? entry->state.fence_at
                                                        : entry->state.deadline;

        if (entry->stage == HOLDING && entry->notified_left_ms != 0 &&
            at.ns < due->ns) {
            first = entry;
            *due = at;
        }
    }
    return first;
}

/* Call the fence callback. The mutex is unlocked during the call. */
static void call_fence(struct holdfast_session *session, struct entry *entry)
{
    int64_t left_ms = left_ms_of(session, entry);

    check_deadline(session, entry);
    entry->notified_left_ms = left_ms;
    entry->is_in_callback = true;
    notify_program(session);
    pthread_mutex_unlock(&session->mutex);
    session->fence(session->context, entry->name, left_ms);
    pthread_mutex_lock(&session->mutex);
    entry->is_in_callback = false;
    notify_program(session);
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
        set_watchdog_timer(session,
                           entry ? hf_time_since(due, now) : IDLE_DURATION);
        pthread_mutex_unlock(&session->mutex);
        (void)poll(&timer, 1, -1);
        pthread_mutex_lock(&session->mutex);
    }
    pthread_mutex_unlock(&session->mutex);
    return NULL;
}

/* ---- the worker ---------------------------------------------------------- */

/*
 * Start the acquisitions and releases that the program has asked for. The
 * caller holds the mutex. It is unlocked around a release, which may block; the
 * current entry stays in the list meanwhile, because only FINISHED entries are
 * removed.
 */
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
            notify_program(session);
        } else if (entry->stage == LEAVING) {
            pthread_mutex_unlock(&session->mutex);
            hf_lock_release(entry->lock);
            pthread_mutex_lock(&session->mutex);
        }
    }
}

/*
 * Copy the state of a lock into its entry, where the program sees it. An entry
 * that is marked as lost stays lost, because the program may already have seen
 * the loss. Returns true if the program must be woken. The caller holds the
 * mutex.
 */
static bool publish_state(struct holdfast_session *session, struct entry *entry)
{
    const struct hf_lock_state *state = hf_lock_state(entry->lock);
    bool has_changed = state->is_lost != entry->state.is_lost ||
                       state->in_doubt != entry->state.in_doubt;

    check_deadline(session, entry);
    if (entry->state.is_lost) {
        has_changed = state->deadline.ns < entry->state.deadline.ns;
        if (has_changed)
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
        return has_changed;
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
        bool is_closing, has_changed = false;
        eventfd_t count;

        (void)eventfd_read(session->command_fd, &count);
        pthread_mutex_lock(&session->mutex);
        is_closing = session->is_closing;
        pass_commands(session);
        pthread_mutex_unlock(&session->mutex);

        hf_locks_run(session->locks);

        pthread_mutex_lock(&session->mutex);
        for (struct entry *entry = session->entries; entry; entry = entry->next)
            has_changed |= entry->lock && publish_state(session, entry);
        if (has_changed)
            notify_program(session);
        set_watchdog_timer(session, hf_duration_ms(0));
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
    hf_utf8_replace_invalid(holder->host);
    hf_utf8_replace_invalid(holder->program);
    hf_utf8_replace_invalid(holder->note);
}

/*
 * Start both threads with all signals blocked, so that they never run the
 * program's signal handlers.
 */
static enum hf_err start_threads(struct holdfast_session *session)
{
    sigset_t all, before;
    int failed;

    /*
     * The first reading of the clock modifies `sys`, so do it before there are
     * other threads.
     */
    (void)now_of(session);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    failed = pthread_create(&session->watchdog, NULL, watchdog, session);
    session->has_watchdog = !failed;
    if (!failed)
        failed = pthread_create(&session->worker, NULL, run_locks, session);
    session->has_worker = !failed;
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

    session->notify_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    session->command_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    session->watchdog_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (session->notify_fd < 0 || session->watchdog_fd < 0 ||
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

/* Ask the worker to release a key. The caller holds the mutex. */
static void begin_release(struct holdfast_session *session, struct entry *entry)
{
    check_deadline(session, entry); /* so that the release can report LOST */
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
    set_watchdog_timer(session, hf_duration_ms(0));
    pthread_mutex_unlock(&session->mutex);
    if (session->has_worker)
        pthread_join(session->worker, NULL);
    if (session->has_watchdog)
        pthread_join(session->watchdog, NULL);
    while (session->entries)
        remove_entry(session, session->entries);
    hf_locks_free(session->locks);
    if (session->transport)
        session->transport->ops->close(session->transport);
    close(session->notify_fd);
    close(session->command_fd);
    close(session->watchdog_fd);
    free(session);
}

/* ---- acquiring and releasing --------------------------------------------- */

/*
 * Add an entry for the key, and wake the worker. On failure, returns NULL and
 * sets session->error. The caller holds the mutex.
 */
static struct entry *begin_wait(struct holdfast_session *session,
                                const char *name, enum holdfast_mode mode,
                                int64_t wait_ms)
{
    struct hf_error *error = &session->error;
    char key[HF_KEY_SIZE];
    struct entry *entry;

    if (!session->has_worker || hf_key_complete(name, key, error))
        return NULL;
    if (wait_ms < 0 || wait_ms > WAIT_MAX_MS) {
        (void)hf_error_set(error, HF_ERR_USAGE, "the wait is out of range");
        return NULL;
    }
    if (find_entry(session, key)) {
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
    entry->notified_left_ms = -1;
    entry->next = session->entries;
    session->entries = entry;
    (void)eventfd_write(session->command_fd, 1);
    return entry;
}

/* Wait until the entry's status is not PENDING. The caller holds the mutex. */
static void await_result(struct holdfast_session *session, struct entry *entry)
{
    entry->callers++;
    while (is_pending(entry))
        pthread_cond_wait(&session->changed, &session->mutex);
    entry->callers--;
    check_deadline(session, entry);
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

/*
 * Wait for the result of an acquisition, and return OK only if the key is held
 * now. A key that was granted but is already lost is released. The caller holds
 * the mutex.
 */
static enum holdfast_status await_grant(struct holdfast_session *session,
                                        struct entry *entry)
{
    await_result(session, entry);
    if (entry->stage == HOLDING && entry->state.is_lost) {
        begin_release(session, entry);
        await_result(session, entry);
    }
    if (entry->stage == HOLDING)
        return HOLDFAST_OK;
    if (entry->state.error.code)
        return report_status(session, entry);
    (void)hf_error_set(&session->error, HF_ERR_BUSY,
                       "another thread has ended the wait for %s", entry->key);
    (void)report_status(session, entry);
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
    entry = find_entry(session, key);
    if (entry) {
        begin_release(session, entry);
        if (blocks)
            await_result(session, entry);
        status = report_status(session, entry);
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

/* ---- queries ------------------------------------------------------------- */

int holdfast_fd(const struct holdfast_session *session)
{
    return session->notify_fd;
}

enum holdfast_status holdfast_status(struct holdfast_session *session,
                                     const char *key)
{
    enum holdfast_status status = HOLDFAST_INVALID;
    struct entry *entry;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    entry = find_entry(session, key);
    if (entry)
        status = report_status(session, entry);
    else
        (void)hf_error_set(&session->error, HF_ERR_USAGE,
                           "this session has not asked for %.512s", key);
    pthread_mutex_unlock(&session->mutex);
    return status;
}

/* What the program can ask about a key. Unless the key is held, `grant` is ""
 * and the other members are zero. */
struct hold_info {
    int64_t left_ms;
    bool in_doubt;
    int64_t token;
    const char *grant;
};

static struct hold_info read_hold_info(struct holdfast_session *session,
                                       const char *key)
{
    struct hold_info hold_info = {.grant = ""};
    struct entry *entry;

    if (is_inherited(session))
        return hold_info;
    pthread_mutex_lock(&session->mutex);
    entry = find_entry(session, key);
    if (entry && entry->stage == HOLDING) {
        check_deadline(session, entry);
        hold_info = (struct hold_info){
            .left_ms = left_ms_of(session, entry),
            .in_doubt = entry->state.in_doubt || entry->state.is_lost,
            .token = (int64_t)entry->state.token,
            .grant = entry->grant,
        };
    }
    pthread_mutex_unlock(&session->mutex);
    return hold_info;
}

int64_t holdfast_left_ms(struct holdfast_session *session, const char *key)
{
    return read_hold_info(session, key).left_ms;
}

int holdfast_in_doubt(struct holdfast_session *session, const char *key)
{
    return read_hold_info(session, key).in_doubt;
}

int64_t holdfast_token(struct holdfast_session *session, const char *key)
{
    return read_hold_info(session, key).token;
}

const char *holdfast_session_id(struct holdfast_session *session,
                                const char *key)
{
    return read_hold_info(session, key).grant;
}

const char *holdfast_error(struct holdfast_session *session)
{
    if (!session)
        return hf_err_text(HF_ERR_NOMEM);
    if (is_inherited(session))
        return "this session belongs to the parent process; after a fork, open "
               "a new one";
    pthread_mutex_lock(&session->mutex);
    session->returned_error = session->error;
    pthread_mutex_unlock(&session->mutex);
    return session->returned_error.text;
}
