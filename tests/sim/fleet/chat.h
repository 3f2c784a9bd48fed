/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The notifiers of a plan with crontabs, and the chat to which they post. Their
 * rounds are the product's own (cmd/lockctl/notify/notifier.h).
 */
#ifndef TESTS_SIM_FLEET_CHAT_H
#define TESTS_SIM_FLEET_CHAT_H

#include "cli/phrase.h"
#include "tests/sim/fleet/fleet.h"

/* One paragraph of a message, as in struct message_item. */
struct chat_item {
    int64_t at; /* when it was delivered */
    struct phrase label;
    struct phrase subject;
    struct phrase text;
    struct chat_item *earlier;
};

/* Start a notifier on each server. The day's summary is due at `summary_at`.
 * `check` is called for each paragraph that is delivered. */
void chat_begin(int64_t summary_at, void (*check)(const struct chat_item *));

/* Stop the notifier of a server as SIGKILL does, and start it again. */
void chat_kill_notifier(const struct server *server);
void chat_start_notifier(const struct server *server);

/* Return the last paragraph that was delivered, or NULL. */
const struct chat_item *chat_last_item(void);

/* Return the time of the simulation for the `index`th date in `text`, from 0.
 */
int64_t chat_date_in(const char *text, int index);

#endif
