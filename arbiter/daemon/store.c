/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the arbiter's store, and finds the files that belong to it; see
 * store.h.
 *
 * An arbiter remembers which stores it has served, so that it notices if its
 * settings are switched to another store by mistake. For that it keeps "state
 * files" in its state directory (the setting etcd.state): one for each etcd
 * cluster, and one with the path of its SQLite database.
 */
#include "arbiter/daemon/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "arbiter/config/paths.h"
#include "arbiter/config/servers.h"
#include "arbiter/log/log.h"
#include "base/file.h"
#include "base/fnv.h"
#include "service/secret.h"
#include "store/batch/batch.h"
#include "store/etcd/net/open.h"
#include "store/sqlite/sqlite.h"

enum { STATE_NAME_SIZE = HF_CLUSTER_NAME_SIZE + sizeof("etcd-.json") };

/* Write the name of a cluster's state file to `to`. `cluster` is "" if the
 * settings have only a single, unnamed cluster. */
static void state_name(const char *cluster, char to[STATE_NAME_SIZE])
{
    snprintf(to, STATE_NAME_SIZE, "etcd%s%s.json", *cluster ? "-" : "",
             cluster);
}

/* Is `name` the state file of one of the clusters in the settings? */
static bool is_state_in_use(const struct arbiter_options *options,
                            const char *name)
{
    const char *clusters = options->shards.clusters;

    if (!arbiter_cluster(options))
        return false;
    do {
        char cluster[HF_CLUSTER_NAME_SIZE] = "";
        char used[STATE_NAME_SIZE];

        (void)hf_map_next(&clusters, cluster, sizeof(cluster));
        state_name(cluster, used);
        if (strcmp(name, used) == 0)
            return true;
    } while (*clusters);
    return false;
}

/*
 * Return whether the arbiter has a shard map, but a state file from the time
 * without one. If so, `cluster` gets the present name of that file's cluster:
 * this server's own, or else the only one in the map. We do not guess among
 * several, because the state of one cluster would seal another.
 */
static bool has_unnamed_state(const struct arbiter_options *options,
                              char cluster[HF_CLUSTER_NAME_SIZE])
{
    const char *names = options->shards.clusters;
    int own = servers_own_cluster(options);
    char path[PATH_MAX];

    if (!*names || !options->etcd_state || (own < 0 && strchr(names, ',')))
        return false;
    for (int i = 0; *names; i++) {
        char name[HF_CLUSTER_NAME_SIZE];

        (void)hf_map_next(&names, name, sizeof(name));
        snprintf(path, sizeof(path), "%s/etcd-%s.json", options->etcd_state,
                 name);
        if (access(path, F_OK) == 0)
            return false;
        if (own < 0 || i == own)
            memcpy(cluster, name, sizeof(name));
    }
    snprintf(path, sizeof(path), "%s/etcd.json", options->etcd_state);
    return access(path, F_OK) == 0;
}

enum hf_err arbiter_store_name_state(const struct arbiter_options *options,
                                     struct hf_error *error)
{
    /* The state file is last, so that the next start continues after a crash.
     */
    static const char *const endings[] = {"trail-wal", "trail-shm", "trail",
                                          "json"};
    char cluster[HF_CLUSTER_NAME_SIZE] = "";

    if (!has_unnamed_state(options, cluster))
        return HF_ERR_OK;
    for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
        char from[PATH_MAX], to[PATH_MAX];

        snprintf(from, sizeof(from), "%s/etcd.%s", options->etcd_state,
                 endings[i]);
        snprintf(to, sizeof(to), "%s/etcd-%s.%s", options->etcd_state, cluster,
                 endings[i]);
        if (rename(from, to) != 0 && errno != ENOENT)
            return hf_error_set_errno(error, HF_ERR_CONFIG, errno,
                                      "cannot rename %s", from);
    }
    arbiter_log(ARBITER_NOTICE,
                "the state and the trail are now those of cluster %s", cluster);
    return HF_ERR_OK;
}

/*
 * An arbiter keeps one state file for each etcd cluster that it has served.
 * Fail with CONFIG if `folder` has such files, but none of them is for a
 * cluster in the settings. If at least one file matches, the other files are
 * ignored. They may be left over from clusters that were emptied and then
 * removed from the settings.
 */
static enum hf_err check_state_files(const struct arbiter_options *options,
                                     const char *folder, struct hf_error *error)
{
    char former[NAME_MAX + 1] = "";
    const struct dirent *entry;
    bool is_known = false;
    DIR *files = opendir(folder);

    if (!files)
        /* Ignore a folder that cannot be opened. If the store needs the folder,
         * opening the store will report the error. */
        return HF_ERR_OK;
    while ((entry = readdir(files))) {
        if (is_state_in_use(options, entry->d_name))
            is_known = true;
        else if (strcmp(entry->d_name, "etcd.json") == 0 ||
                 fnmatch("etcd-*.json", entry->d_name, 0) == 0)
            snprintf(former, sizeof(former), "%s", entry->d_name);
    }
    (void)closedir(files);
    if (is_known || !*former)
        return HF_ERR_OK;
    return hf_error_set(
        error, HF_ERR_CONFIG,
        "store: this arbiter has served an etcd cluster, but its settings now "
        "name %s, so two jobs could hold one key. Correct the settings; or, if "
        "the change is intended, %sremove %s/%s",
        arbiter_cluster(options) ? "only other clusters"
                                 : "a database of its own",
        arbiter_cluster(options) ? "see \"Several clusters\" in arbiter(8), or "
                                 : "",
        folder, former);
}

/* Write the path of the state file that names the arbiter's own database.
 * Returns false if there is no state directory. */
static bool database_state_file(const struct arbiter_options *options,
                                char to[PATH_MAX])
{
    const char *folder = options->etcd_state;

    return folder && *folder &&
           snprintf(to, PATH_MAX, "%s/database.path", folder) < PATH_MAX;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat of_a, of_b;

    return stat(a, &of_a) == 0 && stat(b, &of_b) == 0 &&
           of_a.st_dev == of_b.st_dev && of_a.st_ino == of_b.st_ino;
}

/* The state directory has a file that names the database that this arbiter has
 * served. Fail if that file names a database other than `database`, or if the
 * file exists but cannot be read. */
static enum hf_err check_same_database(const struct arbiter_options *options,
                                       const char *database,
                                       struct hf_error *error)
{
    struct hf_buf former = HF_BUF_INIT(PATH_MAX);
    enum hf_err err = HF_ERR_OK;
    char file[PATH_MAX];
    int errnum;

    if (!database_state_file(options, file))
        return HF_ERR_OK;
    errnum = hf_file_read(AT_FDCWD, file, &former);
    if (errnum && errnum != ENOENT)
        err = hf_error_set(
            error, HF_ERR_CONFIG,
            "store: cannot read %s: %s. It names the database that this "
            "arbiter has served. Make it readable; or, if you are sure that "
            "the settings name that database, remove it",
            file, strerror(errnum));
    else if (!errnum && former.size && strcmp(former.data, database) != 0 &&
             !is_same_file(former.data, database))
        err = hf_error_set(
            error, HF_ERR_CONFIG,
            "store: this arbiter has served the database %s, but its settings "
            "now name another, so two jobs could hold one key. Correct the "
            "settings; or, if the change is intended, remove %s",
            former.data, file);
    hf_buf_clear(&former);
    return err;
}

enum hf_err arbiter_store_check_unchanged(const struct arbiter_options *options,
                                          struct hf_error *error)
{
    char cluster[HF_CLUSTER_NAME_SIZE];
    char database[PATH_MAX];

    if (options->etcd_state && !has_unnamed_state(options, cluster) &&
        check_state_files(options, options->etcd_state, error))
        return error->code;
    if (arbiter_cluster(options))
        return HF_ERR_OK;
    if (arbiter_database(options, database, error) ||
        check_same_database(options, database, error))
        return error->code;
    /*
     * The settings name a SQLite database. Also search its folder for state
     * files of etcd clusters: if the etcd settings were removed by mistake, the
     * setting etcd.state is probably gone too, and the search above has then
     * missed those files.
     */
    return check_state_files(options, dirname(database), error);
}

/* Return the path of the cluster's state file, or NULL if no folder is
 * configured. A path that is too long is truncated, and fails when it is
 * opened. */
static const char *state_file(const struct arbiter_options *options,
                              char to[PATH_MAX])
{
    const char *folder = options->etcd_state;
    char name[STATE_NAME_SIZE];

    if (!folder || !*folder) {
        arbiter_log(ARBITER_WARNING,
                    "without --etcd-state, this arbiter may not notice data "
                    "that etcd loses while the arbiter is stopped");
        return NULL;
    }
    state_name(options->shards.name, name);
    snprintf(to, PATH_MAX, "%s/%s", folder, name);
    return to;
}

static enum hf_err open_cluster(struct hf_sys *sys,
                                const struct arbiter_options *options,
                                struct hf_store **store, struct hf_error *error)
{
    char state[PATH_MAX];
    struct utsname here;
    const struct hf_etcd_options etcd = {
        .host = uname(&here) == 0 ? here.nodename : NULL,

        .state = state_file(options, state),
        .endpoints = arbiter_cluster(options),
        .prefix = options->etcd_prefix,
        .ca = options->etcd_ca,
        .certificate = options->etcd_certificate,
        .key = options->etcd_key,
        .user = options->etcd_user,
        .password_file = options->etcd_password_file,
        .compact_every = options->etcd_compact_every.duration,
        .quota_bytes = options->etcd_quota.number * 1024 * 1024,
        .allow_unsafe = options->is_unsafe_allowed,
    };

    if (!options->etcd_user != !options->etcd_password_file)
        return hf_error_set(error, HF_ERR_CONFIG,
                            "etcd: a user needs a password_file, and a "
                            "password_file a user");
    if (hf_etcd_open(sys, &etcd, store, error))
        return error->code;
    *store = hf_batch_wrap(*store);
    return *store ? HF_ERR_OK
                  : hf_error_set(error, HF_ERR_NOMEM, "out of memory");
}

enum hf_err arbiter_cluster_reload(struct hf_store *store,
                                   struct hf_error *error)
{
    return hf_etcd_reload(hf_batch_inner(store), error);
}

int64_t arbiter_cluster_certificate_expires(const struct hf_store *store)
{
    return hf_etcd_certificate_expires(hf_batch_inner(store));
}

/* An empty marker file NAME.used shows that the database NAME has existed. One
 * marker is next to the database. A second marker is in the CA's folder,
 * because an operator who has lost the database is still likely to restore that
 * folder from a backup. */
static const char *const marker_folders[] = {"", "tls/", NULL};

enum { MARKER_SIZE = PATH_MAX + sizeof("tls/.used") };

static void marker_path(const char *database, const char *folder,
                        char to[MARKER_SIZE])
{
    const char *name = strrchr(database, '/') + 1;

    snprintf(to, MARKER_SIZE, "%.*s%s%s.used", (int)(name - database), database,
             folder, name);
}

static bool was_used(const struct arbiter_options *options,
                     const char *database)
{
    char path[MARKER_SIZE];

    /* Check the state file first. The marker files are on the same volume as
     * the database, so they cannot be found if that volume is not mounted. */
    if (database_state_file(options, path) && access(path, F_OK) == 0)
        return true;
    for (size_t i = 0; marker_folders[i]; i++) {
        marker_path(database, marker_folders[i], path);
        if (access(path, F_OK) == 0)
            return true;
    }
    return false;
}

static bool file_has_text(const char *file, const char *text)
{
    struct hf_buf content = HF_BUF_INIT(PATH_MAX);
    bool has_text = hf_file_read(AT_FDCWD, file, &content) == 0 &&
                    content.size && strcmp(content.data, text) == 0;

    hf_buf_clear(&content);
    return has_text;
}

static void remember_database(const struct arbiter_options *options,
                              const char *database)
{
    struct hf_buf text = HF_BUF_INIT(PATH_MAX);
    char file[PATH_MAX];
    int errnum;

    if (!database_state_file(options, file) || file_has_text(file, database))
        return;
    (void)hf_buf_add_str(&text, database);
    errnum = hf_file_write(AT_FDCWD, file, &text, 0600, HF_FILE_DURABLE);
    hf_buf_clear(&text);
    if (errnum)
        arbiter_log(ARBITER_WARNING,
                    "cannot write %s: %s; a change of the setting \"store\" "
                    "may go unnoticed",
                    file, strerror(errnum));
}

void arbiter_store_mark_used(const struct arbiter_options *options)
{
    char database[PATH_MAX];
    char path[MARKER_SIZE];
    struct hf_error error;

    if (arbiter_database(options, database, &error))
        return;
    remember_database(options, database);
    for (size_t i = 0; marker_folders[i]; i++) {
        int fd;

        marker_path(database, marker_folders[i], path);
        fd = open(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (fd >= 0)
            (void)close(fd);
        else if (errno != ENOENT)
            arbiter_log(
                ARBITER_WARNING,
                "cannot create %s: %s; a loss of the database may go unnoticed",
                path, strerror(errno));
    }
}

enum hf_err arbiter_store_open(struct hf_sys *sys,
                               const struct arbiter_options *options,
                               int64_t ttl_max_ms, struct hf_store **store,
                               struct hf_error *error)
{
    char path[PATH_MAX];
    struct hf_owner_options owner = {.path = path, .ttl_max_ms = ttl_max_ms};
    enum hf_err err;

    if (arbiter_cluster(options))
        return open_cluster(sys, options, store, error);
    err = arbiter_database(options, path, error);
    if (err)
        return err;
    owner.was_used = was_used(options, path);
    err = hf_owner_open(sys, &owner, store, error);
    if (!err)
        arbiter_store_notice(false, "", *store);
    return err;
}

void arbiter_store_notice(bool is_cluster, const char *label,
                          struct hf_store *store)
{
    const char *notice;

    if (is_cluster)
        notice = hf_etcd_notice(hf_batch_inner(store));
    else
        notice = hf_sqlite_notice(store);
    if (notice)
        arbiter_log(ARBITER_WARNING, "%s%s", label, notice);
}

enum hf_err arbiter_store_secret(bool is_cluster, struct hf_store *store,
                                 struct hf_sys *sys, struct shard_setup *to,
                                 struct hf_error *error)
{
    if (!is_cluster)
        return hf_secret_need(store, sys, to->session_key, error);
    _Static_assert(sizeof(to->session_key) == HF_ETCD_SECRET_SIZE, "key size");
    to->session_key_at = hf_etcd_secret(hf_batch_inner(store));
    if (!hf_secret_wait(store, sys, error))
        return HF_ERR_OK;
    if (hf_etcd_is_unusable(hf_batch_inner(store)))
        return error->code;
    arbiter_log(ARBITER_ERROR, "%s; starting anyway, and trying again",
                error->text);
    return HF_ERR_OK;
}

uint64_t arbiter_stamp_time(const struct arbiter_options *options,
                            const char *what)
{
    const char *folder = options->etcd_state;
    char path[PATH_MAX];
    struct stat about;

    (void)snprintf(path, sizeof(path), "%s/%s.stamp", folder ? folder : "",
                   what);
    return folder && stat(path, &about) == 0 ? (uint64_t)about.st_mtime : 0;
}

uint64_t arbiter_store_commits(bool is_cluster, const struct hf_store *store)
{
    if (is_cluster)
        return hf_etcd_commits(hf_batch_inner(store));
    return hf_owner_commits(store);
}

static enum hf_err open_policy_file(const char *folder, const char *name,
                                    struct hf_durable_file **file,
                                    struct hf_error *error)
{
    char path[2 * PATH_MAX];
    int errnum;

    snprintf(path, sizeof(path), "%s%s", folder, name);
    errnum = hf_durable_file_open(path, false, file);
    if (!errnum)
        return HF_ERR_OK;
    return hf_error_set_errno(error, HF_ERR_CONFIG, errnum, "cannot open %s",
                              path);
}

enum hf_err arbiter_policy_files(const struct arbiter_options *options,
                                 struct policy_files *files,
                                 struct hf_error *error)
{
    const char *folder = options->etcd_state;
    char database[PATH_MAX];
    bool has_failed = false;

    *files = (struct policy_files){0};
    if (!arbiter_cluster(options))
        has_failed =
            arbiter_database(options, database, error) ||
            open_policy_file(database, ".policy", &files->state, error) ||
            open_policy_file(database, ".revocations", &files->revocations,
                             error);
    else if (folder && *folder)
        has_failed =
            open_policy_file(folder, "/policy.json", &files->state, error) ||
            open_policy_file(folder, "/revocations.jsonl", &files->revocations,
                             error) ||
            open_policy_file(folder, "/lock.db.policy", &files->former,
                             error) ||
            open_policy_file(folder, "/lock.db.revocations",
                             &files->former_revocations, error);
    if (!has_failed)
        return HF_ERR_OK;
    policy_files_close(files);
    return error->code;
}

/* The trail is next to the database or the etcd state file. An arbiter on etcd
 * that has no state directory puts the trail into the user's XDG state
 * directory, under a name derived from its settings. */
void arbiter_trail_path(const struct arbiter_options *options,
                        char to[ARBITER_TRAIL_PATH_SIZE])
{
    const char *state = options->etcd_state;
    const char *user = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    const char *name = options->shards.name;
    char text[PATH_MAX];
    struct hf_error error;

    if (!arbiter_cluster(options) && !arbiter_database(options, text, &error)) {
        snprintf(to, ARBITER_TRAIL_PATH_SIZE, "%s.trail", text);
    } else if (state && *state) {
        snprintf(to, ARBITER_TRAIL_PATH_SIZE, "%s/etcd%s%s.trail", state,
                 *name ? "-" : "", name);
    } else {
        const char *base = user;
        const char *below = "";

        if (!user || !*user) {
            base = home ? home : "";
            below = "/.local/state";
        }
        snprintf(text, sizeof(text), "%s %s %s", name,
                 options->listen ? options->listen : "",
                 options->etcd_prefix ? options->etcd_prefix : "");
        snprintf(to, ARBITER_TRAIL_PATH_SIZE,
                 "%s%s/holdfast-arbiter/%016" PRIx64 ".trail", base, below,
                 hf_fnv(HF_FNV_START, text, strlen(text)));
        arbiter_log(ARBITER_NOTICE, "keeping the trail in %s", to);
    }
}
