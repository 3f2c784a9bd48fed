/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The start time and the age of holds and waits. Clients on one kernel share
 * its steady clock, so on a local store a record has the steady time as well as
 * the wall-clock time. The age is then right even if the wall clock was set in
 * between, as happens after boot on a machine without a clock battery. On a
 * store with clients on other hosts, the steady time would be meaningless, so
 * it is not recorded.
 */
#include "core/age.h"
#include "core/op.h"

void hf_since_now(const struct hf_core *core, struct hf_holder *who)
{
    who->since_wall_ms = core->wall.ns / 1000000;
    who->since_steady_ms =
        core->options.traits.local ? core->now.ns / 1000000 : 0;
}

void hf_since_age(const struct hf_core *core, struct hf_hold_info *info)
{
    int64_t now_ms = core->now.ns / 1000000;
    int64_t age_ms = core->wall.ns / 1000000 - info->who.since_wall_ms;

    /* A steady time that lies in the future was recorded before the last boot,
     * and cannot be used. */
    if (core->options.traits.local && info->who.since_steady_ms > 0 &&
        info->who.since_steady_ms <= now_ms)
        age_ms = now_ms - info->who.since_steady_ms;
    info->age_ms = age_ms > 0 ? age_ms : 0;
}
