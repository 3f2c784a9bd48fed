/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the text of a notification. Hosts choose much of what it quotes, so no
 * quoted text can mention a person or a channel, disguise a link, or begin a
 * line of its own. This module does no I/O.
 */
#ifndef LOCKCTL_NOTIFY_MESSAGE_H
#define LOCKCTL_NOTIFY_MESSAGE_H

#include "base/buf.h"

/* Discord refuses a text of more than 2,000 characters. */
enum { MESSAGE_BYTES_MAX = 1900 };

/* One paragraph of a message. No text is escaped yet, and none is NULL. */
struct message_item {
    const char *label; /* such as "PROBLEM" */
    const char *subject;
    const char *text;
    const char *remark;  /* may be "" */
    const char *output;  /* may be "", or have several lines */
    const char *command; /* what to type next, or "" */
};

struct message {
    struct hf_buf text; /* The caller checks `failed`, and clears it. */
    size_t left_out;    /* how many items did not fit */
};

/* Initializes the message with its first line, which names the sender.
 * `meaning` comes first, and says what happens to jobs; it may be "". */
void message_begin(struct message *message, const char *meaning,
                   const char *server, const char *headline);
/* Adds the item. As the room runs out, it is only named, and then only counted.
 * Long texts are cut. */
void message_add(struct message *message, const struct message_item *item);
/* Adds the number of the items that did not fit, if there are any. */
void message_end(struct message *message);

#endif
