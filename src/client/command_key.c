/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the lock key of a command from the key template of the class
 * "default"; see command_key.h.
 */
#include "client/command_key.h"

#include <stdio.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "client/call.h"
#include "client/machine.h"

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
    struct hf_key_words words = {.command_path = path,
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
