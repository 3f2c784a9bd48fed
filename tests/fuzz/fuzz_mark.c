/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the mark of a fenced file. The mark is stored in two copies, each with
 * a checksum. If the input contains a valid mark, the target writes the mark
 * again. The result must be readable. If that write is interrupted at any byte,
 * the old mark must still be found. Each input is used twice: unchanged, and
 * with corrected checksums.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fence/file_mark.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/memory.h"

enum { PLACE_SIZE = 1024, SUM_SIZE = 16, SUM_AT = 2, JSON_AT = 19 };

static const struct hf_fence_path place = {
    .path = "/folder/file", .folder = 3, .name = "file"};

static bool same(const struct hf_fence_file_mark *a,
                 const struct hf_fence_file_mark *b)
{
    return a->version == b->version && a->mark.token == b->mark.token &&
           !strcmp(a->mark.session, b->mark.session) &&
           !strcmp(a->mark.key, b->mark.key) && a->inode == b->inode &&
           a->is_appending == b->is_appending &&
           a->append_from == b->append_from && a->append_to == b->append_to;
}

static void is_sound(const struct hf_fence_file_mark *mark)
{
    must(mark->version == 1);
    must(memchr(mark->mark.session, '\0', sizeof(mark->mark.session)) != NULL);
    must(memchr(mark->mark.key, '\0', sizeof(mark->mark.key)) != NULL);
    must(mark->mark.token <= INT64_MAX);
    must(hf_fence_session_is_valid(mark->mark.session));
    must(!mark->mark.key[0] || !hf_key_check(mark->mark.key, NULL));
}

/*
 * Write `mark` again, and simulate a power cut after `at` % PLACE_SIZE bytes of
 * that write. The two copies are written alternately. next->turn is the
 * sequence number of this write, and so tells which copy it replaces.
 */
static void tear(struct fuzz_memory *memory,
                 const struct hf_fence_file_mark *mark,
                 const struct hf_fence_file_mark *next, size_t at)
{
    static uint8_t after[2 * PLACE_SIZE];
    static uint8_t before[2 * PLACE_SIZE];
    struct hf_fence_file_mark now = *mark;
    struct hf_fence_file_mark found;
    size_t from = next->turn % 2 * PLACE_SIZE;

    memset(before, 0, sizeof(before));
    if (memory->size > 0)
        memcpy(before, memory->bytes,
               memory->size < sizeof(before) ? memory->size : sizeof(before));
    must(
        !hf_fence_mark_write(&place, &memory->sys, FUZZ_MEMORY_FD, &now, NULL));
    memset(after, 0, sizeof(after));
    memcpy(after, memory->bytes,
           memory->size < sizeof(after) ? memory->size : sizeof(after));
    must(!hf_fence_mark_peek(&place, &memory->sys, &found, NULL));
    must(found.turn == mark->turn + 1 && same(&found, mark));
    memcpy(before + from, after + from, at % PLACE_SIZE);
    (void)memory->sys.pwrite(&memory->sys, FUZZ_MEMORY_FD, before,
                             sizeof(before), 0);
    must(!hf_fence_mark_peek(&place, &memory->sys, &found, NULL) ||
         mark->turn == 0);
    must(mark->turn == 0 || same(&found, mark));
}

static void read_one(const void *bytes, size_t size, size_t at)
{
    struct hf_error error = {.code = HF_ERR_OK};
    struct hf_fence_file_mark mark;
    struct fuzz_memory memory;
    enum hf_err err;

    fuzz_memory_init(&memory, bytes, size);
    err = hf_fence_mark_peek(&place, &memory.sys, &mark, &error);
    if (err) {
        must(err == HF_ERR_DAMAGED && fuzz_is_valid_error(&error, err));
        must(mark.turn == 0);
    } else if (mark.turn < INT64_MAX) {
        struct hf_fence_file_mark next = mark;

        is_sound(&mark);
        next.turn++;
        tear(&memory, &mark, &next, at);
    }
    fuzz_memory_clear(&memory);
}

/* Correct the checksum of one copy of the mark. */
static void fix_checksum(uint8_t place_bytes[PLACE_SIZE])
{
    size_t size = PLACE_SIZE;
    char sum[SUM_SIZE + 1];

    memcpy(place_bytes, "# ", SUM_AT);
    place_bytes[JSON_AT - 1] = ' ';
    while (size > JSON_AT &&
           (place_bytes[size - 1] == ' ' || place_bytes[size - 1] == '\n'))
        size--;
    hf_key_hash(place_bytes + JSON_AT, size - JSON_AT, sum);
    memcpy(place_bytes + SUM_AT, sum, SUM_SIZE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size};
    uint8_t bytes[2 * PLACE_SIZE];
    size_t at = size;

    for (size_t i = 0; i < size; i++)
        at = at * 31 + data[i];
    read_one(size ? (const void *)data : "", size, at);
    /* Use each of the first two lines of the input as one copy of the mark. */
    memset(bytes, ' ', sizeof(bytes));
    for (size_t i = 0; i < 2; i++) {
        uint8_t *to = bytes + i * PLACE_SIZE;
        const uint8_t *end =
            input.size ? memchr(input.data, '\n', input.size) : NULL;
        size_t line = end ? (size_t)(end - input.data) : input.size;
        size_t taken = line < PLACE_SIZE - JSON_AT - 1
                           ? line
                           : (size_t)(PLACE_SIZE - JSON_AT - 1);

        fuzz_fill(&input, to + JSON_AT, taken);
        (void)fuzz_byte(&input);
        fix_checksum(to);
        read_one(bytes, (i + 1) * PLACE_SIZE, at);
    }
    return 0;
}
