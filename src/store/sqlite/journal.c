/* SPDX-License-Identifier: Apache-2.0 */
#include "store/sqlite/journal.h"

#include <stdlib.h>
#include <string.h>

#include "store/sqlite/embedded.h"
#include "store/sqlite/files.h"

/*
 * Checks SQLite's rollback journal before SQLite uses it; see journal.h. The
 * format is in SQLite's documentation: a header, padded to a sector, and then
 * for each page its number, its old contents and a checksum. Numbers are
 * big-endian.
 */
enum {
    HEADER_BYTES = 28,
    PAGE_MAX = 65536,
    JOURNAL_ROOM = 98304, /* bytes reserved, enough for two dozen pages */
    /* The offset of the change counter in the database's first page. Each
     * commit increments that counter. */
    COUNTER_AT = 24
};

static const uint8_t magic[8] = {0xd9, 0xd5, 0x05, 0xf9,
                                 0x20, 0xa1, 0x63, 0xd7};

struct header {
    uint32_t nonce;
    uint32_t pages; /* the database's size in pages before the transaction */
    uint32_t sector;
    uint32_t page_size;
};

static uint32_t read_be32(const uint8_t *bytes)
{
    return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 |
           (uint32_t)bytes[2] << 8 | bytes[3];
}

static bool parse_header(const uint8_t bytes[HEADER_BYTES],
                         struct header *header)
{
    header->nonce = read_be32(bytes + 12);
    header->pages = read_be32(bytes + 16);
    header->sector = read_be32(bytes + 20);
    header->page_size = read_be32(bytes + 24);
    return !memcmp(bytes, magic, sizeof(magic)) && header->sector >= 32 &&
           header->sector <= PAGE_MAX && header->page_size >= 512 &&
           header->page_size <= PAGE_MAX;
}

static uint32_t page_sum(const struct header *header, const uint8_t *page)
{
    uint32_t sum = header->nonce;

    for (int64_t i = (int64_t)header->page_size - 200; i > 0; i -= 200)
        sum += page[i];
    return sum;
}

/*
 * Find the database's change counter from before the transaction, in the
 * journal's copy of the first page. Returns false if the journal does not have
 * that page. Nothing of the transaction can have reached the database in that
 * case.
 */
static bool find_counter(struct hf_sqlite *sq, int fd,
                         const struct header *header, uint32_t *counter)
{
    size_t size = header->page_size + 8;
    uint8_t *record = malloc(size);
    off_t at = header->sector;
    bool found = false;

    while (record && !found) {
        ssize_t got = sq->sys->pread(sq->sys, fd, record, size, at);

        if (got < (ssize_t)size ||
            read_be32(record + size - 4) != page_sum(header, record + 4))
            break;
        found = read_be32(record) == 1;
        at += (off_t)size;
    }
    if (found)
        *counter = read_be32(record + 4 + COUNTER_AT);
    free(record);
    return found;
}

/*
 * Returns whether the journal belongs to the last transaction of this database
 * file.
 */
static bool belongs_to_database(struct hf_sqlite *sq, int fd,
                                const struct header *header)
{
    uint8_t bytes[4];
    uint32_t before = 0;
    uint32_t present;

    /* If the transaction created the database, accept the journal. The rollback
     * just empties the file again. */
    if (header->pages == 0)
        return true;
    if (!find_counter(sq, fd, header, &before) ||
        sq->sys->pread(sq->sys, sq->db_file.fd, bytes, sizeof(bytes),
                       COUNTER_AT) != (ssize_t)sizeof(bytes))
        return false;
    present = read_be32(bytes);
    return present == before || present == before + 1;
}

/*
 * Open the journal. If it is new, reserve space in it, so that a lock can still
 * be released when the disk is full. If the reservation fails, the journal
 * simply grows when it has to.
 */
static void open_journal(struct hf_sqlite *sq)
{
    static const uint8_t zeros[JOURNAL_ROOM];
    struct stat about;

    sq->journal_fd = hf_sqlite_open_file(sq, sq->folder_fd,
                                         hf_sqlite_name(&sq->paths, "-journal"),
                                         HF_SQLITE_OR_CREATE, &about);
    if (sq->journal_fd >= 0 && !about.st_size && !sq->db.read_only)
        (void)sq->sys->pwrite(sq->sys, sq->journal_fd, zeros, sizeof(zeros), 0);
}

int hf_sqlite_invalidate_journal(struct hf_sqlite *sq)
{
    static const uint8_t zeros[HEADER_BYTES];
    ssize_t put =
        sq->sys->pwrite(sq->sys, sq->journal_fd, zeros, sizeof(zeros), 0);

    if (put < 0)
        return (int)put;
    sq->journal_is_hot = false;
    return 0;
}

bool hf_sqlite_check_journal(struct hf_sqlite *sq)
{
    uint8_t bytes[HEADER_BYTES] = {0};
    struct header header;
    ssize_t got = 0;

    if (sq->journal_fd < 0)
        open_journal(sq);
    if (sq->journal_fd >= 0)
        got = sq->sys->pread(sq->sys, sq->journal_fd, bytes, sizeof(bytes), 0);
    sq->journal_is_hot = parse_header(bytes, &header) &&
                         belongs_to_database(sq, sq->journal_fd, &header);
    if (bytes[0] && !sq->journal_is_hot && !sq->db.read_only)
        got = hf_sqlite_invalidate_journal(sq);
    return hf_sqlite_check_call(&sq->db, got, "use the journal of",
                                sq->db.path);
}
