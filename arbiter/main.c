/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The main program of the arbiter. It reads the command line and the settings,
 * and then serves clients, checks the settings, or runs a set-up command.
 */
#include <errno.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "arbiter/config/access_file.h"
#include "arbiter/config/paths.h"
#include "arbiter/daemon/listen.h"
#include "arbiter/daemon/peers.h"
#include "arbiter/daemon/serve.h"
#include "arbiter/daemon/store.h"
#include "arbiter/log/log.h"
#include "arbiter/options.h"
#include "arbiter/setup/bootstrap.h"
#include "arbiter/setup/enroll.h"
#include "arbiter/setup/join.h"
#include "arbiter/setup/policy_files.h"
#include "arbiter/setup/resize.h"
#include "service/classes.h"

static int fail(const struct hf_error *error)
{
    arbiter_log(ARBITER_ERROR, "%s", error->text);
    return hf_err_status(error->code);
}

/* Print the output of --help, --version and similar options. */
static int print_help(const struct hf_opts *opts)
{
    struct hf_buf out = HF_BUF_INIT(1 << 20);
    enum hf_err err;

    err = hf_opts_answer(&arbiter_tool, opts, &out);
    if (!err && fwrite(out.data, 1, out.size, stdout) != out.size)
        err = HF_ERR_UNAVAILABLE;
    hf_buf_clear(&out);
    if (err)
        arbiter_log(ARBITER_ERROR, "cannot write to standard output");
    return hf_err_status(err);
}

/* Check that the arbiter can read the files in its settings. If root runs the
 * check, also check that the user who owns the state directory could read them,
 * because the arbiter will run as that user. */
static enum hf_err check_files(const struct arbiter_options *options,
                               struct hf_error *error)
{
    const char *const files[] = {options->certificate,       options->key,
                                 options->client_ca,         options->etcd_ca,
                                 options->etcd_certificate,  options->etcd_key,
                                 options->etcd_password_file};
    struct stat folder = {.st_uid = 0}, file;
    char path[PATH_MAX];

    if (geteuid() == 0 && !arbiter_tls_folder(options, path, error))
        (void)stat(dirname(path), &folder);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        if (!files[i])
            continue;
        if (access(files[i], R_OK) != 0 || stat(files[i], &file) != 0)
            return hf_error_set_errno(
                error, errno == EACCES ? HF_ERR_DENIED : HF_ERR_CONFIG, errno,
                "cannot open %s", files[i]);
        if (folder.st_uid != 0 && file.st_uid != folder.st_uid &&
            !(file.st_mode & S_IROTH) &&
            (!(file.st_mode & S_IRGRP) || file.st_gid == 0))
            return hf_error_set(error, HF_ERR_DENIED,
                                "the arbiter runs as user %u, who cannot read "
                                "%s; use chown",
                                folder.st_uid, files[i]);
    }
    return HF_ERR_OK;
}

/*
 * Carry out --check: print the problems in the class files, and the first
 * problem in the settings, each on a line of its own.
 */
static int check_settings(const struct arbiter_options *options)
{
    struct hf_tls *tls = NULL;
    struct peers *peers = NULL;
    struct hf_classes classes;
    struct hf_buf findings = HF_BUF_INIT(1 << 20);
    struct hf_error error;
    struct hf_sys sys;
    enum hf_err err;
    enum hf_err first;

    hf_sys_init_real(&sys);
    hf_classes_init(&classes, &sys, options->classes);
    first = hf_classes_read_all(&classes, &findings, &error);
    if (classes.omission.code) {
        (void)hf_buf_printf(&findings, "%s\n", classes.omission.text);
        first = classes.omission.code;
    }
    hf_classes_clear(&classes);
    err = arbiter_store_check_unchanged(options, &error);
    if (!err)
        err = arbiter_check_listen(options, &error);
    if (!err)
        err = peers_new(options->arbiters, options->address, &peers, &error);
    peers_free(peers);
    if (!err && arbiter_needs_tls(options) && !arbiter_has_own_tls(options))
        err = arbiter_tls(options, &tls, &error);
    hf_tls_free(tls);
    tls = NULL;
    if (!err)
        err = check_files(options, &error);
    if (!err)
        err = arbiter_access_load_cas(options->access, &error);
    if (!err && options->etcd_certificate && options->etcd_key)
        err = hf_tls_new(
            &(struct hf_tls_files){.chain = options->etcd_certificate,
                                   .key = options->etcd_key,
                                   .client_ca = options->etcd_ca},
            &tls, &error);
    hf_tls_free(tls);
    if (err)
        (void)hf_buf_printf(&findings, "%s\n", error.text);
    if (!first)
        first = err;
    printf("%s", findings.size ? findings.data : "ok\n");
    hf_buf_clear(&findings);
    return hf_err_status(first);
}

static int run_command(struct arbiter_options *options,
                       const struct hf_opts *opts)
{
    const char *command = opts->operand_count ? opts->operands[0] : "";
    bool takes_dry_run = opts->operand_count > 0;
    struct hf_error error;
    enum hf_err err;

    if ((takes_dry_run && options->is_check) ||
        (!takes_dry_run && options->is_dry_run)) {
        (void)hf_error_set(&error, HF_ERR_USAGE,
                           "--dry-run is for the commands, and "
                           "--check for the settings");
        return fail(&error);
    }
    if (!options->etcd_state)
        options->etcd_state = getenv("STATE_DIRECTORY");
    if (opts->operand_count == 0)
        return options->is_check ? check_settings(options)
                                 : arbiter_serve(options);
    if (strcmp(command, "enroll") == 0 && opts->operand_count == 2)
        err = arbiter_enroll(options, opts->operands[1], &error);
    else if (strcmp(command, "bootstrap") == 0 && opts->operand_count >= 2)
        err = arbiter_bootstrap(options, opts->operands[1],
                                (const char *const *)opts->operands + 2,
                                (size_t)opts->operand_count - 2, &error);
    else if (strcmp(command, "join") == 0 && opts->operand_count == 2)
        err = arbiter_join(opts->operands[1], options->is_dry_run, &error);
    else if (strcmp(command, "add") == 0 && opts->operand_count == 2)
        err = arbiter_add(options, opts->operands[1], &error);
    else if (strcmp(command, "export") == 0 && opts->operand_count == 2)
        err = policy_files_export(options, opts->operands[1], &error);
    else if (strcmp(command, "remove") == 0 && opts->operand_count == 2)
        err = arbiter_remove(options, opts->operands[1], &error);
    else
        err = hf_error_set(&error, HF_ERR_USAGE,
                           "\"%.64s\": the commands are \"enroll HOST\", "
                           "\"bootstrap NAME HOST...\", \"export FOLDER\", "
                           "\"join FILE\", \"add HOST\" and \"remove HOST\"",
                           command);
    return err ? fail(&error) : EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct arbiter_options options = {.store = NULL};
    struct arbiter_config config;
    struct hf_error error;
    struct hf_opts opts;
    int status;

    /* If SIGCHLD was inherited as ignored, waitpid could not report the exit
     * status of our children. */
    (void)sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    if (hf_opts_parse(&arbiter_tool, argc, argv, &options, &opts, &error))
        return fail(&error);
    if (opts.action != HF_OPTS_RUN)
        return print_help(&opts);
    if (arbiter_config_read(&config, &options, &error))
        status = fail(&error);
    else
        status = run_command(&options, &opts);
    arbiter_config_clear(&config);
    return status;
}
