/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The inside of the server, for server.c, conn.c, exchange.c and listen.c:
 * what they know about a connection, and the lists in which connections wait.
 */
#ifndef ARBITER_NET_CONN_H
#define ARBITER_NET_CONN_H

#include "arbiter/net/server.h"
#include "arbiter/net/tls.h"
#include "base/buf.h"
#include "base/hash_table.h"

/*
 * Each connection is in one of these lists, which is in the order of `since`.
 * So the first one is the next whose time is over, and the first to go when
 * there are too many.
 */
enum hf_conn_state {
    HF_CONN_RECEIVING, /* a request, or the TLS handshake; also when new */
    HF_CONN_IDLE,      /* between two requests */
    HF_CONN_ASKED,     /* the caller has its exchange */
    HF_CONN_WAITING,   /* the same, after hf_exchange_may_wait */
    HF_CONN_SENDING,   /* the client has to read first */
    HF_CONN_ENDING,    /* the client has to close first */
    HF_CONN_STATES
};

struct hf_conn {
    struct hf_exchange exchange; /* first: hf_conn_of */
    struct hf_server *server;
    struct hf_conn *before; /* in its state */
    struct hf_conn *after;
    struct hf_conn *next_ready;
    struct hf_time since;
    struct hf_http_reader reader;
    struct hf_buf out; /* bytes for the client; the first `sent` are gone */
    size_t sent;
    struct hf_tls_conn *tls; /* or NULL */
    struct hf_peer peer;
    char address[56];
    int fd;
    enum hf_conn_state state;
    bool is_ready;       /* in the list of the server */
    bool can_read;       /* until the socket says otherwise */
    bool is_hung_up;     /* the client will send nothing more */
    bool is_lost;        /* closed; only the caller has to learn it */
    bool is_last;        /* close after what is in `out` */
    bool is_known;       /* the names in the certificate were read */
    bool has_asked;      /* at least one request */
    bool is_with_caller; /* the exchange */
    bool may_wait;
    unsigned int *counter; /* see hf_exchange_count */
};

/* A handshake costs as much as a hundred requests, and comes before we know who
 * it is. So new connections have their own part of each turn, and so have those
 * of a source with many new ones. */
enum hf_conn_rank { HF_RANK_KNOWN, HF_RANK_NEW, HF_RANK_CROWD, HF_RANKS };
enum { HF_CROWD = 16 };

struct hf_conn_list {
    struct hf_conn *first;
    struct hf_conn *last;
};

/* OUT_MAX: an answer is a page of locks at most. */
enum {
    HF_LISTENERS_MAX = 16,
    HF_READ_SIZE = 16384,
    HF_OUT_MAX = 64 * 1024 * 1024
};

struct hf_listener {
    int fd;
    struct hf_tls *tls;
    char *path; /* of a Unix socket that is ours; else NULL */
    dev_t device;
    ino_t inode;
};

struct hf_server {
    struct hf_server_options options;
    int epoll;
    struct hf_listener listeners[HF_LISTENERS_MAX];
    unsigned int listener_count;
    struct hf_conn_list states[HF_CONN_STATES];
    struct hf_conn_list ready[HF_RANKS]; /* have something to do */
    int spent[HF_RANKS];                 /* in this turn; see next_ready */
    int polls;                           /* in this turn */
    unsigned int newcomers[HF_SOURCES];  /* that have sent no request yet */
    size_t unsent;
    struct hf_table waited; /* open connections on which somebody has waited */
    struct hf_conn *gone;   /* returned last; freed in the next call */
    struct hf_server_count count;
    bool is_draining;
    bool is_paused;           /* does not accept */
    struct hf_time resume_at; /* if so */
    struct hf_buf scratch;    /* an answer while it is written */
    char in[HF_READ_SIZE];    /* what a client has just sent */
};

static inline struct hf_conn *hf_conn_of(struct hf_exchange *exchange)
{
    return (struct hf_conn *)exchange;
}

/* ---- conn.c ------------------------------------------------------------- */

/* Takes over `fd`. NULL: out of memory, and `fd` was closed. */
struct hf_conn *hf_conn_new(struct hf_server *server, int fd,
                            struct hf_tls *tls, struct hf_time now);
/* After hf_conn_lose, when it is in no list. */
void hf_conn_free(struct hf_conn *conn);
/* Let hf_server_next look at it. */
void hf_conn_set_ready(struct hf_conn *conn);
/* Move it to the list where it belongs now. */
void hf_conn_settle(struct hf_conn *conn, struct hf_time now);
/* Close it now. If the caller has the exchange, it will get GONE. */
void hf_conn_lose(struct hf_conn *conn);
/* Send bytes, or keep them until the client reads. */
void hf_conn_send(struct hf_conn *conn, const struct hf_buf *bytes,
                  struct hf_time now);
size_t hf_conn_unsent(const struct hf_conn *conn);
/* Send what hf_conn_send has kept. */
void hf_conn_flush(struct hf_conn *conn, struct hf_time now);
/* Like hf_tls_conn_read, for every kind of connection. */
ssize_t hf_conn_read(struct hf_conn *conn, void *to, size_t size);
/* Tell the client that nothing follows, and wait until it has closed. */
void hf_conn_end(struct hf_conn *conn, struct hf_time now);

/* ---- exchange.c --------------------------------------------------------- */

/* Answer an invalid request with an explanation, and close. */
void hf_exchange_refuse(struct hf_conn *conn, int status, const char *why,
                        struct hf_time now);
/* Tell the client to send the body. */
void hf_exchange_continue(struct hf_conn *conn, struct hf_time now);
/* Close it to make room; a client that waits for an answer is told to come
 * back. */
void hf_conn_shed(struct hf_conn *conn, struct hf_time now);

/* ---- listen.c ----------------------------------------------------------- */

/* Is `what`, from an event, a listener and not a connection? */
bool hf_listener_is_one(const struct hf_server *server, const void *what);
void hf_listener_accept(struct hf_server *server, struct hf_listener *listener,
                        struct hf_time now);
/* Accept again, if that was paused. */
void hf_listener_resume(struct hf_server *server);
/* Accept those who have queued, as far as there is room. */
void hf_listener_empty_all(struct hf_server *server, struct hf_time now);
void hf_listener_close_all(struct hf_server *server);

#endif
