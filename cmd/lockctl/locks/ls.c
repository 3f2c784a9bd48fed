/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl ls [PREFIX]` lists the keys that are held, and how many jobs wait
 * for each. This file also hands --waiting to queue.c.
 */
#include <unistd.h>

#include "cli/terminal.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/locks/freeze.h"
#include "cmd/lockctl/locks/queue.h"
#include "cmd/lockctl/read/list.h"
#include "cmd/lockctl/read/other_users.h"

/* If the list is empty, tells the user which store was searched, because the
 * lock that they expect may be in another user's store. */
static void explain_empty_list(const struct lockctl *ctl, const char *prefix)
{
    const char *others = ctl->transport->path
                             ? "other users have stores of their own"
                             : "that is an arbiter";

    if (!isatty(STDOUT_FILENO) || ctl->options.is_json ||
        access(ctl->transport->name, F_OK))
        return;
    if (others_are_included(ctl))
        others = "the default stores of other users were read, too";
    if (prefix[0])
        lockctl_note("no key that starts with %s is held in %s; %s", prefix,
                     ctl->transport->name, others);
    else
        lockctl_note("nothing is held in %s; %s", ctl->transport->name, others);
}

struct listing {
    struct lockctl *ctl;
    struct hf_json json;
    size_t parts; /* printed so far */
    size_t lines;
    bool is_incomplete;
    bool has_output_failed;
};

/*
 * Formats one part of the list, as JSON items or as a table of its own. The
 * text is not written to standard output until the next part arrives or the
 * command ends. So a list that has only one part is printed either completely
 * or not at all.
 */
static bool print_part(void *context, const struct list *part)
{
    struct listing *listing = context;
    struct lockctl *ctl = listing->ctl;

    if (listing->parts && !lockctl_flush(ctl)) {
        listing->has_output_failed = true;
        return false;
    }
    if (ctl->options.is_json && !listing->parts) {
        lockctl_begin_json(ctl, &listing->json);
        hf_json_array(&listing->json, "holds");
    }
    if (ctl->options.is_json)
        list_json_items(&listing->json, part);
    else
        list_text(ctl, part, terminal_width());
    listing->parts++;
    listing->lines += part->count;
    listing->is_incomplete = part->request.out.records.more;
    return true;
}

/* Prints the list in the order of --sort. Sorting needs the whole list in
 * memory, so it is printed as a single part. */
static enum hf_err print_sorted(struct listing *listing, const char *prefix,
                                struct hf_error *error)
{
    struct list list;

    if (list_read_all(listing->ctl, prefix, &list, error))
        return error->code;
    list_sort(&list, (enum list_order)listing->ctl->options.sort.index);
    (void)print_part(listing, &list);
    list_clear(&list);
    return HF_ERR_OK;
}

/* Prints the holds of the open store once, and returns the exit status. */
static int list_holds(struct lockctl *ctl, const char *prefix)
{
    struct listing listing = {.ctl = ctl};
    struct hf_error error;
    enum hf_err err;

    if (ctl->options.sort.is_given)
        err = print_sorted(&listing, prefix, &error);
    else
        err = list_read_parts(ctl, prefix, print_part, &listing, &error);
    if (err)
        return lockctl_fail(&error);
    if (listing.has_output_failed) {
        hf_buf_reset(&ctl->out);
        return hf_err_status(HF_ERR_UNAVAILABLE);
    }
    if (ctl->options.is_json) {
        hf_json_array_end(&listing.json);
        hf_json_bool(&listing.json, "more", listing.is_incomplete);
        (void)hf_json_end_line(&listing.json);
    }
    if (listing.lines == 0)
        explain_empty_list(ctl, prefix);
    if (listing.is_incomplete)
        lockctl_note("the list is incomplete: use a longer PREFIX");
    return 0;
}

int lockctl_ls(struct lockctl *ctl)
{
    const char *operand = ctl->opts.operand_count ? ctl->opts.operands[0] : "";
    char prefix[HF_KEY_SIZE];
    struct hf_error error;

    ctl->accepts_partial = true;
    if (ctl->options.lists_waiters && ctl->options.sort.is_given)
        return lockctl_failf(
            HF_ERR_USAGE,
            "--waiting lists each queue in its own order: leave out --sort");
    if (ctl->options.lists_freezes && (*operand || ctl->options.sort.is_given))
        return lockctl_failf(
            HF_ERR_USAGE,
            "--frozen lists all freezes; leave out PREFIX and --sort");
    if (ctl->options.lists_freezes)
        return freeze_list(ctl);
    if (ctl->options.lists_waiters)
        return waiters_list(ctl, operand);
    if (operand_prefix(ctl, operand, prefix, &error) ||
        lockctl_open(ctl, true, &error))
        return lockctl_fail(&error);
    return list_holds(ctl, prefix);
}
