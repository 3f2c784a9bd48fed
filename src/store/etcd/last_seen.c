/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/field.h"
#include "base/hex.h"
#include "base/siphash.h"
#include "store/etcd/state.h"

enum { FILE_VERSION = 1, FILE_SIZE = 4096 };

/* Commits are saved this often, by a thread, so that a slow disk delays no
 * renewal. Epochs and seals are saved before they are used. */
#define SAVE_EVERY hf_span_ms(1000)

#define FIELD(name, member, kind)                                              \
    HF_FIELD_AS(name, struct hf_etcd_memory, member, kind, ALWAYS)
static const struct hf_field fields[] = {
    FIELD("version", version, U32),
    FIELD("name", name, DECIMAL),
    FIELD("store_id", identity.id, HEX),
    FIELD("epoch_min", identity.epoch_min, U32),
    FIELD("open_epoch", open_epoch, U32),
    FIELD("revision", revision, DECIMAL),
    FIELD("heartbeat", heartbeat, DECIMAL),
    FIELD("commit_key", commit.key, TEXT),
    FIELD("commit_revision", commit.revision, DECIMAL),
    FIELD("commit_size", commit.size, U64),
    FIELD("commit_hash", commit.hash, DECIMAL),
    FIELD("ttl_ms", ttl_ms, I64),
    FIELD("failed", failed, TEXT),
    HF_FIELD_END,
};

/* ---- the state file ------------------------------------------------------ */

/* This and the next two return 0 or -errno. */
static int sync_and_close(struct hf_sys *sys, int fd)
{
    int status = sys->fsync(sys, fd);

    (void)sys->close(sys, fd);
    return status;
}

static int replace(struct hf_sys *sys, const char *path,
                   const struct hf_buf *text)
{
    char draft[PATH_MAX];
    ssize_t written;
    int status;
    int fd;

    snprintf(draft, sizeof(draft), "%s.new", path);
    fd = sys->open(sys, AT_FDCWD, draft,
                   O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return fd;
    written = sys->pwrite(sys, fd, text->data, text->size, 0);
    status = sync_and_close(sys, fd);
    if (written < 0)
        return (int)written;
    if (!status)
        status = sys->rename(sys, AT_FDCWD, draft, AT_FDCWD, path);
    if (status)
        return status;
    fd = sys->open(sys, AT_FDCWD, dirname(draft), O_RDONLY | O_DIRECTORY, 0);
    return fd < 0 ? fd : sync_and_close(sys, fd);
}

static void *write_copy(void *data)
{
    struct hf_etcd *etcd = data;
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;
    struct hf_buf text = HF_BUF_INIT(FILE_SIZE);

    last_seen->status = -ENOMEM;
    if (!hf_field_encode(fields, &last_seen->copy, &text) &&
        !hf_buf_add(&text, "\n", 1))
        last_seen->status = replace(etcd->sys, last_seen->path, &text);
    hf_buf_clear(&text);
    return NULL;
}

static void begin_save(struct hf_etcd *etcd)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;

    last_seen->memory.revision = etcd->revision;
    last_seen->copy = last_seen->memory;
    last_seen->is_dirty = false;
    last_seen->save_at = hf_time_add(etcd->now, SAVE_EVERY);
}

static int end_save(struct hf_etcd *etcd)
{
    int status = etcd->last_seen.status;

    /* A full disk here is no reason to stop every job. */
    if (status && etcd->checks.has_state_file)
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "cannot write %.400s: %s; after a restart this arbiter may "
                 "not notice that etcd has lost data",
                 etcd->last_seen.path, strerror(-status));
    etcd->last_seen.has_writer = false;
    etcd->last_seen.is_dirty |= status != 0;
    etcd->checks.has_state_file = !status;
    return status;
}

static int save(struct hf_etcd *etcd)
{
    if (etcd->last_seen.has_writer)
        (void)pthread_join(etcd->last_seen.writer, NULL);
    begin_save(etcd);
    (void)write_copy(etcd);
    return end_save(etcd);
}

void hf_etcd_last_seen_save(struct hf_etcd *etcd)
{
    if (etcd->last_seen.path)
        (void)save(etcd);
}

static enum hf_err load(struct hf_etcd *etcd, const char *path,
                        struct hf_error *error)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    struct hf_sys *sys = etcd->sys;
    char text[FILE_SIZE];
    int fd = sys->open(sys, AT_FDCWD, path, O_RDONLY, 0);
    ssize_t size = fd;

    if (fd == -ENOENT) {
        memory->version = FILE_VERSION;
        memory->name = hf_etcd_hash(0, etcd->hash_key, sizeof(etcd->hash_key));
        return HF_ERR_OK;
    }
    if (fd >= 0) {
        size = sys->pread(sys, fd, text, sizeof(text), 0);
        (void)sys->close(sys, fd);
    }
    if (size < 0)
        return hf_error_set_errno(error, HF_ERR_CONFIG, (int)-size,
                                  "cannot read %s", path);
    if (hf_field_decode(fields, text, (size_t)size, memory, error) ||
        memory->version != FILE_VERSION)
        return hf_error_set(
            error, HF_ERR_DAMAGED,
            "the state file %s is damaged or too new; you can remove it if "
            "etcd has lost no data since this arbiter last ran",
            path);
    etcd->revision = memory->revision;
    etcd->last_seen.ttl_ms = memory->ttl_ms;
    return HF_ERR_OK;
}

enum hf_err hf_etcd_last_seen_open(struct hf_etcd *etcd, const char *path,
                                   struct hf_error *error)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;
    struct hf_sys *sys = etcd->sys;
    char lock[PATH_MAX];
    int status;

    last_seen->lock = -ENAMETOOLONG;
    last_seen->path = strdup(path);
    if (!last_seen->path)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (snprintf(lock, sizeof(lock), "%s.lock", path) < PATH_MAX)
        last_seen->lock =
            sys->open(sys, AT_FDCWD, lock, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
    status = last_seen->lock < 0
                 ? last_seen->lock
                 : sys->try_lock(sys, last_seen->lock, HF_LOCK_EXCLUSIVE);
    if (status == -EWOULDBLOCK)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "the state file %s is in use; each arbiter needs "
                            "its own for each cluster",
                            path);
    if (!status && load(etcd, path, error))
        return error->code;
    if (!status)
        status = save(etcd);
    return status ? hf_error_set_errno(error, HF_ERR_CONFIG, -status,
                                       "cannot write the state file %s", path)
                  : HF_ERR_OK;
}

static bool is_dirty(const struct hf_etcd *etcd)
{
    return etcd->last_seen.path &&
           (etcd->last_seen.is_dirty ||
            etcd->revision > etcd->last_seen.memory.revision);
}

void hf_etcd_last_seen_close(struct hf_etcd *etcd)
{
    if (is_dirty(etcd) || etcd->last_seen.has_writer)
        (void)save(etcd);
    if (etcd->last_seen.path && etcd->last_seen.lock >= 0)
        (void)etcd->sys->close(etcd->sys, etcd->last_seen.lock);
    free(etcd->last_seen.path);
}

struct hf_time hf_etcd_last_seen_tend(struct hf_etcd *etcd)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;

    if (etcd->is_ready && !etcd->checks.failed[0] &&
        hf_time_reached(last_seen->minute_ends, etcd->now)) {
        last_seen->minute_ends = hf_time_add(etcd->now, hf_span_ms(60000));
        last_seen->is_dirty |= last_seen->memory.ttl_ms != last_seen->ttl_ms;
        last_seen->memory.ttl_ms = last_seen->ttl_ms;
        last_seen->ttl_ms = hf_etcd_longest_ttl_ms(etcd);
    }
    if (last_seen->has_writer && !pthread_tryjoin_np(last_seen->writer, NULL))
        (void)end_save(etcd);
    if (!last_seen->has_writer && is_dirty(etcd) &&
        hf_time_reached(last_seen->save_at, etcd->now)) {
        begin_save(etcd);
        last_seen->has_writer =
            !pthread_create(&last_seen->writer, NULL, write_copy, etcd);
        if (!last_seen->has_writer)
            (void)save(etcd);
    }
    if (last_seen->has_writer)
        return hf_time_add(etcd->now, hf_span_ms(100));
    return is_dirty(etcd) ? last_seen->save_at : HF_TIME_NEVER;
}

/* ---- what is remembered -------------------------------------------------- */

uint64_t hf_etcd_hash(uint64_t seed, const void *data, size_t size)
{
    uint8_t key[16] = {0};

    memcpy(key, &seed, sizeof(seed));
    return hf_siphash(key, size ? data : "", size);
}

void hf_etcd_last_seen_put(struct hf_etcd *etcd, const char *area,
                           struct hf_bytes key, struct hf_bytes value,
                           uint64_t revision)
{
    struct hf_etcd_commit *commit = &etcd->last_seen.memory.commit;

    if (revision <= commit->revision)
        return;
    /* Other keys might not come back from JSON as they were. */
    for (size_t i = 0; i < key.size; i++) {
        if (key.data[i] < ' ' || key.data[i] > '~')
            return;
    }
    snprintf(commit->key, sizeof(commit->key), "%s%.*s", area, (int)key.size,
             key.data);
    commit->revision = revision;
    commit->size = value.size;
    commit->hash = hf_etcd_hash(0, value.data, value.size);
    etcd->last_seen.is_dirty = true;
}

void hf_etcd_last_seen_txn(struct hf_etcd *etcd,
                           const struct hf_store_request *request,
                           uint64_t revision)
{
    /* A commit to data that is in doubt must not replace the evidence. */
    if (!etcd->is_ready)
        return;
    for (size_t i = 0; i < request->branch_count; i++) {
        const struct hf_branch *of = &request->branches[i];
        const struct hf_action *actions = of->held ? of->then : of->otherwise;
        size_t count = of->held ? of->then_count : of->otherwise_count;

        for (size_t j = 0; j < count; j++) {
            if (actions[j].kind == HF_DO_PUT)
                hf_etcd_last_seen_put(etcd, "kv/", actions[j].key,
                                      actions[j].value, revision);
        }
    }
}

void hf_etcd_last_seen_renewal(struct hf_etcd *etcd, hf_lease_id lease,
                               uint64_t revision)
{
    char name[17];

    if (!etcd->is_ready)
        return;
    hf_hex_number(lease, 16, name);
    hf_etcd_last_seen_put(etcd, "lease/", (struct hf_bytes){name, 16},
                          (struct hf_bytes){0}, revision);
}

void hf_etcd_last_seen_ttl(struct hf_etcd *etcd, int64_t ttl_ms)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;

    if (ttl_ms > last_seen->ttl_ms)
        last_seen->ttl_ms = ttl_ms;
    if (ttl_ms > last_seen->memory.ttl_ms) {
        last_seen->memory.ttl_ms = ttl_ms;
        last_seen->is_dirty = true;
    }
}
