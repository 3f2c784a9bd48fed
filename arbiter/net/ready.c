/* SPDX-License-Identifier: Apache-2.0 */
/* The queues of connections that have work to do; see ready.h. */
#include "arbiter/net/ready.h"

/* The budget of each rank in one turn. server.c says what a step is. */
enum { TURN_STEPS = 1024 };

/* A handshake and a request arrive in at most four flights. This allows for
 * flights that arrive in several pieces. */
enum { PIECES_USUAL = 8 };

/* When a handshake has been queued for this long, the newest is served first.
 * Otherwise a lasting overload would make the queue grow until each client is
 * served just as it gives up. */
#define LONG_QUEUE hf_duration_ms(5000)

bool hf_conn_is_slow(const struct hf_conn *conn)
{
    return conn->pieces > PIECES_USUAL;
}

static struct hf_conn_list *queue_of(const struct hf_conn *conn)
{
    struct hf_ready *ranks = conn->server->ready;
    enum hf_conn_rank rank;

    if (conn->is_lost)
        return &ranks[HF_RANK_KNOWN].begun;
    if (hf_conn_is_slow(conn))
        return &ranks[HF_RANK_SLOW].begun;
    if (conn->has_asked)
        return &ranks[HF_RANK_KNOWN].begun;
    rank = conn->server->newcomers[conn->peer.source] < HF_CROWD
               ? HF_RANK_NEW
               : HF_RANK_CROWD;
    return conn->tls && conn->pieces == 0 ? &ranks[rank].unbegun
                                          : &ranks[rank].begun;
}

void hf_conn_set_ready(struct hf_conn *conn)
{
    struct hf_conn_list *queue;

    if (conn->queue)
        return;
    conn->queue = queue = queue_of(conn);
    conn->previous_ready = queue->last;
    conn->next_ready = NULL;
    if (queue->last)
        queue->last->next_ready = conn;
    else
        queue->first = conn;
    queue->last = conn;
}

void hf_conn_clear_ready(struct hf_conn *conn)
{
    if (!conn->queue)
        return;
    if (conn->previous_ready)
        conn->previous_ready->next_ready = conn->next_ready;
    else
        conn->queue->first = conn->next_ready;
    if (conn->next_ready)
        conn->next_ready->previous_ready = conn->previous_ready;
    else
        conn->queue->last = conn->previous_ready;
    conn->queue = NULL;
}

/* Return the connection of one rank to serve next, or NULL if it has none. */
static struct hf_conn *choose(const struct hf_ready *ready, struct hf_time now)
{
    struct hf_conn *oldest = ready->unbegun.first;

    if (ready->begun.first)
        return ready->begun.first;
    if (oldest && hf_time_reached(hf_time_add(oldest->since, LONG_QUEUE), now))
        return ready->unbegun.last;
    return oldest;
}

struct hf_conn *hf_ready_next(struct hf_server *server, struct hf_time now)
{
    for (int rank = 0; rank < HF_RANKS; rank++) {
        struct hf_conn *conn = choose(&server->ready[rank], now);

        if (!conn || server->spent[rank] >= TURN_STEPS)
            continue;
        server->serving = rank;
        server->spent[rank]++;
        hf_conn_clear_ready(conn);
        return conn;
    }
    return NULL;
}

bool hf_ready_any(const struct hf_server *server)
{
    for (int rank = 0; rank < HF_RANKS; rank++)
        if (server->ready[rank].begun.first ||
            server->ready[rank].unbegun.first)
            return true;
    return false;
}
