/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the setting "notify"; see webhooks.h. */
#include "arbiter/config/webhooks.h"

#include <stdlib.h>
#include <string.h>

#include "base/words.h"

/* No class can have this name. */
#define EVERYTHING_ELSE "everything_else"

static enum hf_err read_address(const struct hf_yaml *yaml,
                                const struct hf_yaml_node *node,
                                char to[HF_WEBHOOK_SIZE],
                                struct hf_error *error)
{
    const char *text = node->kind == HF_YAML_SCALAR ? node->text : "";
    bool is_url =
        hf_begins_with(text, "https://") || hf_begins_with(text, "http://");

    if (is_url && node->size < HF_WEBHOOK_SIZE)
        memcpy(to, text, node->size + 1);
    else if (strcmp(text, "off") != 0)
        return hf_yaml_error(yaml, node->mark, error,
                             "notify takes \"off\", or an address of up to %d "
                             "bytes that begins with https:// or http://, or a "
                             "mapping from classes to those",
                             HF_WEBHOOK_SIZE - 1);
    return HF_ERR_OK;
}

static enum hf_err add_channel(const struct hf_yaml *yaml,
                               const struct hf_yaml_node *node,
                               struct hf_webhooks *to, struct hf_error *error)
{
    struct hf_class_webhook *channel = &to->channels[to->channel_count];

    if (hf_class_check_name(node->name, NULL))
        return hf_yaml_error(yaml, node->name_mark, error,
                             "notify: expected the name of a class, "
                             "or " EVERYTHING_ELSE);
    if (read_address(yaml, node, channel->webhook, error))
        return error->code;
    memcpy(channel->class_name, node->name, strlen(node->name) + 1);
    to->channel_count += channel->webhook[0] != '\0';
    return HF_ERR_OK;
}

enum hf_err arbiter_webhooks_read(const struct hf_yaml *yaml,
                                  const struct hf_yaml_node *notify,
                                  struct hf_webhooks *to,
                                  struct hf_error *error)
{
    if (notify->kind != HF_YAML_MAP)
        return read_address(yaml, notify, to->everything_else, error);
    to->channels = calloc(notify->count + 1, sizeof(*to->channels));
    if (!to->channels)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    for (const struct hf_yaml_node *at = notify->first; at; at = at->next) {
        if (strcmp(at->name, EVERYTHING_ELSE) == 0
                ? read_address(yaml, at, to->everything_else, error)
                : add_channel(yaml, at, to, error))
            return error->code;
    }
    return HF_ERR_OK;
}
