/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the temporary etcd cluster of a drill (a rehearsal of a restore); see
 * drill_cluster.h. */
#include "cmd/lockctl/cluster/drill_cluster.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "cmd/lockctl/cluster/blob.h"
#include "cmd/lockctl/context/call.h"
#include "subprocess/scratch.h"

/*
 * Reserves a free port by binding a socket with SO_REUSEADDR. etcd can then
 * still bind the port, but the kernel does not hand it out to anybody else.
 * Returns the port's URL, or NULL and sets errno.
 */
static const char *reserve_port(struct drill_cluster *cluster)
{
    struct drill_port *port = &cluster->ports[cluster->port_count];
    struct sockaddr_in address = {.sin_family = AF_INET};
    socklen_t size = sizeof(address);
    const int on = 1;

    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    port->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (port->fd < 0)
        return NULL;
    cluster->port_count++;
    if (setsockopt(port->fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) ||
        bind(port->fd, (struct sockaddr *)&address, size) ||
        getsockname(port->fd, (struct sockaddr *)&address, &size))
        return NULL;
    snprintf(port->url, sizeof(port->url), "https://127.0.0.1:%d",
             ntohs(address.sin_port));
    return port->url;
}

enum hf_err drill_cluster_init(struct drill_cluster *cluster,
                               const struct cluster_config *real,
                               const struct scratch *scratch,
                               struct hf_error *error)
{
    struct cluster_config *config = &cluster->config;
    struct child child = {.in = 0};

    cluster->scratch = scratch;
    snprintf(cluster->store, SCRATCH_PATH_SIZE, "unix:%s/socket",
             scratch->path);
    snprintf(cluster->certificate, SCRATCH_PATH_SIZE, "%s/root.pem",
             scratch->path);
    snprintf(cluster->key, SCRATCH_PATH_SIZE, "%s/root.key", scratch->path);
    hf_sys_init_real(&cluster->ctl.sys);
    cluster->ctl.options.store = cluster->store;
    /* No job has ever used this cluster, so there are no leases to wait for. */
    cluster->ctl.options.is_now = true;
    config->is_scratch = true;
    config->name = real->name;
    config->prefix = real->prefix;
    config->ca = config->certificate = cluster->certificate;
    config->key = cluster->key;
    snprintf(cluster->witness, SCRATCH_PATH_SIZE, "%s/witness", scratch->path);
    config->witnesses[config->witness_count++] = cluster->witness;
    /* The witness is the folder in which the restore records the epochs that it
     * has used. If mkdir fails, the first use of that folder reports the
     * error. */
    (void)mkdir(cluster->witness, 0700);
    for (size_t i = 0; i < real->member_count; i++) {
        struct cluster_config_member *member =
            &config->members[config->member_count++];

        snprintf(cluster->data[i], SCRATCH_PATH_SIZE, "%s/%zu", scratch->path,
                 i);
        member->name = real->members[i].name;
        member->data = cluster->data[i];
        member->client = reserve_port(cluster);
        member->peer = reserve_port(cluster);
        if (!member->client || !member->peer || mkdir(member->data, 0700))
            return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                                      "no ports or folder for a member");
    }
    return child_run(&child,
                     CHILD_ARGV("openssl", "req", "-x509", "-newkey", "ec",
                                "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                                "-days", "1", "-subj", "/CN=root", "-addext",
                                "subjectAltName=IP:127.0.0.1", "-keyout",
                                cluster->key, "-out", cluster->certificate),
                     error);
}

static enum hf_err spawn(struct drill_cluster *cluster, bool is_ours,
                         const char *const *argv, struct hf_error *error)
{
    struct drill_process *process = &cluster->processes[cluster->process_count];
    struct child child = {.is_ours = is_ours, .is_isolated = true};

    process->name = argv[0];
    process->log = child.out = memfd_create("log", MFD_CLOEXEC);
    if (process->log >= 0) {
        cluster->process_count++;
        process->pid = child_start(&child, argv);
    }
    if (process->pid > 0)
        return HF_ERR_OK;
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errno,
                              "cannot start %s", argv[0]);
}

static enum hf_err start_member(struct drill_cluster *cluster,
                                const struct cluster_config_member *member,
                                struct hf_error *error)
{
    const char *pem = cluster->certificate;
    /* clang-format off */
    const char *const argv[] = {
        "etcd", "--name", member->name, "--data-dir", member->data,
        "--log-level=error", "--quota-backend-bytes=8589934592",
        "--listen-client-urls", member->client,
        "--advertise-client-urls", member->client,
        "--listen-peer-urls", member->peer,
        "--client-cert-auth", "--trusted-ca-file", pem,
        "--cert-file", pem, "--key-file", cluster->key,
        "--peer-client-cert-auth", "--peer-trusted-ca-file", pem,
        "--peer-cert-file", pem, "--peer-key-file", cluster->key, NULL};
    /* clang-format on */

    return spawn(cluster, false, argv, error);
}

/* Starts the arbiter without any saved knowledge about etcd, as if all arbiters
 * had been lost together with etcd. */
static enum hf_err start_arbiter(struct drill_cluster *cluster,
                                 struct hf_error *error)
{
    const struct cluster_config *config = &cluster->config;
    const char *folder = cluster->scratch->path;
    char config_option[SCRATCH_PATH_SIZE];
    /* clang-format off */
    const char *const argv[] = {
        "arbiter", "--config", config_option, "--listen", cluster->store,
        "--classes", folder, "--etcd-state", folder,
        "--etcd-prefix", config->prefix, "--etcd-quota=8192",
        "--etcd-ca", config->ca, "--etcd-certificate", config->certificate,
        "--etcd-key", config->key, "--allow-unsafe-etcd", NULL};
    /* clang-format on */
    struct hf_buf text = HF_BUF_INIT(1024);
    int errnum;

    snprintf(config_option, sizeof(config_option), "%s/settings", folder);
    for (size_t i = 0; i < config->member_count; i++)
        (void)hf_buf_printf(
            &text, "%s%s", i ? "," : "store: etcd:", config->members[i].client);
    errnum = hf_file_write(AT_FDCWD, config_option, &text, 0600, 0);
    hf_buf_clear(&text);
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                  "cannot write %s", config_option);
    return spawn(cluster, true, argv, error);
}

/* Whether all processes of the cluster are still running. If one has exited,
 * `error` gets the last line of its output. */
static bool are_all_running(struct drill_cluster *cluster,
                            struct hf_error *error)
{
    for (size_t i = 0; i < cluster->process_count; i++) {
        struct drill_process *process = &cluster->processes[i];

        if (waitpid(process->pid, NULL, WNOHANG) != 0) {
            process->pid = 0;
            (void)child_explain(process->name, process->log, error);
            return false;
        }
    }
    return true;
}

/*
 * Deletes some settings from the restored data. The shard map assigns keys to
 * etcd clusters that the drill does not have. The policy and the freezes might
 * not allow the drill's test job.
 */
static enum hf_err drop_settings(const struct cluster_config *config,
                                 struct hf_error *error)
{
    static const char *const paths[] = {"holdfast/map", "holdfast/freezes",
                                        HF_POLICY_PATH};
    enum hf_err err = HF_ERR_OK;

    for (size_t i = 0; !err && i < sizeof(paths) / sizeof(paths[0]); i++) {
        char key[BLOB_URL_MAX + 32];
        struct child child = {.in = 0};

        snprintf(key, sizeof(key), "%skv/%s", config->prefix, paths[i]);
        err = cluster_config_etcdctl(config, NULL, &child,
                                     CHILD_ARGV("del", "--prefix", "--", key),
                                     error);
    }
    return err;
}

enum hf_err drill_cluster_start(struct drill_cluster *cluster,
                                const struct restore *restore,
                                struct hf_epoch_info *info,
                                struct hf_error *error)
{
    struct hf_time began = cluster->ctl.sys.steady(&cluster->ctl.sys);
    enum hf_err err;

    for (size_t i = 0; i < cluster->config.member_count; i++) {
        if (start_member(cluster, &cluster->config.members[i], error))
            return error->code;
    }
    do {
        err = restore_check_members(restore, error);
        if (!err)
            err = drop_settings(&cluster->config, error);
    } while (restore_retries(restore, began, err) &&
             are_all_running(cluster, error));
    if (err || start_arbiter(cluster, error))
        return error->code;
    do
        err = restore_check_arbiter(restore, info, error);
    while (restore_retries(restore, began, err) &&
           are_all_running(cluster, error));
    return err;
}

void drill_cluster_clear(struct drill_cluster *cluster)
{
    lockctl_close(&cluster->ctl);
    for (size_t i = 0; i < cluster->process_count; i++) {
        child_stop(cluster->processes[i].pid);
        close(cluster->processes[i].log);
    }
    for (size_t i = 0; i < cluster->port_count; i++)
        close(cluster->ports[i].fd);
}
