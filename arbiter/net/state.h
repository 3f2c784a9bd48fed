/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of the HTTP server and of its connections. It is private to
 * the files in arbiter/net. "The caller" is the code that uses
 * server.h and answers the requests.
 */
#ifndef ARBITER_NET_STATE_H
#define ARBITER_NET_STATE_H

#include "arbiter/net/server.h"
#include "arbiter/net/tls.h"
#include "base/buf.h"
#include "base/hash_table.h"

/* The states of a connection. The server keeps one list for each state, ordered
 * by `since`. So the first connection in a list is the next to time out, and
 * also the first to be closed when there are too many. */
enum hf_conn_state {
    HF_CONN_RECEIVING, /* new, in the TLS handshake, or reading a request */
    HF_CONN_IDLE,      /* between two requests */
    HF_CONN_ASKED,     /* the caller is working on the request */
    HF_CONN_WAITING,   /* like ASKED, but the request is a long poll */
    HF_CONN_SENDING,   /* waiting for the client to read the answer */
    HF_CONN_ENDING,    /* waiting for the client to close its side */
    HF_CONN_STATES
};

struct hf_conn {
    struct hf_exchange exchange; /* must be first; see hf_conn_of */
    struct hf_server *server;
    struct hf_conn *before; /* neighbours in the list of its state */
    struct hf_conn *after;
    struct hf_conn_list *queue; /* the `ready` queue that it is in, or NULL */
    struct hf_conn *previous_ready; /* neighbours in that queue */
    struct hf_conn *next_ready;
    struct hf_time since;   /* when it entered its state */
    struct hf_time read_at; /* when it was accepted, or last read from */
    struct hf_http_reader reader;
    /* Output for the client. The first `sent` bytes have already been written
     * to the socket. */
    struct hf_buf out;
    size_t sent;
    struct hf_tls_conn *tls; /* NULL without TLS */
    struct hf_peer peer;
    char address[56];
    int fd;
    enum hf_conn_state state;
    /* How often it was served with input since its last complete request. */
    unsigned int pieces;
    bool can_read;   /* the socket may have unread input */
    bool is_hung_up; /* the client will send nothing more */
    bool is_lost;    /* the socket is closed; the struct is yet to be freed */
    bool is_last;    /* close the connection once `out` has been sent */
    bool is_known;   /* the names in the client certificate have been read */
    bool has_asked;  /* at least one complete request has arrived */
    bool is_with_caller; /* the caller has yet to answer the exchange */
    bool may_wait;
    /* The counter from hf_exchange_count, or NULL. It is decremented when the
     * connection closes. */
    unsigned int *counter;
};

/*
 * Each connection that has work to do waits in a queue of
 * its rank. KNOWN is for connections that have sent a request, and NEW for
 * those that have not. If one user or IP address has HF_CROWD or more
 * connections that have not sent a request, those connections go to CROWD
 * instead of NEW. SLOW is for any connection that keeps sending without
 * completing a request.
 *
 * Each rank has its own budget in every turn of the event loop, so that TLS
 * handshakes cannot starve the other clients. A handshake costs as much as a
 * hundred requests, and happens before we know who the client is.
 */
enum hf_conn_rank {
    HF_RANK_KNOWN,
    HF_RANK_NEW,
    HF_RANK_CROWD,
    HF_RANK_SLOW,
    HF_RANKS
};
enum { HF_CROWD = 16 };

struct hf_conn_list {
    struct hf_conn *first;
    struct hf_conn *last;
};

/* The two queues of one rank. `begun` is served first. */
struct hf_ready {
    struct hf_conn_list unbegun; /* TLS connections that were never read */
    struct hf_conn_list begun;   /* all others */
};

/* HF_OUT_MAX bounds the size of an answer. The largest answer is one page of a
 * list of locks. */
enum {
    HF_LISTENERS_MAX = 16,
    HF_READ_SIZE = 16384,
    HF_OUT_MAX = 64 * 1024 * 1024
};

struct hf_listener {
    int fd;
    struct hf_tls *tls;
    /* The path of a Unix socket that this server has created and will remove.
     * Otherwise NULL. */
    char *path;
    dev_t device;
    ino_t inode;
};

struct hf_server {
    struct hf_server_options options;
    int epoll;
    struct hf_listener listeners[HF_LISTENERS_MAX];
    unsigned int listener_count;
    struct hf_conn_list states[HF_CONN_STATES];
    struct hf_ready ready[HF_RANKS]; /* connections with work to do */
    /* How much of its budget (TURN_STEPS) each rank has used in this
     * turn of the event loop. */
    int64_t spent[HF_RANKS];
    enum hf_conn_rank serving; /* the rank of the connection being served */
    int polls;                 /* calls of epoll_wait in this turn */
    /* For each source (a hash of the client's uid or IP address; see struct
     * hf_peer), the number of connections that have not sent a request yet. */
    unsigned int newcomers[HF_SOURCES];
    unsigned int all_newcomers; /* the sum for all sources */
    size_t unsent; /* bytes of output that all connections have buffered */
    /* The open connections that have carried a long poll, by connection
     * number. */
    struct hf_table waited;
    /* The connection that hf_server_next has just reported as closed
     * (HF_EXCHANGE_GONE). The next call frees it. */
    struct hf_conn *gone;
    struct hf_server_count count;
    bool is_draining;
    bool is_paused;           /* new connections are not being accepted */
    struct hf_time resume_at; /* when to accept again, if paused */
    struct hf_buf scratch;    /* for composing an answer */
    char in[HF_READ_SIZE];    /* the buffer for reading from any socket */
};

/* Return the connection that contains this exchange. */
static inline struct hf_conn *hf_conn_of(struct hf_exchange *exchange)
{
    return (struct hf_conn *)exchange;
}

#endif
