/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads and writes the file that LOCK_STATE names, in which a job can see how
 * long its lease is valid. The state is in the first 512 bytes. It consists of
 * text lines of the form `name value`, so that a program in any language can
 * read it. The last line is a checksum. lockrun writes the file, and `lockfence
 * held` reads it. See docs/state-file.md.
 */
#ifndef HF_CLIENT_STATE_FILE_H
#define HF_CLIENT_STATE_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/sys.h"
#include "base/time.h"

enum hf_state { HF_STATE_HELD, HF_STATE_DOUBT, HF_STATE_LOST, HF_STATE_OVER };

struct hf_state_file {
    enum hf_state state;
    uint64_t token;
    struct hf_time deadline; /* on this kernel's steady clock */
    /* The deadline is on CLOCK_BOOTTIME rather than CLOCK_MONOTONIC. */
    bool counts_suspension;
    uint8_t boot_id[HF_BOOT_ID_SIZE];
};

/* Write the state with a single pwrite(2) of 512 bytes at offset 0. Errors:
 * NOSPACE, UNAVAILABLE. */
enum hf_err hf_state_file_write(struct hf_sys *sys, int fd,
                                const struct hf_state_file *state,
                                struct hf_error *error);
/* Read the state with pread(2). The read is repeated a few times if the
 * contents are invalid, because a write may be in progress. Errors: DAMAGED,
 * UNAVAILABLE. */
enum hf_err hf_state_file_read(struct hf_sys *sys, int fd,
                               struct hf_state_file *state,
                               struct hf_error *error);

#endif
