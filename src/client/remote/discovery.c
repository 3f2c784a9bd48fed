/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The saved addresses of the arbiters; see discovery.h. A file has two lines:
 * the setting "store", and the list.
 */
#include "client/remote/discovery.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/enrollment.h"
#include "api/key.h"
#include "base/file.h"
#include "base/words.h"
#include "client/remote/http.h"
#include "client/remote/remote_rules.h"

#define DIGITS "0123456789"

bool hf_discovery_is_on(const struct hf_config *config, const char *store)
{
    return config->store && strcmp(config->store, store) == 0 &&
           !(config->store_order && strcmp(config->store_order, "listed") == 0);
}

/* Return the size of the host name, IPv4 address or [IPv6 address] with which
 * `text` begins, or 0. */
static size_t host_size(const char *text)
{
    size_t size;

    if (*text != '[')
        return strspn(text, "abcdefghijklmnopqrstuvwxyz"
                            "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS ".-_");
    size = strspn(text + 1, DIGITS "abcdefABCDEF:.");
    return size && text[1 + size] == ']' ? size + 2 : 0;
}

bool hf_discovery_is_list(const char *list)
{
    for (size_t i = 0; i < HF_ADDRESSES_MAX; i++) {
        size_t host = host_size(list);
        size_t port = list[host] == ':' ? strspn(list + host + 1, DIGITS) : 0;
        long number = port ? strtol(list + host + 1, NULL, 10) : 0;

        if (!host || host > 255 || port > 5 || number < 1 || number > 65535)
            return false;
        list += host + 1 + port;
        if (*list != ',')
            return !*list;
        list++;
    }
    return false;
}

static const char *host_file(char to[PATH_MAX])
{
    snprintf(to, PATH_MAX, "%s.arbiters", hf_config_file());
    return to;
}

/* Return the name of the user's file, within hf_rules_folder. */
static const char *user_file(const char *store, char to[PATH_MAX])
{
    char hash[17];

    hf_key_hash(store, strlen(store), hash);
    snprintf(to, PATH_MAX, "%s.arbiters", hash);
    return to;
}

struct saved {
    char *list; /* NULL if no file counts */
    struct timespec at;
};

/* Replace `newest` with this file's list, if that is valid and not older. */
static void read_if_newer(int folder, const char *path, const char *store,
                          struct saved *newest)
{
    struct hf_buf text = HF_BUF_INIT(HF_DISCOVERY_BYTES_MAX);
    /* The folder's owner may have put a FIFO there. */
    int fd = openat(folder, path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    struct stat about;
    bool is_read;

    if (fd < 0)
        return;
    is_read = !fstat(fd, &about) && S_ISREG(about.st_mode) &&
              (about.st_mtim.tv_sec > newest->at.tv_sec ||
               (about.st_mtim.tv_sec == newest->at.tv_sec &&
                about.st_mtim.tv_nsec >= newest->at.tv_nsec)) &&
              !hf_read_all(fd, &text);
    (void)close(fd);
    if (is_read && text.size) {
        char *rest = text.data;
        const char *first = strsep(&rest, "\n");
        const char *list = strsep(&rest, "\n");

        if (rest && strcmp(first, store) == 0 &&
            (!*list || hf_discovery_is_list(list))) {
            free(newest->list);
            *newest = (struct saved){strdup(list), about.st_mtim};
        }
    }
    hf_buf_clear(&text);
}

void hf_discovery_load(struct hf_sys *sys, const char *store, struct hf_buf *to)
{
    struct saved newest = {.list = NULL};
    char path[PATH_MAX];
    int folder = hf_rules_open_folder(sys, false);

    read_if_newer(AT_FDCWD, host_file(path), store, &newest);
    if (folder >= 0) {
        read_if_newer(folder, user_file(store, path), store, &newest);
        (void)sys->close(sys, folder);
    }
    if (newest.list && *newest.list)
        hf_store_of_addresses(newest.list, to);
    free(newest.list);
}

/* All users must be able to read the file, whatever the umask is. */
static int write_file(int folder, const char *path, const char *store,
                      const char *list)
{
    struct hf_temp_file file;
    int errnum = hf_file_begin(&file, folder, path, 0644);

    if (errnum)
        return errnum;
    if (fchmod(file.fd, 0644) == 0 &&
        dprintf(file.fd, "%s\n%s\n", store, list) > 0)
        return hf_file_commit(&file, 0);
    errnum = errno;
    hf_file_abort(&file);
    return errnum;
}

int hf_discovery_save(struct hf_sys *sys, const char *store, const char *list)
{
    char path[PATH_MAX];
    int errnum = write_file(AT_FDCWD, host_file(path), store, list);
    int folder = errnum ? hf_rules_open_folder(sys, true) : -1;

    if (folder >= 0) {
        errnum = write_file(folder, user_file(store, path), store, list);
        (void)sys->close(sys, folder);
    }
    return errnum;
}
