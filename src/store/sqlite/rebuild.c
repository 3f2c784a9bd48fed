/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/rebuild.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/sqlite/gate.h"

/* ---- walking the session files ---- */

/* Open the session directory again, so that run_fd keeps its position. */
static DIR *list(struct hf_sqlite *sq)
{
    int fd = sq->sys->open(sq->sys, sq->run_fd, ".", O_RDONLY | O_DIRECTORY, 0);
    DIR *folder = fd < 0 ? NULL : fdopendir(fd);

    if (!folder && fd >= 0)
        sq->sys->close(sq->sys, fd);
    return folder;
}

/* The lease of a session file, from its name; 0: it is not a session file. */
static hf_lease_id lease_of(const char *name)
{
    char again[HF_SQLITE_SESSION_NAME];
    hf_lease_id lease;

    if (strncmp(name, "s-", 2) != 0)
        return 0;
    lease = strtoull(name + 2, NULL, 16);
    hf_sqlite_session_name(lease, again);
    return strcmp(name, again) == 0 ? lease : 0;
}

/* The next session file; 0: there are no more. */
static hf_lease_id next_session(DIR *folder)
{
    const struct dirent *entry;

    while (folder && (entry = readdir(folder))) {
        hf_lease_id lease = lease_of(entry->d_name);

        if (lease)
            return lease;
    }
    return 0;
}

bool hf_sqlite_rebuild_any_lives(struct hf_sqlite *sq)
{
    DIR *folder = list(sq);
    hf_lease_id lease;
    bool lives = false;

    while (!lives && (lease = next_session(folder))) {
        struct hf_sqlite_session session;

        hf_sqlite_session_prove(sq, lease, &session);
        lives = session.proof == HF_PROOF_LIVES && session.is_whole;
    }
    if (folder)
        closedir(folder);
    return lives;
}

void hf_sqlite_rebuild_tidy(struct hf_sqlite *sq, bool stand_ins)
{
    DIR *folder = list(sq);
    hf_lease_id lease;

    while ((lease = next_session(folder))) {
        char name[HF_SQLITE_SESSION_NAME];
        struct hf_sqlite_session session;

        hf_sqlite_session_prove(sq, lease, &session);
        if (!session.is_there || session.proof == HF_PROOF_LIVES ||
            (!memcmp(session.head.boot, sq->boot, sizeof(sq->boot)) &&
             !(stand_ins && session.term.is_stand_in)))
            continue;
        hf_sqlite_session_name(lease, name);
        (void)sq->sys->unlink(sq->sys, sq->run_fd, name);
    }
    if (folder)
        closedir(folder);
}

/* ---- rows ---- */

struct cells {
    struct cells *next;
    struct hf_bytes key;
    hf_lease_id lease;
};

static enum hf_err collect(struct hf_sqlite_edit *edit,
                           enum hf_sqlite_kind kind, struct cells **cells,
                           struct hf_error *error)
{
    struct hf_sqlite_key from = {.size = 1, .bytes = {(uint8_t)kind}};
    struct hf_sqlite_cell cell;
    enum hf_err err = hf_sqlite_walk_from(edit->sq, &from, error);
    bool found = true;

    *cells = NULL;
    while (!err) {
        struct cells *one;

        err = hf_sqlite_walk_next(edit->sq, &found, &cell, error);
        if (err || !found)
            break;
        one = hf_store_alloc(edit->arena, sizeof(*one));
        if (one)
            one->key.data = hf_store_copy(edit->arena, cell.key, cell.key_size);
        if (!one || !one->key.data) {
            err = hf_error_set(error, HF_ERR_NOMEM, "no memory for a repair");
            break;
        }
        one->key.size = cell.key_size;
        one->lease = cell.lease;
        one->next = *cells;
        *cells = one;
    }
    hf_sqlite_walk_end(edit->sq);
    return err;
}

static enum hf_err end_all(struct hf_sqlite_edit *edit, bool by_entries,
                           struct hf_error *error)
{
    struct cells *leases;
    enum hf_err err = collect(edit, HF_SQLITE_LEASE, &leases, error);

    for (; !err && leases; leases = leases->next) {
        if (by_entries)
            err = hf_sqlite_edit_revision(edit, error);
        if (!err)
            err = hf_sqlite_edit_remove_lease(edit, leases->lease, error);
    }
    return err;
}

enum hf_err hf_sqlite_rebuild_end_all(struct hf_sqlite_edit *edit,
                                      struct hf_error *error)
{
    return end_all(edit, true, error);
}

static enum hf_err clear_watches(struct hf_sqlite_edit *edit,
                                 struct hf_error *error)
{
    struct cells *watches;
    enum hf_err err = collect(edit, HF_SQLITE_WATCH, &watches, error);

    for (; !err && watches; watches = watches->next) {
        struct hf_sqlite_key key = {.size = watches->key.size};

        memcpy(key.bytes, watches->key.data, key.size);
        err = hf_sqlite_delete(edit->sq, &key, error);
    }
    return err;
}

enum hf_err hf_sqlite_rebuild_clear(struct hf_sqlite_edit *edit,
                                    struct hf_error *error)
{
    bool was_lean = edit->is_lean;
    enum hf_err err;

    edit->is_lean = true;
    err = end_all(edit, false, error);
    edit->is_lean = was_lean;
    edit->touched = NULL;
    edit->changed = NULL;
    edit->sq->meta.leases = 0;
    edit->sq->meta.watches = 0;
    edit->sq->meta.sweep_at = 0;
    return err ? err : clear_watches(edit, error);
}

static enum hf_err rebuild_one(struct hf_sqlite_edit *edit, int fd,
                               struct hf_sqlite_rebuilt *rebuilt,
                               struct hf_error *error)
{
    struct hf_sqlite *sq = edit->sq;
    struct hf_sqlite_session session;
    struct hf_sqlite_lease lease;
    enum hf_err err = HF_ERR_OK;
    uint64_t newest = 0;

    hf_sqlite_session_prove_open(sq, fd, &session);
    if (!session.is_whole || session.changed == HF_SQLITE_ENDED)
        return HF_ERR_OK;
    lease = (struct hf_sqlite_lease){.id = session.head.lease,
                                     .ttl_ms = session.term.ttl_ms,
                                     .expires = {session.expires}};
    hf_sqlite_note_read(sq, fd, &lease.note);
    if (lease.note.size)
        rebuilt->files += lease.id;
    if (lease.note.size && session.proof != HF_PROOF_DEAD)
        rebuilt->living += lease.id;
    if (session.proof != HF_PROOF_DEAD)
        err = hf_sqlite_edit_claim(edit, &lease, &newest, error);
    free(lease.note.bytes);
    rebuilt->sessions += newest > 0;
    if (newest > rebuilt->newest)
        rebuilt->newest = newest;
    /* As when an expired lease is removed: its job may still be running. */
    if (lease.note.size && hf_time_reached(lease.expires, edit->now))
        hf_sqlite_session_stop(sq, lease.id);
    /* The next repair must not count it for a file that is missing. */
    if (!err && !newest && lease.note.size)
        hf_sqlite_session_end(sq, lease.id);
    return err;
}

enum hf_err hf_sqlite_rebuild_rows(struct hf_sqlite_edit *edit,
                                   struct hf_sqlite_rebuilt *rebuilt,
                                   struct hf_error *error)
{
    DIR *folder = list(edit->sq);
    enum hf_err err = HF_ERR_OK;
    hf_lease_id lease;

    *rebuilt = (struct hf_sqlite_rebuilt){.files = 0};
    if (!folder)
        return hf_sqlite_place_error(error, errno, "list", edit->sq->place.run,
                                     "");
    while (!err && (lease = next_session(folder))) {
        int fd;

        err = hf_sqlite_session_open(edit->sq, lease, &fd, error);
        if (err || fd < 0)
            continue;
        err = rebuild_one(edit, fd, rebuilt, error);
        edit->sq->sys->close(edit->sq->sys, fd);
    }
    closedir(folder);
    return err;
}
