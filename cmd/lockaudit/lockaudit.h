/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of lockaudit, one file each. main.c has their table. */
#ifndef HF_LOCKAUDIT_H
#define HF_LOCKAUDIT_H

#include "base/opts.h"

struct lockaudit {
    struct hf_opts opts;
    bool is_json;
    struct hf_buf out; /* main prints it, unless the command has failed */
    int status;        /* to exit with, unless the command has failed */
};

enum hf_err lockaudit_check(struct lockaudit *audit, struct hf_error *error);

#endif
