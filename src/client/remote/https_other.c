/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The implementation of https.h for programs that do not link libcurl. The
 * program NAME calls execv to restart as NAME-https, which does link libcurl.
 */
#include "client/remote/https.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/launch.h"

enum { WORDS_BYTES_MAX = 8 << 20 };

/* Read the original command line from /proc, because option parsing may have
 * reordered the caller's argv. Returns NULL if it cannot be read. */
static char **read_command_line(void)
{
    struct hf_buf text = HF_BUF_INIT(WORDS_BYTES_MAX);
    char **words = NULL;
    size_t count = 0;

    if (!hf_file_read(AT_FDCWD, "/proc/self/cmdline", &text) && text.size)
        words = calloc(text.size + 1, sizeof(*words));
    for (size_t at = 0; words && at < text.size;
         at += strlen(text.data + at) + 1)
        words[count++] = text.data + at;
    return words;
}

/* Execute NAME-https. NAME comes from /proc/self/exe, because argv[0] may be
 * the name of a link. This returns only on failure, with an errno. */
static int exec_https_helper(char **words, char path[PATH_MAX])
{
    char name[NAME_MAX + 1];

    if (!hf_own_path(path))
        return errno;
    snprintf(name, sizeof(name), "%s-https", basename(path));
    execv(hf_helper_path(name, path), words);
    return errno;
}

enum hf_err hf_https_client_new(const char *store, const char *addresses,
                                struct hf_config *config,
                                struct hf_http_client **made,
                                struct hf_error *error)
{
    char **words = read_command_line();
    char path[PATH_MAX] = "";
    int errnum;

    (void)addresses;
    (void)config;
    (void)made;
    if (!words)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "store \"%.200s\": cannot read /proc/self/cmdline, "
                            "which https needs",
                            store);
    errnum = exec_https_helper(words, path);
    if (errnum == ENOENT)
        return hf_error_set(
            error, HF_ERR_UNAVAILABLE,
            "store \"%.200s\" needs the helper %s, which is missing: install "
            "the whole package",
            store, path);
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                              "cannot start %s", path);
}

void hf_https_prepare(void)
{
    struct hf_error error;

    (void)hf_https_client_new("", "", NULL, NULL, &error);
}
