/* SPDX-License-Identifier: Apache-2.0 */
/* The command "arbiter revoke HOST"; see revoke.h. */
#include "arbiter/setup/revoke.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "arbiter/config/persons.h"
#include "arbiter/log/log.h"
#include "arbiter/setup/connect.h"
#include "base/spelling.h"
#include "base/utc.h"
#include "client/call.h"

/*
 * Print how many locks `identity` holds or waits for. The store also has a
 * record of the last run of each job. If the identity appears neither in a lock
 * nor in such a record, we have no evidence that it exists, so warn that the
 * name may be misspelled.
 */
static enum hf_err print_holdings(struct hf_sys *sys,
                                  struct hf_transport *transport,
                                  const char *identity, struct hf_error *error)
{
    struct hf_request list = {.kind = HF_REQUEST_LIST,
                              .in.list.limit = HF_STORE_LIST_MAX};
    const struct hf_records *page = &list.out.records;
    size_t leased = 0, runs = 0;
    char similar[HF_IDENTITY_SIZE] = "";
    struct hf_spelling spelling;

    hf_spelling_begin(&spelling, identity);
    for (bool more = true; more; hf_request_clear(&list)) {
        if (hf_call(sys, transport, &list, error))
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
    printf("holds and waits: %zu; they end with their leases\n", leased);
    if (!leased && !runs)
        arbiter_log(
            ARBITER_WARNING,
            "no lock or last run is that of %s; check the spelling%s%s%s",
            identity, *similar ? ": did you mean " : "", similar,
            *similar ? "?" : "");
    return HF_ERR_OK;
}

enum hf_err arbiter_revoke(const struct arbiter_options *options,
                           const char *host, struct hf_error *error)
{
    struct hf_request request = {.kind = HF_REQUEST_REVOKE,
                                 .in.policy.dry_run = options->is_dry_run};
    const struct hf_revocation *done = &request.out.revocation;
    struct hf_transport *transport;
    struct hf_sys sys;
    enum hf_err err;

    if (snprintf(request.in.policy.identity, HF_IDENTITY_SIZE, "%s%s",
                 strchr(host, ':') ? "" : "cert:", host) >= HF_IDENTITY_SIZE)
        return hf_error_set(error, HF_ERR_USAGE, "\"%.64s...\" is too long",
                            host);
    hf_sys_init_real(&sys);
    if (arbiter_connect(options, &sys, &transport, error))
        return error->code;
    err = hf_call(&sys, transport, &request, error);
    if (!err) {
        /* Wait for the next full second. Dates in certificates have a
         * resolution of one second, and a certificate issued after this command
         * must be newer than the revocation. */
        (void)poll(NULL, 0, (int)(1010 - done->at_ms % 1000));
        printf("%s: all certificates issued until %s %s revoked\n",
               done->identity, hf_utc_print_ms(done->at_ms, 0).text,
               options->is_dry_run ? "would be" : "are");
        if (print_holdings(&sys, transport, done->identity, error))
            arbiter_log(ARBITER_WARNING, "%s", error->text);
    }
    transport->ops->close(transport);
    hf_request_clear(&request);
    return err;
}
