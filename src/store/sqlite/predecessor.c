/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and checks the predecessor of a waiter; see predecessor.h. */
#include "store/sqlite/predecessor.h"

#include "store/sqlite/files.h"
#include "store/sqlite/key_cache.h"
#include "store/sqlite/record.h"
#include "store/sqlite/session.h"

static bool session_has_key(struct hf_sqlite *sq, int fd, struct hf_bytes key)
{
    struct hf_buf cache = hf_sqlite_session_read_cache(sq, fd);
    struct hf_record record;
    bool has_key = hf_sqlite_cache_find(&cache, key, &record);

    hf_buf_clear(&cache);
    return has_key;
}

bool hf_sqlite_predecessor_waits(
    struct hf_sqlite *sq, const struct hf_sqlite_predecessor *predecessor)
{
    struct hf_bytes key = {predecessor->key, predecessor->key_size};
    struct hf_sqlite_evidence found = {.exists = false};
    int fd =
        hf_sqlite_session_open(sq, predecessor->lease, HF_SQLITE_IF_USABLE);

    /* Look for the key first. Examining the file tries its lock, which could
     * keep the owner from locking a file that it has just created. The owner
     * writes the keys only when it has the lock. */
    if (fd >= 0 && session_has_key(sq, fd, key))
        hf_sqlite_session_examine(sq, fd, &found);
    hf_sqlite_close_fd(sq->sys, &fd);
    return found.exists && found.proof == HF_PROOF_LIVES &&
           !hf_time_reached(found.expires, sq->sys->steady(sq->sys));
}

bool hf_sqlite_predecessor_find(struct hf_sqlite *sq, struct hf_bytes key,
                                struct hf_sqlite_predecessor *found)
{
    sqlite3_stmt *rows = hf_db_ahead_of(&sq->db, key);
    struct hf_db_row row;

    while (hf_db_next(&sq->db, rows, &row)) {
        found->lease = row.record.lease;
        found->key_size = row.record.key.size;
        memcpy(found->key, row.record.key.data, found->key_size);
        if (hf_sqlite_predecessor_waits(sq, found))
            return true;
    }
    found->lease = 0;
    return false;
}
