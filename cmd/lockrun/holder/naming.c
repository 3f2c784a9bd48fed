/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the default key and describes the holder; see naming.h. */
#include "cmd/lockrun/holder/naming.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/hex.h"
#include "base/siphash.h"
#include "base/utf8.h"
#include "cli/shell_line.h"
#include "client/machine.h"
#include "cmd/lockrun/holder/busy.h"

/* The size limit for the command line that is hashed. It is above the kernel's
 * own limit, which is 6 MiB as of Linux 4.13. */
enum { LINE_BYTES_MAX = 8 << 20 };

static void read_host(char host[HF_HOST_SIZE])
{
    struct utsname about;

    if (!uname(&about))
        snprintf(host, HF_HOST_SIZE, "%s", about.nodename);
}

/*
 * Whether `word` is spelled like an absolute path; the file system is not
 * consulted. A word with a blank does not count, because it is probably a shell
 * line that merely begins with a path.
 */
static bool is_absolute(const char *word)
{
    return word[0] == '/' && !word[strcspn(word, " \t\n")];
}

/* Whether the command line could mean something else in another working
 * directory. */
static bool depends_on_folder(char *const *command)
{
    bool depends = !is_absolute(command[0]);

    for (size_t i = 1; command[i]; i++)
        depends = depends || (command[i][0] != '-' && !is_absolute(command[i]));
    return depends;
}

/*
 * Hashes the parts of the command line that the program's path does not cover:
 * the arguments, and the working directory if the line depends on it. Each part
 * is hashed with its terminating NUL, so that the two arguments "a" and "b"
 * differ from the one argument "ab".
 */
static enum hf_err hash_line(char *const *command,
                             const uint8_t key[HF_SIPHASH_KEY_SIZE],
                             char to[17], struct hf_error *error)
{
    char folder[PATH_MAX];
    struct hf_buf all = HF_BUF_INIT(LINE_BYTES_MAX);
    enum hf_err err = HF_ERR_OK;

    if (depends_on_folder(command)) {
        if (!program_folder(folder))
            return hf_error_set_errno(
                error, HF_ERR_USAGE, errno,
                "cannot find the path of the working directory, which is part "
                "of the lock's name; use --key");
        err = hf_buf_add(&all, folder, strlen(folder) + 1);
    }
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

enum hf_err naming_key(const struct lockrun_options *options,
                       const struct program *program,
                       const struct hf_class *class, char key[HF_KEY_SIZE],
                       struct hf_error *error)
{
    /* For -c, derive the key as if the shell were /bin/sh. SHELL differs
     * between a login and cron, and the same line must get the same key in
     * both. */
    char *const shell_line[] = {(char *)(uintptr_t) "/bin/sh",
                                (char *)(uintptr_t) "-c",
                                (char *)(uintptr_t)options->line, NULL};
    char *const *command = options->line ? shell_line : options->command;
    bool is_bare = !strchr(command[0], '/');
    char user[16];
    char host[HF_HOST_SIZE] = "";
    char hash[17];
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

void naming_host(char host[HF_HOST_SIZE])
{
    read_host(host);
    hf_utf8_replace_invalid(host);
}

void naming_holder(const struct lockrun_options *options,
                   const struct program *program, struct hf_holder *holder)
{
    naming_host(holder->host);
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
    hf_utf8_replace_invalid(holder->program);
    hf_utf8_replace_invalid(holder->note);
}
