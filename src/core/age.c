/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Since when a hold or a wait exists. Clients that share a kernel share its
 * steady clock, so on their store a record also has the time on that one: the
 * age is then right even if the wall clock was set in between, as on a machine
 * without a battery, after its boot. No other host can read it, so an arbiter
 * does not record it.
 */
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

    /* A later time than ours is from before the last boot. */
    if (core->options.traits.local && info->who.since_steady_ms > 0 &&
        info->who.since_steady_ms <= now_ms)
        age_ms = now_ms - info->who.since_steady_ms;
    info->age_ms = age_ms > 0 ? age_ms : 0;
}
