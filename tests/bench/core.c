/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures the elapsed time and the memory that the core needs while very many
 * clients hold or wait for keys, and prints a table. The store is simulated,
 * and its cost is not counted.
 *
 * usage: core
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/load.h"

enum { ROUNDS = 2001 };
#define WAIT_MS INT64_C(86400000)

struct scene {
    const char *text;
    size_t holds;
    size_t waiters;
    size_t keys; /* The number of keys for which the waiters wait. */
};

static const struct scene scenes[] = {
    {"nobody else", 0, 0, 0},
    {"1,000 holds", 1000, 0, 0},
    {"10,000 holds", 10000, 0, 0},
    {"100,000 holds", 100000, 0, 0},
    {"1,000 waiters for a key", 0, 1000, 1},
    {"10,000 waiters for a key", 0, 10000, 1},
    {"10,000 waiters, each for its own key", 0, 10000, 10000},
    {"100,000 waiters for 100 keys", 0, 100000, 100},
};

static int by_value(const void *a, const void *b)
{
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;

    return (left > right) - (left < right);
}

static double median_us(int64_t *ns)
{
    qsort(ns, ROUNDS, sizeof(*ns), by_value);
    return (double)ns[ROUNDS / 2] / 1000;
}

/*
 * Return the median time, in microseconds, to acquire and release a free key.
 */
static double measure_grant(struct load *load)
{
    static int64_t ns[ROUNDS];
    struct load_client client;
    size_t i;

    for (i = 0; i < ROUNDS; i++) {
        load->counts.ns = 0;
        load_acquire(load, &client, "t/n/free", 0);
        load_release(load, &client);
        ns[i] = load->counts.ns;
        load_clear(&client);
    }
    return median_us(ns);
}

static void acquire_key(struct load *load, struct load_client *client,
                        const char *what, size_t number, int64_t wait_ms)
{
    char key[64];

    snprintf(key, sizeof(key), "t/n/%s/%zu", what, number);
    load_acquire(load, client, key, wait_ms);
}

/*
 * Measure one scene (a workload), print its row, and return the core's memory
 * in bytes. `empty` is the memory of an idle core. The first scene has no
 * clients and measures that memory, so `empty` is 0 for the first scene.
 */
static size_t play(const struct scene *scene, size_t empty)
{
    size_t count = scene->holds + scene->keys + scene->waiters;
    struct load_client *clients = calloc(count + 1, sizeof(*clients));
    size_t each = scene->holds + scene->waiters;
    struct load load;
    double us;
    size_t weight;
    size_t i;

    hf_assert(clients);
    load_open(&load);
    for (i = 0; i < scene->holds + scene->keys; i++)
        acquire_key(&load, &clients[i], "held", i, 0);
    for (; i < count; i++)
        acquire_key(&load, &clients[i], "held", i % scene->keys, WAIT_MS);
    us = measure_grant(&load);
    weight = load_weigh(&load);
    printf("| %s | %.1f | %zu |\n", scene->text, us,
           each ? (weight - empty) / each : 0);
    fflush(stdout);
    load_close(&load);
    for (i = 0; i < count; i++)
        load_clear(&clients[i]);
    free(clients);
    return weight;
}

int main(void)
{
    size_t empty = 0;
    size_t i;

    printf("| besides | µs in the core for one round, median | "
           "bytes in the core for each |\n| --- | --- | --- |\n");
    for (i = 0; i < sizeof(scenes) / sizeof(scenes[0]); i++) {
        size_t weight = play(&scenes[i], empty);

        empty = empty ? empty : weight;
    }
    printf("\nThe caller keeps a request of %zu bytes for each waiter.\n",
           sizeof(struct hf_request));
    return 0;
}
