/* SPDX-License-Identifier: Apache-2.0 */
/*
 * DNS lookups in the background; see resolver.h. getaddrinfo(3) blocks, so each
 * lookup runs in a thread of its own. The thread shares no memory with the
 * event loop: the name and the result go through a socket pair.
 */
#include "store/etcd/net/resolver.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

/*
 * Names are looked up every INTERVAL, and not only after a failure. A member
 * that is not in use may change its address, and no failed connection would
 * reveal that.
 */
#define INTERVAL hf_duration_ms(30000)
#define INTERVAL_MIN hf_duration_ms(1000)

struct name {
    struct hf_endpoint_list found; /* always has at least one entry */
    bool is_address;
    int fd; /* the socket to the lookup thread, or -1 if none is running */
};

struct hf_resolver {
    int epoll;
    struct hf_time due;
    struct hf_time not_before;
    size_t count;
    struct name names[];
};

static void *run_thread(void *argument)
{
    int fd = (int)(intptr_t)argument;
    struct hf_endpoint_list found = {.count = 0};
    struct hf_endpoint name;

    if (recv(fd, &name, sizeof(name), 0) == sizeof(name)) {
        hf_endpoint_look_up(&name, 0, &found);
        (void)send(fd, &found, sizeof(found), MSG_NOSIGNAL);
    }
    (void)close(fd);
    return NULL;
}

/*
 * Start a lookup thread with all signals blocked, so that it cannot receive the
 * signals that the event loop waits for.
 */
static bool start_thread(int fd)
{
    pthread_t thread;
    sigset_t all;
    sigset_t old;
    int errnum;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &old);
    errnum = pthread_create(&thread, NULL, run_thread, (void *)(intptr_t)fd);
    (void)pthread_sigmask(SIG_SETMASK, &old, NULL);
    if (!errnum)
        (void)pthread_detach(thread);
    return !errnum;
}

static void start_lookup(const struct hf_resolver *resolver, struct name *name)
{
    struct hf_endpoint *question = &name->found.at[0];
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return;
    if (send(ends[0], question, sizeof(*question), MSG_DONTWAIT) > 0 &&
        epoll_ctl(resolver->epoll, EPOLL_CTL_ADD, ends[0], &event) == 0 &&
        start_thread(ends[1])) {
        name->fd = ends[0];
        return;
    }
    (void)close(ends[0]);
    (void)close(ends[1]);
}

/*
 * Read the result of a lookup thread. Returns false if the lookup has not
 * finished. Sets *has_new if the result contains a new address.
 */
static bool take_answer(struct name *name, bool *has_new)
{
    struct hf_endpoint_list found;
    ssize_t got = recv(name->fd, &found, sizeof(found), MSG_DONTWAIT);

    if (got < 0)
        return false;
    (void)close(name->fd);
    name->fd = -1;
    if (got != sizeof(found) ||
        (!found.at[0].address_size && name->found.at[0].address_size))
        return true;
    for (size_t i = 0; i < found.count; i++)
        *has_new |=
            hf_endpoints_find(&name->found, &found.at[i]) == name->found.count;
    name->found = found;
    return true;
}

/*
 * Combine the addresses of all names into one list. It takes the first address
 * of every name, then the second, and so on, so that a name with many addresses
 * cannot fill the list alone.
 */
static void merge_addresses(const struct hf_resolver *resolver,
                            struct hf_endpoint_list *to)
{
    to->count = 0;
    for (size_t rank = 0; rank < HF_ENDPOINTS_MAX; rank++) {
        for (size_t i = 0; i < resolver->count; i++) {
            const struct hf_endpoint_list *found = &resolver->names[i].found;

            if (rank < found->count && to->count < HF_ENDPOINTS_MAX)
                to->at[to->count++] = found->at[rank];
        }
    }
}

bool hf_resolver_step(struct hf_resolver *resolver,
                      struct hf_endpoint_list *endpoints, struct hf_time now)
{
    bool is_due = hf_time_reached(resolver->due, now);
    bool has_new = false;

    if (is_due) {
        resolver->due = hf_time_add(now, INTERVAL);
        resolver->not_before = hf_time_add(now, INTERVAL_MIN);
    }
    for (size_t i = 0; i < resolver->count; i++) {
        struct name *name = &resolver->names[i];

        if (name->fd >= 0 && take_answer(name, &has_new))
            merge_addresses(resolver, endpoints);
        if (name->fd < 0 && is_due && !name->is_address)
            start_lookup(resolver, name);
    }
    return has_new;
}

void hf_resolver_refresh(struct hf_resolver *resolver)
{
    resolver->due = resolver->not_before;
}

struct hf_time hf_resolver_wake_at(const struct hf_resolver *resolver)
{
    return resolver->due;
}

struct hf_resolver *hf_resolver_new(const struct hf_endpoint_list *given,
                                    int epoll)
{
    struct hf_resolver *resolver =
        calloc(1, sizeof(*resolver) + given->count * sizeof(struct name));

    if (!resolver)
        return NULL;
    resolver->epoll = epoll;
    resolver->count = given->count;
    for (size_t i = 0; i < given->count; i++) {
        struct name *name = &resolver->names[i];

        name->found.at[name->found.count++] = given->at[i];
        name->is_address = given->at[i].address_size != 0;
        name->fd = -1;
    }
    return resolver;
}

bool hf_resolver_replace(struct hf_resolver **resolver,
                         const struct hf_endpoint_list *given,
                         struct hf_endpoint_list *endpoints)
{
    struct hf_resolver *old = *resolver;
    struct hf_resolver *fresh = hf_resolver_new(given, old->epoll);

    if (!fresh)
        return false;
    for (size_t i = 0; i < fresh->count; i++) {
        for (size_t j = 0; j < old->count; j++) {
            if (strcmp(old->names[j].found.at[0].authority,
                       given->at[i].authority) == 0)
                fresh->names[i].found = old->names[j].found;
        }
    }
    hf_resolver_free(old);
    *resolver = fresh;
    merge_addresses(fresh, endpoints);
    return true;
}

void hf_resolver_free(struct hf_resolver *resolver)
{
    for (size_t i = 0; resolver && i < resolver->count; i++) {
        if (resolver->names[i].fd >= 0)
            (void)close(resolver->names[i].fd);
    }
    free(resolver);
}
