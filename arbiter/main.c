/* SPDX-License-Identifier: Apache-2.0 */
/* arbiter: reads the command line, and serves, checks or enrolls. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/arbiter.h"
#include "arbiter/enroll.h"
#include "arbiter/listen.h"
#include "arbiter/paths.h"
#include "arbiter/revoke.h"

static int fail(const struct hf_error *error)
{
    arbiter_log(ARBITER_ERROR, "%s", error->text);
    return hf_err_status(error->code);
}

/* --help and the like */
static int answer(const struct hf_opts *opts)
{
    struct hf_error error;
    struct hf_buf out;
    enum hf_err err;

    hf_buf_init(&out, 1 << 20);
    err = hf_opts_answer(&arbiter_tool, opts, &out);
    if (!err && fwrite(out.data, 1, out.size, stdout) != out.size)
        err = HF_ERR_UNAVAILABLE;
    hf_buf_clear(&out);
    if (err) {
        (void)hf_error_set(&error, err, "cannot write to standard output");
        return fail(&error);
    }
    return EXIT_SUCCESS;
}

/* --check: say everything that is wrong, one line each. */
static int check(const struct arbiter_options *options)
{
    struct hf_tls *tls = NULL;
    struct hf_classes classes;
    struct hf_buf findings;
    char path[PATH_MAX];
    struct hf_error error;
    struct hf_sys sys;
    enum hf_err err;
    enum hf_err first;

    hf_sys_init_real(&sys);
    hf_buf_init(&findings, 1 << 20);
    hf_classes_init(&classes, &sys, options->classes);
    first = hf_classes_read_all(&classes, &findings, &error);
    hf_classes_clear(&classes);
    err = arbiter_cluster(options) ? HF_ERR_OK
                                   : arbiter_database(options, path, &error);
    if (!err)
        err = arbiter_check_listen(options, &error);
    if (!err && arbiter_needs_tls(options) && !arbiter_has_own_tls(options))
        err = arbiter_tls(options, &tls, &error);
    hf_tls_free(tls);
    if (err)
        (void)hf_buf_printf(&findings, "%s\n", error.text);
    if (!first)
        first = err;
    printf("%s", findings.size ? findings.data : "ok\n");
    hf_buf_clear(&findings);
    return hf_err_status(first);
}

static int run(struct arbiter_options *options, const struct hf_opts *opts)
{
    struct hf_error error;

    if (opts->operand_count == 0)
        return options->is_check ? check(options) : arbiter_serve(options);
    if (strcmp(opts->operands[0], "revoke") == 0 && opts->operand_count == 2)
        return arbiter_revoke(options, opts->operands[1], &error)
                   ? fail(&error)
                   : EXIT_SUCCESS;
    if (strcmp(opts->operands[0], "enroll") != 0 || opts->operand_count != 2) {
        (void)hf_error_set(
            &error, HF_ERR_USAGE,
            "\"%.64s\": the commands are \"enroll HOST\" and \"revoke HOST\"",
            opts->operands[0]);
        return fail(&error);
    }
    return arbiter_enroll(options, opts->operands[1], &error) ? fail(&error)
                                                              : EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct arbiter_options options = {.store = NULL};
    struct arbiter_config config;
    struct hf_error error;
    struct hf_opts opts;
    int status;

    if (hf_opts_parse(&arbiter_tool, argc, argv, &options, &opts, &error))
        return fail(&error);
    if (opts.action != HF_OPTS_RUN)
        return answer(&opts);
    status = arbiter_config_read(&config, &options, &error) ||
                     arbiter_check_proxies(options.proxies, &error)
                 ? fail(&error)
                 : run(&options, &opts);
    arbiter_config_clear(&config);
    return status;
}
