/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl login` and `lockctl logout`, for an arbiter that identifies people
 * through OpenID Connect.
 */
#include <string.h>

#include "base/json.h"
#include "client/identity/login.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"

static enum hf_err open_https(struct lockctl *ctl, struct hf_error *error)
{
    if (lockctl_open(ctl, true, error))
        return error->code;
    if (strncmp(ctl->transport->name, "https:", strlen("https:")) != 0)
        return hf_error_set(error, HF_ERR_USAGE,
                            "a login is for an arbiter at https://; %s knows "
                            "you as a user of this machine",
                            ctl->transport->name);
    return HF_ERR_OK;
}

static void print_login_prompt(const char *url, const char *code)
{
    struct hf_error safe;

    /* The code and the URL come from the identity provider. hf_error_set is
     * used here only to replace control characters in them. */
    (void)hf_error_set(&safe, HF_ERR_OK,
                       "in a browser, confirm the code %s at %s", code, url);
    lockctl_note("%s", safe.text);
}

static void print_json(struct lockctl *ctl, const struct hf_login_who *who)
{
    struct hf_json json;

    lockctl_begin_json(ctl, &json);
    hf_json_text(&json, "identity", who->identity);
    hf_json_text(&json, "person", who->person);
    hf_json_end_line(&json);
}

int lockctl_login(struct lockctl *ctl)
{
    struct hf_login_who who;
    struct hf_error error;

    if (open_https(ctl, &error) || hf_login(&ctl->sys, ctl->transport->name,
                                            print_login_prompt, &who, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json) {
        print_json(ctl, &who);
        return 0;
    }
    /* hf_error_set is used here only to replace control characters in the
     * names. */
    (void)hf_error_set(
        &error, HF_ERR_OK, "logged in as %s, who is %s", who.identity,
        who.person[0] ? who.person
                      : "not in the arbiter's setting \"persons\" yet");
    (void)hf_buf_printf(&ctl->out, "%s\n", error.text);
    return 0;
}

int lockctl_logout(struct lockctl *ctl)
{
    const struct hf_login_who nobody = {.identity = ""};
    struct hf_error error;

    if (open_https(ctl, &error) || hf_logout(ctl->transport->name, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        print_json(ctl, &nobody);
    return 0;
}
