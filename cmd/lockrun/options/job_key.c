/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the key of a run; see job_key.h. */
#include "cmd/lockrun/options/job_key.h"

#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "base/fnv.h"
#include "cli/shell_line.h"
#include "client/identity/machine.h"
#include "client/job/command_key.h"

enum { SHORT_HASH_DIGITS = 8 };

bool job_class_is_for_fleet(const struct hf_class *class)
{
    return class->fleet && !hf_key_template_is_per_host(class->key);
}

bool job_key_needs_folder(const struct lockrun_options *options)
{
    char *const shell_line[] = HF_COMMAND_OF_LINE(options->line);
    char *const *command = options->line ? shell_line : options->command;

    return !options->key && !options->is_cron_line &&
           (!strchr(command[0], '/') || command[1]) &&
           hf_command_depends_on_folder(command);
}

/*
 * Gets cron/NAME for a line in a class for each host. That keeps its name apart
 * from the same word in a --key. A line without a name is called after its
 * program, with a hash of its text and user.
 */
static enum hf_err path_of_line(const struct lockrun_options *options,
                                const char *user,
                                const struct hf_machine *machine,
                                char path[HF_KEY_SIZE], struct hf_error *error)
{
    char *const command[] = {(char *)(uintptr_t) "", (char *)(uintptr_t)user,
                             (char *)(uintptr_t)options->line, NULL};
    char program[JOB_NAME_SIZE - 1 - SHORT_HASH_DIGITS];
    char hash[HF_COMMAND_HASH_SIZE];

    if (options->job_name[0]) {
        snprintf(path, HF_KEY_SIZE, "cron/%s", options->job_name);
        return HF_ERR_OK;
    }
    if (hf_command_hash(command, "", machine->secret, hash, error))
        return error->code;
    shell_line_main_program(options->line, program, sizeof(program));
    snprintf(path, HF_KEY_SIZE, "cron/%s-%.*s", program, SHORT_HASH_DIGITS,
             hash);
    return HF_ERR_OK;
}

enum hf_err job_key(const struct lockrun_options *options,
                    const struct job_context *context,
                    const struct hf_class *class, char key[HF_KEY_SIZE],
                    struct hf_error *error)
{
    char *const shell_line[] = HF_COMMAND_OF_LINE(options->line);
    char *const *command = options->line ? shell_line : options->command;
    bool is_bare = !strchr(command[0], '/');
    char user[16];
    struct utsname here = {.nodename = ""};
    char hash[HF_COMMAND_HASH_SIZE];
    /* The key of the hash is this machine's secret. But if all hosts must share
     * the lock, the secret stays all zero, so that every host computes the same
     * hash. */
    struct hf_machine machine = {.name = ""};
    struct hf_key_placeholders words = {
        .command_path =
            is_bare || options->line ? command[0] : context->program,
        .user = user,
        .host = here.nodename,
        .machine = machine.name,
    };

    if (options->full_key[0]) {
        memcpy(key, options->full_key, HF_KEY_SIZE);
        return HF_ERR_OK;
    }
    snprintf(user, sizeof(user), "%u", (unsigned int)context->uid);
    (void)uname(&here);
    if (hf_key_template_is_per_host(class->key) &&
        hf_machine_read(&machine, error))
        return error->code;
    if (options->is_cron_line) {
        if (path_of_line(options, context->logname ? context->logname : user,
                         &machine, key, error))
            return error->code;
        words.command_path = key;
    } else if (is_bare || command[1]) {
        if (hf_command_hash(command, context->folder, machine.secret, hash,
                            error))
            return error->code;
        words.line_hash = hash;
    }
    return hf_key_expand(class->key, &words, key, error);
}

uint64_t job_line_id(const struct lockrun_options *options, const char *folder,
                     size_t word_count)
{
    char *const line[] = {(char *)(uintptr_t)options->line, NULL};
    char *const *command = options->line ? line : options->command;
    uint64_t id = hf_fnv_text(hf_fnv_text(HF_FNV_START, options->class_name),
                              options->full_key);

    if (options->job_name[0])
        return hf_fnv_text(id, options->job_name);
    if (!options->key && !options->is_cron_line &&
        (options->line || hf_command_depends_on_folder(command)))
        id = hf_fnv_text(id, folder);
    for (size_t i = 0; i < word_count; i++) {
        /* This sets a whole command apart from the beginning of another. */
        if (!command[i])
            return ~id;
        id = hf_fnv_text(id, command[i]);
    }
    return id;
}
