/* SPDX-License-Identifier: Apache-2.0 */
/* The turns that a run holds; see turns.h. */
#include "cmd/lockrun/fsm/turns.h"

#include "client/remote/remote.h"

void turns_keep(struct turns *turns, enum turn_kind kind,
                struct hf_transport *transport, struct hf_session *session)
{
    hf_assert(turns->of[kind].state == TURN_NONE);
    turns->of[kind] = (struct turn){TURN_HELD, transport, session};
}

void turns_share_arbiter(const struct turns *turns,
                         struct hf_transport *transport)
{
    for (size_t i = 0; i < TURN_COUNT; i++) {
        if (turns->of[i].transport)
            hf_remote_use_same_arbiter(transport, turns->of[i].transport);
    }
}

bool turns_has(const struct turns *turns, enum turn_kind kind)
{
    return turns->of[kind].state == TURN_HELD;
}

const struct hf_error *turns_renew(struct turns *turns, struct hf_time now,
                                   struct hf_wall wall)
{
    for (size_t i = 0; i < TURN_COUNT; i++) {
        struct hf_session *session = turns->of[i].session;

        if (turns->of[i].state != TURN_HELD)
            continue;
        while (hf_session_next(session, now, wall) != HF_SESSION_NO_EVENT)
            continue;
        if (hf_session_is_lost(session))
            return hf_session_error(session);
    }
    return NULL;
}

struct hf_time turns_wake_at(const struct turns *turns)
{
    struct hf_time at = HF_TIME_NEVER;

    for (size_t i = 0; i < TURN_COUNT; i++) {
        if (turns->of[i].state == TURN_UNWANTED)
            return (struct hf_time){INT64_MIN};
        if (turns->of[i].session)
            at = hf_time_min(at, hf_session_wake_at(turns->of[i].session));
    }
    return at;
}

void turns_end(struct turns *turns, enum turn_kind kind)
{
    if (turns_has(turns, kind))
        turns->of[kind].state = TURN_UNWANTED;
}

void turns_end_all(struct turns *turns)
{
    turns_end(turns, TURN_OF_ALL);
    turns_end(turns, TURN_OF_HOST);
}

static bool is_closing(const struct turn *turn)
{
    return turn->state == TURN_UNWANTED || turn->state == TURN_RELEASING;
}

/* Turns are released in the reverse of the order in which they are acquired. */
static enum turn_kind next_to_close(const struct turns *turns)
{
    return is_closing(&turns->of[TURN_OF_ALL]) ? TURN_OF_ALL : TURN_OF_HOST;
}

const struct hf_session *turns_closing(const struct turns *turns)
{
    const struct turn *turn = &turns->of[next_to_close(turns)];

    return is_closing(turn) ? turn->session : NULL;
}

bool turns_close_step(struct turns *turns, struct hf_time now,
                      struct hf_wall wall)
{
    struct turn *turn = &turns->of[next_to_close(turns)];
    enum hf_session_event event;

    if (turn->state == TURN_UNWANTED) {
        turn->state = TURN_RELEASING;
        hf_session_release(turn->session, now, wall);
        return true;
    }
    event = hf_session_next(turn->session, now, wall);
    if (event == HF_SESSION_RELEASED) {
        hf_session_free(turn->session, now, wall);
        turn->transport->ops->close(turn->transport);
        *turn = (struct turn){.state = TURN_NONE};
    }
    return event != HF_SESSION_NO_EVENT;
}
