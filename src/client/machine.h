/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What tells this machine from others in the keys of its jobs. That must not
 * change while a job runs, as a host name, a certificate or a cluster can. So
 * it is derived from /etc/machine-id, or else from the id of this boot.
 */
#ifndef HF_CLIENT_MACHINE_H
#define HF_CLIENT_MACHINE_H

#include <stdint.h>

#include "base/err.h"
#include "base/siphash.h"

enum { HF_MACHINE_NAME_DIGITS = 8 };

struct hf_machine {
    /* The value of {machine} in a key, in hex digits. Others see it. */
    char name[HF_MACHINE_NAME_DIGITS + 1];
    /* Only this machine knows it. Command lines are hashed with it, because
     * their arguments hold passwords. */
    uint8_t secret[HF_SIPHASH_KEY_SIZE];
};

/* Machines that have neither id all get the same values. Errors: UNAVAILABLE.
 */
enum hf_err hf_machine_read(struct hf_machine *machine, struct hf_error *error);

#endif
