/* SPDX-License-Identifier: Apache-2.0 */
/* The file that counts refused attempts for a local store; see refusals.h. */
#include "client/local/refusals.h"

#include <string.h>
#include <sys/resource.h>

#include "api/refusals.h"
#include "client/call.h"
#include "client/local/local_transport.h"
#include "store/sqlite/sqlite.h"

/* The wait for the file lock is short, so that a stopped process that holds the
 * lock cannot block other processes. */
#define LOCK_LIMIT hf_duration_ms(100)

static enum hf_err open_file(struct hf_transport *transport, int *fd,
                             struct hf_error *error)
{
    struct hf_local *local = (struct hf_local *)transport;

    return hf_sqlite_open_beside(hf_service_store(local->service), ".refused",
                                 fd, error);
}

/* Read the set of counters with this number; the file is an array of such sets.
 * The file is sparse, and what lies beyond its end reads as zeros. Returns 0 or
 * -errno. */
static int read_set(struct hf_sys *sys, int fd, size_t number,
                    struct hf_refusals_set *set)
{
    ssize_t got;

    memset(set, 0, sizeof(*set));
    got =
        sys->pread(sys, fd, set, sizeof(*set), (off_t)(number * sizeof(*set)));
    return got < 0 ? (int)got : 0;
}

static void add_to_file(struct hf_transport *transport, const char *key)
{
    struct hf_sys *sys = ((struct hf_local *)transport)->sys;
    size_t number = hf_refusals_set_of(key);
    struct hf_refusals_set set;
    struct hf_error error;
    struct rlimit size;
    int fd;

    /* Skip the count if the file could exceed RLIMIT_FSIZE, because such a
     * write would raise SIGXFSZ. */
    if (getrlimit(RLIMIT_FSIZE, &size) ||
        size.rlim_cur < HF_REFUSALS_SETS * sizeof(set))
        return;
    if (open_file(transport, &fd, &error) || fd < 0)
        return;
    if (!sys->lock(sys, fd, HF_LOCK_EXCLUSIVE, LOCK_LIMIT) &&
        !read_set(sys, fd, number, &set)) {
        hf_refusals_add(&set, key, sys->wall(sys));
        (void)sys->pwrite(sys, fd, &set, sizeof(set),
                          (off_t)(number * sizeof(set)));
    }
    (void)sys->close(sys, fd);
}

static enum hf_err list_file(struct hf_transport *transport,
                             struct hf_request *list, struct hf_error *error)
{
    struct hf_sys *sys = ((struct hf_local *)transport)->sys;
    struct hf_refusals_set set;
    int fd;
    enum hf_err err = open_file(transport, &fd, error);

    if (err || fd < 0)
        return err;
    for (size_t i = 0; !err && i < HF_REFUSALS_SETS; i++) {
        int failed = read_set(sys, fd, i, &set);

        if (failed)
            err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE, -failed,
                                     "cannot read %s.refused", transport->name);
        else if (hf_refusals_list(&set, sys->wall(sys), list))
            err =
                hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    }
    (void)sys->close(sys, fd);
    return err;
}

void hf_count_refusal(struct hf_transport *transport, const char *key)
{
    if (transport->path)
        add_to_file(transport, key);
}

enum hf_err hf_list_refusals(struct hf_sys *sys, struct hf_transport *transport,
                             struct hf_request *list, struct hf_error *error)
{
    return transport->path ? list_file(transport, list, error)
                           : hf_call(sys, transport, list, error);
}
