/* SPDX-License-Identifier: Apache-2.0 */
/* The members of etcd, through etcdctl; see members.h. */
#include "arbiter/setup/members.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "arbiter/config/servers.h"
#include "arbiter/net/tls_ca.h"
#include "arbiter/setup/bootstrap.h"
#include "base/file.h"
#include "base/sys.h"
#include "base/words.h"

enum { TEXT_MAX = 65536, LOCK_WAIT_MS = 120000 };

/* Put `pem` into a memfd that stays open, and its path into `path`. */
static bool pass_pem(const struct hf_buf *pem, char path[MEMBERS_PATH_SIZE])
{
    int fd = memfd_create("pem", 0);

    (void)snprintf(path, MEMBERS_PATH_SIZE, "/proc/self/fd/%d", fd);
    return fd >= 0 && !hf_write_all(fd, pem->data, pem->size);
}

enum hf_err members_open(struct members *members, const char *authority,
                         struct hf_error *error)
{
    struct hf_buf ca = HF_BUF_INIT(TEXT_MAX);
    struct hf_buf client = HF_BUF_INIT(TEXT_MAX);
    enum hf_err err = hf_tls_ca_sign(authority, NULL, &ca, &client, error);

    hf_buf_init(&members->servers, ARBITER_LIST_MAX);
    hf_buf_init(&members->split_off, ARBITER_LIST_MAX);
    hf_buf_init(&members->urls, TEXT_MAX);
    members->etcdctl = (struct etcdctl){.ca = members->ca,
                                        .certificate = members->client,
                                        .key = members->client};
    if (!err &&
        (!pass_pem(&ca, members->ca) || !pass_pem(&client, members->client)))
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    hf_tls_pem_clear(&ca);
    hf_tls_pem_clear(&client);
    return err;
}

void members_close(struct members *members)
{
    /* Give etcdctl two seconds to release the lock, which otherwise expires. */
    if (members->locker > 0 && kill(members->locker, SIGTERM) == 0) {
        for (int i = 0; i < 100 && !waitpid(members->locker, NULL, WNOHANG);
             i++)
            (void)poll(NULL, 0, 20);
    }
    hf_buf_clear(&members->servers);
    hf_buf_clear(&members->split_off);
    hf_buf_clear(&members->urls);
}

/* Copy the first name of a list with commas to `to`, and move *list past it.
 * Returns false at the end of the list. */
static bool next_name(const char **list, char to[ETCDCTL_HOST_SIZE])
{
    size_t size = *list ? strcspn(*list, ",") : 0;

    if (!size)
        return false;
    snprintf(to, ETCDCTL_HOST_SIZE, "%.*s", (int)size, *list);
    *list += size + ((*list)[size] == ',');
    return true;
}

bool members_is_split_off(const struct members *members, const char *name)
{
    return members->split_off.size &&
           hf_word_index(members->split_off.data, ",", name) >= 0;
}

static enum hf_err choose_endpoints(struct members *members, const char *server,
                                    struct hf_error *error)
{
    const char *names = server ? server : members->servers.data;
    struct hf_buf *urls = &members->urls;
    char name[ETCDCTL_HOST_SIZE];

    hf_buf_reset(urls);
    while (next_name(&names, name)) {
        if (!members_is_split_off(members, name))
            (void)hf_buf_printf(urls, "%shttps://%s:2379",
                                urls->size ? "," : "", name);
    }
    if (!urls->size && members->split_off.size)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "etcd on %s is a cluster of its own",
                            members->split_off.data);
    members->etcdctl.endpoints = urls->data;
    members->etcdctl.timeout = server ? "2s" : "10s";
    return urls->size ? HF_ERR_OK
                      : hf_error_set(error, HF_ERR_NOMEM, "out of memory");
}

enum hf_err members_etcdctl(struct members *members, const char *server,
                            const char *const *words, struct hf_error *error)
{
    if (choose_endpoints(members, server, error))
        return error->code;
    return etcdctl_run(&members->etcdctl, &members->child, words, error);
}

/* Fill in `list`. `server` is as for members_etcdctl. */
static enum hf_err read_members(struct members *members, const char *server,
                                struct hf_error *error)
{
    members->list.count = 0;
    if (choose_endpoints(members, server, error))
        return error->code;
    return etcdctl_list(&members->etcdctl, &members->list, error);
}

enum hf_err members_find_split_brain(struct members *members,
                                     struct hf_error *error)
{
    const char *names = members->servers.data;
    struct hf_buf *split_off = &members->split_off;
    char name[ETCDCTL_HOST_SIZE];

    if (!names || !strchr(names, ','))
        return HF_ERR_OK;
    while (next_name(&names, name)) {
        if (!read_members(members, name, error) && members->list.count == 1)
            (void)hf_buf_printf(split_off, "%s%s", split_off->size ? "," : "",
                                name);
    }
    return split_off->failed
               ? hf_error_set(error, HF_ERR_NOMEM, "out of memory")
               : HF_ERR_OK;
}

enum hf_err members_list(struct members *members, struct hf_error *error)
{
    struct hf_buf *servers = &members->servers;

    if (read_members(members, NULL, error))
        return error->code;
    hf_buf_reset(servers);
    for (size_t i = 0; i < members->list.count; i++) {
        if (!members->list.at[i].is_learner)
            (void)hf_buf_printf(servers, "%s%s", servers->size ? "," : "",
                                members->list.at[i].host);
    }
    return HF_ERR_OK;
}

const struct etcdctl_member *members_find(const struct members *members,
                                          const char *name)
{
    for (size_t i = 0; i < members->list.count; i++) {
        if (strcasecmp(members->list.at[i].host, name) == 0)
            return &members->list.at[i];
    }
    return NULL;
}

bool members_answers(struct members *members, const char *name)
{
    struct hf_error ignored;

    /* Several attempts outlast an election. */
    for (int i = 0; i < 3; i++) {
        if (!members_etcdctl(members, name, CHILD_ARGV("get", "health"),
                             &ignored))
            return true;
    }
    return false;
}

enum hf_err members_check_room(struct members *members, struct hf_error *error)
{
    for (size_t i = 0; i < members->list.count; i++) {
        const char *name = members->list.at[i].host;

        if (members->list.at[i].is_learner)
            return hf_error_set(
                error, HF_ERR_CONFIG,
                "%s has not finished joining, so nothing was changed; "
                "add it again, or run: arbiter remove %s",
                name, name);
        if (!members_answers(members, name))
            return hf_error_set(
                error, HF_ERR_UNAVAILABLE,
                "etcd on %s does not answer, and one more member would put the "
                "majority at risk, so nothing was changed; start it, "
                "or run: arbiter remove %s",
                name, name);
    }
    if (members->list.count >= ARBITER_SERVERS_MAX)
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "a cluster has at most %d servers; first run: arbiter remove NAME",
            ARBITER_SERVERS_MAX);
    return HF_ERR_OK;
}

/* "etcdctl lock" prints a line when it has the lock, and releases the lock at
 * SIGTERM. Holdfast's own locks would not do, since a store may be sealed. */
enum hf_err members_lock(struct members *members, struct hf_error *error)
{
    struct pollfd output = {.events = POLLIN};
    struct child child = {.in = 0};
    int ends[2];

    if (choose_endpoints(members, NULL, error))
        return error->code;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                  "cannot create a pipe");
    child.out = ends[1];
    child.log = open("/dev/null", O_WRONLY | O_CLOEXEC);
    members->locker = etcdctl_start(&members->etcdctl, &child,
                                    CHILD_ARGV("lock", "holdfast-members"));
    (void)close(child.log);
    (void)close(ends[1]);
    /* This end stays open, so that etcdctl gets no SIGPIPE. */
    output.fd = ends[0];
    if (poll(&output, 1, LOCK_WAIT_MS) == 1 && output.revents == POLLIN)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_UNAVAILABLE,
        "another server is being removed, or etcd accepts no writes, so "
        "nothing was changed; see lockctl doctor, and try again");
}

enum hf_err members_await(enum hf_err (*step)(void *context,
                                              struct hf_error *error),
                          void *context, const char *what, int seconds,
                          struct hf_error *error)
{
    enum hf_err err = step(context, error);
    struct hf_time until;
    struct hf_sys sys;

    if (err == HF_ERR_UNAVAILABLE)
        printf("waiting for %s\n", what);
    (void)fflush(stdout);
    hf_sys_init_real(&sys);
    until = hf_time_add(sys.steady(&sys), hf_duration_ms(1000LL * seconds));
    while (err == HF_ERR_UNAVAILABLE &&
           !hf_time_reached(until, sys.steady(&sys))) {
        (void)poll(NULL, 0, 1000);
        err = step(context, error);
    }
    return err ? hf_error_wrap(error, "waited in vain for %s", what)
               : HF_ERR_OK;
}
