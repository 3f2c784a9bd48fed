/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the name of a crontab line; see job_name.h. */
#include "cmd/lockrun/options/job_name.h"

#include <stdio.h>
#include <string.h>

#include "api/key.h"
#include "base/words.h"
#include "cli/shell_line.h"

#define BLANKS " \t"
#define ALPHANUMERIC                                                           \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

/* Returns what follows the first "# job:" in the line's comment, or NULL. */
static const char *find_name(const char *line)
{
    for (const char *at = shell_line_comment(line); at; at = strchr(at, '#')) {
        at += 1 + strspn(at + 1, BLANKS);
        if (hf_begins_with(at, "job:"))
            return at + strlen("job:");
    }
    return NULL;
}

enum hf_err job_name_read(const char *line, char name[JOB_NAME_SIZE],
                          struct hf_error *error)
{
    const char *at = find_name(line);
    char key[JOB_NAME_SIZE + 1];
    size_t size;

    name[0] = '\0';
    if (!at)
        return HF_ERR_OK;
    at += strspn(at, BLANKS);
    /* The names that lockrun derives from programs have these characters. */
    size = strspn(at, ALPHANUMERIC "._+-");
    if (*at == '-' || strcspn(at, ALPHANUMERIC) >= size ||
        size >= JOB_NAME_SIZE || at[size + strspn(at + size, BLANKS)])
        return hf_error_set(
            error, HF_ERR_USAGE,
            "\"# job:\" must be followed only by a name of up to 64 letters, "
            "digits and . _ + - that has a letter or digit, and no - in front");
    snprintf(key, sizeof(key), "/%.*s", (int)size, at);
    if (hf_key_slot(key))
        return hf_error_set(
            error, HF_ERR_USAGE,
            "\"# job:\": names such as slot-1 are reserved for --slots");
    memcpy(name, key + 1, size + 1);
    return HF_ERR_OK;
}

enum hf_err job_namespace_check(const char *namespace, struct hf_error *error)
{
    char key[HF_KEY_SIZE + 8];

    snprintf(key, sizeof(key), "%.*s/name", HF_KEY_SIZE, namespace);
    if (hf_key_check(key, NULL))
        return hf_error_set(error, HF_ERR_USAGE,
                            "the namespace \"%.64s\" is not valid; use words "
                            "with slashes between them, as in shop/prod",
                            namespace);
    return HF_ERR_OK;
}
