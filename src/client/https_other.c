/* SPDX-License-Identifier: Apache-2.0 */
/* https, for programs without libcurl: become NAME-https, which has it. */
#include "client/https.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { WORDS_BYTES_MAX = 8 << 20 };

/* The command line as it was given. The caller's argv may be in another order
 * by now. NULL if it cannot be read. */
static char **read_words(void)
{
    int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
    char *text = malloc(WORDS_BYTES_MAX);
    char **words = NULL;
    size_t size = 0;
    size_t count = 0;
    ssize_t got = 0;

    while (fd >= 0 && text && size < WORDS_BYTES_MAX &&
           (got = read(fd, text + size, WORDS_BYTES_MAX - size)) > 0)
        size += (size_t)got;
    if (fd >= 0)
        close(fd);
    for (size_t i = 0; i < size; i++)
        count += !text[i];
    if (got == 0 && count)
        words = calloc(count + 1, sizeof(*words));
    for (size_t i = 0, at = 0; words && i < count;
         i++, at += strlen(text + at) + 1)
        words[i] = text + at;
    return words;
}

/* Beside the running program (a build that is not installed), then in libexec.
 * Returns only if that fails. */
static int become(char **words, char path[PATH_MAX])
{
    char self[PATH_MAX];
    ssize_t size = readlink("/proc/self/exe", self, sizeof(self) - 1);
    const char *name;

    self[size > 0 ? size : 0] = '\0';
    name = strrchr(self, '/');
    if (!name)
        return ENOENT;
    if (snprintf(path, PATH_MAX, "%s-https", self) < PATH_MAX)
        execv(path, words);
    if (errno != ENOENT)
        return errno;
    snprintf(path, PATH_MAX, "%s%s-https", HELPER_FOLDER, name);
    execv(path, words);
    return errno;
}

enum hf_err hf_https_client_new(const char *store, struct hf_config *config,
                                struct hf_http_client **made,
                                struct hf_error *error)
{
    char **words = read_words();
    char path[PATH_MAX] = "";
    int errnum;

    (void)config;
    (void)made;
    if (!words)
        return hf_error_set(error, HF_ERR_UNAVAILABLE,
                            "store \"%.200s\": cannot read /proc/self/cmdline, "
                            "which https needs",
                            store);
    errnum = become(words, path);
    return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                              "store \"%.200s\" needs %s, a program that comes "
                              "with Holdfast (not if it was configured "
                              "--without-curl)",
                              store, path);
}

void hf_https_prepare(void)
{
    struct hf_error error;

    (void)hf_https_client_new("", NULL, NULL, &error);
}
