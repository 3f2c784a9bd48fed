/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The local transport passes requests to a lock service that runs inside this
 * process. This module implements it on top of any store. hf_local_open uses it
 * with the SQLite store, and tests use it with a simulated store. Tools use
 * client/open.h instead.
 */
#ifndef HF_CLIENT_LOCAL_TRANSPORT_H
#define HF_CLIENT_LOCAL_TRANSPORT_H

#include "base/sys.h"
#include "client/transport.h"
#include "service/classes.h"
#include "service/service.h"
#include "store/store.h"

struct hf_local {
    struct hf_transport transport; /* must be first */
    struct hf_sys *sys;
    struct hf_service *service;
    struct hf_classes classes;
    /* Requests that have failed before reaching the service, because their
     * class could not be read. The oldest is first. */
    struct hf_request_queue answered;
    char *folder; /* the directory of class files, or NULL for the default */
    /* The user and group names of this process. They are looked up only if a
     * class has rules about names. */
    char *names;
    char *path; /* owns the string that transport.path points to */
};

/*
 * Create a transport on `store`, which the transport takes over and closes.
 * `classes` is the directory of class files, or NULL. `path` is the store's
 * file, or NULL if it has none. Both strings are copied. With `read_only`
 * nothing is created in the store, not even the record of its first epoch.
 * Returns NULL if out of memory; the caller then still owns the store.
 */
struct hf_transport *hf_local_new(struct hf_sys *sys, struct hf_store *store,
                                  const char *classes, const char *path,
                                  bool read_only);

#endif
