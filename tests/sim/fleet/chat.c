/* SPDX-License-Identifier: Apache-2.0 */
/* The notifiers and the chat; see chat.h. */
#include "tests/sim/fleet/chat.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cmd/lockctl/notify/deliver.h"
#include "cmd/lockctl/notify/notifier.h"
#include "tests/sim/fleet/cron_plan.h"
#include "tests/sim/fleet/http_client.h"
#include "tests/sim/fleet/network.h"
#include "tests/sim/fleet/task.h"
#include "tests/sim/fleet/tools.h"

static struct task *notifiers[SERVERS_MAX];
static struct chat_item *last_item;
static void (*check_item)(const struct chat_item *);

/* ---- the chat ---- */

/* The linker's --wrap dictates these names. */
/* NOLINTBEGIN(bugprone-reserved-identifier) */
void __real_message_add(struct message *message,
                        const struct message_item *item);
void __wrap_message_add(struct message *message,
                        const struct message_item *item);

/* A message is delivered as soon as it is composed. We take its paragraphs
 * here, because its text leaves out what does not fit. */
void __wrap_message_add(struct message *message,
                        const struct message_item *item)
{
    struct chat_item *copy;

    __real_message_add(message, item);
    if (task_is_killed())
        return;
    copy = world_alloc(sizeof(*copy));
    *copy = (struct chat_item){.at = world.now,
                               .label = phrase_of("%s", item->label),
                               .subject = phrase_of("%s", item->subject),
                               .text = phrase_of("%s", item->text),
                               .earlier = last_item};
    last_item = copy;
    world_log(DETAIL_STORY, "CHAT", "%s %s: %s", item->label, item->subject,
              item->text);
    check_item(copy);
}
/* NOLINTEND(bugprone-reserved-identifier) */

enum hf_err delivery_start(struct delivery *delivery, struct destination to,
                           const char *text, struct hf_error *error)
{
    (void)to;
    (void)text;
    (void)error;
    delivery->pid = 1;
    return HF_ERR_OK;
}

bool delivery_finish(struct delivery *delivery, int wait_ms,
                     struct receipt *receipt)
{
    (void)wait_ms;
    *receipt = (struct receipt){.retry_after_s = 0};
    delivery_abort(delivery);
    return true;
}

void delivery_abort(struct delivery *delivery)
{
    delivery->pid = 0;
}

const struct chat_item *chat_last_item(void)
{
    return last_item;
}

int64_t chat_date_in(const char *text, int index)
{
    const struct machine *clock = fleet.bob.machine;
    int64_t began_s =
        (machine_wall(clock).ns - world.now + SECOND / 2) / SECOND;

    for (; *text; text++) {
        struct tm date = {.tm_year = 0};
        const char *end =
            *text == ' ' ? strptime(text, " %Y-%m-%dT%H:%M:%S", &date) : NULL;

        if (end && !index--)
            return (timegm(&date) - began_s) * SECOND;
    }
    abort();
}

/* ---- the notifiers ---- */

static void run_notifier(void *argument)
{
    const struct server *server = argument;
    const struct host host = {.machine = server->machine};
    struct notifier *notifier = world_alloc(sizeof(*notifier));
    struct tool *tool = world_alloc(sizeof(*tool));
    struct hf_error error;

    tool_open(tool, (struct tool_place){&host, server});
    notifier_init(notifier, &tool->ctl);
    snprintf(notifier->server, sizeof(notifier->server), "%s",
             server->machine->name);
    notifier->command = "chat";
    notifier->poller.http = http_client_local(server);
    while (!task_is_killed()) {
        hf_assert(!notifier_round(notifier, &error));
        task_sleep(NOTIFIER_ROUND_PAUSE_MS * MS);
    }
    notifier->election.token = 0;
    notifier->poller.http->ops->close(notifier->poller.http);
    notifier_clear(notifier);
    tool_close(tool);
    free(notifier);
    free(tool);
}

void chat_start_notifier(const struct server *server)
{
    if (!notifiers[server->index])
        notifiers[server->index] = task_start(server->machine, run_notifier,
                                              &fleet.servers[server->index]);
}

void chat_kill_notifier(const struct server *server)
{
    struct task *task = notifiers[server->index];

    if (!task)
        return;
    notifiers[server->index] = NULL;
    network_hang_up(task);
    task_kill(task);
}

void chat_begin(int64_t summary_at, void (*check)(const struct chat_item *))
{
    /* The summary is due at 09:00, and the simulation begins at 08:00 UTC. */
    struct phrase zone =
        phrase_of("SIM-0:%02d", (int)(60 - summary_at / MINUTE));

    hf_assert(setenv("TZ", zone.text, 1) == 0);
    tzset();
    check_item = check;
    for (size_t i = 0; i < fleet.plan.server_count; i++)
        chat_start_notifier(&fleet.servers[i]);
}
