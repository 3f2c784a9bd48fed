/* SPDX-License-Identifier: Apache-2.0 */
/* The commands "arbiter add" and "arbiter remove"; see resize.h. */
#include "arbiter/setup/resize.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "arbiter/config/paths.h"
#include "arbiter/config/servers.h"
#include "arbiter/net/tls_ca.h"
#include "arbiter/setup/bootstrap.h"
#include "arbiter/setup/inherit.h"
#include "arbiter/setup/members.h"
#include "base/file.h"

enum { WAIT_S = 60 };

struct resize {
    const struct arbiter_options *options;
    const char *name; /* of the server to add or remove */
    struct hf_buf etcd_authority;
    struct members members;
};

static enum hf_err read_server_file(const char *path, struct hf_buf *to,
                                    struct hf_error *error)
{
    int errnum = hf_file_read(AT_FDCWD, path, to);

    if (!errnum && to->size)
        return HF_ERR_OK;
    return hf_error_set_errno(
        error, errnum == EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG,
        errnum ? errnum : ENODATA,
        "run this as root on a server of the cluster: cannot read %s", path);
}

static enum hf_err connect_etcd(struct resize *resize, struct hf_error *error)
{
    struct members *members = &resize->members;
    struct arbiter_address own;

    hf_buf_init(&resize->etcd_authority, HF_YAML_BYTES_MAX);
    if (read_server_file(ARBITER_ETCD_AUTHORITY, &resize->etcd_authority,
                         error) ||
        arbiter_public_address(resize->options, &own, error) ||
        members_open(members, resize->etcd_authority.data, error))
        return error->code;
    if (!servers_load(resize->options, &members->servers))
        (void)hf_buf_add_str(&members->servers, own.name);
    if (members_find_split_brain(members, error) ||
        members_list(members, error))
        return hf_error_wrap(
            error, "no majority of the servers answers, so nothing was "
                   "changed; start them, or see \"Restore\" in disasters.md");
    return HF_ERR_OK;
}

static void finish(struct resize *resize)
{
    members_close(&resize->members);
    hf_tls_pem_clear(&resize->etcd_authority);
}

/* ---- add ----------------------------------------------------------------- */

static enum hf_err read_cluster_name(char to[64], struct hf_error *error)
{
    struct hf_buf text = HF_BUF_INIT(HF_YAML_BYTES_MAX);
    enum hf_err err = read_server_file(ARBITER_ETCD_ENV, &text, error);
    const char *token = err ? NULL : strstr(text.data, ARBITER_CLUSTER_TOKEN);

    if (token) {
        token += strlen(ARBITER_CLUSTER_TOKEN);
        snprintf(to, 64, "%.*s", (int)strcspn(token, "\n"), token);
    }
    if (!err && !token)
        err = hf_error_set(error, HF_ERR_CONFIG,
                           ARBITER_ETCD_ENV
                           " lacks the line " ARBITER_CLUSTER_TOKEN "NAME");
    hf_buf_clear(&text);
    return err;
}

static enum hf_err plan_servers(struct resize *resize,
                                struct arbiter_join_file *plan,
                                struct hf_error *error)
{
    struct members *members = &resize->members;
    const struct etcdctl_member *known = members_find(members, resize->name);

    for (size_t i = 0; i < members->list.count; i++) {
        const char *name = members->list.at[i].host;

        /* The new server would ask it for the members, and could join it. */
        if (members_is_split_off(members, name))
            return hf_error_set(
                error, HF_ERR_UNAVAILABLE,
                "etcd on %s is a cluster of its own, so nothing was changed; "
                "first run: arbiter remove %s",
                name, name);
    }
    if (!known && members_check_room(members, error))
        return error->code;
    plan->server = known ? known->name : resize->name;
    plan->servers[plan->server_count++] = plan->server;
    for (size_t i = 0;
         i < members->list.count && plan->server_count < ARBITER_SERVERS_MAX;
         i++) {
        if (&members->list.at[i] != known && !members->list.at[i].is_learner)
            plan->servers[plan->server_count++] = members->list.at[i].host;
    }
    return arbiter_join_file_check(plan, error);
}

/* A misspelled name would end up in the files and certificates of the new
 * server, where no other server can reach it. */
static enum hf_err check_name_resolves(struct resize *resize,
                                       struct hf_error *error)
{
    struct child child = {.in = 0};

    if (!child_run(&child, CHILD_ARGV("getent", "ahosts", "--", resize->name),
                   error))
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_CONFIG,
                        "cannot look up %s, so nothing was changed; use a name "
                        "by which all servers and hosts reach that machine",
                        resize->name);
}

static enum hf_err compose_join_file(struct resize *resize, struct hf_buf *to,
                                     struct hf_error *error)
{
    const struct arbiter_options *options = resize->options;
    struct hf_buf authority = HF_BUF_INIT(HF_YAML_BYTES_MAX);
    char cluster[64] = "";
    struct arbiter_join_file plan = {.cluster = cluster,
                                     .is_added = true,
                                     .etcd_authority =
                                         resize->etcd_authority.data};
    enum hf_err err = HF_ERR_OK;

    if (read_cluster_name(cluster, error) ||
        plan_servers(resize, &plan, error) ||
        check_name_resolves(resize, error) ||
        read_server_file(ARBITER_STATE "/tls/" HF_TLS_CA_FILE, &authority,
                         error)) {
        err = error->code;
    } else {
        plan.authority = authority.data;
        err = inherit_print_join_file(options, &plan, to, error);
    }
    hf_tls_pem_clear(&authority);
    return err;
}

enum hf_err arbiter_add(const struct arbiter_options *options, const char *name,
                        struct hf_error *error)
{
    struct resize resize = {.options = options, .name = name};
    struct hf_buf text = HF_BUF_INIT(HF_YAML_BYTES_MAX);
    enum hf_err err = HF_ERR_OK;

    if (isatty(STDOUT_FILENO) && !options->is_dry_run)
        return hf_error_set(
            error, HF_ERR_USAGE,
            "a join file has the cluster's keys, so it is not shown; run: "
            "arbiter add %.63s | ssh root@%.63s arbiter join /dev/stdin",
            name, name);
    if (connect_etcd(&resize, error) ||
        compose_join_file(&resize, &text, error))
        err = error->code;
    else if (options->is_dry_run)
        printf("would print a join file with which %s joins %s\n", name,
               resize.members.servers.data);
    else if (hf_write_all(STDOUT_FILENO, text.data, text.size))
        err = hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                 "cannot write the join file");
    hf_tls_pem_clear(&text);
    finish(&resize);
    return err;
}

/* ---- remove -------------------------------------------------------------- */

static enum hf_err check_majority(struct resize *resize, struct hf_error *error)
{
    struct members *members = &resize->members;
    const struct etcdctl_member *leaving = members_find(members, resize->name);
    const char *silent = "";
    size_t voters = 0;
    size_t answering = 0;

    if (!leaving || leaving->is_learner)
        return HF_ERR_OK;
    for (const struct etcdctl_member *at = members->list.at;
         at < members->list.at + members->list.count; at++) {
        if (at == leaving || at->is_learner)
            continue;
        voters++;
        if (members_answers(members, at->host))
            answering++;
        else
            silent = at->host;
    }
    /* The arbiters take the loss of half of the members for a loss of data. */
    if (voters < 2)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "fewer than two servers would be left, so nothing "
                            "was changed; add another server first");
    if (2 * answering <= voters)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "without %s, only %zu of %zu servers would answer, "
                            "which is no majority, "
                            "so nothing was changed; first start or remove %s",
                            leaving->name, answering, voters, silent);
    return HF_ERR_OK;
}

/*
 * Check that the store record lists exactly the present voting members. If
 * several members went before an arbiter had noted the first change, the
 * arbiters would seal the store (src/store/etcd/seal/seal.c).
 */
static enum hf_err check_recorded(void *context, struct hf_error *error)
{
    static const char entry[] = "{\"id\":\"";
    struct resize *resize = context;
    struct members *members = &resize->members;
    const char *prefix = resize->options->etcd_prefix;
    size_t recorded = 0;
    size_t voters = 0;
    size_t common = 0;
    char text[512];

    snprintf(text, sizeof(text), "%sstore", prefix ? prefix : "/holdfast/");
    if (members_list(members, error) ||
        members_etcdctl(members, NULL, CHILD_ARGV("get", "--", text), error))
        return error->code;
    for (const char *at = members->child.text; (at = strstr(at, entry)); at++)
        recorded++;
    for (size_t i = 0; i < members->list.count; i++) {
        snprintf(text, sizeof(text), "%s%llu\"", entry,
                 strtoull(members->list.at[i].id, NULL, 16));
        voters += !members->list.at[i].is_learner;
        common += strstr(members->child.text, text) != NULL;
    }
    if (recorded == voters && common == voters)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_UNAVAILABLE,
                        "see lockctl doctor, and run this again");
}

/* etcd refuses for some seconds after a member has connected, and a member that
 * removes itself may not answer. So this is called until it succeeds. */
static enum hf_err try_removal(void *context, struct hf_error *error)
{
    struct resize *resize = context;
    const struct etcdctl_member *leaving;

    if (members_list(&resize->members, error))
        return error->code;
    leaving = members_find(&resize->members, resize->name);
    if (!leaving)
        return HF_ERR_OK;
    return members_etcdctl(&resize->members, NULL,
                           CHILD_ARGV("member", "remove", leaving->id), error);
}

static enum hf_err remove_member(struct resize *resize, struct hf_error *error)
{
    static const char noted[] = "the arbiters to note the members";
    struct members *members = &resize->members;
    const char *name = resize->name;

    if (!members_find(members, name)) {
        printf("%s is not a server; the servers are %s\n", name,
               members->servers.data);
        return HF_ERR_OK;
    }
    if (resize->options->is_dry_run) {
        if (check_majority(resize, error))
            return error->code;
        printf("would remove %s from %s\n", name, members->servers.data);
        return HF_ERR_OK;
    }
    if (members_lock(members, error) ||
        members_await(check_recorded, resize, noted, WAIT_S, error) ||
        check_majority(resize, error) ||
        members_await(try_removal, resize, "etcd to remove it", WAIT_S,
                      error) ||
        members_await(check_recorded, resize, noted, WAIT_S, error))
        return error->code;
    printf("%s is removed; the servers are %s\n"
           "If all of these were added in the last two days, leave its arbiter "
           "running that long, so that idle hosts learn of them.\n"
           "Then erase its disk, which has the cluster's keys.\n",
           name, members->servers.data);
    return HF_ERR_OK;
}

enum hf_err arbiter_remove(const struct arbiter_options *options,
                           const char *name, struct hf_error *error)
{
    struct resize resize = {.options = options, .name = name};
    enum hf_err err = connect_etcd(&resize, error);

    if (!err)
        err = remove_member(&resize, error);
    finish(&resize);
    return err;
}
