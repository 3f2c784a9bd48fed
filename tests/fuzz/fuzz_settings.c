/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the readers of settings. The input is used as arbiter.yaml,
 * holdfast.yaml, a host's credentials, a server's join file, and
 * the two files of the AWS tools. A refusal must be one printable line.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/config/persons.h"
#include "arbiter/setup/bootstrap.h"
#include "blob/s3_url.h"
#include "client/config.h"
#include "tests/fuzz/fuzz.h"

static bool is_accepted(enum hf_err err, const struct hf_error *error)
{
    if (err) {
        must(err == HF_ERR_CONFIG || err == HF_ERR_USAGE);
        must(fuzz_is_valid_error(error, err));
    }
    return !err;
}

static void read_for_arbiter(const char *path)
{
    struct arbiter_options options = {.config = path};
    struct arbiter_member *members = NULL;
    struct arbiter_config config;
    struct hf_error error;
    size_t count = 0;

    if (is_accepted(arbiter_config_read(&config, &options, &error), &error)) {
        must(options.store && options.connections.number > 0);
        must(arbiter_members(options.persons, options.readers, &members,
                             &count));
    }
    free(members);
    arbiter_config_clear(&config);
}

static void read_for_host(struct hf_sys *sys, const char *path)
{
    struct hf_config config;
    struct hf_error error;

    if (is_accepted(hf_config_read(sys, path, &config, &error), &error))
        hf_config_clear(&config);
    must(!config.store && !config.key);
    config.credentials = strdup(path);
    if (is_accepted(hf_config_read_credentials(path, &config, &error), &error))
        must(config.ca && config.certificate && config.key);
    hf_config_clear(&config);
}

static void read_join_file(const char *path)
{
    struct arbiter_join_file file = {0};
    struct hf_error error;

    /* The names of the servers end up in the configuration of etcd. */
    if (is_accepted(arbiter_join_file_read(&file, path, &error), &error))
        for (size_t i = 0; i < file.server_count; i++)
            must(!strpbrk(file.servers[i], " \n\"',=/"));
    hf_yaml_clear(&file.yaml);
}

static void read_for_s3(struct hf_sys *sys, const char *path)
{
    static const struct hf_s3_name name = {"bucket", "key"};
    const struct hf_s3_choices choices = {0};
    char settings[PATH_MAX], credentials[PATH_MAX];
    char *const environment[] = {settings, credentials, NULL};
    struct hf_s3_config config;
    struct hf_error error;
    struct hf_s3_url url;

    snprintf(settings, sizeof(settings), "AWS_CONFIG_FILE=%s", path);
    snprintf(credentials, sizeof(credentials), "AWS_SHARED_CREDENTIALS_FILE=%s",
             path);
    if (!is_accepted(
            hf_s3_config_find(sys, &choices, environment, &config, &error),
            &error))
        return;
    if (is_accepted(hf_s3_url_make(&config, &name, &url, &error), &error))
        must(!strpbrk(url.host, " \r\n/@"));
    hf_s3_config_clear(&config);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *path = fuzz_file("settings", data, size);
    struct hf_sys sys;

    hf_sys_init_real(&sys);
    read_for_arbiter(path);
    read_for_host(&sys, path);
    read_join_file(path);
    read_for_s3(&sys, path);
    return 0;
}
