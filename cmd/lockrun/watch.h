/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `lockrun --watch`, which reports who holds the key while lockrun
 * waits: at the start, when the holder changes, and every minute. It polls the
 * store once a second, which is often enough for a person, through a read-only
 * connection of its own.
 */
#ifndef LOCKRUN_WATCH_H
#define LOCKRUN_WATCH_H

#include <stdint.h>

#include "api/request.h"
#include "base/sys.h"
#include "client/open.h"
#include "cmd/lockrun/say.h"

struct watch {
    struct hf_transport *transport; /* NULL if --watch is off */
    struct hf_time next_at;         /* when to poll the store again */
    struct hf_time report_at; /* when to report an unchanged holder again */
    /* The grant id of the holder that was reported last. */
    uint8_t grant[HF_GRANT_ID_SIZE];
};

/* Opens the connection to the store. Errors: those of hf_open. */
enum hf_err watch_start(struct watch *watch, struct hf_sys *sys,
                        const struct hf_open_options *store,
                        struct hf_error *error);
/* Returns when watch_tick is due, or HF_TIME_NEVER if --watch is off. */
struct hf_time watch_wake_at(const struct watch *watch);
/* Polls the store if that is due, and prints the holder if it has changed or
 * was last printed a minute ago. */
void watch_tick(struct watch *watch, const char *key, struct hf_sys *sys,
                const struct say *say);
/* Closes the connection, if it is open. */
void watch_stop(struct watch *watch);

#endif
