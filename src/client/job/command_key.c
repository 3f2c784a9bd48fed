/* SPDX-License-Identifier: Apache-2.0 */
/* Derives lock keys from commands; see command_key.h. */
#include "client/job/command_key.h"

#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/hex.h"
#include "client/call.h"
#include "client/identity/machine.h"

/* The size limit for the command line that is hashed. It is above the kernel's
 * own limit, which is 6 MiB as of Linux 4.13. */
enum { LINE_BYTES_MAX = 8 << 20 };

/*
 * Whether `word` is spelled like an absolute path; the file system is not
 * consulted. A word with a blank does not count, because it is probably a shell
 * line that merely begins with a path.
 */
static bool is_absolute(const char *word)
{
    return word[0] == '/' && !word[strcspn(word, " \t\n")];
}

bool hf_command_depends_on_folder(char *const *command)
{
    bool depends = !is_absolute(command[0]);

    for (size_t i = 1; command[i]; i++)
        depends = depends || (command[i][0] != '-' && !is_absolute(command[i]));
    return depends;
}

enum hf_err hf_command_hash(char *const *command, const char *folder,
                            const uint8_t key[HF_SIPHASH_KEY_SIZE],
                            char to[HF_COMMAND_HASH_SIZE],
                            struct hf_error *error)
{
    struct hf_buf all = HF_BUF_INIT(LINE_BYTES_MAX);
    enum hf_err err = HF_ERR_OK;

    if (hf_command_depends_on_folder(command))
        err = hf_buf_add(&all, folder, strlen(folder) + 1);
    for (size_t i = 1; command[i] && !err; i++)
        err = hf_buf_add(&all, command[i], strlen(command[i]) + 1);
    if (err)
        (void)hf_error_set(
            error, err,
            "cannot hash the command line: out of memory, or too long");
    else
        hf_hex_number(hf_siphash(key, all.size ? all.data : "", all.size), 16,
                      to);
    hf_buf_clear(&all);
    return err;
}

enum hf_err hf_command_key(struct hf_sys *sys, struct hf_transport *transport,
                           const char *path, char key[HF_KEY_SIZE],
                           struct hf_error *error)
{
    struct hf_request describe = {.kind = HF_REQUEST_DESCRIBE,
                                  .class_name = "default",
                                  .out.rules = hf_class_default};
    struct utsname here = {.nodename = ""};
    struct hf_machine machine = {.name = ""};
    char user[16];
    struct hf_key_placeholders words = {.command_path = path,
                                        .host = here.nodename,
                                        .machine = machine.name,
                                        .user = user};
    enum hf_err err = HF_ERR_OK;

    if (transport && hf_supports(transport, HF_FEATURE_CLASSES))
        err = hf_call(sys, transport, &describe, error);
    if (!err && hf_key_template_is_per_host(describe.out.rules.key))
        err = hf_machine_read(&machine, error);
    (void)uname(&here);
    snprintf(user, sizeof(user), "%u", (unsigned int)geteuid());
    return err ? err
               : hf_key_expand(describe.out.rules.key, &words, key, error);
}
