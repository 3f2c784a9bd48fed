/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a policy document from files; see policy_source.h. */
#include "arbiter/daemon/policy_source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/config/access_file.h"
#include "service/classes.h"

#define FOLDER_SETTINGS                                                        \
    "persons, readers, audit, archive, oidc, kubernetes, proxies"

static void take_webhooks(const struct arbiter_options *settings,
                          struct policy_document *to)
{
    to->omits_notify = !settings->webhooks;
    if (!settings->webhooks)
        return;
    to->webhooks = *settings->webhooks;
    settings->webhooks->channels = NULL;
}

static enum hf_err take_rules(const struct arbiter_options *settings,
                              const struct hf_classes *classes,
                              struct policy_document *to,
                              struct hf_error *error)
{
    struct arbiter_member *members = NULL;
    size_t member_count = 0;
    bool has_members = arbiter_members(settings->persons, settings->readers,
                                       &members, &member_count);

    to->omission = classes->omission;
    to->omits_persons = !settings->persons;
    to->omits_readers = !settings->readers;
    to->omits_audit = !settings->audit;
    to->omits_archive = !settings->archive;
    snprintf(to->sinks.audit, HF_SINK_URL_SIZE, "%s",
             settings->audit ? settings->audit : "");
    snprintf(to->sinks.archive, HF_SINK_URL_SIZE, "%s",
             settings->archive ? settings->archive : "");
    to->access = *settings->access;
    settings->access->issuers = NULL;
    if (!policy_document_fill(to, &classes->known, members, member_count) ||
        !has_members)
        return hf_error_set(error, HF_ERR_NOMEM,
                            "out of memory for the policy");
    return HF_ERR_OK;
}

enum hf_err policy_source_read_own(struct hf_sys *sys,
                                   const struct arbiter_options *options,
                                   struct policy_document *to,
                                   struct hf_error *error)
{
    struct arbiter_options settings = {.config = options->config,
                                       .proxies = options->proxies};
    struct arbiter_config config;
    struct hf_classes classes;
    enum hf_err err = arbiter_config_read(&config, &settings, error);

    hf_classes_init(&classes, sys, options->classes);
    if (!err)
        err = hf_classes_read_all(&classes, NULL, error);
    if (!err)
        err = arbiter_access_load_cas(&config.access, error);
    if (!err)
        err = take_rules(&settings, &classes, to, error);
    if (!err)
        take_webhooks(&settings, to);
    if (to->webhooks.everything_else[0] || to->webhooks.channel_count)
        to->public_file = arbiter_config_if_public(options);
    hf_classes_clear(&classes);
    arbiter_config_clear(&config);
    return err;
}

static enum hf_err parse_folder(const struct hf_policy_in *sent,
                                struct policy_document *to,
                                struct hf_error *error)
{
    struct arbiter_options settings = {.config = NULL};
    struct arbiter_config config;
    struct hf_classes classes;
    enum hf_err err =
        arbiter_config_parse(&config, HF_POLICY_SETTINGS_FILE, sent->settings,
                             FOLDER_SETTINGS, &settings, error);

    hf_classes_init(&classes, NULL, HF_POLICY_CLASSES_FOLDER);
    if (!err)
        err = arbiter_access_check_no_paths(&config.access, error);
    if (!err)
        err = hf_classes_parse_all(&classes, sent->classes ? sent->classes : "",
                                   error);
    if (!err)
        err = take_rules(&settings, &classes, to, error);
    hf_classes_clear(&classes);
    arbiter_config_clear(&config);
    return err;
}

static enum hf_err parse_webhooks(const char *text, struct policy_document *to,
                                  struct hf_error *error)
{
    struct arbiter_options settings = {.config = NULL};
    struct arbiter_config config;
    enum hf_err err = arbiter_config_parse(&config, "the file of webhooks",
                                           text, "notify", &settings, error);

    if (!err && text && !settings.webhooks)
        err = hf_error_set(error, HF_ERR_CONFIG,
                           "the file of webhooks lacks the setting notify");
    if (!err)
        take_webhooks(&settings, to);
    to->has_sent_webhooks = !to->omits_notify;
    arbiter_config_clear(&config);
    return err;
}

enum hf_err policy_source_parse(const struct hf_policy_in *sent,
                                struct policy_document *to,
                                struct hf_error *error)
{
    if (sent->has_folder && parse_folder(sent, to, error))
        return error->code;
    return parse_webhooks(sent->webhooks, to, error);
}
