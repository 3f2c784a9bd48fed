/* SPDX-License-Identifier: Apache-2.0 */
/* Runs etcdctl; see etcdctl.h. */
#include "subprocess/etcdctl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ARGV_SIZE = 18 };
/* A longer list of members may not have fitted into the text of a child. */
enum { LIST_BYTES_MAX = 4000 };

static void prepare(const struct etcdctl *etcdctl, const char *const *words,
                    const char *argv[ARGV_SIZE])
{
    const char *const options[][3] = {
        {"--endpoints", etcdctl->endpoints, "ETCDCTL_ENDPOINTS"},
        {"--cacert", etcdctl->ca, "ETCDCTL_CACERT"},
        {"--cert", etcdctl->certificate, "ETCDCTL_CERT"},
        {"--key", etcdctl->key, "ETCDCTL_KEY"},
        {"--command-timeout", etcdctl->timeout, "ETCDCTL_COMMAND_TIMEOUT"},
    };
    size_t count = 0;

    argv[count++] = "etcdctl";
    for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
        if (!options[i][1])
            continue;
        argv[count++] = options[i][0];
        argv[count++] = options[i][1];
        /* etcdctl refuses an option that is also set in the environment. */
        (void)unsetenv(options[i][2]);
    }
    for (; *words; words++) {
        hf_assert(count + 1 < ARGV_SIZE);
        argv[count++] = *words;
    }
    argv[count] = NULL;
    /* Our callers parse etcdctl's default output format, so do not let the
     * environment select another format. */
    (void)unsetenv("ETCDCTL_WRITE_OUT");
}

enum hf_err etcdctl_run(const struct etcdctl *etcdctl, struct child *child,
                        const char *const *words, struct hf_error *error)
{
    const char *argv[ARGV_SIZE];

    prepare(etcdctl, words, argv);
    if (!child_run(child, argv, error))
        return HF_ERR_OK;
    if (strstr(error->text, "etcdserver: user name is empty") ||
        strstr(error->text, "etcdserver: authentication failed") ||
        strstr(error->text, "etcdserver: permission denied"))
        return hf_error_set(error, HF_ERR_CONFIG,
                            "%s; check ETCDCTL_USER and ETCDCTL_PASSWORD",
                            error->text);
    return error->code;
}

pid_t etcdctl_start(const struct etcdctl *etcdctl, const struct child *child,
                    const char *const *words)
{
    const char *argv[ARGV_SIZE];

    prepare(etcdctl, words, argv);
    return child_start(child, argv);
}

/* Cuts the next column off *line. Returns "" after the last one. */
static const char *next_column(char **line)
{
    char *column = *line;
    char *end = strstr(column, ", ");

    *line = end ? end + strlen(", ") : column + strlen(column);
    if (end)
        *end = '\0';
    return column;
}

/* Reads a line "ID, STATUS, NAME, PEER URLS, CLIENT URLS, LEARNER". Returns
 * false for any other line. */
static bool read_member(char *line, struct etcdctl_member *to)
{
    const char *host;

    to->id = next_column(&line);
    (void)next_column(&line);
    to->name = next_column(&line);
    to->peers = next_column(&line);
    /* STATUS is "started" even for a founding member that has never run. */
    to->has_started = *next_column(&line);
    to->is_learner = strcmp(next_column(&line), "true") == 0;
    host = strstr(to->peers, "://");
    if (!host)
        return false;
    host += strlen("://");
    snprintf(to->host, sizeof(to->host), "%.*s", (int)strcspn(host, ":"), host);
    return true;
}

enum hf_err etcdctl_list(const struct etcdctl *etcdctl,
                         struct etcdctl_members *to, struct hf_error *error)
{
    char *rest = to->child.text;
    bool is_cut;

    to->count = 0;
    if (etcdctl_run(etcdctl, &to->child, CHILD_ARGV("member", "list"), error))
        return error->code;
    is_cut = strlen(rest) > LIST_BYTES_MAX;
    while (rest && to->count < ETCDCTL_MEMBERS_MAX)
        to->count += read_member(strsep(&rest, "\n"), &to->at[to->count]);
    if (is_cut || (rest && *rest)) {
        to->count = 0;
        return hf_error_set(
            error, HF_ERR_CONFIG,
            "etcdctl member list prints more than %d members or "
            "%d bytes; remove members, or some of their URLs",
            ETCDCTL_MEMBERS_MAX, LIST_BYTES_MAX);
    }
    if (!to->count)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "etcdctl lists no members");
    return HF_ERR_OK;
}
