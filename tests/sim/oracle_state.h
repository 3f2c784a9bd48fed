/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of the oracle, which checks every commit of the simulated store
 * (oracle.h). The state has a copy of the store's records, built from the
 * commits, and a list of all grants so far. A "row" is the copy of one record
 * that belongs to a key. Private to tests/sim/oracle*.c.
 */
#ifndef HF_TESTS_SIM_ORACLE_STATE_H
#define HF_TESTS_SIM_ORACLE_STATE_H

#include "tests/sim/client.h"
#include "tests/sim/oracle.h"

enum { ROWS_MAX = 256, SESSIONS_MAX = 256, BATCH_MAX = 512 };

/*
 * The kinds of record that belong to a key: an exclusive hold (hold/KEY), a
 * shared hold (share/KEY//GRANT), and a place in the queue (wait/KEY//GRANT).
 * GRANT is the grant id, which identifies one request for the key.
 */
enum row_kind { ROW_HOLD, ROW_SHARE, ROW_WAIT };

struct row {
    enum row_kind kind;
    int key;
    uint8_t grant[HF_GRANT_ID_SIZE];
    uint32_t serial; /* The serial number of the process that owns the row. */
    int mode;
    char session[HF_SESSION_ID_SIZE];
    hf_lease_id lease;
    uint64_t created;
    uint64_t changed;
    bool restored; /* The row was brought back by a restore. */
};

/* Return whether the row is an exclusive or a shared hold. */
static inline bool sim_row_is_grant(const struct row *row)
{
    return row->kind == ROW_HOLD || row->kind == ROW_SHARE;
}

/*
 * Return whether a key can have only one row of this kind. The path of such a
 * row has no grant id.
 */
static inline bool sim_row_is_single(const struct row *row)
{
    return row->kind == ROW_HOLD;
}

struct session {
    char id[HF_SESSION_ID_SIZE];
    hf_lease_id lease;
};

struct epoch {
    bool exists;
    bool sealed;
    uint32_t epoch;
    uint8_t store_id[16];
    uint64_t revision;
};

/* The content of the store after one revision. */
struct state {
    struct row rows[ROWS_MAX];
    size_t row_count;
    struct session sessions[SESSIONS_MAX];
    size_t session_count;
    struct epoch epoch;
};

/* The history of one grant id. Unlike the rows, it survives restores. */
struct grant {
    uint8_t id[HF_GRANT_ID_SIZE];
    uint32_t serial;
    int key;
    int mode;
    uint64_t token; /* The token of the latest write of the hold. */
    /*
     * How often the hold was written, not counting writes undone by a restore.
     */
    unsigned puts;
    /*
     * The number of restores that had occurred when the hold was last written.
     */
    unsigned restores;
    bool is_in_store;
    struct hf_time put_at;
    struct hf_time ended_at;
    bool acknowledged; /* The process was told of the grant. */
};

enum change_kind { CHANGE_ROW, CHANGE_SESSION, CHANGE_EPOCH, CHANGE_OTHER };

/* One change from the stream of commits, in parsed form. */
struct change {
    enum change_kind kind;
    bool is_delete;
    bool by_lease;
    struct row row;
    struct session session;
    struct epoch epoch;
};

struct sim_oracle {
    struct state state;
    struct grant *grants;
    size_t grant_count;
    size_t grant_room;
    unsigned restores; /* The number of restores so far. */
    uint64_t token_top[SIM_KEYS_MAX];
    uint64_t share_top[SIM_KEYS_MAX];
    uint32_t epoch_top;
    bool sealed;
    struct hf_time sealed_since;
    /* The revision that is being read, and its changes. */
    uint64_t revision;
    struct change batch[BATCH_MAX];
    size_t batch_count;
};

/*
 * Return the row of this kind, key and grant id, or NULL. If `grant` is NULL,
 * any grant id matches.
 */
struct row *sim_row_find(struct state *state, enum row_kind kind, int key,
                         const uint8_t grant[HF_GRANT_ID_SIZE]);
/* Return the grant with this id, or NULL. */
struct grant *sim_grant_find(struct sim_oracle *oracle,
                             const uint8_t id[HF_GRANT_ID_SIZE]);
/*
 * Update the oracle's note of whether the store is sealed, and since when. A
 * sealed store must grant nothing until its epoch is advanced.
 */
void sim_oracle_update_seal(struct sim_run *run);

/*
 * Tell the auditor (audit.h) which events the service must report for the
 * current revision. Call this before the revision's changes are applied to the
 * state. Defined in oracle_cause.c.
 */
void sim_oracle_causes(struct sim_run *run);

/*
 * Accept that the lease of every existing process may end before its deadline.
 * Call this after a restore, or after an operator has ended all holds without
 * waiting (`lockctl epoch advance --now`).
 */
void sim_oracle_allow_lost_leases(struct sim_run *run);

/* Parse a change of the stream (oracle_read.c). */
void sim_change_read(const struct hf_change *from, struct change *to);

#endif
