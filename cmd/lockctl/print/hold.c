/* SPDX-License-Identifier: Apache-2.0 */
/* Describes holds and waiters as text and as JSON; see hold.h. */
#include "cmd/lockctl/print/hold.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "api/fields.h"
#include "base/duration.h"
#include "base/escape.h"
#include "cli/date.h"
#include "cli/phrase.h"
#include "cli/user.h"

_Static_assert(sizeof(struct phrase) >=
                   HF_KEY_SIZE + sizeof(struct hf_force_summary),
               "a phrase has room for a key, and for who forced it and why");

bool hold_is_valid(enum hold_state state)
{
    return state == HOLD_LIVE || state == HOLD_LEFT || state == HOLD_LEASE;
}

enum hold_state hold_state_of(const struct hf_hold_info *info)
{
    if (info->lease_known && info->proof == HF_PROOF_DEAD)
        return HOLD_DEAD;
    /* An expired lease decides the state, even if processes of the job are
     * still alive. */
    if (!info->lease_known || info->lease_remaining_ms < 0)
        return HOLD_LAPSED;
    if (info->proof != HF_PROOF_LIVES)
        return HOLD_LEASE;
    return info->phase == HF_PHASE_LEFT ? HOLD_LEFT : HOLD_LIVE;
}

const char *hold_state_name(enum hold_state state)
{
    static const char *const words[] = {
        [HOLD_LIVE] = "live",   [HOLD_LEFT] = "leftovers", [HOLD_DEAD] = "dead",
        [HOLD_LEASE] = "lease", [HOLD_LAPSED] = "lapsed",  [HOLD_FREE] = "free",
    };

    return words[state];
}

void line_add(struct hf_buf *to, const char *name, const char *format, ...)
{
    char text[4096];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    hf_escape_line(to, "%-9s %s", name, text);
}

struct phrase age_print(int64_t ms)
{
    return phrase_of("%s", hf_age_print(ms).text);
}

struct hf_utc_text time_print(int64_t wall_ms)
{
    return wall_ms ? hf_date_print(wall_ms) : (struct hf_utc_text){""};
}

struct phrase user_print(uint32_t uid, const char *host)
{
    struct hf_user_name name = hf_user_name_on(uid, host);
    struct phrase number = phrase_of("%" PRIu32, uid);

    if (strcmp(name.text, number.text) == 0)
        return number;
    return phrase_of("%s (%s)", number.text, name.text);
}

struct phrase lease_left(const struct hf_hold_info *info)
{
    return phrase_of("%s%s", info->is_upper_bound ? "at most " : "",
                     age_print(info->lease_remaining_ms).text);
}

struct phrase lease_print(const struct hf_hold_info *info)
{
    int64_t left = info->lease_remaining_ms;
    int64_t since = info->lease_ttl_ms - left;

    if (!info->lease_known)
        return phrase_of("unknown");
    if (info->is_upper_bound)
        return phrase_of("renewed at another arbiter, expires in at most %s",
                         age_print(left).text);
    return phrase_of(left < 0 ? "%s, renewed %s ago, expired %s ago"
                              : "%s, renewed %s ago, expires in %s",
                     hf_duration_print(hf_duration_ms(info->lease_ttl_ms)).text,
                     age_print(since > 0 ? since : 0).text,
                     age_print(left < 0 ? -left : left).text);
}

void hold_json(struct hf_json *json, const struct hf_hold_info *info,
               uint64_t position)
{
    hf_json_text(json, "state", hold_state_name(hold_state_of(info)));
    if (info->kind == HF_WAITER)
        hf_json_u64(json, "place", position);
    hf_json_fields(json, hf_hold_fields, info);
    if (hold_state_of(info) == HOLD_LEFT) {
        hf_json_i64(json, "command_ended_ms", info->left.wall_ms);
        hf_json_i64(json, "command_status", info->left.status);
    }
}

const char *hold_event_text(enum hf_event_kind kind)
{
    static const char *const words[] = {
        [HF_EVENT_LEFT] = "gave up waiting",
        [HF_EVENT_WAIT_ENDED] = "waiter expired or died",
        [HF_EVENT_HANDED_OVER] = "handed over",
        [HF_EVENT_ENDED] = HF_CAUSE_LOST,
        [HF_EVENT_OUTDATED] = "ended by a new epoch",
        [HF_EVENT_FORCE_ASKED] = "force-release asked",
        [HF_EVENT_NOT_STARTED] = "not started",
    };

    /* For an event kind that is not in `words`, people see the same name as in
     * JSON. */
    return kind < sizeof(words) / sizeof(words[0]) && words[kind]
               ? words[kind]
               : hf_event_names[kind];
}

struct phrase hold_force_text(const struct hf_force_summary *force)
{
    if (!force->asked_by[0])
        return (struct phrase){""};
    return phrase_of("%s%s%s: %s", force->asked_by,
                     force->approved_by[0] ? " and " : "", force->approved_by,
                     force->reason);
}

void holder_add_user_cell(struct table *table, const struct hf_holder *who)
{
    /* A long list names the same few users in every row, and each look-up reads
     * /etc/passwd or asks a directory service. */
    static struct hf_user_cache cache;

    table_add(table, hf_user_name_cached(&cache, who->uid, who->host).text);
}

void holder_add_cells(struct table *table, const struct hf_holder *who)
{
    if (hf_holder_is_workload(who)) {
        table_add(table, phrase_of("%s (%s)", who->identity, who->host).text);
        table_addf(table, "%" PRIu32, who->pid);
        table_addf(table, "%" PRIu32, who->uid);
    } else {
        table_add(table, hf_holder_host(who));
        table_addf(table, "%" PRIu32, who->pid);
        holder_add_user_cell(table, who);
    }
}
