/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client at the other end of a connection. Everything here comes from the
 * kernel or from a verified certificate, never from what the client says about
 * itself.
 */
#ifndef ARBITER_PLATFORM_PEER_H
#define ARBITER_PLATFORM_PEER_H

#include <stdbool.h>
#include <sys/types.h>

enum hf_peer_kind {
    HF_PEER_UNIX, /* a Unix socket: uid, gid and pid are known */
    HF_PEER_TLS,  /* TLS: the names are known if there was a certificate */
    HF_PEER_TCP   /* plain TCP on loopback: the client is anonymous */
};

/* The number of different values that `source` can have. */
enum { HF_SOURCES = 4096 };

struct hf_peer {
    enum hf_peer_kind kind;
    uid_t uid; /* at the time of connecting; (uid_t)-1 if unknown */
    gid_t gid;
    /* Use the pid only for logging: the process may have exited, and its number
     * may have been reused. */
    pid_t pid;
    char host[65]; /* on a Unix socket: the name of this machine */
    /* These names come from the verified client certificate. They are all NULL
     * if the client presented no certificate. */
    const char *spiffe; /* "spiffe://DOMAIN/PATH", or NULL */
    const char *name;   /* the first DNS name, else the common name, or NULL */
    const char *issuer; /* as in RFC 2253: "CN=ca,O=example" */
    time_t issued;      /* start of the certificate's validity, in Unix time */
    time_t expires;     /* its end, in Unix time; 0 without a certificate */
    bool is_ephemeral;  /* Its subject has OU=ephemeral. */
    /* The client's address, such as "192.0.2.1:443" or "[2001:db8::1]:443". It
     * is "" for a Unix socket. */
    const char *address;
    /* A hash of the client's uid or IP address, less than HF_SOURCES. It groups
     * connections by origin before their clients are authenticated. */
    unsigned int source;
};

/* Is a certificate valid for a week or less? We assume that such a certificate
 * is rotated automatically, as SPIRE does, and so we do not warn that it
 * expires soon. */
static inline bool hf_is_short_lived(time_t issued, time_t expires)
{
    return expires - issued <= 7 * 86400;
}

#endif
