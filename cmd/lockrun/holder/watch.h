/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports who holds the key while `lockrun --verbose` waits for it: at the
 * start, when the holder changes, and every minute. The module polls the store
 * once a second, which is often enough for a person, through a read-only
 * connection of its own.
 */
#ifndef LOCKRUN_WATCH_H
#define LOCKRUN_WATCH_H

#include <stdint.h>

#include "api/request.h"
#include "base/sys.h"
#include "client/open.h"
#include "cmd/lockrun/messages/say.h"

/* A zeroed struct is ready for use. */
struct watch {
    struct hf_transport *transport; /* NULL until the first poll */
    struct hf_time next_at;         /* when watch_tick is due again */
    struct hf_time report_at; /* when to report an unchanged holder again */
    /* The id of the hold that was reported last. */
    uint8_t grant[HF_GRANT_ID_SIZE];
};

/*
 * Polls `store` if that is due, and prints the holder if it has changed or was
 * last printed a minute ago. The first poll opens the connection. Errors are
 * ignored, because --verbose must not make a run fail; the next poll tries
 * again.
 */
void watch_tick(struct watch *watch, const struct hf_open_options *store,
                const char *key, struct hf_sys *sys, const struct say *say);
/* Closes the connection, if it is open. */
void watch_stop(struct watch *watch);

#endif
