/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who is at the other end of a connection: what the kernel or a verified
 * certificate says, never what the client says about itself.
 */
#ifndef ARBITER_PLATFORM_PEER_H
#define ARBITER_PLATFORM_PEER_H

#include <stdbool.h>
#include <sys/types.h>

enum hf_peer_kind {
    HF_PEER_UNIX, /* uid, gid and pid are known */
    HF_PEER_TLS,  /* the names are known if there was a certificate */
    HF_PEER_TCP   /* somebody on this machine; nothing else is known */
};

enum { HF_SOURCES = 4096 };

struct hf_peer {
    enum hf_peer_kind kind;
    uid_t uid; /* when it connected; (uid_t)-1 if unknown */
    gid_t gid;
    pid_t pid; /* only for logs: it may be gone, and its number reused */
    /* From the verified client certificate; all NULL if there was none. */
    const char *spiffe; /* "spiffe://DOMAIN/PATH", or NULL */
    const char *name;   /* the first DNS name, else the common name, or NULL */
    const char *issuer; /* as in RFC 2253: "CN=ca,O=example" */
    time_t issued;      /* when it became valid, in seconds since 1970 */
    time_t expires;     /* seconds since 1970; 0 without a certificate */
    /* "192.0.2.1:443" or "[2001:db8::1]:443"; "" for Unix sockets */
    const char *address;
    /* A hash of the user or the host, below HF_SOURCES. */
    unsigned int source;
};

/* A certificate for a week or less is from a CA that replaces it by itself, as
 * SPIRE does. That it expires soon is no reason for a warning. */
static inline bool hf_is_short_lived(time_t issued, time_t expires)
{
    return expires - issued <= 7 * 86400;
}

#endif
