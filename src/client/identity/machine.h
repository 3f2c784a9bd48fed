/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes a value that identifies this machine in the lock keys of its jobs.
 * The value must not change while a job runs. The host name, the certificate
 * and the arbiters in use can all change during that time, so the value is
 * derived from /etc/machine-id or, if that is missing, from the boot id.
 */
#ifndef HF_CLIENT_MACHINE_H
#define HF_CLIENT_MACHINE_H

#include <stdint.h>

#include "base/err.h"
#include "base/siphash.h"

enum { HF_MACHINE_NAME_DIGITS = 8 };

struct hf_machine {
    /* The value of {machine} in a key template, in hexadecimal. It is
     * public. */
    char name[HF_MACHINE_NAME_DIGITS + 1];
    /* A hash key that only this machine knows. Command lines are hashed with
     * it, because their arguments may contain passwords. */
    uint8_t secret[HF_SIPHASH_KEY_SIZE];
};

/* Compute the values for this machine. All machines that have neither a machine
 * id nor a boot id get the same values. Error: UNAVAILABLE. */
enum hf_err hf_machine_read(struct hf_machine *machine, struct hf_error *error);

#endif
