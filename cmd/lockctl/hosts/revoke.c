/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl host revoke HOST` makes the arbiters refuse all certificates that a
 * host has been issued so far.
 */
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "api/fields.h"
#include "base/escape.h"
#include "base/spelling.h"
#include "base/utc.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/output.h"

/*
 * Count the locks that `identity` holds or waits for. The store also has a
 * record of the last run of each job. If the identity appears neither in a lock
 * nor in such a record, we have no evidence that it exists, so warn that the
 * name may be misspelled.
 */
static enum hf_err count_holdings(struct lockctl *ctl, const char *identity,
                                  size_t *count, struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list.limit = HF_STORE_LIST_MAX};
    const struct hf_records *page = &list.out.records;
    size_t leased = 0, runs = 0;
    char similar[HF_IDENTITY_SIZE] = "";
    struct hf_spelling spelling;

    hf_spelling_begin(&spelling, identity);
    for (bool more = true; more; hf_request_clear(&list)) {
        if (lockctl_call(ctl, &list, error))
            return hf_error_wrap(error, "cannot list what %s holds", identity);
        for (size_t i = 0; i < page->info_count; i++) {
            const struct hf_hold_info *info = &page->infos[i];

            hf_spelling_offer(&spelling, info->who.identity);
            if (spelling.best == info->who.identity)
                spelling.best = memcpy(similar, spelling.best, sizeof(similar));
            if (strcasecmp(info->who.identity, identity) != 0)
                continue;
            if (list.in.list.ended)
                runs++;
            else
                leased++;
        }
        /* After the last page of locks, list the records of the jobs' last
         * runs. */
        more = page->more || !list.in.list.ended;
        list.in.list.ended |= !page->more;
        memcpy(list.in.list.after, page->next, HF_CURSOR_SIZE);
    }
    *count = leased;
    if (!leased && !runs)
        lockctl_note(
            "no lock or last run is that of %s; check the spelling%s%s%s",
            identity, *similar ? ": did you mean " : "", similar,
            *similar ? "?" : "");
    return HF_ERR_OK;
}

/* The revocation is in force even if the locks cannot be counted, so that
 * failure is only a note. */
static void print_result(struct lockctl *ctl, const struct hf_revocation *done)
{
    struct hf_error error;
    struct hf_json json;
    size_t count = 0;
    bool is_counted = !count_holdings(ctl, done->identity, &count, &error);

    if (!is_counted)
        lockctl_note("%s", error.text);
    if (ctl->options.is_json) {
        lockctl_begin_json(ctl, &json);
        hf_json_answer(&json, &ctl->request);
        hf_json_bool(&json, "dry_run", ctl->options.is_dry_run);
        if (is_counted)
            hf_json_u64(&json, "holds_and_waits", count);
        hf_json_end_line(&json);
        return;
    }
    hf_escape_line(&ctl->out, "%s: all certificates issued until %s %s revoked",
                   done->identity, hf_utc_print_ms(done->at_ms, 0).text,
                   ctl->options.is_dry_run ? "would be" : "are");
    if (is_counted)
        (void)hf_buf_printf(
            &ctl->out, "holds and waits: %zu; they end with their leases\n",
            count);
}

int lockctl_host_revoke(struct lockctl *ctl)
{
    struct hf_request *request = lockctl_request(ctl, HF_REQUEST_REVOKE);
    const struct hf_revocation *done = &request->out.revocation;
    const char *host = ctl->opts.operands[0];
    struct hf_error error;

    request->in.policy.dry_run = ctl->options.is_dry_run;
    if (snprintf(request->in.policy.identity, HF_IDENTITY_SIZE, "%s%s",
                 strchr(host, ':') ? "" : "cert:", host) >= HF_IDENTITY_SIZE)
        return lockctl_failf(HF_ERR_USAGE, "\"%.64s...\" is too long", host);
    if (lockctl_open(ctl, true, &error) || lockctl_call(ctl, request, &error))
        return lockctl_fail(&error);
    /* Wait for the next full second. Dates in certificates have a resolution of
     * one second, and a certificate issued after this command must be newer
     * than the revocation. */
    (void)poll(NULL, 0, (int)(1010 - done->at_ms % 1000));
    print_result(ctl, done);
    return 0;
}
