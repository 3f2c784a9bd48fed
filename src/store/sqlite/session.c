/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/session.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/sqlite/cgroup.h"
#include "store/sqlite/note.h"
#include "store/sqlite/place.h"

#define HEAD_MAGIC UINT64_C(0x4846534553530001)

/* Offsets in the file. The first bytes belong to the client. */
enum {
    HEAD_AT = HF_STORE_STATE_BYTES,
    CHANGED_AT = HEAD_AT + 184,
    TERM_AT = HEAD_AT + 192,
    CGROUP_AT = HEAD_AT + 256,
    NOTE_AT = HF_SQLITE_NOTE_AT
};

_Static_assert(sizeof(struct hf_sqlite_session_head) <= CHANGED_AT - HEAD_AT,
               "the head is too long");
_Static_assert(sizeof(struct hf_sqlite_session_term) <= CGROUP_AT - TERM_AT,
               "the term reaches into the path");

void hf_sqlite_session_name(hf_lease_id lease,
                            char name[HF_SQLITE_SESSION_NAME])
{
    snprintf(name, HF_SQLITE_SESSION_NAME, "s-%016llx",
             (unsigned long long)lease);
}

/* ---- format ---- */

static uint64_t head_sum(const struct hf_sqlite_session_head *head,
                         const char *cgroup)
{
    uint64_t sum = hf_sqlite_sum(
        head, offsetof(struct hf_sqlite_session_head, sum), HEAD_MAGIC);

    return hf_sqlite_sum(cgroup, head->cgroup_size, sum);
}

static uint64_t term_sum(const struct hf_sqlite_session_term *term)
{
    return hf_sqlite_sum(term, offsetof(struct hf_sqlite_session_term, sum),
                         HEAD_MAGIC);
}

/* Everything between the client's bytes and the note. */
struct page {
    uint8_t bytes[NOTE_AT - HEAD_AT];
};

static bool read_page(struct hf_sys *sys, int fd, struct page *page)
{
    ssize_t got;

    memset(page, 0, sizeof(*page));
    got = sys->pread(sys, fd, page->bytes, sizeof(page->bytes), HEAD_AT);
    return got >=
           TERM_AT - HEAD_AT + (ssize_t)sizeof(struct hf_sqlite_session_term);
}

static const char *page_cgroup(const struct page *page)
{
    return (const char *)page->bytes + CGROUP_AT - HEAD_AT;
}

static void parse_page(const struct page *page,
                       struct hf_sqlite_session *session)
{
    struct hf_sqlite_session_head *head = &session->head;
    struct hf_sqlite_session_term *term = &session->term;

    memcpy(head, page->bytes, sizeof(*head));
    memcpy(term, page->bytes + TERM_AT - HEAD_AT, sizeof(*term));
    memcpy(&session->changed, page->bytes + CHANGED_AT - HEAD_AT,
           sizeof(session->changed));
    session->is_whole = head->magic == HEAD_MAGIC &&
                        head->cgroup_size < HF_SQLITE_CGROUP_MAX &&
                        head->sum == head_sum(head, page_cgroup(page)) &&
                        term->sum == term_sum(term) && head->lease != 0 &&
                        head->phase <= HF_PHASE_GONE;
}

/* The same, and it must belong to this store. */
static void parse_ours(const struct hf_sqlite *sq, const struct page *page,
                       struct hf_sqlite_session *session)
{
    parse_page(page, session);
    session->is_whole =
        session->is_whole &&
        !memcmp(session->head.id, sq->mark.id, sizeof(session->head.id));
}

void hf_sqlite_session_read(struct hf_sqlite *sq, int fd,
                            struct hf_sqlite_session *session)
{
    struct page page;

    *session = (struct hf_sqlite_session){.is_there = true};
    if (read_page(sq->sys, fd, &page))
        parse_ours(sq, &page, session);
}

enum hf_err hf_sqlite_session_tell(struct hf_sqlite *sq, hf_lease_id lease,
                                   uint64_t revision, struct hf_error *error)
{
    ssize_t put;
    int fd;
    enum hf_err err = hf_sqlite_session_open(sq, lease, &fd, error);

    /* The owner notices by itself that its file is gone. */
    if (err || fd < 0)
        return err;
    put = sq->sys->pwrite(sq->sys, fd, &revision, sizeof(revision), CHANGED_AT);
    sq->sys->close(sq->sys, fd);
    if (put < 0)
        return hf_sqlite_place_error(
            error, (int)-put, "write a session file in", sq->place.run, "");
    return HF_ERR_OK;
}

/* ---- proof ---- */

static enum hf_lease_proof prove(struct hf_sqlite *sq, int fd,
                                 struct hf_sqlite_session *session)
{
    int locked = sq->sys->try_lock(sq->sys, fd, HF_LOCK_SHARED);
    const struct hf_sqlite_session_head *head = &session->head;
    struct flock term = {.l_type = F_WRLCK};
    struct stat about;
    struct page page;

    /* Read after locking: whoever held the lock no longer writes. */
    if (read_page(sq->sys, fd, &page))
        parse_ours(sq, &page, session);
    if (sq->sys->fstat(sq->sys, fd, &about) ||
        about.st_ino != session->term.ino)
        session->is_whole = false;
    if (session->is_whole)
        session->expires = session->term.expires;
    if (locked == -EWOULDBLOCK) {
        if (!fcntl(fd, F_OFD_GETLK, &term) && term.l_len > session->expires)
            session->expires = term.l_len;
        return HF_PROOF_LIVES;
    }
    if (locked || !session->is_whole)
        return HF_PROOF_NONE;
    if (memcmp(head->boot, sq->boot, sizeof(head->boot)) != 0)
        return HF_PROOF_DEAD;
    switch ((enum hf_lease_phase)head->phase) {
    case HF_PHASE_NOTHING_STARTED:
    case HF_PHASE_GONE:
        return HF_PROOF_DEAD;
    case HF_PHASE_STARTED:
    case HF_PHASE_LEFT:
        break;
    }
    return hf_sqlite_cgroup_is_empty(sq, page_cgroup(&page), head)
               ? HF_PROOF_DEAD
               : HF_PROOF_NONE;
}

enum hf_err hf_sqlite_session_open(struct hf_sqlite *sq, hf_lease_id lease,
                                   int *fd, struct hf_error *error)
{
    char name[HF_SQLITE_SESSION_NAME];

    hf_sqlite_session_name(lease, name);
    *fd = -1;
    if (sq->run_fd < 0)
        return HF_ERR_OK;
    return hf_sqlite_place_open(sq, sq->run_fd, sq->place.run, name,
                                HF_SQLITE_OPEN_IF_THERE, fd, NULL, error);
}

void hf_sqlite_session_prove(struct hf_sqlite *sq, hf_lease_id lease,
                             struct hf_sqlite_session *session)
{
    struct hf_error ignored;
    int fd;

    *session = (struct hf_sqlite_session){.proof = HF_PROOF_NONE};
    /* A file that fails the ownership checks proves nothing. */
    if (hf_sqlite_session_open(sq, lease, &fd, &ignored) || fd < 0)
        return;
    hf_sqlite_session_prove_open(sq, fd, session);
    sq->sys->close(sq->sys, fd);
}

void hf_sqlite_session_prove_open(struct hf_sqlite *sq, int fd,
                                  struct hf_sqlite_session *session)
{
    *session = (struct hf_sqlite_session){.is_there = true};
    session->proof = prove(sq, fd, session);
}

/* ---- creating and writing ---- */

/* Fill in the head and the path of `page`; returns the size to write. */
static size_t fill_head(struct hf_sqlite *sq,
                        const struct hf_sqlite_lease *lease, struct page *page)
{
    struct hf_sqlite_session_head head = {
        .magic = HEAD_MAGIC,
        .lease = lease->id,
        .pid = sq->pid,
        .phase = lease->phase,
        .left_wall_ms = lease->left.wall_ms,
        .left_status = lease->left.status,
    };
    size_t size = lease->cgroup ? strlen(lease->cgroup) : 0;

    memcpy(head.id, sq->mark.id, sizeof(head.id));
    memcpy(head.boot, sq->boot, sizeof(head.boot));
    /* A path that is too long is left out, and then proves nothing. */
    if (size && size < HF_SQLITE_CGROUP_MAX) {
        head.cgroup_size = (uint32_t)size;
        hf_sqlite_cgroup_identify(sq, lease->cgroup, &head);
        memcpy(page->bytes + CGROUP_AT - HEAD_AT, lease->cgroup, size);
    }
    head.sum = head_sum(&head, page_cgroup(page));
    memcpy(page->bytes, &head, sizeof(head));
    return CGROUP_AT - HEAD_AT + (size_t)head.cgroup_size;
}

enum hf_err hf_sqlite_session_phase(struct hf_sqlite *sq,
                                    const struct hf_sqlite_lease *lease,
                                    struct hf_error *error)
{
    struct page page = {{0}};
    size_t size = fill_head(sq, lease, &page);
    ssize_t put = 0;

    /* Write the path first: it means nothing without the head. Leave the term
     * alone, because other processes may be writing it. */
    if (size > CGROUP_AT - HEAD_AT)
        put = sq->sys->pwrite(sq->sys, lease->fd,
                              page.bytes + CGROUP_AT - HEAD_AT,
                              size - (CGROUP_AT - HEAD_AT), CGROUP_AT);
    if (put >= 0)
        put = sq->sys->pwrite(sq->sys, lease->fd, page.bytes,
                              sizeof(struct hf_sqlite_session_head), HEAD_AT);
    if (put < 0)
        return hf_sqlite_place_error(error, (int)-put, "write", lease->path,
                                     "");
    return HF_ERR_OK;
}

/* The expiry is also the length of a lock on the file. That cannot be read half
 * written, and stays if an older copy is written over the file. */
int hf_sqlite_session_renew(struct hf_sqlite *sq, int fd, int64_t ttl_ms,
                            struct hf_time expires)
{
    struct hf_sqlite_session_term term = {.ttl_ms = ttl_ms,
                                          .expires = expires.ns};
    struct flock lock = {.l_type = F_RDLCK, .l_len = expires.ns};
    struct stat about;
    ssize_t put = sq->sys->fstat(sq->sys, fd, &about);

    if (put)
        return (int)put;
    (void)fcntl(fd, F_OFD_SETLK, &lock);
    term.ino = about.st_ino;
    term.sum = term_sum(&term);
    put = sq->sys->pwrite(sq->sys, fd, &term, sizeof(term), TERM_AT);
    return put < 0 ? (int)put : 0;
}

/* Write a new file in one call. */
static int write_new(struct hf_sqlite *sq, int fd,
                     const struct hf_sqlite_lease *lease, ino_t ino)
{
    struct {
        uint8_t client[HF_STORE_STATE_BYTES];
        struct page page;
    } all = {{0}, {{0}}};
    struct hf_sqlite_session_term term = {
        .ttl_ms = lease->ttl_ms,
        .expires = lease->expires.ns,
        .ino = ino,
        .is_stand_in = !lease->path,
    };
    size_t size = fill_head(sq, lease, &all.page);
    ssize_t put;

    if (lease->fd >= 0)
        (void)sq->sys->pread(sq->sys, lease->fd, all.client, sizeof(all.client),
                             0);
    term.sum = term_sum(&term);
    memcpy(all.page.bytes + TERM_AT - HEAD_AT, &term, sizeof(term));
    put = sq->sys->pwrite(sq->sys, fd, &all, sizeof(all.client) + size, 0);
    return put < 0 ? (int)put : 0;
}

/* Keep the number of the descriptor, because the client uses it. */
static int take_place_of(struct hf_sqlite *sq, int fd, int old_fd)
{
    int got = TEMP_FAILURE_RETRY(dup3(fd, old_fd, O_CLOEXEC));
    int errnum = errno;

    sq->sys->close(sq->sys, fd);
    return got < 0 ? -errnum : 0;
}

enum hf_err hf_sqlite_session_make(struct hf_sqlite *sq,
                                   struct hf_sqlite_lease *lease,
                                   struct hf_error *error)
{
    struct hf_sys *sys = sq->sys;
    char name[HF_SQLITE_SESSION_NAME];
    struct stat about;
    enum hf_err err;
    int got;
    int fd;

    hf_sqlite_session_name(lease->id, name);
    if (lease->has_row || lease->fd >= 0)
        (void)sys->unlink(sys, sq->run_fd, name);
    err = hf_sqlite_place_open(sq, sq->run_fd, sq->place.run, name,
                               HF_SQLITE_OPEN_NEW, &fd, &about, error);
    if (err)
        return err;
    if (fd < 0)
        return hf_sqlite_place_error(error, EEXIST, "make", sq->place.run,
                                     name);
    got = sys->try_lock(sys, fd, HF_LOCK_EXCLUSIVE);
    if (!got)
        got = write_new(sq, fd, lease, about.st_ino);
    if (!got && lease->note.size)
        got = hf_sqlite_note_write(sq, fd, &lease->note);
    if (!got && lease->fd >= 0) {
        got = take_place_of(sq, fd, lease->fd);
        fd = lease->fd;
    }
    if (!got) {
        lease->fd = fd;
        lease->ino = about.st_ino;
        return HF_ERR_OK;
    }
    (void)sys->unlink(sys, sq->run_fd, name);
    if (fd != lease->fd)
        sys->close(sys, fd);
    return hf_sqlite_place_error(error, -got, "make", sq->place.run, name);
}

enum hf_err hf_sqlite_session_stand_in(struct hf_sqlite *sq, hf_lease_id id,
                                       int64_t ttl_ms, struct hf_error *error)
{
    struct hf_sqlite_lease lease = {
        .id = id,
        .ttl_ms = ttl_ms,
        .expires = hf_time_add(sq->sys->steady(sq->sys), hf_span_ms(ttl_ms)),
        .fd = -1,
        .has_row = true,
        .phase = HF_PHASE_STARTED};
    enum hf_err err = hf_sqlite_session_make(sq, &lease, error);

    if (!err)
        sq->sys->close(sq->sys, lease.fd);
    return err;
}

bool hf_sqlite_session_is_lost(struct hf_sqlite *sq,
                               const struct hf_sqlite_lease *lease)
{
    char name[HF_SQLITE_SESSION_NAME];
    struct hf_sqlite_session session;
    struct stat named;

    hf_sqlite_session_name(lease->id, name);
    hf_sqlite_session_read(sq, lease->fd, &session);
    return !session.is_whole || session.head.phase < lease->phase ||
           sq->sys->lstat(sq->sys, sq->run_fd, name, &named) ||
           named.st_ino != lease->ino;
}

void hf_sqlite_session_stop(struct hf_sqlite *sq, hf_lease_id lease)
{
    struct hf_sqlite_session session = {.is_whole = false};
    struct hf_error ignored;
    struct stat about;
    struct page page;
    int fd;

    if (hf_sqlite_session_open(sq, lease, &fd, &ignored) || fd < 0)
        return;
    if (read_page(sq->sys, fd, &page))
        parse_ours(sq, &page, &session);
    if (session.is_whole &&
        (session.head.phase == HF_PHASE_STARTED ||
         session.head.phase == HF_PHASE_LEFT) &&
        !memcmp(session.head.boot, sq->boot, sizeof(session.head.boot)) &&
        !sq->sys->fstat(sq->sys, fd, &about) &&
        !hf_sqlite_cgroup_kill(sq, page_cgroup(&page), &session.head, &about))
        hf_sqlite_note(sq,
                       "the lease of the previous holder has expired, but its "
                       "job could not be killed: processes are still running, "
                       "see %s/cgroup.procs",
                       page_cgroup(&page));
    sq->sys->close(sq->sys, fd);
}

void hf_sqlite_session_end(struct hf_sqlite *sq, hf_lease_id lease)
{
    char name[HF_SQLITE_SESSION_NAME];
    struct hf_error ignored;

    hf_sqlite_session_name(lease, name);
    (void)hf_sqlite_session_tell(sq, lease, HF_SQLITE_ENDED, &ignored);
    (void)sq->sys->unlink(sq->sys, sq->run_fd, name);
}

/* ---- functions that need no handle ---- */

/* Read a session file of any store. */
static bool read_any(struct hf_sys *sys, int fd, struct page *page,
                     struct hf_sqlite_session *session)
{
    *session = (struct hf_sqlite_session){.is_there = true};
    if (read_page(sys, fd, page))
        parse_page(page, session);
    return session->is_whole;
}

int hf_sqlite_lease_has_ended(struct hf_sys *sys, int state_fd, bool *has_ended)
{
    struct hf_sqlite_session session;
    struct stat about;
    struct page page;
    int got;

    if (!read_any(sys, state_fd, &page, &session))
        return -EBADMSG;
    *has_ended = session.changed == HF_SQLITE_ENDED;
    if (*has_ended)
        return 0;
    got = sys->fstat(sys, state_fd, &about);
    if (got)
        return got;
    return about.st_nlink == 0 ? -ESTALE : 0;
}

int hf_sqlite_job_phase(struct hf_sys *sys, int state_fd,
                        enum hf_lease_phase phase)
{
    struct hf_sqlite_session session;
    struct hf_sqlite_session_head *head = &session.head;
    struct page page;
    ssize_t put;

    if (!read_any(sys, state_fd, &page, &session))
        return -EBADMSG;
    head->phase = phase;
    head->left_wall_ms = head->left_status = 0;
    head->sum = head_sum(head, page_cgroup(&page));
    put = sys->pwrite(sys, state_fd, head, sizeof(*head), HEAD_AT);
    return put < 0 ? (int)put : 0;
}
