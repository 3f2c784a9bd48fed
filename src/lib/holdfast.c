/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The session of lockrun (client/session.h), run by a thread. The thread lives
 * from the request for a key to its release, and meanwhile it alone uses the
 * transport. A second thread, the watchdog, calls the fence. It waits for
 * nothing but the clock, so it is on time whatever blocks the first one.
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

#include "base/utf8.h"
#include "client/open.h"
#include "client/session.h"

struct holdfast_session {
    struct hf_sys sys;
    struct hf_transport *transport;
    struct hf_session_options options;
    holdfast_fence *fence;
    void *context;
    pid_t pid;       /* that has opened it */
    int news_fd;     /* the thread wakes the program */
    int leave_fd;    /* the program tells the thread to release */
    int watchdog_fd; /* its timer, which counts a suspension */

    /* The program's. */
    pthread_t thread;
    bool has_thread; /* that is not joined yet */
    struct hf_error shown;

    /* The thread's, while it runs. */
    struct hf_session *dialogue;
    struct hf_session_want want;
    pthread_t watchdog;
    bool has_watchdog;
    int64_t token; /* 0: not granted */
    char grant[HF_SESSION_ID_SIZE];

    pthread_mutex_t mutex; /* for the rest */
    pthread_cond_t changed;
    enum { IDLE, ASKING, HOLDING, LEAVING } stage;
    bool is_lost;
    struct hf_error loss;    /* if `is_lost`: the reason that was known first */
    struct hf_time warn_at;  /* while HOLDING: when the grace begins, */
    struct hf_time deadline; /* and when it ends */
    enum hf_err result;      /* while IDLE */
    struct hf_error error;
};

static struct hf_time now_of(struct holdfast_session *session)
{
    return session->sys.steady(&session->sys);
}

static struct hf_wall wall_of(struct holdfast_session *session)
{
    return session->sys.wall(&session->sys);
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

/* `reason` NULL: the time is over, and nobody has said why. */
static void set_lost(struct holdfast_session *session,
                     const struct hf_error *reason)
{
    if (!session->is_lost && reason)
        session->loss = *reason;
    else if (!session->is_lost)
        (void)hf_error_set(&session->loss, HF_ERR_LOST,
                           "the lock on %s is lost: its lease could not be "
                           "renewed in time, or somebody released it",
                           session->want.key);
    session->is_lost = true;
    session->error = session->loss;
}

static enum holdfast_status current_status(struct holdfast_session *session)
{
    if (session->stage == IDLE)
        return status_of(session->result);
    if (session->stage != HOLDING)
        return HOLDFAST_PENDING;
    /* After a pause the program may run before the thread does. */
    if (hf_time_reached(session->deadline, now_of(session)))
        set_lost(session, NULL);
    return session->is_lost ? HOLDFAST_LOST : HOLDFAST_OK;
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

/* Runs while HOLDING, until the callback has heard that the time is over. */
static void *watchdog(void *argument)
{
    struct holdfast_session *session = argument;
    struct pollfd timer = {.fd = session->watchdog_fd, .events = POLLIN};
    int64_t left_ms = -1; /* as the callback was told last */

    pthread_mutex_lock(&session->mutex);
    while (session->stage == HOLDING && left_ms != 0) {
        struct hf_time due = left_ms < 0 ? session->warn_at : session->deadline;
        struct hf_time now = now_of(session);
        bool is_due = hf_time_reached(due, now);

        if (is_due) {
            left_ms =
                hf_time_since(hf_time_max(session->deadline, now), now).ns /
                1000000;
            set_lost(session, NULL);
            announce(session);
        } else {
            wake_watchdog(session, hf_time_since(due, now));
        }
        pthread_mutex_unlock(&session->mutex);
        if (is_due)
            session->fence(session->context, left_ms);
        else
            (void)poll(&timer, 1, -1);
        pthread_mutex_lock(&session->mutex);
    }
    pthread_mutex_unlock(&session->mutex);
    return NULL;
}

/* ---- the thread ---------------------------------------------------------- */

/* Show the program how long it holds the key. A deadline that has passed stays,
 * since the program may have seen that. */
static void publish(struct holdfast_session *session, enum hf_news news)
{
    const struct hf_deadline *deadline = hf_session_deadline(session->dialogue);

    pthread_mutex_lock(&session->mutex);
    if (current_status(session) != HOLDFAST_LOST) {
        session->warn_at = hf_deadline_term_at(deadline);
        session->deadline = hf_deadline_kill_at(deadline);
    }
    if (session->stage == ASKING) {
        session->stage = HOLDING;
        session->has_watchdog =
            pthread_create(&session->watchdog, NULL, watchdog, session) == 0;
        /* Without one, the program must not begin its work. */
        if (!session->has_watchdog)
            news = HF_NEWS_KILL;
        announce(session);
    }
    if (session->stage == HOLDING &&
        (news == HF_NEWS_TERM || news == HF_NEWS_KILL)) {
        const struct hf_error *error = hf_session_error(session->dialogue);

        /* If the lock was forced, the error says by whom, and why. */
        set_lost(session, error->code == HF_ERR_LOST ? error : NULL);
        session->warn_at = now_of(session);
        if (news == HF_NEWS_KILL)
            session->deadline = session->warn_at;
        wake_watchdog(session, hf_span_ms(0));
    }
    pthread_mutex_unlock(&session->mutex);
}

static void finish(struct holdfast_session *session, enum hf_news news)
{
    const struct hf_request *busy = hf_session_busy(session->dialogue);
    struct hf_error error = *hf_session_error(session->dialogue);

    if (news == HF_NEWS_BUSY && busy->out.acquire.blockers.info_count > 0)
        (void)hf_error_set(
            &error, HF_ERR_BUSY, "%s is taken by %s (pid %u) on %s",
            session->want.key, busy->out.acquire.blockers.infos->who.program,
            busy->out.acquire.blockers.infos->who.pid,
            hf_holder_where(&busy->out.acquire.blockers.infos->who));
    else if (news == HF_NEWS_BUSY)
        (void)hf_error_set(&error, HF_ERR_BUSY, "%s is taken",
                           session->want.key);
    hf_session_free(session->dialogue, now_of(session), wall_of(session));
    if (session->has_watchdog)
        pthread_join(session->watchdog, NULL);
    session->has_watchdog = false;

    pthread_mutex_lock(&session->mutex);
    if (session->stage == LEAVING && news != HF_NEWS_RELEASED)
        error.code = HF_ERR_OK;
    if (error.code && !session->is_lost)
        session->error = error;
    session->result = session->is_lost ? HF_ERR_LOST : error.code;
    session->stage = IDLE;
    announce(session);
    pthread_mutex_unlock(&session->mutex);
}

/* Sleep until the dialogue has something to do, or the program leaves. */
static void rest(struct holdfast_session *session)
{
    struct pollfd fds[] = {
        {.fd = hf_session_fd(session->dialogue), .events = POLLIN},
        {.fd = session->leave_fd, .events = POLLIN},
    };
    eventfd_t count;

    hf_sys_poll(&session->sys, fds, sizeof(fds) / sizeof(fds[0]),
                hf_session_wake_at(session->dialogue));
    if (eventfd_read(session->leave_fd, &count) != 0)
        return;
    if (session->token)
        hf_session_release(session->dialogue, now_of(session),
                           wall_of(session));
    else
        hf_session_abandon(session->dialogue, now_of(session),
                           wall_of(session));
}

static void *run_session(void *argument)
{
    struct holdfast_session *session = argument;
    struct hf_session *dialogue = session->dialogue;

    for (;;) {
        struct hf_time now = now_of(session);
        enum hf_news news = hf_session_next(dialogue, now, wall_of(session));

        if (news == HF_NEWS_GRANTED) {
            session->token = (int64_t)hf_session_token(dialogue);
            memcpy(session->grant, hf_session_id(dialogue),
                   sizeof(session->grant));
        }
        if (session->token)
            publish(session, news);
        switch (news) {
        case HF_NEWS_NONE:
            rest(session);
            break;
        case HF_NEWS_READY:
            hf_session_acquire(dialogue, &session->want, now, wall_of(session));
            break;
        case HF_NEWS_BUSY:
        case HF_NEWS_RELEASED:
        case HF_NEWS_ENDED:
        case HF_NEWS_FAILED:
            finish(session, news);
            return NULL;
        default:
            break;
        }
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

static enum hf_err set_up(struct holdfast_session *session,
                          const struct holdfast_options *options)
{
    const char *class_name =
        options->class_name ? options->class_name : hf_class_default.name;
    const struct hf_open_options open = {.store = options->store};
    struct hf_error *error = &session->error;

    session->news_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    session->leave_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    session->watchdog_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (session->news_fd < 0 || session->watchdog_fd < 0 ||
        session->leave_fd < 0)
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
    session->options.ttl_ms = options->ttl_ms;
    session->options.grace.ns = -1;
    session->options.uid = geteuid();
    memcpy(session->options.class_name, class_name, strlen(class_name));
    describe_holder(options->note, &session->options.holder);
    return hf_open(&session->sys, &open, &session->transport, error);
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
    session->result = set_up(session, options);
    /* The first reading changes `sys`, so it must come before any thread. */
    (void)now_of(session);
    return status_of(session->result);
}

static void join(struct holdfast_session *session)
{
    if (session->has_thread)
        pthread_join(session->thread, NULL);
    session->has_thread = false;
}

void holdfast_close(struct holdfast_session *session)
{
    if (!session || is_inherited(session))
        return;
    (void)holdfast_release(session);
    join(session);
    if (session->transport)
        session->transport->ops->close(session->transport);
    close(session->news_fd);
    close(session->leave_fd);
    close(session->watchdog_fd);
    free(session);
}

/* ---- acquiring and releasing --------------------------------------------- */

/* With the mutex, while IDLE. Signals of the program are not for the thread. */
static enum hf_err start_thread(struct holdfast_session *session)
{
    struct hf_session_options *options = &session->options;
    sigset_t all, before;
    eventfd_t stale;
    int failed = -session->sys.random(&session->sys, options->random,
                                      sizeof(options->random));

    if (failed)
        return hf_error_set_errno(&session->error, HF_ERR_UNAVAILABLE, failed,
                                  "cannot get random bytes");
    session->dialogue = hf_session_new(session->transport, options);
    if (!session->dialogue)
        return hf_error_set(&session->error, HF_ERR_NOMEM, "out of memory");
    (void)eventfd_read(session->leave_fd, &stale);
    session->token = 0;
    session->is_lost = false;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    failed = pthread_create(&session->thread, NULL, run_session, session);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed) {
        hf_session_free(session->dialogue, now_of(session), wall_of(session));
        return hf_error_set_errno(&session->error, HF_ERR_UNAVAILABLE, failed,
                                  "cannot start a thread");
    }
    session->has_thread = true;
    session->stage = ASKING;
    return HF_ERR_OK;
}

static enum hf_err begin_wait(struct holdfast_session *session, const char *key,
                              enum holdfast_mode mode, int64_t wait_ms)
{
    struct hf_error *error = &session->error;
    enum hf_err err;

    if (!session->transport)
        return error->code;
    if (session->stage != IDLE)
        return hf_error_set(error, HF_ERR_USAGE,
                            "this session is in use for %s; release that "
                            "first, or open another session",
                            session->want.key);
    if (wait_ms < 0)
        return hf_error_set(error, HF_ERR_USAGE,
                            "the wait must not be negative");
    join(session);
    session->want.mode = mode == HOLDFAST_SHARED ? HF_SHARED : HF_EXCLUSIVE;
    session->want.wait_ms = wait_ms;
    err = hf_key_complete(key, session->want.key, error);
    return err ? err : start_thread(session);
}

enum holdfast_status holdfast_begin_wait(struct holdfast_session *session,
                                         const char *key,
                                         enum holdfast_mode mode,
                                         int64_t wait_ms)
{
    enum hf_err err;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    err = session->result = begin_wait(session, key, mode, wait_ms);
    pthread_mutex_unlock(&session->mutex);
    return err ? status_of(err) : HOLDFAST_PENDING;
}

enum holdfast_status holdfast_begin_release(struct holdfast_session *session)
{
    enum holdfast_status status;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    (void)current_status(session); /* has the lease lasted? */
    if (session->stage == ASKING || session->stage == HOLDING) {
        session->stage = LEAVING;
        (void)eventfd_write(session->leave_fd, 1);
        wake_watchdog(session, hf_span_ms(0));
    }
    session->result = HF_ERR_OK;
    status = current_status(session);
    pthread_mutex_unlock(&session->mutex);
    return status;
}

static enum holdfast_status await(struct holdfast_session *session,
                                  enum holdfast_status status)
{
    if (status != HOLDFAST_PENDING)
        return status;
    pthread_mutex_lock(&session->mutex);
    while ((status = current_status(session)) == HOLDFAST_PENDING)
        pthread_cond_wait(&session->changed, &session->mutex);
    pthread_mutex_unlock(&session->mutex);
    return status;
}

enum holdfast_status holdfast_release(struct holdfast_session *session)
{
    return await(session, holdfast_begin_release(session));
}

enum holdfast_status holdfast_wait(struct holdfast_session *session,
                                   const char *key, enum holdfast_mode mode,
                                   int64_t wait_ms)
{
    enum holdfast_status status =
        await(session, holdfast_begin_wait(session, key, mode, wait_ms));

    return status == HOLDFAST_LOST ? holdfast_release(session) : status;
}

enum holdfast_status holdfast_try(struct holdfast_session *session,
                                  const char *key, enum holdfast_mode mode)
{
    return holdfast_wait(session, key, mode, 0);
}

/* ---- questions ----------------------------------------------------------- */

int holdfast_fd(const struct holdfast_session *session)
{
    return session->news_fd;
}

enum holdfast_status holdfast_status(struct holdfast_session *session)
{
    enum holdfast_status status;
    eventfd_t count;

    if (is_inherited(session))
        return HOLDFAST_INVALID;
    pthread_mutex_lock(&session->mutex);
    (void)eventfd_read(session->news_fd, &count);
    status = current_status(session);
    pthread_mutex_unlock(&session->mutex);
    return status;
}

int64_t holdfast_left_ms(struct holdfast_session *session)
{
    int64_t ms = 0;

    if (is_inherited(session))
        return 0;
    pthread_mutex_lock(&session->mutex);
    if (session->stage == HOLDING)
        ms = hf_time_since(session->deadline, now_of(session)).ns / 1000000;
    pthread_mutex_unlock(&session->mutex);
    return ms > 0 ? ms : 0;
}

int64_t holdfast_token(const struct holdfast_session *session)
{
    return session->token;
}

const char *holdfast_grant(const struct holdfast_session *session)
{
    return session->grant;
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
