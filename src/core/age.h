/* SPDX-License-Identifier: Apache-2.0 */
/* The start time and the age of holds and waits. Private to the core. */
#ifndef HF_CORE_AGE_H
#define HF_CORE_AGE_H

#include "api/request.h"

struct hf_core;

/* Set the start time in `who` to the current time. */
void hf_since_now(const struct hf_core *core, struct hf_holder *who);

/*
 * Set info->age_ms to the time since the start in info->who, but not below 0.
 */
void hf_since_age(const struct hf_core *core, struct hf_hold_info *info);

#endif
