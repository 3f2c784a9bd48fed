/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl ls [PREFIX]: lists what is held, and how many jobs wait for it. */
#include <unistd.h>

#include "cli/table.h"
#include "cmd/lockctl/lockctl.h"
#include "cmd/lockctl/locks/list.h"
#include "cmd/lockctl/locks/other_users.h"

/* Say where we looked: the lock may be in another user's store. */
static void say_empty(const struct lockctl *ctl, const char *prefix)
{
    const char *others = ctl->transport->path
                             ? "other users have stores of their own"
                             : "that is an arbiter";

    if (!isatty(STDOUT_FILENO) || ctl->options.is_json ||
        access(ctl->transport->name, F_OK))
        return;
    if (others_are_seen(ctl))
        others = "the default stores of other users were read, too";
    if (prefix[0])
        lockctl_note("no key that starts with %s is held in %s; %s", prefix,
                     ctl->transport->name, others);
    else
        lockctl_note("nothing is held in %s; %s", ctl->transport->name, others);
}

int lockctl_ls(struct lockctl *ctl)
{
    const char *what = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    char prefix[HF_KEY_SIZE];
    struct hf_error error;
    struct list list;

    if (operand_prefix(ctl, what, prefix, &error) ||
        lockctl_open(ctl, true, &error) ||
        list_read_all(ctl, prefix, &list, &error))
        return lockctl_fail(&error);
    if (ctl->options.is_json)
        list_json(ctl, &list);
    else
        list_text(ctl, &list, terminal_width());
    if (list.count == 0)
        say_empty(ctl, prefix);
    if (list.request.out.records.more)
        lockctl_note("the list is incomplete: use a longer PREFIX");
    list_clear(&list);
    return 0;
}
