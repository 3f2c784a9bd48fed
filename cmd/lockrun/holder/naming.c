/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the default key and describes the holder; see naming.h. */
#include "cmd/lockrun/holder/naming.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/utf8.h"
#include "cli/shell_line.h"
#include "client/identity/machine.h"
#include "client/job/command_key.h"
#include "cmd/lockrun/holder/busy.h"

static void read_host(char host[HF_HOST_SIZE])
{
    struct utsname about;

    if (!uname(&about))
        snprintf(host, HF_HOST_SIZE, "%s", about.nodename);
}

static enum hf_err hash_line(char *const *command,
                             const uint8_t key[HF_SIPHASH_KEY_SIZE],
                             char to[HF_COMMAND_HASH_SIZE],
                             struct hf_error *error)
{
    char folder[PATH_MAX] = "";

    if (hf_command_depends_on_folder(command) && !program_folder(folder))
        return hf_error_set_errno(
            error, HF_ERR_USAGE, errno,
            "cannot find the path of the working directory, which is part "
            "of the lock's name; use --key");
    return hf_command_hash(command, folder, key, to, error);
}

enum hf_err naming_key(const struct lockrun_options *options,
                       const struct program *program,
                       const struct hf_class *class, char key[HF_KEY_SIZE],
                       struct hf_error *error)
{
    char *const shell_line[] = HF_COMMAND_OF_LINE(options->line);
    char *const *command = options->line ? shell_line : options->command;
    bool is_bare = !strchr(command[0], '/');
    char user[16];
    char host[HF_HOST_SIZE] = "";
    char hash[HF_COMMAND_HASH_SIZE];
    /* The key of the hash is this machine's secret. But if all hosts must share
     * the lock, the secret stays all zero, so that every host computes the same
     * hash. */
    struct hf_machine machine = {.name = ""};
    struct hf_key_words words = {
        .command_path =
            is_bare || options->line ? command[0] : program->absolute,
        .user = user,
        .host = host,
        .machine = machine.name,
    };

    if (options->key) {
        memcpy(key, options->whole_key, HF_KEY_SIZE);
        return HF_ERR_OK;
    }
    snprintf(user, sizeof(user), "%u", (unsigned int)geteuid());
    read_host(host);
    if (hf_key_template_is_per_host(class->key) &&
        hf_machine_read(&machine, error))
        return error->code;
    if (is_bare || command[1]) {
        enum hf_err err = hash_line(command, machine.secret, hash, error);

        if (err)
            return err;
        words.line_hash = hash;
    }
    return hf_key_expand(class->key, &words, key, error);
}

void naming_holder(const struct lockrun_options *options,
                   const struct program *program, struct hf_holder *holder)
{
    read_host(holder->host);
    holder->pid = (uint32_t)getpid();
    /* Send our uid, because over HTTPS the lock server cannot find it out
     * itself. */
    holder->uid = geteuid();
    holder->pid_namespace = busy_pid_namespace();
    if (options->line)
        shell_line_programs(options->line, holder->program,
                            sizeof(holder->program));
    if (!options->line || !holder->program[0])
        program_describe(program, options->command, holder->program);
    if (options->note)
        snprintf(holder->note, sizeof(holder->note), "%s", options->note);
    hf_utf8_replace_invalid(holder->host);
    hf_utf8_replace_invalid(holder->program);
    hf_utf8_replace_invalid(holder->note);
}
