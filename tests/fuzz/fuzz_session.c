/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The store's part of a session file: the lease, and the note with its keys.
 * The input is used as the whole file; as a note with a correct checksum; and
 * as a record, which must be read back whole or, after damage, not at all.
 */
#include <stdlib.h>
#include <string.h>

#include "store/sqlite/note.h"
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
    memset(bed->sq->mark.id, 0x5a, sizeof(bed->sq->mark.id));
    memset(bed->sq->boot, 0x3c, sizeof(bed->sq->boot));
}

static void bed_clear(struct bed *bed)
{
    fuzz_memory_clear(&bed->memory);
    free(bed->sq);
}

/* Create the file of a lease, like the store. */
static void make(struct bed *bed)
{
    struct hf_sqlite_session session;
    struct hf_error error;

    must(!hf_sqlite_session_phase(bed->sq, &bed->lease, &error));
    must(!hf_sqlite_session_renew(bed->sq, FUZZ_MEMORY_FD, 15000,
                                  (struct hf_time){99}));
    hf_sqlite_session_read(bed->sq, FUZZ_MEMORY_FD, &session);
    must(session.is_whole && session.head.lease == LEASE);
    must(session.head.pid == PID && session.head.phase == HF_PHASE_STARTED);
    must(session.term.ttl_ms == 15000 && session.term.expires == 99);
    must(session.changed == 0);
}

static void read_any(struct bed *bed)
{
    struct hf_sqlite_session session;
    struct hf_sqlite_note note;
    struct hf_record record;
    bool has_ended;

    hf_sqlite_session_prove_open(bed->sq, FUZZ_MEMORY_FD, &session);
    must(session.is_whole || session.proof == HF_PROOF_NONE);
    must(session.proof != HF_PROOF_LIVES);
    hf_sqlite_note_read(bed->sq, FUZZ_MEMORY_FD, &note);
    for (size_t at = 0; hf_sqlite_note_next(&note, &at, &record);) {
        must(record.key.size <= HF_STORE_KEY_BYTES_MAX);
        must(record.value.size <= HF_STORE_VALUE_BYTES_MAX);
        must(at <= note.size);
    }
    free(note.bytes);
    if (!hf_sqlite_lease_has_ended(&bed->memory.sys, FUZZ_MEMORY_FD,
                                   &has_ended))
        must(!has_ended || session.changed == HF_SQLITE_ENDED);
    if (hf_sqlite_job_phase(&bed->memory.sys, FUZZ_MEMORY_FD, HF_PHASE_GONE))
        return;
    hf_sqlite_session_read(bed->sq, FUZZ_MEMORY_FD, &session);
    must(!session.is_whole || session.head.phase == HF_PHASE_GONE);
}

static bool reads_back(struct bed *bed, struct hf_bytes value)
{
    struct hf_sqlite_note note;
    struct hf_record record;
    size_t at = 0;
    bool found;

    hf_sqlite_note_read(bed->sq, FUZZ_MEMORY_FD, &note);
    found = hf_sqlite_note_next(&note, &at, &record);
    must(!found || (record.changed == 9 && record.value.size == value.size &&
                    !memcmp(record.value.data, value.data, value.size)));
    free(note.bytes);
    return found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_bytes value = {size ? (const char *)data : "",
                             size % HF_STORE_VALUE_BYTES_MAX};
    struct hf_record record = {.key = {"k", 1}, .value = value, .changed = 9};
    uint64_t header[] = {value.size, hf_sqlite_sum(value.data, value.size, 3)};
    struct hf_sqlite_note note = {.size = 0};
    struct bed bed;

    bed_init(&bed, value.data, size);
    read_any(&bed);
    bed_clear(&bed);

    bed_init(&bed, "", 0);
    make(&bed);
    must(hf_sqlite_note_add(&note, &record));
    must(!hf_sqlite_note_write(bed.sq, FUZZ_MEMORY_FD, &note));
    free(note.bytes);
    must(reads_back(&bed, value));
    bed.memory.bytes[HF_SQLITE_NOTE_AT + header[1] % note.size] ^= 1;
    must(!reads_back(&bed, value));

    memcpy(bed.memory.bytes + HF_SQLITE_NOTE_AT, header, sizeof(header));
    memcpy(bed.memory.bytes + HF_SQLITE_NOTE_AT + sizeof(header), value.data,
           value.size);
    read_any(&bed);
    bed_clear(&bed);
    return 0;
}
