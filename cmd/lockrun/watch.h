/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockrun --watch`: while waiting, reports who holds the key: at the start,
 * when the holder changes, and every minute. Polls once a second, through a
 * read-only handle of its own; that is enough for a person.
 */
#ifndef LOCKRUN_WATCH_H
#define LOCKRUN_WATCH_H

#include "api/request.h"
#include "base/sys.h"
#include "client/open.h"
#include "cmd/lockrun/say.h"

struct watch {
    struct hf_transport *transport; /* NULL: --watch is off */
    struct hf_time next_at;
    struct hf_time tell_at;
    uint8_t grant[HF_GRANT_ID_SIZE]; /* of the last holder that was reported */
};

/* Errors: those of hf_open. */
enum hf_err watch_start(struct watch *watch, struct hf_sys *sys,
                        const struct hf_open_options *store,
                        struct hf_error *error);
/* When to call watch_tick; NEVER if not watching. */
struct hf_time watch_wake_at(const struct watch *watch);
/* Checks the holder and reports it, if due. */
void watch_tick(struct watch *watch, const char *key, struct hf_sys *sys,
                const struct say *say);
void watch_stop(struct watch *watch);

#endif
