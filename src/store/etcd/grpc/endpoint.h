/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of the members of an etcd cluster. */
#ifndef HF_STORE_ETCD_GRPC_ENDPOINT_H
#define HF_STORE_ETCD_GRPC_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

/* One address of one member. */
struct hf_endpoint {
    struct sockaddr_storage address;
    socklen_t address_size;    /* 0: the name has no address so far */
    const char *look_up_error; /* why not; static. NULL: no answer yet */
    char numeric[64];    /* the address as text; "" if it cannot be shown */
    char authority[272]; /* as given: "etcd1.example:2379" */
    char host[256];      /* without the port; the name that TLS checks */
};

enum { HF_ENDPOINTS_MAX = 32 };

struct hf_endpoint_list {
    struct hf_endpoint at[HF_ENDPOINTS_MAX];
    size_t count;
    bool is_https;
};

/* The index of the entry with this address, or `count`. */
size_t hf_endpoints_find(const struct hf_endpoint_list *endpoints,
                         const struct hf_endpoint *wanted);
/* Write "etcd at NAME:PORT (ADDRESS): WHAT". */
void hf_endpoint_describe(const struct hf_endpoint *endpoint, const char *what,
                          char *to, size_t size);

#endif
