/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fills an arbiter's trail with many runs for tests/bench/history, using the
 * real writer. The runs are spread over the last 20 hours and over the keys
 * bench/job/N, and one in a hundred has failed. An arbiter on a new etcd
 * cluster can append to this file, just as it appends to its old trail after
 * its store was replaced.
 *
 * usage: fill_trail FILE RUNS KEYS
 */
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "audit/history.h"

enum { EPOCH = 999, SPAN_MS = 20 * 3600000, BATCH = 1000 };

static struct hf_audit_row rows[BATCH];
static size_t count;
static struct hf_history *history;

static void flush(void)
{
    struct hf_error error;

    if (hf_history_append(history, rows, count, &error))
        errx(1, "%s", error.text);
    count = 0;
}

static void add(struct hf_audit_row *row, enum hf_row_kind kind,
                int64_t time_ms)
{
    row->kind = kind;
    row->time_ms = time_ms;
    row->seen_ms = time_ms + 1;
    rows[count++] = *row;
    row->at.revision++;
    if (count == BATCH)
        flush();
}

static void add_run(struct hf_audit_position *at, long number, long keys,
                    int64_t since_ms, int64_t ran_ms)
{
    struct hf_audit_row row = {.at = *at,
                               .who = {.class_name = "batch",
                                       .identity = "cert:web17.example.org",
                                       .host = "web17",
                                       .pid = 4711,
                                       .program = "/usr/local/bin/backup",
                                       .since_wall_ms = since_ms}};

    snprintf(row.key, sizeof(row.key), "bench/job/%ld", number % keys);
    snprintf(row.who.session, sizeof(row.who.session), "%032lx", number);
    memcpy(row.who.grant, &number, sizeof(number));
    (void)hf_token_make(EPOCH, row.at.revision, &row.token);
    add(&row, HF_ROW_GRANTED, since_ms);
    row.cause = HF_WHY_RELEASED;
    row.result = (struct hf_result){.ending = HF_ENDING_EXIT,
                                    .status = number % 101 == 0,
                                    .ran_ms = ran_ms};
    add(&row, HF_ROW_RELEASED, since_ms + ran_ms);
    *at = row.at;
}

int main(int argc, char **argv)
{
    int64_t start_ms = time(NULL) * INT64_C(1000) - SPAN_MS;
    struct hf_audit_row row = {
        .at = {EPOCH, "00000000000000000000000000000001"}};
    long runs = argc == 4 ? strtol(argv[2], NULL, 10) : 0;
    long keys = argc == 4 ? strtol(argv[3], NULL, 10) : 0;
    struct hf_error error;

    if (runs < 1 || keys < 1)
        errx(64, "usage: fill_trail FILE RUNS KEYS");
    if (hf_history_open(HF_HISTORY_TRAIL, argv[1], false, &history, &error))
        errx(1, "%s", error.text);
    add(&row, HF_ROW_WATCHING, start_ms);
    for (long i = 0; i < runs; i++)
        add_run(&row.at, i, keys, start_ms + i * SPAN_MS / runs,
                SPAN_MS / runs / 2);
    flush();
    hf_history_close(history);
    return 0;
}
