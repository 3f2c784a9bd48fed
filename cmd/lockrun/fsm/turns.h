/* SPDX-License-Identifier: Apache-2.0 */
/* Renews and releases the turns that a run holds while it looks for a slot; see
 * slots.h. */
#ifndef LOCKRUN_TURNS_H
#define LOCKRUN_TURNS_H

#include "client/session/session.h"

/* The two kinds of turn (the right to be next to take a slot), in the order in
 * which a job acquires them: first among the jobs of this host, then among all
 * jobs. */
enum turn_kind { TURN_OF_HOST, TURN_OF_ALL, TURN_COUNT };

/* The connection and the session that hold a turn. Both are NULL while we do
 * not hold that turn. */
struct turn {
    enum { TURN_NONE, TURN_HELD, TURN_UNWANTED, TURN_RELEASING } state;
    struct hf_transport *transport;
    struct hf_session *session;
};

/* Initialise this to all zero. */
struct turns {
    struct turn of[TURN_COUNT];
};

/* Takes ownership of a session that was granted a turn, and of its transport.
 */
void turns_keep(struct turns *turns, enum turn_kind kind,
                struct hf_transport *transport, struct hf_session *session);
/* Directs a new transport to the arbiter of the newest turn, if there is one.
 * Otherwise it might wait for a slow or dead arbiter all over again. */
void turns_share_arbiter(const struct turns *turns,
                         struct hf_transport *transport);
/* Whether we hold this turn, and mean to keep it. */
bool turns_has(const struct turns *turns, enum turn_kind kind);
/* Renews the turns if that is due. Returns why one of them is lost, or NULL. */
const struct hf_error *turns_renew(struct turns *turns, struct hf_time now,
                                   struct hf_wall wall);
/* Returns when turns_renew is due, or HF_TIME_NEVER. */
struct hf_time turns_wake_at(const struct turns *turns);

/* These mark turns that we hold, so that turns_close_step releases them. */
void turns_end(struct turns *turns, enum turn_kind kind);
void turns_end_all(struct turns *turns);
/* Returns the session of the turn that is to be released next, or NULL. */
const struct hf_session *turns_closing(const struct turns *turns);
/* Takes a step in releasing that turn, which must exist. Returns false if its
 * session is waiting for an answer. */
bool turns_close_step(struct turns *turns, struct hf_time now,
                      struct hf_wall wall);

#endif
