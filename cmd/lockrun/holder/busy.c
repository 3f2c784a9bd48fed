/* SPDX-License-Identifier: Apache-2.0 */
/* Inspects and describes the holder of a key; see busy.h. */
#include "cmd/lockrun/holder/busy.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/duration.h"
#include "base/host_name.h"
#include "base/proc.h"
#include "cli/date.h"
#include "cli/user.h"
#include "process/proc.h"

static const char *const relations[] = {
    [HF_HOLD] = "is held by",
    [HF_SHARE] = "is held (shared) by",
    [HF_WAITER] = "is reserved for the waiter",
};

#define NS_PER_S INT64_C(1000000000)
/*
 * If a hold's recorded date and its age disagree by more than this, we assume
 * that a wall clock was changed. Smaller differences are normal, because the
 * store's answer may be a moment old.
 */
#define SLEW_NS (2 * NS_PER_S)

uint64_t busy_pid_namespace(void)
{
    struct stat about;

    return stat("/proc/self/ns/pid", &about) ? 0 : (uint64_t)about.st_ino;
}

/*
 * Appends when the hold began and how long ago that was, in whole seconds.
 * Normally we print the date in the record, which lockctl shows too. But our
 * wall clock may have been changed since then, or may differ from that of the
 * holder's host, and the recorded date could then lie in the future. So if that
 * date and the hold's age disagree by more than SLEW_NS, we compute the date
 * from the age instead.
 */
static void add_since(const struct hf_hold_info *info, struct hf_sys *sys,
                      struct hf_buf *to)
{
    struct hf_duration ago = hf_duration_ms(info->age_ms);
    struct hf_wall date = {hf_duration_ms(info->who.since_wall_ms).ns};
    struct hf_wall counted = {hf_add_saturated(sys->wall(sys).ns, -ago.ns)};

    if (counted.ns - date.ns > SLEW_NS || date.ns - counted.ns > SLEW_NS)
        date = counted;
    ago.ns -= ago.ns % NS_PER_S;
    (void)hf_buf_printf(to, " since %s (%s ago)",
                        hf_date_print(date.ns / 1000000).text,
                        hf_duration_print(ago).text);
}

/* Whether the holder runs on this host: it reports our host name, and its
 * authenticated identity does not contradict that. */
static bool is_on_this_host(const struct hf_hold_info *info)
{
    return !info->is_foreign && hf_host_name_is_ours(info->who.host);
}

void busy_describe(const struct hf_hold_info *info, struct hf_sys *sys,
                   struct hf_buf *to)
{
    const struct hf_holder *who = &info->who;
    uint64_t own = busy_pid_namespace();
    bool is_local = is_on_this_host(info);

    (void)hf_buf_printf(to, "%s %s (pid %" PRIu32, relations[info->kind],
                        who->program[0] ? who->program : "a program", who->pid);
    if (is_local && who->pid_namespace && own && who->pid_namespace != own)
        (void)hf_buf_add_str(to, " in another pid namespace");
    /* Look up the user's name only for a local holder or for root, because any
     * other uid may belong to a different user on the holder's host. */
    if (is_local || who->uid == 0)
        (void)hf_buf_printf(to, ", user %s", hf_user_name(who->uid).text);
    (void)hf_buf_printf(to, ") on %s",
                        *hf_holder_host(who) ? hf_holder_host(who)
                                             : "(no name)");
    add_since(info, sys, to);
    if (who->note[0])
        (void)hf_buf_printf(to, ", note \"%s\"", who->note);
    if (info->lease_known && info->phase == HF_PHASE_LEFT) {
        const char *leftovers = "and whether processes that it started are "
                                "still running is unknown";

        if (info->proof == HF_PROOF_LIVES)
            leftovers = "but processes that it started are still running";
        (void)hf_buf_printf(to, "; its command exited at %s with %d, %s",
                            hf_date_print(info->left.wall_ms).text,
                            (int)info->left.status, leftovers);
    }
}

bool busy_is_here(const struct hf_hold_info *info)
{
    /* Compare the host too, because the initial pid namespace has the same
     * number on all machines. */
    return is_on_this_host(info) &&
           info->who.pid_namespace == busy_pid_namespace();
}

bool busy_is_dying(const struct hf_hold_info *info)
{
    return hf_is_hold(info) && hf_proc_is_ours() && busy_is_here(info) &&
           proc_is_ending((pid_t)info->who.pid);
}
