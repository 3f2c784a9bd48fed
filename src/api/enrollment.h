/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host enrolls, and so gets its certificate, by presenting a join token. This
 * header has the store's records of join tokens and hosts, and the input and
 * answer of the requests JOIN_TOKEN_* and HOST_*. All times are in milliseconds
 * since 1970. See docs/internals/enrollment.md.
 *
 * A join token is valid only in the epoch in which it was made.
 */
#ifndef HF_API_ENROLLMENT_H
#define HF_API_ENROLLMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/field.h"

enum {
    HF_HOST_NAME_SIZE = 65,  /* the longest X.509 common name, and a NUL */
    HF_PUBLIC_KEY_SIZE = 65, /* an uncompressed point on the curve P-256 */
    HF_SHA256_SIZE = 32,
    HF_JOIN_SECRET_SIZE = 16,
    HF_JOIN_ID_SIZE = 13, /* 12 hexadecimal digits, and a NUL */
    HF_JOIN_LINE_SIZE = 768,
    HF_JOIN_USES_MAX = 1000000,
    /* The built-in CA certifies no host for more days than this. */
    HF_HOST_DAYS_MAX = 5 * 365,
    /* A join token or a renewal certifies a host for this many days. */
    HF_HOST_DAYS_RENEWED = 90,
    HF_CERTIFICATE_PEM_SIZE = 4096
};

#define HF_JOIN_TTL_MAX_MS (INT64_C(365) * 86400000)

enum hf_enrollment_state {
    HF_ENROLLMENT_VALID,
    HF_ENROLLMENT_EXPIRED,
    HF_ENROLLMENT_REVOKED,
    HF_ENROLLMENT_USED_UP, /* The join token has no uses left. */
    HF_ENROLLMENT_VOID     /* The join token is from an earlier epoch. */
};
extern const char *const hf_enrollment_state_names[]; /* "valid", ..., NULL */

struct hf_join_token {
    char id[HF_JOIN_ID_SIZE]; /* the first hex digits of `hash` */
    /* The hash of the token's secret. It is stored, but never sent to
     * clients. */
    uint8_t hash[HF_SHA256_SIZE];
    /* The host name that the token may enroll, or a prefix of names followed by
     * '*'. */
    char names[HF_HOST_NAME_SIZE];
    uint32_t uses;
    uint32_t used;
    /* The token may enroll a name that is in use or was revoked. */
    bool replaces;
    bool is_ephemeral; /* The hosts that it enrolls are ephemeral. */
    uint32_t epoch;    /* the epoch in which the token was made */
    int64_t expires_ms;
    /* An enum hf_enrollment_state. The store has only VALID or REVOKED. The
     * other states are computed when the tokens are listed. */
    int state;
};

struct hf_host {
    char name[HF_HOST_NAME_SIZE];
    uint8_t public_key[HF_PUBLIC_KEY_SIZE];
    /* When the host's certificates became valid. A renewed certificate keeps
     * the start time of the certificate that it replaces. */
    int64_t issued_ms;
    /* When the host's newest certificate expires. */
    int64_t expires_ms;
    /* The id of the join token that was used; "" if the host was enrolled by
     * hand. */
    char token[HF_JOIN_ID_SIZE];
    /* The host may leave without notice. Its certificates say so too. */
    bool is_ephemeral;
    /* An enum hf_enrollment_state; it is computed only when hosts are
     * listed. */
    int state;
};

/*
 * The JSON fields of a host and of a join token. The table for hosts is used
 * both in the store and in HTTP messages. The table for join tokens is used
 * only in HTTP messages.
 */
extern const struct hf_field hf_host_fields[];
extern const struct hf_field hf_join_token_fields[];
#define HF_JOIN_TOKEN_FIELDS                                                   \
    HF_FIELD(struct hf_join_token, id, TEXT, ALWAYS),                          \
        HF_FIELD(struct hf_join_token, names, TEXT, ALWAYS),                   \
        HF_FIELD(struct hf_join_token, uses, U32, ALWAYS),                     \
        HF_FIELD(struct hf_join_token, used, U32, ALWAYS),                     \
        HF_FIELD(struct hf_join_token, replaces, BOOL, OPTIONAL),              \
        HF_FIELD_AS("ephemeral", struct hf_join_token, is_ephemeral, BOOL,     \
                    OPTIONAL),                                                 \
        HF_FIELD(struct hf_join_token, epoch, U32, ALWAYS),                    \
        HF_FIELD(struct hf_join_token, expires_ms, I64, ALWAYS),               \
        HF_FIELD_NAMES(struct hf_join_token, state, ALWAYS,                    \
                       hf_enrollment_state_names)

/*
 * The input of the requests JOIN_TOKEN_* and HOST_*. A client sends only the
 * members that fields.c lists; the arbiter sets the others.
 */
struct hf_enrollment_in {
    struct hf_join_token token;
    struct hf_host host;
    uint8_t secret[HF_JOIN_SECRET_SIZE];
    /* JOIN_TOKEN_CREATE: how long the token is valid. */
    int64_t ttl_ms;
    /* For lists: the last host name or token id of the previous page. */
    char after[HF_HOST_NAME_SIZE];
    /* HOST_ENROLL and HOST_RENEW: check, but write and sign nothing. */
    bool dry_run;
    /* HOST_ENROLL: host.name is reserved, so no join token may enroll it. */
    bool is_name_reserved;
    /* HOST_ENROLL and HOST_RENEW: host.public_key can be certified. */
    bool is_key_valid;
    /* Up to when the certificates of host.name are revoked, or 0. */
    int64_t revoked_ms;
};

struct hf_certificate {
    char pem[HF_CERTIFICATE_PEM_SIZE];
};

struct hf_enrollment_out {
    struct hf_join_token *tokens; /* the answer to JOIN_TOKEN_LIST */
    size_t token_count;
    struct hf_host *hosts; /* the answer to HOST_LIST */
    size_t host_count;
    bool more; /* the list has another page */
    /* HOST_ENROLL and HOST_RENEW: the certificate of the host, followed by
     * those of the CAs. The list is empty if this arbiter does not renew the
     * certificate. */
    struct hf_certificate *certificates;
    size_t certificate_count;
    struct hf_host host; /* the host's record after the request */
    /* HOST_ENROLL and HOST_RECORD: all earlier certificates of the name end. */
    bool replaces;
    /* JOIN_TOKEN_CREATE: the text to give to hosts; see struct hf_join_line. */
    char line[HF_JOIN_LINE_SIZE];
};

/*
 * A join token in the form in which it is given to a host:
 * "hf1.SECRET.FINGERPRINT@NAME:PORT,NAME:PORT".
 */
struct hf_join_line {
    uint8_t secret[HF_JOIN_SECRET_SIZE];
    /* The SHA-256 of the CA's certificate in DER form. */
    uint8_t ca_fingerprint[HF_SHA256_SIZE];
    /* The arbiters' addresses; not owned by this struct. */
    const char *addresses;
};

/*
 * Write the text of a join token. Returns false if the addresses are too long.
 */
bool hf_join_line_print(const struct hf_join_line *line,
                        char to[HF_JOIN_LINE_SIZE]);

/*
 * Parse the text of a join token; to->addresses then points into `text`.
 * Returns false if the text is not a join token.
 */
bool hf_join_line_parse(const char *text, struct hf_join_line *to);

/*
 * Convert "NAME:PORT,NAME:PORT" to "https://NAME:PORT,https://NAME:PORT", and
 * append that to `to`.
 */
void hf_store_of_addresses(const char *addresses, struct hf_buf *to);

/*
 * Return whether `name` has 1 to 64 letters, digits, dots and dashes, and
 * begins with a letter or digit. Any other name could be misread in a
 * certificate.
 */
bool hf_is_host_name(const char *name);

/*
 * Like hf_is_host_name, but without upper-case letters. A join token enrolls
 * only such names.
 */
bool hf_is_lower_host_name(const char *name);

#endif
