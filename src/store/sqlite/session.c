/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reading, examining and writing session files; see session.h. Each lease has a
 * session file, with its expiry, a copy of its keys (the key cache) and a
 * description of its job, the command that runs under the lease. The phase in
 * that description says whether the job has started or ended. The processes of
 * the lease share a flock on the file, so a locked file shows that one of them
 * is alive.
 */
#include "store/sqlite/session.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "store/sqlite/answer.h"
#include "store/sqlite/cgroup.h"
#include "store/sqlite/files.h"
#include "store/sqlite/key_cache.h"
#include "store/sqlite/sqlite.h"
#include "store/sqlite/txn.h"

#define MAGIC UINT64_C(0x4846534553530001)
/* The offset in the file of a member of struct hf_sqlite_session. */
#define AT(part)                                                               \
    (HF_STORE_STATE_BYTES + (off_t)offsetof(struct hf_sqlite_session, part))

struct hf_sqlite_run_name hf_sqlite_run_name(char letter, uint64_t number)
{
    struct hf_sqlite_run_name name;

    snprintf(name.text, sizeof(name.text), "%c-%016llx", letter,
             (unsigned long long)number);
    return name;
}

int hf_sqlite_session_open(struct hf_sqlite *sq, hf_lease_id lease,
                           enum hf_sqlite_how how)
{
    return hf_sqlite_open_file(sq, sq->run_fd,
                               hf_sqlite_run_name('s', lease).text, how, NULL);
}

void hf_sqlite_session_unlink(struct hf_sqlite *sq, hf_lease_id lease)
{
    (void)sq->sys->unlink(sq->sys, sq->run_fd,
                          hf_sqlite_run_name('s', lease).text);
}

static uint64_t job_sum(const struct hf_sqlite_session *session)
{
    uint64_t sum = hf_db_checksum(&session->job,
                                  offsetof(struct hf_sqlite_job, sum), MAGIC);

    return hf_db_checksum(session->cgroup, session->job.cgroup_size, sum);
}

static uint64_t term_sum(const struct hf_sqlite_term *term)
{
    return hf_db_checksum(term, offsetof(struct hf_sqlite_term, sum), MAGIC);
}

/* ---- reading ---- */

bool hf_sqlite_session_read(struct hf_sys *sys, int fd,
                            struct hf_sqlite_session *session)
{
    const struct hf_sqlite_job *job = &session->job;
    const struct hf_sqlite_term *term = &session->term;

    memset(session, 0, sizeof(*session));
    if (sys->pread(sys, fd, session, sizeof(*session), AT(job)) < 0 ||
        job->cgroup_size >= HF_SQLITE_CGROUP_MAX)
        return false;
    session->cgroup[job->cgroup_size] = '\0';
    return job->magic == MAGIC && job->sum == job_sum(session) &&
           term->sum == term_sum(term) && job->lease &&
           job->phase <= HF_PHASE_GONE && term->ttl_ms > 0 &&
           term->ttl_ms <= HF_DB_TTL_MAX_MS;
}

static bool read_ours(struct hf_sqlite *sq, int fd,
                      struct hf_sqlite_session *session)
{
    return hf_sqlite_session_read(sq->sys, fd, session) &&
           hf_sqlite_is_same(session->job.id, sq->super.id);
}

bool hf_sqlite_session_is_intact(struct hf_sqlite *sq,
                                 const struct hf_sqlite_lease *own,
                                 struct hf_sqlite_session *session)
{
    struct stat about;

    return read_ours(sq, own->fd, session) &&
           session->job.phase >= own->phase &&
           session->changed != HF_SQLITE_ENDED &&
           !sq->sys->lstat(sq->sys, sq->run_fd,
                           hf_sqlite_run_name('s', own->id).text, &about) &&
           about.st_ino == own->ino;
}

/*
 * Return the wall-clock time at which the steady clock was 0. This value
 * changes only with a reboot, a suspension or a step of the wall clock.
 */
static int64_t booted_wall_ns(struct hf_sys *sys)
{
    return hf_add_saturated(sys->wall(sys).ns, -sys->steady(sys).ns);
}

/*
 * A container may have a boot id of its own, so a different boot id does not
 * prove a reboot. But all containers share the kernel's clocks. So the file
 * also counts as being from this boot if it records the same booted_wall_ns as
 * we compute now, and its last renewal is not in the future on the steady
 * clock.
 */
bool hf_sqlite_session_is_of_this_boot(struct hf_sqlite *sq,
                                       const struct hf_sqlite_session *session)
{
    /* This tolerance is shorter than any reboot, and longer than the delay
     * between reading the two clocks. */
    const int64_t tolerance_ns = hf_duration_ms(5000).ns;
    struct hf_time renewed_at =
        hf_time_sub((struct hf_time){session->term.expires},
                    hf_duration_ms(session->term.ttl_ms));
    int64_t booted;

    if (hf_sqlite_is_same(session->job.boot, sq->boot))
        return true;
    booted = booted_wall_ns(sq->sys);
    return session->job.booted_wall_ns > booted - tolerance_ns &&
           session->job.booted_wall_ns < booted + tolerance_ns &&
           hf_time_reached(renewed_at, sq->sys->steady(sq->sys));
}

static bool may_have_job(struct hf_sqlite *sq,
                         const struct hf_sqlite_session *session)
{
    return (session->job.phase == HF_PHASE_STARTED ||
            session->job.phase == HF_PHASE_LEFT) &&
           hf_sqlite_session_is_of_this_boot(sq, session);
}

/*
 * An unlocked session file alone does not prove that the job is dead, because
 * programs may close the descriptors that they inherit. So the lease counts as
 * dead only if one more thing is true: its phase shows that no job is running,
 * the machine was rebooted, or the job's cgroup is empty.
 */
void hf_sqlite_session_examine(struct hf_sqlite *sq, int fd,
                               struct hf_sqlite_evidence *found)
{
    struct hf_sqlite_session *session = &found->session;
    struct flock term = {.l_type = F_WRLCK};
    int locked;

    *found = (struct hf_sqlite_evidence){.exists = fd >= 0};
    if (fd < 0)
        return;
    /* Try the lock before reading the file. If we get the lock, the processes
     * of the lease have closed the file, so they cannot change it after our
     * read. */
    locked = sq->sys->try_lock(sq->sys, fd, HF_LOCK_SHARED);
    found->is_valid = read_ours(sq, fd, session) &&
                      !sq->sys->fstat(sq->sys, fd, &found->about) &&
                      found->about.st_ino == session->term.ino;
    if (found->is_valid)
        found->expires.ns = session->term.expires;
    if (locked == -EWOULDBLOCK) {
        found->proof = HF_PROOF_LIVES;
        if (!fcntl(fd, F_OFD_GETLK, &term))
            found->expires.ns = MAX(found->expires.ns, term.l_len);
    } else if (!locked && found->is_valid &&
               (!may_have_job(sq, session) ||
                hf_sqlite_cgroup_is_empty(sq, session->cgroup,
                                          &session->job))) {
        found->proof = HF_PROOF_DEAD;
    }
}

void hf_sqlite_session_examine_lease(struct hf_sqlite *sq, hf_lease_id lease,
                                     struct hf_sqlite_evidence *found)
{
    int fd = hf_sqlite_session_open(sq, lease, HF_SQLITE_IF_USABLE);

    hf_sqlite_session_examine(sq, fd, found);
    hf_sqlite_close_fd(sq->sys, &fd);
}

bool hf_sqlite_sessions(struct hf_sqlite *sq,
                        void (*visit)(struct hf_sqlite *, hf_lease_id, void *),
                        void *argument)
{
    int fd = sq->sys->open(sq->sys, sq->run_fd, ".", O_RDONLY | O_DIRECTORY, 0);
    DIR *folder = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;

    if (!folder) {
        hf_sqlite_check_call(&sq->db, fd < 0 ? fd : -errno, "list", sq->run);
        hf_sqlite_close_fd(sq->sys, &fd);
        return false;
    }
    while (hf_db_ok(&sq->db) && (entry = readdir(folder))) {
        const char *name = entry->d_name;
        hf_lease_id lease = name[1] == '-' ? strtoull(name + 2, NULL, 16) : 0;

        if (lease && !strcmp(name, hf_sqlite_run_name('s', lease).text))
            visit(sq, lease, argument);
    }
    closedir(folder);
    return hf_db_ok(&sq->db);
}

static void find_of_this_boot(struct hf_sqlite *sq, hf_lease_id lease,
                              void *exists)
{
    struct hf_sqlite_evidence found;

    hf_sqlite_session_examine_lease(sq, lease, &found);
    /* A reboot releases all file locks, so a locked file is from this boot. */
    *(bool *)exists |= found.is_valid &&
                       (found.proof == HF_PROOF_LIVES ||
                        hf_sqlite_session_is_of_this_boot(sq, &found.session));
}

bool hf_sqlite_was_rebooted(struct hf_sqlite *sq)
{
    bool exists = false;

    return !hf_sqlite_is_same(sq->db.meta.boot, sq->boot) &&
           (sq->run_fd < 0 ||
            hf_sqlite_sessions(sq, find_of_this_boot, &exists)) &&
           !exists;
}

/* ---- writing ---- */

static bool check_write(struct hf_sqlite *sq, ssize_t got)
{
    return hf_sqlite_check_call(&sq->db, got, "write a session file in",
                                sq->run);
}

static bool write_at(struct hf_sqlite *sq, int fd, const void *bytes,
                     size_t size, off_t at)
{
    return hf_db_ok(&sq->db) &&
           check_write(sq, sq->sys->pwrite(sq->sys, fd, bytes, size, at));
}

static void describe_job(struct hf_sqlite *sq,
                         const struct hf_sqlite_lease *lease,
                         struct hf_sqlite_session *session)
{
    size_t size = lease->cgroup ? strlen(lease->cgroup) : 0;
    struct hf_sqlite_job *job = &session->job;

    *job = (struct hf_sqlite_job){.magic = MAGIC,
                                  .lease = lease->id,
                                  .booted_wall_ns = booted_wall_ns(sq->sys),
                                  .pid = sq->pid,
                                  .phase = lease->phase,
                                  .left_wall_ms = lease->left.wall_ms,
                                  .left_status = lease->left.status};
    memcpy(job->id, sq->super.id, sizeof(job->id));
    memcpy(job->boot, sq->boot, sizeof(job->boot));
    /* A cgroup path that is too long is left out. The cgroup then cannot prove
     * that the job is dead. */
    if (size && size < HF_SQLITE_CGROUP_MAX) {
        job->cgroup_size = (uint32_t)size;
        hf_sqlite_cgroup_identify(sq, lease->cgroup, job);
        memcpy(session->cgroup, lease->cgroup, size);
    }
    job->sum = job_sum(session);
}

bool hf_sqlite_session_phase(struct hf_sqlite *sq,
                             const struct hf_sqlite_lease *own)
{
    struct hf_sqlite_session session = {.changed = 0};

    describe_job(sq, own, &session);
    /* Write the path of the cgroup first. Readers ignore the path until
     * job.cgroup_size is set, so a reader never sees a size without the
     * path. */
    if (session.job.cgroup_size)
        write_at(sq, own->fd, session.cgroup, session.job.cgroup_size,
                 AT(cgroup));
    return write_at(sq, own->fd, &session.job, sizeof(session.job), AT(job));
}

/*
 * The expiry is also stored as the length of a byte-range lock on the file.
 * Unlike the file's contents, a lock cannot be read half written, and it
 * remains if an older copy is written over the file.
 */
bool hf_sqlite_session_renew(struct hf_sqlite *sq, int fd, int64_t ttl_ms,
                             struct hf_time expires)
{
    struct hf_sqlite_term term = {.ttl_ms = ttl_ms, .expires = expires.ns};
    struct flock lock = {.l_type = F_RDLCK, .l_len = expires.ns};
    struct stat about;

    if (!check_write(sq, sq->sys->fstat(sq->sys, fd, &about)))
        return false;
    (void)fcntl(fd, F_OFD_SETLK, &lock);
    term.ino = about.st_ino;
    term.sum = term_sum(&term);
    return write_at(sq, fd, &term, sizeof(term), AT(term));
}

void hf_sqlite_session_announce(struct hf_sqlite *sq, hf_lease_id lease,
                                uint64_t revision)
{
    int fd = hf_sqlite_session_open(sq, lease, HF_SQLITE_IF_THERE);

    /* A missing file is no error, because its holder notices the loss by
     * itself. */
    if (fd >= 0)
        write_at(sq, fd, &revision, sizeof(revision), AT(changed));
    hf_sqlite_close_fd(sq->sys, &fd);
}

bool hf_sqlite_session_create(struct hf_sqlite *sq,
                              struct hf_sqlite_lease *lease)
{
    struct {
        uint8_t client[HF_STORE_STATE_BYTES];
        struct hf_sqlite_session session;
    } file = {.client = {0}};
    struct hf_sqlite_term *term = &file.session.term;
    struct hf_sys *sys = sq->sys;
    struct stat about;
    int fd;

    if (hf_db_ok(&sq->db) && (lease->has_keys || lease->fd >= 0))
        hf_sqlite_session_unlink(sq, lease->id);
    fd = hf_sqlite_open_file(sq, sq->run_fd,
                             hf_sqlite_run_name('s', lease->id).text,
                             HF_SQLITE_NEW, &about);
    if (fd < 0)
        return check_write(sq, -ENOENT);
    if (lease->fd >= 0)
        (void)sys->pread(sys, lease->fd, file.client, sizeof(file.client), 0);
    describe_job(sq, lease, &file.session);
    *term =
        (struct hf_sqlite_term){lease->ttl_ms, lease->expires.ns, about.st_ino,
                                .is_placeholder = !lease->path};
    term->sum = term_sum(term);
    check_write(sq, sys->try_lock(sys, fd, HF_LOCK_EXCLUSIVE));
    write_at(sq, fd, &file, sizeof(file), 0);
    if (lease->cache.size)
        hf_sqlite_session_write_cache(sq, fd, &lease->cache);
    /* Move the new file to the old descriptor number, because the client uses
     * that number. */
    if (hf_db_ok(&sq->db) && lease->fd >= 0 &&
        TEMP_FAILURE_RETRY(dup3(fd, lease->fd, O_CLOEXEC)) < 0)
        check_write(sq, -errno);
    if (hf_db_ok(&sq->db)) {
        lease->fd = lease->fd < 0 ? fd : lease->fd;
        lease->ino = about.st_ino;
    } else {
        hf_sqlite_session_unlink(sq, lease->id);
    }
    if (fd != lease->fd)
        sys->close(sys, fd);
    return hf_db_ok(&sq->db);
}

/* ---- the copy of the key cache ---- */

struct cache_header {
    uint64_t size;
    uint64_t sum;
};

/*
 * The header and the cache are written with one system call, so that a process
 * that is killed cannot leave only one of them.
 */
bool hf_sqlite_session_write_cache(struct hf_sqlite *sq, int fd,
                                   const struct hf_buf *cache)
{
    struct cache_header *header =
        hf_db_alloc(&sq->db, &sq->db.arena, sizeof(*header) + cache->size);

    if (!header)
        return false;
    header->size = cache->size;
    header->sum = hf_db_checksum(cache->data, cache->size, 3);
    if (cache->size)
        memcpy(header + 1, cache->data, cache->size);
    return write_at(sq, fd, header, sizeof(*header) + cache->size,
                    HF_SQLITE_CACHE_AT);
}

struct hf_buf hf_sqlite_session_read_cache(struct hf_sqlite *sq, int fd)
{
    struct cache_header header = {.size = 0};
    struct hf_buf cache = {.size = 0};
    struct hf_sys *sys = sq->sys;

    (void)sys->pread(sys, fd, &header, sizeof(header), HF_SQLITE_CACHE_AT);
    if (header.size && header.size <= HF_SQLITE_CACHE_MAX)
        cache.data = malloc(header.size);
    if (cache.data &&
        sys->pread(sys, fd, cache.data, header.size,
                   HF_SQLITE_CACHE_AT + sizeof(header)) ==
            (ssize_t)header.size &&
        header.sum == hf_db_checksum(cache.data, header.size, 3))
        cache.size = header.size;
    return cache;
}

/* ---- the end of a lease ---- */

/*
 * Write one 64-bit word to the session file of a lease, if possible. This never
 * records an error.
 */
static void write_word(struct hf_sqlite *sq, hf_lease_id lease, uint64_t word,
                       off_t at)
{
    int fd = hf_db_ok(&sq->db)
                 ? hf_sqlite_session_open(sq, lease, HF_SQLITE_IF_USABLE)
                 : -1;

    if (fd >= 0)
        (void)sq->sys->pwrite(sq->sys, fd, &word, sizeof(word), at);
    hf_sqlite_close_fd(sq->sys, &fd);
}

/*
 * When the keys of a lease are taken over, its job is normally dead already.
 * The job may still be running if the processes that should have killed it are
 * late, stopped or dead.
 */
bool hf_sqlite_session_stop(struct hf_sqlite *sq,
                            const struct hf_sqlite_evidence *found)
{
    const struct hf_sqlite_session *session = &found->session;
    const struct hf_sqlite_job *job = &session->job;
    bool is_empty;

    if (!found->is_valid || !may_have_job(sq, session))
        return true;
    /* Killing may take a second, so do not repeat it on each try while we wait
     * for the same job. */
    is_empty = (sq->waits_for_jobs && sq->late_job == job->lease) ||
               hf_sqlite_cgroup_kill(sq, session->cgroup, job, &found->about);
    if (sq->waits_for_jobs && found->proof == HF_PROOF_LIVES &&
        !hf_sqlite_cgroup_is_empty(sq, session->cgroup, job)) {
        /* Note in the file that the keys are wanted. The job's guardian then
         * stops waiting for a renewal, and kills the job. */
        write_word(sq, job->lease, (uint64_t)session->term.expires, AT(wanted));
        return false;
    }
    if (!is_empty)
        hf_db_notify(
            &sq->db,
            "the lease of the previous holder has expired, but its job could "
            "not be killed: processes are still running, see %s/cgroup.procs",
            session->cgroup);
    return true;
}

void hf_sqlite_session_end(struct hf_sqlite *sq, hf_lease_id lease)
{
    write_word(sq, lease, HF_SQLITE_ENDED, AT(changed));
}

/* ---- functions that need no handle ---- */

int hf_sqlite_lease_has_ended(struct hf_sys *sys, int state_fd, bool *has_ended)
{
    struct hf_sqlite_session session;
    struct stat about;
    int got;

    if (!hf_sqlite_session_read(sys, state_fd, &session))
        return -EBADMSG;
    *has_ended = session.changed == HF_SQLITE_ENDED ||
                 session.wanted == session.term.expires;
    if (*has_ended)
        return 0;
    got = sys->fstat(sys, state_fd, &about);
    return !got && about.st_nlink == 0 ? -ESTALE : got;
}

int hf_sqlite_job_phase(struct hf_sys *sys, int state_fd,
                        enum hf_lease_phase phase)
{
    struct hf_sqlite_session session;
    ssize_t put;

    if (!hf_sqlite_session_read(sys, state_fd, &session))
        return -EBADMSG;
    session.job.phase = phase;
    session.job.left_wall_ms = session.job.left_status = 0;
    session.job.sum = job_sum(&session);
    put =
        sys->pwrite(sys, state_fd, &session.job, sizeof(session.job), AT(job));
    return put < 0 ? (int)put : 0;
}
