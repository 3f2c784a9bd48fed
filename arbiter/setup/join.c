/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command "arbiter join", which sets up etcd and the arbiter on one server.
 * Its input is a join file from "arbiter bootstrap", which names all servers
 * and contains the CAs. The command only writes configuration and starts the
 * units; systemd and etcd then form the cluster.
 */
#include "arbiter/setup/join.h"

#include <arpa/inet.h>
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/request.h"
#include "arbiter/net/tls_ca.h"
#include "arbiter/setup/bootstrap.h"
#include "base/file.h"
#include "store/etcd/etcd.h"

#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})
#define STATE "/var/lib/holdfast-arbiter"
#define ETCD_DATA "/var/lib/holdfast-etcd"
#define SNAPSHOTS "/var/backups/holdfast"
#define SOCKET "unix:/run/holdfast-arbiter/socket"
#define ETCD_CA ARBITER_ETCD_FOLDER "/ca.pem"
#define MEMBER_PEM ARBITER_ETCD_FOLDER "/member.pem"
#define CLIENT_PEM ARBITER_ETCD_FOLDER "/client.pem"

enum { TEXT_MAX = 65536, OPTION_SIZE = 128 };

enum owner { ROOT, ARBITER, ETCD, OWNERS };
static const char *const users[] = {"root", "holdfast-arbiter",
                                    "holdfast-etcd"};

/* How much of an existing file must equal what we would write, for the file to
 * be accepted. */
enum match {
    ANY,
    /* Only the first line, which names the servers. The operator may have
     * edited the rest. */
    FIRST_LINE,
    WHOLE
};

enum file {
    ETCD_AUTHORITY,
    CA,
    MEMBER,
    CLIENT,
    AUTHORITY,
    ARBITER_YAML,
    CLUSTERS_YAML,
    HOLDFAST_YAML,
    /*
     * This file tells etcd to join an existing cluster instead of founding one,
     * and is written only if the cluster is running. The setting is not in
     * etcd.env, because etcd.env is never replaced, and may have been written
     * before the cluster existed.
     */
    STATE_ENV,
    ETCD_ENV, /* written last, because etcd can start once it exists */
    FILES
};

static const struct place {
    const char *path;
    mode_t mode;
    enum owner owner;
    enum match match;
} files[FILES] = {
    [ETCD_AUTHORITY] = {ARBITER_ETCD_AUTHORITY, 0600, ROOT, WHOLE},
    [CA] = {ETCD_CA, 0644, ROOT, WHOLE},
    [MEMBER] = {MEMBER_PEM, 0600, ETCD, ANY},
    [CLIENT] = {CLIENT_PEM, 0600, ARBITER, ANY},
    [AUTHORITY] = {STATE "/tls/" HF_TLS_CA_FILE, 0600, ARBITER, WHOLE},
    [ARBITER_YAML] = {ARBITER_CONFIG, 0644, ROOT, FIRST_LINE},
    [CLUSTERS_YAML] = {"/etc/holdfast/clusters.yaml", 0644, ROOT, FIRST_LINE},
    [HOLDFAST_YAML] = {"/etc/holdfast/holdfast.yaml", 0644, ROOT, ANY},
    [STATE_ENV] = {ARBITER_ETCD_FOLDER "/state.env", 0644, ROOT, ANY},
    [ETCD_ENV] = {ARBITER_ETCD_FOLDER "/etcd.env", 0644, ROOT, FIRST_LINE},
};

static const struct place folders[] = {
    {"/etc/holdfast", 0755, ROOT, ANY}, {ARBITER_ETCD_FOLDER, 0755, ROOT, ANY},
    {STATE, 0700, ARBITER, ANY},        {STATE "/tls", 0700, ARBITER, ANY},
    {ETCD_DATA, 0700, ETCD, ANY},       {"/var/backups", 0755, ROOT, ANY},
    {SNAPSHOTS, 0700, ROOT, ANY},
};

struct join {
    struct arbiter_join_file plan;
    struct hf_buf texts[FILES];
    bool exists[FILES];
    uid_t uids[OWNERS];
    gid_t gids[OWNERS];
    char etcd_folder[PATH_MAX];
    bool is_before_3_6;
    bool is_founder; /* this server has no etcd data, and no cluster answers */
    bool is_running; /* the other servers have formed the cluster */
    bool is_new_member;   /* this server must be added to the running cluster */
    struct hf_buf output; /* the output of the last program that was run */
};

/* ---- other programs ------------------------------------------------------ */

/* Run a program and wait for it. Afterwards join->output has its standard
 * output and standard error, without the final newline. */
static enum hf_err run_program(struct join *join, const char *const *argv,
                               struct hf_error *error)
{
    struct hf_buf *output = &join->output;
    int fd = memfd_create("output", MFD_CLOEXEC);
    pid_t pid = fd < 0 || fflush(stdout) ? -1 : fork();
    const char *last;
    int status = -1;

    if (pid == 0) {
        if (dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0)
            execvp(argv[0], (char *const *)(uintptr_t)argv);
        perror("cannot start it");
        _exit(127);
    }
    hf_buf_reset(output);
    if (pid > 0 && waitpid(pid, &status, 0) == pid && !lseek(fd, 0, SEEK_SET))
        (void)hf_read_all(fd, output);
    if (fd >= 0)
        (void)close(fd);
    if (!output->size && hf_buf_add_str(output, "no output"))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (output->data[output->size - 1] == '\n')
        output->data[--output->size] = '\0';
    last = strrchr(output->data, '\n');
    return status ? hf_error_set(error, HF_ERR_UNAVAILABLE, "%s: %.300s",
                                 argv[0], last ? last + 1 : output->data)
                  : HF_ERR_OK;
}

static enum hf_err find_etcd(struct join *join, struct hf_error *error)
{
    static const char remedy[] =
        "install the package holdfast-etcd, which ./dev package builds, or "
        "etcd 3.6.14 or later from https://etcd.io";
    static const char script[] =
        "{ command -v etcdctl; command -v etcdutl; } >/dev/null\n"
        "etcd=$(command -v etcd); cd \"${etcd%/*}\"; pwd";
    const char *version;

    if (!run_program(join, ARGV("sh", "-ec", script), error))
        (void)snprintf(join->etcd_folder, PATH_MAX, "%s", join->output.data);
    version = run_program(join, ARGV("etcd", "--version"), error)
                  ? NULL
                  : strstr(join->output.data, "etcd Version: ");
    if (version)
        version += strlen("etcd Version: ");
    if (version && !hf_etcd_is_safe_version(version))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "etcd %.*s can grant a lock twice; %s",
                            (int)strcspn(version, "\n"), version, remedy);
    if (!version || !join->etcd_folder[0])
        return hf_error_set(error, HF_ERR_CONFIG,
                            "etcd, etcdctl and etcdutl are not all in PATH; %s",
                            remedy);
    join->is_before_3_6 = !strncmp(version, "3.5.", 4);
    return HF_ERR_OK;
}

/* Check that the users and units of the package holdfast-arbiter are installed,
 * and look up the ids of the users. */
static enum hf_err find_installed(struct join *join, struct hf_error *error)
{
    static const char remedy[] =
        "install the package holdfast-arbiter, or see arbiter(8)";
    FILE *file = fopen("/etc/passwd", "re");
    const struct passwd *user;

    while (file && (user = fgetpwent(file))) {
        for (size_t i = ARBITER; i < OWNERS; i++) {
            if (strcmp(user->pw_name, users[i]) == 0) {
                join->uids[i] = user->pw_uid;
                join->gids[i] = user->pw_gid;
            }
        }
    }
    if (file)
        (void)fclose(file);
    for (size_t i = ARBITER; i < OWNERS; i++)
        if (!join->uids[i])
            return hf_error_set(error, HF_ERR_CONFIG, "there is no user %s; %s",
                                users[i], remedy);
    if (run_program(join,
                    ARGV("systemctl", "cat", "holdfast-etcd",
                         "holdfast-arbiter", "holdfast-snapshot.timer"),
                    error))
        return hf_error_set(error, HF_ERR_CONFIG, "%s; %s", error->text,
                            remedy);
    return HF_ERR_OK;
}

/* ---- the texts ----------------------------------------------------------- */

/* Append a comma-separated list of all servers, each as `scheme` and
 * "NAME:PORT". With `is_named`, each entry begins with "NAME=". */
static void add_servers(const struct join *join, bool is_named,
                        const char *scheme, int port, struct hf_buf *to)
{
    for (size_t i = 0; i < join->plan.server_count; i++) {
        const char *name = join->plan.servers[i];

        (void)hf_buf_printf(to, "%s%s%s%s%s:%d", i ? "," : "",
                            is_named ? name : "", is_named ? "=" : "", scheme,
                            name, port);
    }
}

static void add_first_line(const struct join *join, struct hf_buf *to)
{
    (void)hf_buf_printf(to, "# From arbiter join, for %s in the cluster %s:",
                        join->plan.server, join->plan.cluster);
    for (size_t i = 0; i < join->plan.server_count; i++)
        (void)hf_buf_printf(to, " %s", join->plan.servers[i]);
    (void)hf_buf_add_str(to, "\n");
}

static void add_arbiter_yaml(const struct join *join, struct hf_buf *to)
{
    (void)hf_buf_add_str(to, "store: etcd:");
    add_servers(join, false, "https://", 2379, to);
    (void)hf_buf_printf(to,
                        "\nlisten:\n  - " SOCKET "\n  - https:0.0.0.0:7420\n"
                        "address: %s:7420\narbiters: ",
                        join->plan.server);
    add_servers(join, false, "", 7420, to);
    (void)hf_buf_add_str(to, "\netcd:\n  ca: " ETCD_CA "\n"
                             "  certificate: " CLIENT_PEM "\n"
                             "  key: " CLIENT_PEM "\n");
}

static void add_clusters_yaml(const struct join *join, struct hf_buf *to)
{
    (void)hf_buf_printf(
        to,
        "%s:\n  snapshots: " SNAPSHOTS "\n"
        "  # The longest TTL of any job. A restore waits that long.\n"
        "  longest_ttl: 10m\n"
        "  start: systemctl start holdfast-etcd\n"
        "  ca: " ETCD_CA "\n  certificate: " CLIENT_PEM "\n"
        "  key: " CLIENT_PEM "\n  members:\n",
        join->plan.cluster);
    for (size_t i = 0; i < join->plan.server_count; i++) {
        const char *name = join->plan.servers[i];

        (void)hf_buf_printf(to,
                            "    %s:\n      client: https://%s:2379\n"
                            "      peer: https://%s:2380\n"
                            "      data: " ETCD_DATA "\n",
                            name, name, name);
        if (name != join->plan.server)
            (void)hf_buf_printf(to, "      ssh: root@%s\n", name);
    }
}

/* Compose etcd.env, which both systemd and shells can read. It turns off etcd's
 * automatic compaction, because the arbiters compact the history themselves. */
static void add_etcd_env(const struct join *join, struct hf_buf *to)
{
    const char *name = join->plan.server;

    (void)hf_buf_printf(
        to,
        "PATH='%s:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/"
        "bin'\n"
        "ETCD_NAME=%s\nETCD_DATA_DIR=" ETCD_DATA "\n"
        "ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:2379\n"
        "ETCD_ADVERTISE_CLIENT_URLS=https://%s:2379\n"
        "ETCD_LISTEN_PEER_URLS=https://0.0.0.0:2380\n"
        "ETCD_INITIAL_ADVERTISE_PEER_URLS=https://%s:2380\n"
        "ETCD_AUTO_COMPACTION_RETENTION=0\nETCD_%sCORRUPT_CHECK_TIME=1m\n"
        "ETCD_INITIAL_CLUSTER_TOKEN=holdfast-%s\n",
        join->etcd_folder, name, name, name,
        join->is_before_3_6 ? "EXPERIMENTAL_" : "", join->plan.cluster);
    for (size_t i = 0; i < 2; i++) {
        const char *prefix = i ? "ETCD_PEER" : "ETCD";

        (void)hf_buf_printf(to,
                            "%s_CLIENT_CERT_AUTH=true\n"
                            "%s_TRUSTED_CA_FILE=" ETCD_CA "\n"
                            "%s_CERT_FILE=" MEMBER_PEM "\n"
                            "%s_KEY_FILE=" MEMBER_PEM "\n",
                            prefix, prefix, prefix, prefix);
    }
    (void)hf_buf_add_str(to, "ETCDCTL_CACERT=" ETCD_CA "\n"
                             "ETCDCTL_CERT=" CLIENT_PEM "\n"
                             "ETCDCTL_KEY=" CLIENT_PEM "\nETCDCTL_ENDPOINTS=");
    add_servers(join, false, "https://", 2379, to);
    (void)hf_buf_add_str(to, "\nETCD_INITIAL_CLUSTER=");
    add_servers(join, true, "https://", 2380, to);
    (void)hf_buf_add_str(to, "\n");
}

static enum hf_err compose_files(struct join *join, struct hf_error *error)
{
    const struct arbiter_join_file *plan = &join->plan;
    struct hf_buf *texts = join->texts;

    for (size_t i = 0; i < FILES; i++)
        if (files[i].match == FIRST_LINE)
            add_first_line(join, &texts[i]);
    (void)hf_buf_add_str(&texts[ETCD_AUTHORITY], plan->etcd_authority);
    (void)hf_buf_add_str(&texts[AUTHORITY], plan->authority);
    (void)hf_buf_add_str(&texts[HOLDFAST_YAML], "store: " SOCKET "\n");
    (void)hf_buf_add_str(&texts[STATE_ENV],
                         "ETCD_INITIAL_CLUSTER_STATE=existing\n");
    add_arbiter_yaml(join, &texts[ARBITER_YAML]);
    add_clusters_yaml(join, &texts[CLUSTERS_YAML]);
    add_etcd_env(join, &texts[ETCD_ENV]);
    if (hf_tls_ca_sign(plan->etcd_authority, plan->server, &texts[CA],
                       &texts[MEMBER], error) ||
        hf_tls_ca_sign(plan->etcd_authority, NULL, NULL, &texts[CLIENT], error))
        return error->code;
    for (size_t i = 0; i < FILES; i++)
        if (texts[i].failed)
            return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    return HF_ERR_OK;
}

/* ---- what is there already ----------------------------------------------- */

static enum hf_err check_existing_file(struct join *join, enum file file,
                                       struct hf_error *error)
{
    const struct place *place = &files[file];
    const struct hf_buf *wanted = &join->texts[file];
    size_t size = place->match == WHOLE ? wanted->size + 1
                                        : strcspn(wanted->data, "\n") + 1;
    struct hf_buf text = HF_BUF_INIT(TEXT_MAX);
    bool is_right;
    int errnum;

    errnum = hf_file_read(AT_FDCWD, place->path, &text);
    is_right = place->match == ANY ||
               (text.size && !strncmp(text.data, wanted->data, size));
    hf_tls_pem_clear(&text);
    join->exists[file] = errnum != ENOENT;
    if (errnum && errnum != ENOENT)
        return hf_error_set_errno(error, HF_ERR_CONFIG, errnum,
                                  "cannot read %s", place->path);
    if (errnum || is_right)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_CONFIG,
                        "%s belongs to another set-up, so nothing was changed; "
                        "%s",
                        place->path,
                        place->match == WHOLE
                            ? "to keep that CA, run arbiter bootstrap here, "
                              "else move it away"
                            : "move it away");
}

/* Does `name` resolve to an address of this machine? We test that by binding a
 * socket to the address. */
static bool is_this_machine(struct join *join, const char *name)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct hf_error error;
    /* inet_aton parses only the first address, since it stops at the first
     * space. */
    bool is_bound =
        fd >= 0 &&
        !run_program(join, ARGV("getent", "ahostsv4", name), &error) &&
        inet_aton(join->output.data, &address.sin_addr) &&
        !bind(fd, (struct sockaddr *)&address, sizeof(address));

    if (fd >= 0)
        (void)close(fd);
    return is_bound;
}

/* Run "etcdctl member VERB NAME OPTION". If `server` is NULL, etcdctl may use
 * any server; otherwise it uses only that server, with a short timeout. The
 * certificates are passed as memfds, because a dry run must write no files. */
static enum hf_err etcdctl(struct join *join, const char *server,
                           const char *verb, const char *name,
                           const char *option, struct hf_error *error)
{
    const struct hf_buf *pems[] = {&join->texts[CA], &join->texts[CLIENT]};
    char paths[2][OPTION_SIZE];
    enum hf_err err = HF_ERR_OK;
    struct hf_buf urls = HF_BUF_INIT(TEXT_MAX);
    int fds[2];

    if (server)
        (void)hf_buf_printf(&urls, "https://%s:2379", server);
    else
        add_servers(join, false, "https://", 2379, &urls);
    for (size_t i = 0; i < 2; i++) {
        fds[i] = memfd_create("pem", 0);
        if (fds[i] < 0 || hf_write_all(fds[i], pems[i]->data, pems[i]->size))
            err = HF_ERR_NOMEM;
        (void)snprintf(paths[i], OPTION_SIZE, "/proc/self/fd/%d", fds[i]);
    }
    if (err || urls.failed || setenv("ETCDCTL_ENDPOINTS", urls.data, 1) ||
        setenv("ETCDCTL_CACERT", paths[0], 1) ||
        setenv("ETCDCTL_CERT", paths[1], 1) ||
        setenv("ETCDCTL_KEY", paths[1], 1) ||
        setenv("ETCDCTL_COMMAND_TIMEOUT", server ? "2s" : "10s", 1) ||
        unsetenv("ETCDCTL_WRITE_OUT"))
        err = hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    else
        err = run_program(join, ARGV("etcdctl", "member", verb, name, option),
                          error);
    for (size_t i = 0; i < 2; i++)
        if (fds[i] >= 0)
            (void)close(fds[i]);
    hf_buf_clear(&urls);
    return err;
}

/*
 * etcdctl has just failed to list the members. Check that no server answers,
 * because only then may we assume that the cluster does not exist yet. A
 * timeout alone does not prove that, because etcdctl also times out if TLS
 * fails. We ask each server separately, because etcdctl logs the TLS error of
 * only one server.
 *
 * A cluster that has lost its quorum does not answer either. Mistaking it for a
 * cluster that does not exist is safe: the local etcd asks its peers before it
 * founds a cluster, and exits if a peer already knows this server as a member.
 */
static enum hf_err check_no_server_answers(struct join *join,
                                           struct hf_error *error)
{
    if (!strstr(join->output.data, "Error: context deadline exceeded"))
        return hf_error_wrap(error, "cannot tell whether the cluster exists, "
                                    "so nothing was changed");
    for (size_t i = 0; i < join->plan.server_count; i++) {
        const char *server = join->plan.servers[i];
        enum hf_err err = etcdctl(join, server, "list", NULL, NULL, error);
        const char *tls = strstr(join->output.data, "tls: ");

        if (err == HF_ERR_NOMEM)
            return err;
        if (!err)
            return hf_error_set(error, HF_ERR_UNAVAILABLE,
                                "etcd on %s has only just begun to answer, so "
                                "nothing was changed; join again",
                                server);
        if (tls)
            return hf_error_set(
                error, HF_ERR_CONFIG,
                "etcd is running on %s, but TLS with it fails (%.*s), so "
                "nothing was changed. Check the clocks, and make the join file "
                "with arbiter bootstrap on a server of that cluster",
                server, (int)strcspn(tls, "(\\\"\n"), tls);
    }
    return HF_ERR_OK;
}

/* Check that etcd's data on this server belongs to a cluster that "arbiter
 * join" has set up, and that the server is still a member. `is_removed` says
 * that the cluster has answered, and does not list this server as a member. */
static enum hf_err check_own_data(const struct join *join, bool is_removed,
                                  struct hf_error *error)
{
    if (access(ARBITER_ETCD_AUTHORITY, F_OK) != 0)
        return hf_error_set(error, HF_ERR_CONFIG,
                            ETCD_DATA " has the data of another set-up, "
                                      "so nothing was changed; move it away");
    if (is_removed)
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "%s is no longer a member of the cluster, but still has data, so "
            "nothing was changed. Stop holdfast-etcd here, move " ETCD_DATA
            "/member away, and run this again",
            join->plan.server);
    return HF_ERR_OK;
}

/*
 * Find out whether the etcd cluster is running, and whether this server is a
 * member. Each line of etcdctl's list is "ID, STATUS, NAME, PEER, CLIENT,
 * LEARNER".
 *
 * Fail if this server is a member that has lost its data. Such a member must
 * not rejoin under its old id, because it has forgotten its Raft votes. We
 * leave its removal to the operator, since the data may be missing only because
 * "arbiter join" was run on the wrong machine.
 */
static enum hf_err check_cluster(struct join *join, struct hf_error *error)
{
    char peer[OPTION_SIZE];
    const char *line;
    enum hf_err err = etcdctl(join, NULL, "list", NULL, NULL, error);

    (void)snprintf(peer, sizeof(peer), ", https://%s:2380, ",
                   join->plan.server);
    line = err ? NULL : strstr(join->output.data, peer);
    /* Look for the data only after etcdctl has run, because a local etcd may
     * have been starting meanwhile. Only etcd's write-ahead log counts as data:
     * etcd creates its other folders even if it then fails to start. */
    if (access(ETCD_DATA "/member/wal", F_OK) == 0)
        return check_own_data(join, !err && !line, error);
    join->is_founder = err == HF_ERR_UNAVAILABLE;
    if (err)
        return join->is_founder ? check_no_server_answers(join, error) : err;
    join->is_running = true;
    join->is_new_member = !line;
    if (!line || line[strlen(peer)] == ',')
        /* Either this server is not a member, or it was added but has never
         * started. */
        return HF_ERR_OK;
    while (line > join->output.data && line[-1] != '\n')
        line--;
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "%s is a member of the cluster, but its data is not here, so nothing "
        "was changed. If it is lost for good, run \"etcdctl member remove "
        "%.*s\" on another server, and then this again",
        join->plan.server, (int)strcspn(line, ","), line);
}

/* ---- changes ------------------------------------------------------------- */

/* Switch the effective user and group. Root writes into a user's folders as
 * that user, because the user could have planted symbolic links there. Returns
 * 0 or an errno. */
static int act_as(const struct join *join, enum owner owner)
{
    if (seteuid(0) || setegid(join->gids[owner]) || seteuid(join->uids[owner]))
        return errno;
    return 0;
}

/* Create a file with the contents `text`, or a folder if `text` is NULL, and
 * set its owner. */
static enum hf_err create_path(const struct join *join,
                               const struct place *place,
                               const struct hf_buf *text,
                               struct hf_error *error)
{
    bool is_in_state = !strncmp(place->path, STATE "/", sizeof(STATE));
    int errnum = act_as(join, is_in_state ? ARBITER : ROOT);
    uid_t uid = join->uids[place->owner];
    gid_t gid = join->gids[place->owner];

    if (!errnum && text && !join->exists[place - files])
        errnum = hf_file_write(AT_FDCWD, place->path, text, place->mode,
                               HF_FILE_DURABLE | HF_FILE_EXCLUSIVE);
    if (!errnum && !text && mkdir(place->path, place->mode) && errno != EEXIST)
        errnum = errno;
    /* Set the owner even if the file existed, because an earlier run may have
     * been killed before this step. */
    if (!errnum && place->owner != ROOT && lchown(place->path, uid, gid))
        errnum = errno;
    if (act_as(join, ROOT) && !errnum)
        errnum = EPERM;
    return errnum ? hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                       "cannot create %s", place->path)
                  : HF_ERR_OK;
}

static enum hf_err apply_changes(struct join *join, struct hf_error *error)
{
    char option[OPTION_SIZE];

    (void)umask(022);
    (void)snprintf(option, sizeof(option), "--peer-urls=https://%s:2380",
                   join->plan.server);
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++)
        if (create_path(join, &folders[i], NULL, error))
            return error->code;
    for (size_t i = 0; i < FILES; i++)
        if ((i != STATE_ENV || join->is_running) &&
            create_path(join, &files[i], &join->texts[i], error))
            return error->code;
    if (join->is_new_member &&
        etcdctl(join, NULL, "add", join->plan.server, option, error))
        return error->code;
    return run_program(join,
                       ARGV("systemctl", "enable", "--now", "holdfast-etcd",
                            "holdfast-arbiter", "holdfast-snapshot.timer"),
                       error);
}

static enum hf_err check_and_plan(struct join *join, const char *path,
                                  struct hf_error *error)
{
    if (arbiter_join_file_read(&join->plan, path, error) ||
        find_etcd(join, error))
        return error->code;
    /*
     * Refuse a join file that is meant for another server. The file lists all
     * servers, and says which one it is for. We refuse it if the name of that
     * server does not resolve to this machine, while the name of another listed
     * server does. The first condition alone is not enough, because behind NAT
     * no server's name resolves to a local address.
     */
    for (size_t i = 0; i < join->plan.server_count; i++)
        if (is_this_machine(join, join->plan.servers[i]) &&
            !is_this_machine(join, join->plan.server))
            return hf_error_set(error, HF_ERR_CONFIG,
                                "%s is for %s, but this machine is %s; nothing "
                                "was changed",
                                path, join->plan.server, join->plan.servers[i]);
    if (geteuid() != 0)
        return hf_error_set(error, HF_ERR_DENIED, "join needs root");
    if (find_installed(join, error) || compose_files(join, error))
        return error->code;
    for (enum file i = 0; i < FILES; i++)
        if (check_existing_file(join, i, error))
            return error->code;
    /* Refuse to configure this machine for the first time while an arbiter is
     * running on it. That arbiter would keep granting locks from its old store,
     * in parallel with the new cluster. */
    if (!join->exists[ARBITER_YAML] &&
        !run_program(join, ARGV("systemctl", "is-active", "holdfast-arbiter"),
                     error))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "an arbiter is running here, so nothing was "
                            "changed; let its jobs end, and stop it");
    return check_cluster(join, error);
}

/* Say that this server has joined. Unless it was added to a running cluster,
 * also say what to do next. */
static void print_outcome(const struct join *join)
{
    if (join->is_new_member) {
        printf("%s has joined.\n", join->plan.server);
        return;
    }
    printf("%s has joined%s. If the cluster is empty, wait until all servers "
           "have joined. Then, on one of them: " HF_EMPTY_CLUSTER_ADVICE "%s\n",
           join->plan.server,
           join->is_founder ? "; no majority of the others answers yet" : "",
           join->plan.cluster);
}

enum hf_err arbiter_join(const char *path, bool is_dry_run,
                         struct hf_error *error)
{
    struct join join = {.is_running = false};
    const char *would = is_dry_run ? "would " : "";
    enum hf_err err;

    hf_buf_init(&join.output, TEXT_MAX);
    for (size_t i = 0; i < FILES; i++)
        hf_buf_init(&join.texts[i], TEXT_MAX);
    err = check_and_plan(&join, path, error);
    for (size_t i = 0; i < FILES && !err; i++)
        if (i != STATE_ENV || join.is_running)
            printf("%s%s %s\n", would, join.exists[i] ? "keep" : "write",
                   files[i].path);
    if (!err && join.is_new_member)
        printf("%sadd %s to the running etcd\n", would, join.plan.server);
    if (!err)
        printf("%sstart holdfast-etcd, holdfast-arbiter and "
               "holdfast-snapshot.timer\n",
               would);
    if (!err && !is_dry_run && apply_changes(&join, error))
        err = hf_error_wrap(error, "not finished; fix this, and join again");
    if (!err && !is_dry_run)
        print_outcome(&join);
    for (size_t i = 0; i < FILES; i++)
        hf_tls_pem_clear(&join.texts[i]);
    hf_buf_clear(&join.output);
    hf_yaml_clear(&join.plan.yaml);
    return err;
}
