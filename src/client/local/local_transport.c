/* SPDX-License-Identifier: Apache-2.0 */
/* Passes requests to a lock service in this process; see local_transport.h. */
#include "client/local/local_transport.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "service/names.h"

/* The SQLite store answers within the call, or fails if it cannot lock the
 * database in time. So this limit is not normally reached. */
#define ANSWER_LIMIT hf_duration_ms(60000)
/* The most operations that the service may have in progress. A tool sends only
 * a few requests at a time, but the operation of a cancelled request may still
 * be cleaning up. */
enum { OPS_MAX = 64 };

static struct hf_local *local_of(struct hf_transport *transport)
{
    return (struct hf_local *)transport;
}

/* Return the user and group names of this process, if any class has rules about
 * names. Returns NULL if no class has such rules. Also returns NULL if out of
 * memory; no rule matches then. */
static const char *own_names(struct hf_local *local)
{
    gid_t *groups;
    int count;

    if (local->names || !hf_classes_have_rules(&local->classes))
        return local->names;
    groups = malloc((1 + NGROUPS_MAX) * sizeof(*groups));
    if (!groups)
        return NULL;
    groups[0] = getegid();
    count = getgroups(NGROUPS_MAX, groups + 1);
    local->names =
        hf_names_of(geteuid(), groups, count > 0 ? (size_t)count + 1 : 1);
    free(groups);
    return local->names;
}

static void local_submit(struct hf_transport *transport,
                         struct hf_request *request, struct hf_time now,
                         struct hf_wall wall)
{
    struct hf_local *local = local_of(transport);
    struct hf_error error;

    /* The transport sets the uid itself, rather than trusting the value in the
     * request. */
    request->caller.uid = geteuid();
    if (hf_request_row(request)->names_class &&
        hf_classes_need(&local->classes, request->class_name, &error)) {
        request->error = error;
        request->answer = HF_ANSWER_FAILED;
        hf_request_push(&local->answered, request);
        return;
    }
    request->caller.names = own_names(local);
    hf_service_submit(local->service, request, now, wall);
}

static void local_cancel(struct hf_transport *transport,
                         struct hf_request *request, struct hf_time now,
                         struct hf_wall wall)
{
    struct hf_local *local = local_of(transport);

    if (!hf_request_remove(&local->answered, request))
        hf_service_cancel(local->service, request, now, wall);
}

static struct hf_request *local_next(struct hf_transport *transport,
                                     struct hf_time now, struct hf_wall wall)
{
    struct hf_local *local = local_of(transport);
    struct hf_request *request =
        hf_request_remove(&local->answered, local->answered.first);

    if (!request)
        request = hf_service_next(local->service, now, wall);
    /* hf_service_next may have waited for the database lock for longer than a
     * lease lasts. Give the caller the current time, since its `now` may be
     * outdated. */
    if (request)
        request->answered_at = local->sys->steady(local->sys);
    return request;
}

static int local_fd(struct hf_transport *transport)
{
    return hf_service_fd(local_of(transport)->service);
}

static struct hf_time local_wake_at(struct hf_transport *transport)
{
    struct hf_local *local = local_of(transport);

    if (local->answered.first)
        return (struct hf_time){INT64_MIN};
    return hf_service_wake_at(local->service);
}

static void local_free(struct hf_local *local)
{
    hf_classes_clear(&local->classes);
    free(local->folder);
    free(local->path);
    free(local->names);
    free(local);
}

static void local_close(struct hf_transport *transport)
{
    struct hf_local *local = local_of(transport);

    hf_service_close(local->service);
    local_free(local);
}

static void local_end(struct hf_transport *transport)
{
    hf_service_end(local_of(transport)->service);
}

static const struct hf_transport_ops local_ops = {
    .submit = local_submit,
    .cancel = local_cancel,
    .next = local_next,
    .fd = local_fd,
    .wake_at = local_wake_at,
    .close = local_close,
    .end = local_end,
};

/* Set *to to a copy of `text`, unless `text` is NULL or empty. Returns false if
 * out of memory. */
static bool copy_text(char **to, const char *text)
{
    if (!text || !*text)
        return true;
    *to = strdup(text);
    return *to != NULL;
}

struct hf_transport *hf_local_new(struct hf_sys *sys, struct hf_store *store,
                                  const char *classes, const char *path,
                                  bool read_only)
{
    struct hf_core_options options = {
        .traits = store->traits,
        .read_only = read_only,
        .answer_limit = ANSWER_LIMIT,
        .ops_max = OPS_MAX,
    };
    struct hf_local *local = calloc(1, sizeof(*local));

    if (!local)
        return NULL;
    local->transport.ops = &local_ops;
    local->sys = sys;
    if (copy_text(&local->folder, classes) && copy_text(&local->path, path)) {
        hf_classes_init(&local->classes, sys, local->folder);
        local->service = hf_service_new(store, &local->classes.known, &options);
    }
    local->transport.name = local->path;
    local->transport.path = local->path;
    local->transport.missing_features = path ? ~0U : 0;
    if (local->service)
        return &local->transport;
    local_free(local);
    return NULL;
}
