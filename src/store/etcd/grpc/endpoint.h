/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of the members of an etcd cluster. */
#ifndef HF_STORE_ETCD_GRPC_ENDPOINT_H
#define HF_STORE_ETCD_GRPC_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* One address of one member. */
struct hf_endpoint {
    struct sockaddr_storage address;
    socklen_t address_size; /* 0 if the host name has not been resolved */
    /*
     * Why the lookup of the host name has failed, as a static string. NULL if
     * the lookup has succeeded or has not finished.
     */
    const char *look_up_error;
    /* The address as text, or "" if it could not be converted. */
    char numeric[64];
    /* As the user configured it, such as "etcd1.example:2379". */
    char authority[272];
    /* The host without the port. TLS checks the server's certificate against
     * it. */
    char host[256];
};

/* When the certificates that a member has shown in a TLS handshake expire, in
 * seconds since 1970. Both are 0 if there was no handshake. */
struct hf_chain_expiry {
    int64_t certificate;
    int64_t ca; /* the earliest among the CAs above the certificate */
};

enum { HF_ENDPOINTS_MAX = 32 };

struct hf_endpoint_list {
    struct hf_endpoint at[HF_ENDPOINTS_MAX];
    size_t count;
    bool is_https;
};

/*
 * Return the index of the entry that has the address of `wanted`, or
 * endpoints->count if there is none.
 */
size_t hf_endpoints_find(const struct hf_endpoint_list *endpoints,
                         const struct hf_endpoint *wanted);
/*
 * Write the message "etcd at NAME:PORT (ADDRESS): WHAT" to `to`, which has
 * `size` bytes.
 */
void hf_endpoint_describe(const struct hf_endpoint *endpoint, const char *what,
                          char *to, size_t size);

#endif
