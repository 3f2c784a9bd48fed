/* SPDX-License-Identifier: Apache-2.0 */
/* The saved epochs of this host; see epoch_file.h. */
#include "client/remote/epoch_file.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "client/config.h"
#include "client/remote/remote_rules.h"

#define USER_FILE "epochs"

static const char *host_file(char to[PATH_MAX])
{
    snprintf(to, PATH_MAX, "%s.epochs", hf_config_file());
    return to;
}

static void read_file(struct hf_sys *sys, int folder, const char *path,
                      struct hf_epochs *epochs)
{
    int fd =
        sys->open(sys, folder, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0);
    char text[HF_EPOCHS_TEXT_SIZE];
    struct stat about;
    ssize_t size = 0;

    if (fd < 0)
        return;
    if (!sys->fstat(sys, fd, &about) &&
        (about.st_uid == 0 || about.st_uid == geteuid()))
        size = sys->pread(sys, fd, text, sizeof(text), 0);
    (void)sys->close(sys, fd);
    if (size > 0)
        hf_epochs_parse(epochs, text, (size_t)size - (text[size - 1] == '\n'));
}

void hf_epoch_file_load(struct hf_sys *sys, struct hf_epochs *epochs)
{
    int folder = hf_rules_open_folder(sys, false);
    char path[PATH_MAX];

    if (folder >= 0) {
        read_file(sys, folder, USER_FILE, epochs);
        (void)sys->close(sys, folder);
    }
    read_file(sys, AT_FDCWD, host_file(path), epochs);
}

/* All users must be able to read the file, whatever the umask is. */
static bool write_file(int folder, const char *path, const char *line)
{
    struct hf_temp_file file;

    if (hf_file_begin(&file, folder, path, 0644))
        return false;
    if (fchmod(file.fd, 0644) == 0 && dprintf(file.fd, "%s\n", line) > 0)
        return hf_file_commit(&file, 0) == 0;
    hf_file_abort(&file);
    return false;
}

void hf_epoch_file_save(struct hf_sys *sys, const struct hf_epochs *epochs)
{
    char line[HF_EPOCHS_TEXT_SIZE];
    char path[PATH_MAX];
    int folder;

    hf_epochs_print(epochs, line);
    if (write_file(AT_FDCWD, host_file(path), line))
        return;
    folder = hf_rules_open_folder(sys, true);
    if (folder >= 0) {
        (void)write_file(folder, USER_FILE, line);
        (void)sys->close(sys, folder);
    }
}
