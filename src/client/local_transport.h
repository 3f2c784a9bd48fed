/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The local transport on any store. hf_local_open uses it with the embedded
 * store, and tests with a simulated one. Tools use client/open.h.
 */
#ifndef HF_CLIENT_LOCAL_TRANSPORT_H
#define HF_CLIENT_LOCAL_TRANSPORT_H

#include "base/sys.h"
#include "client/transport.h"
#include "service/classes.h"
#include "service/service.h"
#include "store/store.h"

struct hf_local {
    struct hf_transport transport; /* first */
    struct hf_sys *sys;
    struct hf_service *service;
    struct hf_classes classes;
    /* Requests that failed here because their class could not be read, oldest
     * first. */
    struct hf_request_queue answered;
    char *folder; /* directory of class files; NULL: the compiled-in one */
    char *names;  /* of this user, for rules; read when a class has any */
    char *path;   /* the transport's */
};

/*
 * The transport takes over `store` and closes it. `path` is the path of the
 * store's file, or NULL if it has none. The texts are copied. With
 * read_only nothing is created, not even an epoch record. Returns NULL if out
 * of memory; the caller then still owns the store.
 */
struct hf_transport *hf_local_over(struct hf_sys *sys, struct hf_store *store,
                                   const char *classes, const char *path,
                                   bool read_only);

#endif
