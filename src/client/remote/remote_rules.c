/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of classes with `quorum_loss: open`; see remote_rules.h. */
#include "client/remote/remote_rules.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/wire.h"
#include "base/file.h"
#include "base/json.h"
#include "base/utc.h"

enum { NAME_SIZE = HF_CLASS_NAME_SIZE + 32, BYTES_MAX = 8192 };

void hf_rules_folder(char to[PATH_MAX])
{
    const char *named = getenv("HOLDFAST_RULES");

    if (named && *named)
        snprintf(to, PATH_MAX, "%s", named);
    else if (geteuid() == 0)
        snprintf(to, PATH_MAX, "/var/lib/holdfast-rules");
    else
        snprintf(to, PATH_MAX, "/var/tmp/holdfast-rules-%u",
                 (unsigned int)geteuid());
}

int hf_rules_open_folder(struct hf_sys *sys, bool creates)
{
    char path[PATH_MAX];
    struct stat about;
    int fd;

    hf_rules_folder(path);
    if (creates) {
        int err = sys->mkdir(sys, AT_FDCWD, path, 0700);

        if (err && err != -EEXIST)
            return err;
    }
    fd = sys->open(sys, AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
    if (fd < 0 || (!sys->fstat(sys, fd, &about) && about.st_uid == geteuid() &&
                   !(about.st_mode & (S_IWGRP | S_IWOTH))))
        return fd;
    (void)sys->close(sys, fd);
    return -EPERM;
}

/* Write the name of the cache file for a class to `to`. Returns false if
 * `class_name` is not a valid class name. */
static bool name_file(const char *store_name, const char *class_name,
                      char to[NAME_SIZE])
{
    struct hf_error error;
    char hash[17];

    hf_key_hash(store_name, strlen(store_name), hash);
    snprintf(to, NAME_SIZE, "%s.%s.json", class_name, hash);
    return !hf_class_check_name(class_name, &error);
}

/* Write the text to a file in the user's folder. If `appends` is set, append to
 * the file. Otherwise replace the file atomically. Returns 0 or -errno. */
static int write_file(struct hf_sys *sys, const char *name, bool appends,
                      const struct hf_buf *text)
{
    int folder = text->failed ? -ENOMEM : hf_rules_open_folder(sys, true);
    int errnum;

    if (folder < 0)
        return folder;
    if (appends) {
        int fd = sys->open(sys, folder, name,
                           O_WRONLY | O_CREAT | O_NOFOLLOW | O_APPEND, 0600);

        errnum = fd < 0 ? -fd : hf_write_all(fd, text->data, text->size);
        if (fd >= 0)
            (void)sys->close(sys, fd);
    } else {
        errnum = hf_file_write(folder, name, text, 0600, 0);
    }
    (void)sys->close(sys, folder);
    return -errnum;
}

static enum hf_err report_write_error(int err, struct hf_error *error)
{
    char path[PATH_MAX];

    if (!err)
        return HF_ERR_OK;
    hf_rules_folder(path);
    return hf_error_set_errno(error, HF_ERR_CONFIG, -err,
                              "cannot write to %.200s (HOLDFAST_RULES), which "
                              "must be a private directory of this user",
                              path);
}

enum hf_err hf_rules_remember(struct hf_sys *sys, const char *store_name,
                              const struct hf_class *rules,
                              struct hf_error *error)
{
    const struct hf_request describe = {.kind = HF_REQUEST_DESCRIBE,
                                        .out.rules = *rules};
    char name[NAME_SIZE];
    struct hf_buf text = HF_BUF_INIT(BYTES_MAX);
    int err = -EINVAL;
    int status;

    if (name_file(store_name, rules->name, name) &&
        !hf_wire_add_answer(&describe, &status, &text))
        err = write_file(sys, name, false, &text);
    hf_buf_clear(&text);
    return report_write_error(err, error);
}

void hf_rules_forget(struct hf_sys *sys, const char *store_name,
                     const char *class_name)
{
    int folder = hf_rules_open_folder(sys, false);
    char name[NAME_SIZE];

    if (folder < 0)
        return;
    if (name_file(store_name, class_name, name))
        (void)sys->unlink(sys, folder, name);
    (void)sys->close(sys, folder);
}

bool hf_rules_recall(struct hf_sys *sys, const char *store_name,
                     const char *class_name, struct hf_class *rules)
{
    struct hf_request request = {.kind = HF_REQUEST_DESCRIBE};
    char name[NAME_SIZE];
    char text[BYTES_MAX];
    int folder = name_file(store_name, class_name, name)
                     ? hf_rules_open_folder(sys, false)
                     : -1;
    ssize_t size;
    int fd;

    if (folder < 0)
        return false;
    fd = sys->open(sys, folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0);
    (void)sys->close(sys, folder);
    if (fd < 0)
        return false;
    size = sys->pread(sys, fd, text, sizeof(text), 0);
    (void)sys->close(sys, fd);
    if (size <= 0)
        return false;
    hf_wire_read_answer(&request, 200, text, (size_t)size);
    if (request.answer != HF_ANSWER_DONE || !request.out.rules.fails_open)
        return false;
    *rules = request.out.rules;
    return true;
}

enum hf_err hf_rules_record(struct hf_sys *sys, const char *store_name,
                            const char *key, const char *reason,
                            struct hf_error *error)
{
    struct hf_json json;
    struct hf_buf text = HF_BUF_INIT(BYTES_MAX);
    int err;

    hf_json_begin_line(&json, &text);
    hf_json_text(&json, "time", hf_utc_print(sys->wall(sys), 0).text);
    hf_json_text(&json, "store", store_name);
    hf_json_text(&json, "key", key);
    hf_json_i64(&json, "pid", getpid());
    hf_json_text(&json, "reason", reason);
    hf_json_end_line(&json);
    err = write_file(sys, "unlocked.log", true, &text);
    hf_buf_clear(&text);
    return report_write_error(err, error);
}
