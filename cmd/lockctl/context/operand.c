/* SPDX-License-Identifier: Apache-2.0 */
/* Turns operands into keys and key prefixes; see operand.h. */
#include "cmd/lockctl/context/operand.h"

#include <stdio.h>
#include <string.h>

#include "client/job/command_key.h"
#include "client/open.h"
#include "cmd/lockctl/context/call.h"

/* Computes the key that lockrun gives to the command at `path`. */
static enum hf_err key_of_command(struct lockctl *ctl, const char *path,
                                  char key[HF_KEY_SIZE], struct hf_error *error)
{
    enum hf_err err;

    if (!hf_store_is_remote(&ctl->sys, ctl->options.store))
        return hf_command_key(&ctl->sys, NULL, path, key, error);
    err = lockctl_open(ctl, true, error);
    if (!err)
        err = hf_command_key(&ctl->sys, ctl->transport, path, key, error);
    lockctl_close(ctl);
    return err;
}

enum hf_err operand_key(struct lockctl *ctl, const char *operand,
                        char key[HF_KEY_SIZE], struct hf_error *error)
{
    if (operand[0] == '/')
        return key_of_command(ctl, operand, key, error);
    return hf_key_complete(operand, key, error);
}

/* A prefix is valid if it can be extended to a valid key. */
static enum hf_err check_prefix(const char *prefix, struct hf_error *error)
{
    char key[HF_KEY_SIZE + 8];
    size_t size = strlen(prefix);
    const char *padding = "";
    const char *at;
    int slashes = 0;

    if (size >= HF_KEY_SIZE)
        return hf_error_set(error, HF_ERR_USAGE,
                            "PREFIX: %zu bytes; a key has at most %d", size,
                            HF_KEY_BYTES_MAX);
    for (at = prefix; *at; at++)
        slashes += *at == '/';
    if (slashes == 0)
        padding = "/x/x";
    else if (slashes == 1)
        padding = "/x";
    snprintf(key, sizeof(key), "%sx%s", prefix, padding);
    if (size + 5 > HF_KEY_BYTES_MAX)
        key[size] = '\0';
    return hf_key_check(key, error);
}

/*
 * Computes the common prefix of the keys of all commands in `directory`, which
 * ends with a slash. It takes the key of an imaginary command "x" in that
 * directory, and removes the "x".
 */
static enum hf_err key_of_directory(struct lockctl *ctl, const char *directory,
                                    char prefix[HF_KEY_SIZE],
                                    struct hf_error *error)
{
    char path[HF_KEY_SIZE];
    enum hf_err err;

    if ((size_t)snprintf(path, sizeof(path), "%sx", directory) >= sizeof(path))
        return hf_error_set(error, HF_ERR_USAGE,
                            "PREFIX: the path is too long");
    err = key_of_command(ctl, path, prefix, error);
    if (!err)
        prefix[strlen(prefix) - 1] = '\0';
    return err;
}

enum hf_err operand_prefix(struct lockctl *ctl, const char *operand,
                           char prefix[HF_KEY_SIZE], struct hf_error *error)
{
    size_t size = strlen(operand);
    enum hf_err err;

    if (operand[0] == '/' && operand[size - 1] == '/')
        return key_of_directory(ctl, operand, prefix, error);
    if (operand[0] == '/')
        return key_of_command(ctl, operand, prefix, error);
    err = check_prefix(operand, error);
    if (!err)
        memcpy(prefix, operand, size + 1);
    return err;
}

enum hf_err operand_keys(struct lockctl *ctl, const char *operand,
                         char key[HF_KEY_SIZE], bool *is_exact_key,
                         struct hf_error *error)
{
    *is_exact_key = *operand && operand[strlen(operand) - 1] != '/';
    if (*is_exact_key)
        return operand_key(ctl, operand, key, error);
    return operand_prefix(ctl, operand, key, error);
}
