/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state file is a local file in which a handle remembers what it has seen
 * of the etcd cluster, so that it can detect a loss of data. See last_seen.h.
 * After such a loss the store is sealed.
 */
#include "store/etcd/seal/last_seen.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/field.h"
#include "base/hex.h"
#include "base/siphash.h"
#include "store/etcd/lease/timekeeper.h"
#include "store/etcd/state.h"

enum { FILE_VERSION = 1, FILE_SIZE = 4096 };

/*
 * The newest put and revision are saved at most this often. They are saved in
 * the background, so that a slow disk delays no renewal. Epochs and seals are
 * saved at once, before they are used.
 */
#define SAVE_EVERY hf_duration_ms(1000)

#define FIELD(name, member, kind)                                              \
    HF_FIELD_AS(name, struct hf_etcd_memory, member, kind, ALWAYS)
static const struct hf_field fields[] = {
    FIELD("version", version, U32),
    FIELD("name", name, DECIMAL),
    FIELD("store_id", identity.id, HEX),
    FIELD("epoch_min", identity.epoch_min, U32),
    HF_FIELD_AS("unused", struct hf_etcd_memory, is_unused, BOOL, OPTIONAL),
    HF_FIELD(struct hf_etcd_memory, cluster, DECIMAL, OPTIONAL),
    HF_FIELD(struct hf_etcd_memory, members, U32, OPTIONAL),
    HF_FIELD_AS("one_of_two", struct hf_etcd_memory, is_one_of_two, BOOL,
                OPTIONAL),
    HF_FIELD(struct hf_etcd_memory, restored_at_ms, I64, OPTIONAL),
    HF_FIELD(struct hf_etcd_memory, superseded_cluster, DECIMAL, OPTIONAL),
    HF_FIELD(struct hf_etcd_memory, prefix, TEXT, OPTIONAL),
    FIELD("open_epoch", open_epoch, U32),
    FIELD("revision", revision, DECIMAL),
    FIELD("heartbeat", canary, DECIMAL),
    FIELD("commit_key", commit.key, TEXT),
    FIELD("commit_revision", commit.revision, DECIMAL),
    FIELD("commit_size", commit.size, U64),
    FIELD("commit_hash", commit.hash, DECIMAL),
    FIELD("ttl_ms", ttl_ms, I64),
    HF_FIELD(struct hf_etcd_memory, ttl_max_ms, I64, OPTIONAL),
    HF_FIELD_AS("closed", struct hf_etcd_memory, is_closed, BOOL, OPTIONAL),
    HF_FIELD(struct hf_etcd_memory, arbiters, U32, OPTIONAL),
    FIELD("failed", failed, TEXT),
    HF_FIELD_END,
};

/* ---- the state file ------------------------------------------------------ */

static void start_save(struct hf_etcd *etcd)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;
    struct hf_buf text = HF_BUF_INIT(FILE_SIZE);

    last_seen->memory.revision = etcd->revision;
    last_seen->is_dirty = false;
    last_seen->is_saving = true;
    last_seen->save_at = hf_time_add(etcd->now, SAVE_EVERY);
    (void)hf_field_encode(fields, &last_seen->memory, &text);
    (void)hf_buf_add(&text, "\n", 1);
    last_seen->file->ops->start_write(last_seen->file, &text);
    hf_buf_clear(&text);
}

/*
 * Collect the result of the running write; with `blocks`, wait for it. Returns
 * 0 or an errno, which is EINPROGRESS if the write is still running.
 */
static int finish_save(struct hf_etcd *etcd, bool blocks)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;
    int errnum = last_seen->file->ops->finish_write(last_seen->file, blocks);

    if (errnum == EINPROGRESS)
        return errnum;
    /* Only log the failure. A full disk on this arbiter is no reason to stop
     * every job. */
    if (errnum && etcd->checks.has_state_file)
        snprintf(etcd->notice, sizeof(etcd->notice),
                 "cannot write %.400s: %s; after a restart this arbiter may "
                 "not notice that etcd has lost data",
                 last_seen->file->path, strerror(errnum));
    last_seen->is_saving = false;
    last_seen->is_dirty |= errnum != 0;
    etcd->checks.has_state_file = !errnum;
    return errnum;
}

/* Write the state file and wait for the disk. Returns 0 or an errno. */
static int save_and_wait(struct hf_etcd *etcd)
{
    if (etcd->last_seen.is_saving)
        (void)finish_save(etcd, true);
    start_save(etcd);
    return finish_save(etcd, true);
}

void hf_etcd_last_seen_save(struct hf_etcd *etcd)
{
    if (etcd->last_seen.file)
        (void)save_and_wait(etcd);
}

static enum hf_err load_state_file(struct hf_etcd *etcd, struct hf_error *error)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    struct hf_durable_file *file = etcd->last_seen.file;
    struct hf_buf text = HF_BUF_INIT(FILE_SIZE);
    int errnum = file->ops->read(file, &text);
    enum hf_err err = HF_ERR_OK;

    if (errnum == ENOENT) {
        memory->version = FILE_VERSION;
        memory->name = hf_etcd_hash(0, etcd->hash_key, sizeof(etcd->hash_key));
    } else if (errnum && errnum != EFBIG) {
        err = hf_error_set_errno(error, HF_ERR_CONFIG, errnum, "cannot read %s",
                                 file->path);
    } else if (hf_field_decode(fields, text.size ? text.data : "", text.size,
                               memory, error) ||
               memory->version != FILE_VERSION) {
        err = hf_error_set(
            error, HF_ERR_DAMAGED,
            "the state file %s is damaged or too new; you can remove it if "
            "etcd has lost no data since this arbiter last ran",
            file->path);
    } else if (memory->cluster && strcmp(memory->prefix, etcd->prefix) != 0) {
        /* Another prefix would look like a loss of all data. We would remember
         * that, and seal the real store once the setting has been corrected. */
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "this arbiter has served the prefix %s of etcd, and "
                           "not %s. Correct "
                           "--etcd-prefix; or, if the former store is no "
                           "longer in use, remove %s",
                           memory->prefix, etcd->prefix, file->path);
    } else {
        if (!memory->is_closed)
            memory->ttl_ms = MAX(memory->ttl_ms, memory->ttl_max_ms);
        memory->is_closed = false;
        etcd->revision = memory->revision;

        etcd->last_seen.ttl_ms = memory->ttl_ms;
        etcd->last_seen.arbiters = memory->arbiters;
    }
    hf_buf_clear(&text);
    return err;
}

enum hf_err hf_etcd_last_seen_open(struct hf_etcd *etcd, const char *host,
                                   struct hf_error *error)
{
    const struct hf_durable_file *file = etcd->last_seen.file;
    int errnum;

    if (!file)
        return HF_ERR_OK;
    if (host)
        etcd->last_seen.place =
            hf_etcd_hash(hf_etcd_hash(0, host, strlen(host)), file->path,
                         strlen(file->path));

    if (load_state_file(etcd, error))
        return error->code;
    snprintf(etcd->last_seen.memory.prefix,
             sizeof(etcd->last_seen.memory.prefix), "%s", etcd->prefix);
    errnum = save_and_wait(etcd);
    etcd->last_seen.is_loaded = !errnum;
    if (!errnum)
        return HF_ERR_OK;
    return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                              "cannot write the state file %s", file->path);
}

static bool is_dirty(const struct hf_etcd *etcd)
{
    return etcd->last_seen.file &&
           (etcd->last_seen.is_dirty ||
            etcd->revision > etcd->last_seen.memory.revision);
}

void hf_etcd_last_seen_close(struct hf_etcd *etcd)
{
    if (!etcd->last_seen.file)
        return;
    if (etcd->last_seen.is_loaded) {
        etcd->last_seen.memory.is_closed = true;
        (void)save_and_wait(etcd);
    }
    etcd->last_seen.file->ops->close(etcd->last_seen.file);
}

/*
 * The state file has the longest TTL and the largest number of arbiters on this
 * cluster of the last one or two minutes. Both values rise as soon as a higher
 * one is seen, and this function is what lets them fall. It sets them to the
 * maxima of the minute that has just ended, which drops any older peak. Then it
 * starts the maxima of the next minute from the current values.
 */
static void begin_minute(struct hf_etcd *etcd)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;
    struct hf_etcd_memory *memory = &last_seen->memory;

    last_seen->minute_ends = hf_time_add(etcd->now, hf_duration_ms(60000));
    last_seen->is_dirty |= memory->ttl_ms != last_seen->ttl_ms ||
                           memory->arbiters != last_seen->arbiters;
    memory->ttl_ms = last_seen->ttl_ms;
    memory->arbiters = last_seen->arbiters;
    last_seen->ttl_ms = hf_etcd_longest_ttl_ms(etcd);
    last_seen->arbiters = (uint32_t)etcd->round.roster.count;
}

struct hf_time hf_etcd_last_seen_tick(struct hf_etcd *etcd)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;

    if (etcd->is_ready && !etcd->checks.failed[0] &&
        hf_time_reached(last_seen->minute_ends, etcd->now))
        begin_minute(etcd);
    if (last_seen->is_saving)
        (void)finish_save(etcd, false);
    if (!last_seen->is_saving && is_dirty(etcd) &&
        hf_time_reached(last_seen->save_at, etcd->now))
        start_save(etcd);
    if (last_seen->is_saving)
        return hf_time_add(etcd->now, hf_duration_ms(100));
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
    /* Remember only keys of printable ASCII. Other bytes might not survive the
     * JSON of the state file unchanged. */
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
    /* While requests wait for a round of checks, do not replace the remembered
     * put. The round detects a restore by finding that this put is gone. The
     * transaction that is answered now may have been executed after the
     * restore. If its put were remembered instead, the round would find it and
     * miss the loss. */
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

enum hf_err hf_etcd_last_seen_allow_ttl(struct hf_etcd *etcd, int64_t ttl_ms,
                                        struct hf_error *error)
{
    struct hf_etcd_memory *memory = &etcd->last_seen.memory;
    int64_t before = memory->ttl_max_ms;
    int errnum;

    if (!etcd->last_seen.file || ttl_ms <= before)
        return HF_ERR_OK;
    memory->ttl_max_ms = ttl_ms;
    errnum = save_and_wait(etcd);
    if (!errnum)
        return HF_ERR_OK;
    memory->ttl_max_ms = before;
    return hf_error_set(error, HF_ERR_SUSPENDED,
                        "this arbiter grants no longer TTL than before, "
                        "because it cannot write %s: %s",
                        etcd->last_seen.file->path, strerror(errnum));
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

void hf_etcd_last_seen_arbiters(struct hf_etcd *etcd, uint32_t count)
{
    struct hf_etcd_last_seen *last_seen = &etcd->last_seen;

    last_seen->arbiters = MAX(last_seen->arbiters, count);
    if (count > last_seen->memory.arbiters) {
        last_seen->memory.arbiters = count;
        last_seen->is_dirty = true;
    }
}
