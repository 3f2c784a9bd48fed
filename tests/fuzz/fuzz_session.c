/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the reader of session files. The SQLite store keeps one such file for
 * each lease. The file describes the lease, and has a cache of the records that
 * are attached to the lease.
 *
 * The input is used in three ways: as the whole file, as a cache with a correct
 * checksum, and as the value of one cached record. In the third case, the
 * record must be read back unchanged, and must no longer be found after one bit
 * of the cache is flipped.
 */
#include <stdlib.h>
#include <string.h>

#include "store/sqlite/key_cache.h"
#include "store/sqlite/session.h"
#include "store/sqlite/sqlite.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/memory.h"

enum { LEASE = 77, PID = 4242 };

struct bed {
    struct fuzz_memory memory;
    struct hf_sqlite *sq;
    struct hf_sqlite_lease lease;
};

static void bed_init(struct bed *bed, const void *bytes, size_t size)
{
    *bed = (struct bed){.lease = {.id = LEASE,
                                  .ttl_ms = 15000,
                                  .fd = FUZZ_MEMORY_FD,
                                  .phase = HF_PHASE_STARTED}};
    fuzz_memory_init(&bed->memory, bytes, size);
    bed->sq = calloc(1, sizeof(*bed->sq));
    must(bed->sq != NULL);
    bed->sq->sys = &bed->memory.sys;
    bed->sq->pid = PID;
    memset(bed->sq->super.id, 0x5a, sizeof(bed->sq->super.id));
    memset(bed->sq->boot, 0x3c, sizeof(bed->sq->boot));
}

static void bed_clear(struct bed *bed)
{
    fuzz_memory_clear(&bed->memory);
    hf_store_request_clear(&bed->sq->db.arena);
    free(bed->sq);
}

/* Write the session file of a lease as the store does, and read it back. */
static void make(struct bed *bed)
{
    struct hf_sqlite_session session;

    must(hf_sqlite_session_phase(bed->sq, &bed->lease));
    must(hf_sqlite_session_renew(bed->sq, FUZZ_MEMORY_FD, 15000,
                                 (struct hf_time){99}));
    must(hf_sqlite_session_read(bed->sq->sys, FUZZ_MEMORY_FD, &session));
    must(session.job.lease == LEASE);
    must(session.job.pid == PID && session.job.phase == HF_PHASE_STARTED);
    must(session.term.ttl_ms == 15000 && session.term.expires == 99);
    must(session.changed == 0);
}

static void read_any(struct bed *bed)
{
    struct hf_sqlite_session session;
    struct hf_buf cache;
    struct hf_record record;
    struct hf_sqlite_evidence found;
    bool has_ended;

    hf_sqlite_session_examine(bed->sq, FUZZ_MEMORY_FD, &found);
    must(found.is_valid || found.proof == HF_PROOF_NONE);
    must(found.proof != HF_PROOF_LIVES);
    cache = hf_sqlite_session_read_cache(bed->sq, FUZZ_MEMORY_FD);
    for (size_t at = 0; hf_sqlite_cache_next(&cache, &at, &record);) {
        must(record.key.size <= HF_STORE_KEY_BYTES_MAX);
        must(record.value.size <= HF_STORE_VALUE_BYTES_MAX);
        must(at <= cache.size);
    }
    free(cache.data);
    if (!hf_sqlite_lease_has_ended(&bed->memory.sys, FUZZ_MEMORY_FD,
                                   &has_ended))
        must(!has_ended || found.session.changed == HF_SQLITE_ENDED ||
             found.session.wanted == found.session.term.expires);
    if (hf_sqlite_job_phase(&bed->memory.sys, FUZZ_MEMORY_FD, HF_PHASE_GONE))
        return;
    must(hf_sqlite_session_read(bed->sq->sys, FUZZ_MEMORY_FD, &session));
    must(session.job.phase == HF_PHASE_GONE);
}

static bool reads_back(struct bed *bed, struct hf_bytes value)
{
    struct hf_buf cache;
    struct hf_record record;
    size_t at = 0;
    bool found;

    cache = hf_sqlite_session_read_cache(bed->sq, FUZZ_MEMORY_FD);
    found = hf_sqlite_cache_next(&cache, &at, &record);
    must(!found || (record.changed == 9 && record.value.size == value.size &&
                    !memcmp(record.value.data, value.data, value.size)));
    free(cache.data);
    return found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_bytes value = {size ? (const char *)data : "",
                             size % HF_STORE_VALUE_BYTES_MAX};
    struct hf_record record = {.key = {"k", 1}, .value = value, .changed = 9};
    uint64_t header[] = {value.size, hf_db_checksum(value.data, value.size, 3)};
    struct hf_buf cache = {.size = 0};
    struct bed bed;

    bed_init(&bed, value.data, size);
    read_any(&bed);
    bed_clear(&bed);

    bed_init(&bed, "", 0);
    make(&bed);
    hf_sqlite_cache_add(&cache, &record);
    must(hf_sqlite_session_write_cache(bed.sq, FUZZ_MEMORY_FD, &cache));
    free(cache.data);
    must(reads_back(&bed, value));
    bed.memory.bytes[HF_SQLITE_CACHE_AT + header[1] % cache.size] ^= 1;
    must(!reads_back(&bed, value));

    memcpy(bed.memory.bytes + HF_SQLITE_CACHE_AT, header, sizeof(header));
    memcpy(bed.memory.bytes + HF_SQLITE_CACHE_AT + sizeof(header), value.data,
           value.size);
    read_any(&bed);
    bed_clear(&bed);
    return 0;
}
