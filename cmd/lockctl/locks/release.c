/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl release KEY --token TOKEN` ends exactly the hold with that token. It
 * refuses if the kernel reports that the job is alive, because a running job
 * must not lose its lock. The store checks the token again when it commits the
 * release.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/token.h"
#include "cli/phrase.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/context/process.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/job_name.h"
#include "cmd/lockctl/read/list.h"

enum outcome {
    RELEASED,
    /* The store had already ended the hold, because its lease had expired or
     * its job was dead. */
    ENDED,
    WOULD_RELEASE,
    NOT_HELD,
    ALIVE
};

struct releasing {
    struct lockctl *ctl;
    uint64_t token;
    struct hf_request show;
    struct hf_request list;
    struct hf_request release;
    const struct hf_hold_info *hold; /* the hold with this token, or NULL */
    /* A hold of the same key with another token, or NULL. */
    const struct hf_hold_info *other;
};

static void find_holds(struct releasing *releasing)
{
    const struct hf_request *show = &releasing->show;
    const char *session = getenv("LOCK_SESSION");

    for (size_t i = 0; i < show->out.records.info_count; i++) {
        const struct hf_hold_info *info = &show->out.records.infos[i];

        if (!hf_is_hold(info))
            continue;
        if (info->token != releasing->token) {
            releasing->other = info;
            continue;
        }
        releasing->hold = info;
        if (session && strcmp(session, info->who.session) == 0)
            return;
    }
}

/* Describes a holder, as in "host, pid 7 (sh), since ..., with token 5". */
static struct phrase describe(const struct hf_hold_info *info)
{
    return phrase_of("%s, pid %" PRIu32 " (%s), since %s, with token %" PRIu64,
                     hf_holder_where(&info->who), info->who.pid,
                     info->who.program,
                     time_print(info->who.since_wall_ms).text, info->token);
}

/*
 * Returns advice on how to end the job: a kill command for its lockrun or, if
 * that is gone, for the remaining processes. If no process can be seen, returns
 * the reason instead.
 */
static struct phrase how_to_stop(const struct hf_hold_info *info)
{
    struct phrase how = {"kill"};
    struct process_tree tree;

    process_tree_read(info, &tree);
    if (tree.count == 0 && tree.has_lost_holder)
        return phrase_of("its lockrun is gone, and its processes cannot be "
                         "found from here");
    if (tree.count == 0 && tree.is_hidden)
        return phrase_of("its processes cannot be seen from here, because "
                         "/proc hides those of other users");
    if (tree.count == 0)
        return phrase_of("its processes cannot be seen from here, because they "
                         "are in another pid namespace, such as a container");
    if (!tree.has_lost_holder)
        return phrase_of("kill %" PRIu32 ", or kill -9 %" PRIu32
                         " if it ignores that",
                         info->who.pid, info->who.pid);
    for (size_t i = 0; i < tree.count; i++)
        how = phrase_of("%s %" PRIu32, how.text, tree.list[i].pid);
    return how;
}

static enum hf_err describe_outcome(const struct releasing *releasing,
                                    enum outcome outcome,
                                    const struct hf_hold_info *info,
                                    struct hf_error *error)
{
    const char *key = releasing->show.key;
    struct phrase who = info ? describe(info) : (struct phrase){""};

    switch (outcome) {
    case RELEASED:
        return hf_error_set(error, HF_ERR_OK, "%s: released; it was held by %s",
                            key, who.text);
    case ENDED:
        return hf_error_set(
            error, HF_ERR_OK, "%s: ended, because %s; it was held by %s", key,
            info->proof == HF_PROOF_DEAD ? "its holder was dead"
                                         : "its lease had expired",
            who.text);
    case WOULD_RELEASE:
        return hf_error_set(error, HF_ERR_OK,
                            "%s: would be released; it is held by %s", key,
                            who.text);
    case NOT_HELD:
        if (info)
            return hf_error_set(error, HF_ERR_NOT_HELD,
                                "%s: token %" PRIu64 " does not match the "
                                "current hold: nothing was changed; it is held "
                                "by %s",
                                key, releasing->token, who.text);
        return hf_error_set(error, HF_ERR_NOT_HELD,
                            "%s: nobody holds it, with token %" PRIu64
                            " or any other: nothing was changed",
                            key, releasing->token);
    case ALIVE:
        return hf_error_set(
            error, HF_ERR_BUSY,
            "%s: the job is still running: nothing was changed; to free the "
            "key, end the job (on %s: %s); it is held by %s",
            key, hf_holder_where(&info->who), how_to_stop(info).text, who.text);
    }
    return HF_ERR_INTERNAL;
}

static int report_outcome(struct releasing *releasing, enum outcome outcome)
{
    static const char *const names[] = {
        [RELEASED] = "released",
        [ENDED] = "ended",
        [WOULD_RELEASE] = "would-release",
        [NOT_HELD] = "not-held",
        [ALIVE] = "alive",
    };
    struct lockctl *ctl = releasing->ctl;
    const struct hf_hold_info *info =
        outcome == NOT_HELD ? releasing->other : releasing->hold;
    struct hf_error error;
    struct hf_json json;

    (void)describe_outcome(releasing, outcome, info, &error);
    if (ctl->options.is_json) {
        lockctl_begin_json(ctl, &json);
        hf_json_text(&json, "key", releasing->show.key);
        hf_json_decimal(&json, "token", releasing->token);
        hf_json_text(&json, "outcome", names[outcome]);
        hf_json_text(&json, "text", error.text);
        if (info) {
            hf_json_object(&json, "holder");
            hold_json(&json, info, 0);
            hf_json_object_end(&json);
        } else {
            hf_json_null(&json, "holder");
        }
        hf_json_end_line(&json);
        return hf_err_status(error.code);
    }
    if (error.code)
        return lockctl_fail(&error);
    (void)hf_buf_printf(&ctl->out, "%s\n", error.text);
    return 0;
}

/* Whether the session of this hold has no other record, such as a hold or a
 * waiter. The release must then delete the session's own record too, because
 * nobody else will. */
static bool is_last_of_session(const struct releasing *releasing)
{
    const struct hf_request *list = &releasing->list;
    size_t count = 0;

    for (size_t i = 0; i < list->out.records.info_count; i++) {
        if (strcmp(list->out.records.infos[i].who.session,
                   releasing->hold->who.session) == 0)
            count++;
    }
    return !list->out.records.more && count == 1;
}

static enum hf_err release(struct releasing *releasing, enum outcome *outcome,
                           struct hf_error *error)
{
    const struct hf_hold_info *hold = releasing->hold;
    struct hf_request *request = &releasing->release;
    struct hf_hold_ref ref = {
        .mode = hold->who.mode == HF_SHARED ? HF_SHARED : HF_EXCLUSIVE,
        .token = releasing->token,
    };
    enum hf_err err;

    memcpy(ref.key, hold->key, sizeof(ref.key));
    memcpy(ref.grant, hold->who.grant, sizeof(ref.grant));
    memcpy(request->session.id, hold->who.session, sizeof(request->session.id));
    request->session.lease = hold->lease;
    hf_request_set_hold(request, &ref);
    request->in.hold.last = is_last_of_session(releasing);
    err = lockctl_call(releasing->ctl, request, error);
    if (err)
        return err;
    if (request->answer != HF_ANSWER_NOT_HELD) {
        *outcome = RELEASED;
        return HF_ERR_OK;
    }
    releasing->other =
        request->out.records.info_count ? request->out.records.infos : NULL;
    /*
     * Before a local store handles a request, it ends the holds whose lease has
     * expired or whose processes are dead. So "not held" can mean that our own
     * request has just caused the hold to end.
     */
    if (!hold_is_valid(hold_state_of(hold)) && !releasing->other)
        *outcome = ENDED;
    else
        *outcome = NOT_HELD;
    return HF_ERR_OK;
}

static int check_and_release(struct releasing *releasing)
{
    struct lockctl *ctl = releasing->ctl;
    bool is_dry_run = ctl->options.is_dry_run;
    enum outcome outcome = WOULD_RELEASE;
    struct hf_error error;

    if (lockctl_open(ctl, is_dry_run, &error) ||
        list_find_command_line(ctl, ctl->opts.operands[0], releasing->show.key,
                               &error) ||
        lockctl_call(ctl, &releasing->show, &error))
        return lockctl_fail(&error);
    find_holds(releasing);
    if (!releasing->hold)
        return report_outcome(releasing, NOT_HELD);
    if (releasing->hold->lease_known &&
        releasing->hold->proof == HF_PROOF_LIVES)
        return report_outcome(releasing, ALIVE);
    if (hf_supports(ctl->transport, HF_FEATURE_MANY_HOSTS))
        return lockctl_failf(
            HF_ERR_DENIED,
            "the arbiter cannot tell whether the job is running: nothing was "
            "changed; end the job, wait for its lease to expire, or ask a "
            "second person with lockctl force-release %s --token %" PRIu64
            " --reason TEXT",
            releasing->show.key, releasing->token);
    if (lockctl_call(ctl, &releasing->list, &error))
        return lockctl_fail(&error);
    if (hold_state_of(releasing->hold) == HOLD_LEASE)
        lockctl_note("cannot tell whether this job is still running; if it is, "
                     "only a fence can refuse its writes");
    if (!is_dry_run && release(releasing, &outcome, &error))
        return lockctl_fail(&error);
    return report_outcome(releasing, outcome);
}

int lockctl_release(struct lockctl *ctl)
{
    struct releasing releasing = {
        .ctl = ctl,
        .show = {.kind = HF_REQUEST_SHOW},
        .list = {.kind = HF_REQUEST_LIST,
                 .in.list.limit = HF_STORE_LIST_MAX,
                 .in.list.all = true},
        .release = {.kind = HF_REQUEST_RELEASE},
    };
    const char *token = ctl->options.token;
    struct hf_error error;
    int status;

    if (job_operand_key(ctl, ctl->opts.operands[0], releasing.show.key, &error))
        return lockctl_fail(&error);
    if (!token || !hf_token_parse(token, strlen(token), &releasing.token))
        return lockctl_failf(
            HF_ERR_USAGE,
            "release needs --token with the number of the hold "
            "to end; \"lockctl show %s\" prints it",
            releasing.show.key);
    status = check_and_release(&releasing);
    hf_request_clear(&releasing.show);
    hf_request_clear(&releasing.list);
    hf_request_clear(&releasing.release);
    return status;
}
