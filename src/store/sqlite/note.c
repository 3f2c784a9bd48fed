/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/note.h"

#include <stdlib.h>
#include <string.h>

#include "store/sqlite/pin.h"
#include "store/sqlite/table.h"

/* A note begins with this. `size` bytes of entries follow. */
struct header {
    uint64_t size;
    uint64_t sum;
};

/* The key and the value follow. */
struct entry {
    uint64_t created;
    uint64_t changed;
    uint32_t key_size;
    uint32_t value_size;
};

enum { ENTRIES_AT = sizeof(struct header), NOTE_MAX = 64 * 1024 * 1024 };

bool hf_sqlite_note_add(struct hf_sqlite_note *note,
                        const struct hf_record *record)
{
    struct entry entry = {record->created, record->changed,
                          (uint32_t)record->key.size,
                          (uint32_t)record->value.size};
    size_t size = sizeof(entry) + entry.key_size + entry.value_size;
    char *to;

    if (!note->bytes || note->size + size > note->capacity) {
        size_t capacity = 2 * (note->size + size);

        to = realloc(note->bytes, ENTRIES_AT + capacity);
        if (!to)
            return false;
        note->bytes = to;
        note->capacity = capacity;
    }
    to = mempcpy(note->bytes + ENTRIES_AT + note->size, &entry, sizeof(entry));
    to = mempcpy(to, record->key.data, entry.key_size);
    memcpy(to, record->value.data, entry.value_size);
    note->size += size;
    return true;
}

bool hf_sqlite_note_next(const struct hf_sqlite_note *note, size_t *at,
                         struct hf_record *record)
{
    struct entry entry;
    const char *key;

    if (*at + sizeof(entry) > note->size)
        return false;
    memcpy(&entry, note->bytes + ENTRIES_AT + *at, sizeof(entry));
    key = note->bytes + ENTRIES_AT + *at + sizeof(entry);
    *at += sizeof(entry) + entry.key_size + entry.value_size;
    if (!entry.key_size || entry.key_size > HF_STORE_KEY_BYTES_MAX ||
        entry.value_size > HF_STORE_VALUE_BYTES_MAX || *at > note->size)
        return false;
    *record =
        (struct hf_record){.key = {key, entry.key_size},
                           .value = {key + entry.key_size, entry.value_size},
                           .created = entry.created,
                           .changed = entry.changed};
    return true;
}

int hf_sqlite_note_write(struct hf_sqlite *sq, int fd,
                         struct hf_sqlite_note *note)
{
    struct header header = {.size = note->size};
    const void *from = &header;
    ssize_t put;

    if (note->size) {
        header.sum = hf_sqlite_sum(note->bytes + ENTRIES_AT, note->size, 3);
        from = memcpy(note->bytes, &header, sizeof(header));
    }
    put = sq->sys->pwrite(sq->sys, fd, from, ENTRIES_AT + note->size,
                          HF_SQLITE_NOTE_AT);
    return put < 0 ? (int)put : 0;
}

void hf_sqlite_note_read(struct hf_sqlite *sq, int fd,
                         struct hf_sqlite_note *note)
{
    struct hf_sys *sys = sq->sys;
    struct header header;
    size_t size;

    *note = (struct hf_sqlite_note){.size = 0};
    if (sys->pread(sys, fd, &header, ENTRIES_AT, HF_SQLITE_NOTE_AT) !=
            ENTRIES_AT ||
        header.size > NOTE_MAX)
        return;
    size = ENTRIES_AT + header.size;
    note->bytes = malloc(size);
    if (note->bytes &&
        sys->pread(sys, fd, note->bytes, size, HF_SQLITE_NOTE_AT) ==
            (ssize_t)size &&
        header.sum == hf_sqlite_sum(note->bytes + ENTRIES_AT, header.size, 3))
        note->size = note->capacity = header.size;
}

static enum hf_err from_rows(struct hf_sqlite *sq, hf_lease_id lease,
                             struct hf_sqlite_note *note,
                             struct hf_error *error)
{
    struct hf_sqlite_key prefix;
    enum hf_err err;

    hf_sqlite_key_attached(&prefix, lease, (struct hf_bytes){NULL, 0});
    err = hf_sqlite_walk(sq, &prefix, error);
    while (!err) {
        struct hf_sqlite_cell cell;
        struct hf_sqlite_key key;
        struct hf_record record;
        bool found;

        err = hf_sqlite_walk_next(sq, &found, &cell, error);
        if (err || !found)
            break;
        record.key = (struct hf_bytes){(const char *)cell.key + prefix.size,
                                       cell.key_size - prefix.size};
        hf_sqlite_key_record(&key, record.key);
        err = hf_sqlite_get(sq, &key, &found, &cell, error);
        if (err || !found)
            continue;
        record.value = (struct hf_bytes){cell.value, cell.value_size};
        record.created = cell.created;
        record.changed = cell.changed;
        if (!hf_sqlite_note_add(note, &record))
            err = hf_error_set(error, HF_ERR_NOMEM, "no memory for a note");
    }
    hf_sqlite_walk_end(sq);
    return err;
}

static enum hf_err update(struct hf_sqlite *sq, struct hf_sqlite_lease *lease,
                          struct hf_error *error)
{
    struct hf_sqlite_note note = {.size = 0};
    enum hf_err err = from_rows(sq, lease->id, &note, error);
    int got;

    if (err ||
        (note.size == lease->note.size &&
         (!note.size || !memcmp(note.bytes + ENTRIES_AT,
                                lease->note.bytes + ENTRIES_AT, note.size)))) {
        free(note.bytes);
        return err;
    }
    got = hf_sqlite_note_write(sq, lease->fd, &note);
    if (got) {
        free(note.bytes);
        return hf_sqlite_place_error(error, -got, "write", lease->path, "");
    }
    free(lease->note.bytes);
    lease->note = note;
    sq->pin_is_old = true;
    return HF_ERR_OK;
}

enum hf_err hf_sqlite_note_update(struct hf_sqlite *sq, struct hf_error *error)
{
    enum hf_err err = HF_ERR_OK;
    int64_t ttl_ms = 0;

    sq->noted = 0;
    for (struct hf_sqlite_lease *lease = sq->leases; !err && lease;
         lease = lease->next) {
        err = update(sq, lease, error);
        if (lease->note.size && lease->ttl_ms > ttl_ms)
            ttl_ms = lease->ttl_ms;
    }
    if (!err && !ttl_ms)
        hf_sqlite_unpin(sq);
    else if (!err && sq->pin_is_old)
        err = hf_sqlite_pin(sq, sq->meta.revision, ttl_ms, error);
    if (err)
        return err;
    sq->pin_is_old = false;
    sq->noted = sq->head.highest;
    return HF_ERR_OK;
}
