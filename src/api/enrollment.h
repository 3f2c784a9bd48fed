/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Join tokens and enrolled hosts: their records in the store, and the input and
 * the answer of the requests JOIN_TOKEN_* and HOST_*. Pure. All times are in
 * milliseconds since 1970. See docs/internals/enrollment.md.
 */
#ifndef HF_API_ENROLLMENT_H
#define HF_API_ENROLLMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/field.h"

enum {
    HF_HOST_NAME_SIZE = 65,  /* a common name of X.509, and a NUL */
    HF_PUBLIC_KEY_SIZE = 65, /* an uncompressed point on the curve P-256 */
    HF_SHA256_SIZE = 32,
    HF_JOIN_SECRET_SIZE = 16,
    HF_JOIN_ID_SIZE = 13, /* 12 hexadecimal digits, and a NUL */
    HF_JOIN_LINE_SIZE = 768,
    HF_JOIN_USES_MAX = 1000000,
    HF_CERTIFICATE_PEM_SIZE = 4096
};

#define HF_JOIN_TTL_MAX_MS (INT64_C(365) * 86400000)

enum hf_enrollment_state {
    HF_ENROLLMENT_VALID,
    HF_ENROLLMENT_EXPIRED,
    HF_ENROLLMENT_REVOKED,
    HF_ENROLLMENT_USED_UP, /* only a join token */
    HF_ENROLLMENT_VOID     /* a join token of an earlier epoch */
};
extern const char *const hf_enrollment_state_names[]; /* "valid", ..., NULL */

struct hf_join_token {
    char id[HF_JOIN_ID_SIZE];      /* the first digits of `hash` */
    uint8_t hash[HF_SHA256_SIZE];  /* of the secret; only in the store */
    char names[HF_HOST_NAME_SIZE]; /* a name, or the start of names and '*' */
    uint32_t uses;
    uint32_t used;
    uint32_t epoch; /* in which it was made */
    int64_t expires_ms;
    int state; /* enum hf_enrollment_state; the store has VALID or REVOKED */
};

struct hf_host {
    char name[HF_HOST_NAME_SIZE];
    uint8_t public_key[HF_PUBLIC_KEY_SIZE];
    int64_t issued_ms;           /* since when all its certificates are valid */
    int64_t expires_ms;          /* when the newest of them expires */
    char token[HF_JOIN_ID_SIZE]; /* "": it was enrolled by hand */
    int state;                   /* enum hf_enrollment_state; only in lists */
};

/* The JSON of a host, in the store and on the wire, and of a token on the wire.
 */
extern const struct hf_field hf_host_fields[];
extern const struct hf_field hf_join_token_fields[];
#define HF_JOIN_TOKEN_FIELDS                                                   \
    HF_FIELD(struct hf_join_token, id, TEXT, ALWAYS),                          \
        HF_FIELD(struct hf_join_token, names, TEXT, ALWAYS),                   \
        HF_FIELD(struct hf_join_token, uses, U32, ALWAYS),                     \
        HF_FIELD(struct hf_join_token, used, U32, ALWAYS),                     \
        HF_FIELD(struct hf_join_token, epoch, U32, ALWAYS),                    \
        HF_FIELD(struct hf_join_token, expires_ms, I64, ALWAYS),               \
        HF_FIELD_NAMES(struct hf_join_token, state, ALWAYS,                    \
                       hf_enrollment_state_names)

/* fields.c says which members a client sends. The arbiter sets the others. */
struct hf_enrollment_in {
    struct hf_join_token token;
    struct hf_host host;
    uint8_t secret[HF_JOIN_SECRET_SIZE];
    int64_t ttl_ms;                /* JOIN_TOKEN_CREATE */
    char after[HF_HOST_NAME_SIZE]; /* lists: the last name or id so far */
    bool is_name_reserved; /* HOST_ENROLL: no join token gets this name */
    int64_t revoked_ms;    /* HOST_RENEW: when the name was revoked, or 0 */
};

struct hf_certificate {
    char pem[HF_CERTIFICATE_PEM_SIZE];
};

struct hf_enrollment_out {
    struct hf_join_token *tokens; /* JOIN_TOKEN_LIST */
    size_t token_count;
    struct hf_host *hosts; /* HOST_LIST */
    size_t host_count;
    bool more; /* of either list */
    /* HOST_ENROLL and HOST_RENEW: the certificate of the host, then those of
     * the CAs. None: this arbiter does not renew the certificate. */
    struct hf_certificate *certificates;
    size_t certificate_count;
    struct hf_host host;          /* as it is recorded now */
    char line[HF_JOIN_LINE_SIZE]; /* JOIN_TOKEN_CREATE; see hf_join_line */
};

/* What a host is given: "hf1.SECRET.FINGERPRINT@NAME:PORT,NAME:PORT". */
struct hf_join_line {
    uint8_t secret[HF_JOIN_SECRET_SIZE];
    uint8_t ca_fingerprint[HF_SHA256_SIZE]; /* of its certificate, as DER */
    const char *addresses;                  /* borrowed */
};

/* False: the addresses are too long. */
bool hf_join_line_print(const struct hf_join_line *line,
                        char to[HF_JOIN_LINE_SIZE]);
/* `to` points into `text` afterwards. False: this is no join token. */
bool hf_join_line_parse(const char *text, struct hf_join_line *to);
/* Append "https://NAME:PORT,https://NAME:PORT" for "NAME:PORT,NAME:PORT". */
void hf_store_of_addresses(const char *addresses, struct hf_buf *to);

/* 1 to 64 letters, digits, dots and dashes, the first a letter or digit? Any
 * other name could be taken for something else in a certificate. */
bool hf_is_host_name(const char *name);
/* The same in lower case. Only such a name can be had with a join token. */
bool hf_is_lower_host_name(const char *name);

#endif
