/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the local transport on a SQLite file; see local.h. */
#include "client/local/local.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "client/local/local_transport.h"
#include "store/sqlite/sqlite.h"

enum { PATH_SIZE = 4096 };

#define LOCK_LIMIT hf_duration_ms(10000)

/* Get the absolute path of the database from "sqlite:PATH" or a plain path. */
static enum hf_err path_of(const char *store, char to[PATH_SIZE],
                           struct hf_error *error)
{
    static const char scheme[] = "sqlite:";
    const char *path = store;
    size_t used = 0;

    if (strncmp(path, scheme, sizeof(scheme) - 1) == 0)
        path += sizeof(scheme) - 1;
    if (!*path)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "store \"%.200s\" has no path: use sqlite:PATH or a "
            "plain path",
            store);
    if (*path != '/') {
        if (!getcwd(to, PATH_SIZE))
            return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                      "store \"%.200s\" is relative, but the "
                                      "working directory is unknown",
                                      store);
        used = strlen(to);
        if (used < PATH_SIZE - 1 && to[used - 1] != '/')
            to[used++] = '/';
    }
    if (used + strlen(path) >= PATH_SIZE)
        return hf_error_set(error, HF_ERR_USAGE,
                            "store \"%.200s...\": the path is too long", store);
    memcpy(to + used, path, strlen(path) + 1);
    return HF_ERR_OK;
}

enum hf_err hf_local_open(struct hf_sys *sys,
                          const struct hf_open_options *options,
                          struct hf_transport **transport,
                          struct hf_error *error)
{
    struct hf_sqlite_options with = {
        .lock_limit = options->lock_limit.ns ? options->lock_limit : LOCK_LIMIT,
        .read_only = options->read_only,
        .is_strict = options->is_strict,
    };
    uint8_t boot[HF_BOOT_ID_SIZE];
    char path[PATH_SIZE];
    struct hf_store *store;
    struct hf_transport *made;
    enum hf_err err;
    int failed = sys->boot_id(sys, boot);

    /* The store needs the boot id. Check it here to give a clear message,
     * because a sandbox may hide the boot id while everything else works. */
    if (failed)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, -failed,
                                  "cannot read " HF_BOOT_ID_PATH
                                  " (/proc must be mounted, without "
                                  "subset=pid or a service's ProcSubset=pid)");
    if (options->store) {
        err = path_of(options->store, path, error);
        if (err)
            return err;
    } else if (hf_sqlite_default_path(geteuid(), path, sizeof(path))) {
        return hf_error_set(error, HF_ERR_INTERNAL,
                            "the path of the store of user %u is too long",
                            (unsigned)geteuid());
    }
    /* If no store was named, pass NULL, so that hf_sqlite_open uses this user's
     * default store. In that case `path` is needed only for the transport. */
    with.path = options->store ? path : NULL;
    err = hf_sqlite_open(sys, &with, &store, error);
    if (err)
        return err;
    made = hf_local_new(sys, store, options->classes, path, options->read_only);
    if (!made) {
        store->ops->close(store);
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for a service");
    }
    *transport = made;
    return HF_ERR_OK;
}

const char *hf_local_notice(struct hf_transport *transport)
{
    struct hf_local *local = (struct hf_local *)transport;

    return hf_sqlite_notice(hf_service_store(local->service));
}

const char *hf_local_trace(struct hf_transport *transport)
{
    return hf_service_trace(((struct hf_local *)transport)->service);
}

enum hf_local_lease hf_local_lease_state(struct hf_sys *sys, int state_fd)
{
    bool has_ended;

    if (hf_sqlite_lease_has_ended(sys, state_fd, &has_ended))
        return HF_LOCAL_UNKNOWN;
    return has_ended ? HF_LOCAL_ENDED : HF_LOCAL_NOT_ENDED;
}

int hf_local_job_phase(struct hf_sys *sys, int state_fd,
                       enum hf_lease_phase phase)
{
    return hf_sqlite_job_phase(sys, state_fd, phase);
}
