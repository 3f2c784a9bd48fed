/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The JSON members of every request and answer. For each row NAME of
 * request.def, the table NAME_in describes the input and NAME_out the answer.
 * Tables of input refuse unknown members. Tables of answers ignore them, so
 * that an arbiter may be newer than its clients.
 */
#include "api/fields.h"

#include <string.h>

#include "api/run.h"

static const char *const kind_names[] = {"hold", "share", "waiter", NULL};
static const char *const error_names[] = {
#define HF_ERR(name, word, status, text) [HF_ERR_##name] = word,
#include "base/err.def"
#undef HF_ERR
    NULL,
};

/*
 * The fields that say who holds or wants a key. They describe a struct
 * hf_holder inside `type`. Here and below, `at` is the path to such an inner
 * struct with its trailing dot, as in `who.`, or empty for `type` itself.
 */
#define WHO(type, at)                                                          \
    HF_FIELD_AS("host", type, at host, TEXT, OPTIONAL),                        \
        HF_FIELD_AS("pid", type, at pid, U32, OPTIONAL),                       \
        HF_FIELD_AS("pid_namespace", type, at pid_namespace, U64, OPTIONAL),   \
        HF_FIELD_AS("uid", type, at uid, U32, OPTIONAL),                       \
        HF_FIELD_AS("program", type, at program, TEXT, OPTIONAL),              \
        HF_FIELD_AS("note", type, at note, TEXT, OPTIONAL)

/* The fields of a key's record, a struct hf_hold_info at `at`. */
#define INFO(type, at)                                                         \
    HF_FIELD_NAMES_AS("kind", type, at kind, ALWAYS, kind_names),              \
        HF_FIELD_AS("key", type, at key, TEXT, ALWAYS),                        \
        HF_FIELD_AS("token", type, at token, DECIMAL, OPTIONAL),               \
        HF_FIELD_NAMES_AS("mode", type, at who.mode, ALWAYS, hf_mode_names),   \
        HF_FIELD_AS("class", type, at who.class_name, TEXT, OPTIONAL),         \
        HF_FIELD_AS("identity", type, at who.identity, TEXT, OPTIONAL),        \
        HF_FIELD_AS("other", type, at is_of_other, BOOL, OPTIONAL),            \
        HF_FIELD_AS("foreign", type, at is_foreign, BOOL, OPTIONAL),           \
        WHO(type, at who.),                                                    \
        HF_FIELD_AS("since_ms", type, at who.since_wall_ms, I64, OPTIONAL),    \
        HF_FIELD_AS("age_ms", type, at age_ms, I64, OPTIONAL),                 \
        HF_FIELD_AS("session", type, at who.session, TEXT, OPTIONAL),          \
        HF_FIELD_AS("grant", type, at who.grant, HEX, OPTIONAL),               \
        HF_FIELD_AS("epoch", type, at who.epoch, U32, OPTIONAL),               \
        HF_FIELD_AS("created", type, at created, U64, OPTIONAL),               \
        HF_FIELD_AS("revoked", type, at revoked, BOOL, OPTIONAL),              \
        HF_FIELD_AS("lease_known", type, at lease_known, BOOL, OPTIONAL),      \
        HF_FIELD_AS("remaining_at_most", type, at is_upper_bound, BOOL,        \
                    OPTIONAL),                                                 \
        HF_FIELD_AS("ttl_ms", type, at lease_ttl_ms, I64, OPTIONAL),           \
        HF_FIELD_AS("remaining_ms", type, at lease_remaining_ms, I64,          \
                    OPTIONAL)

/* The fields that say how a job ended, a struct hf_result at `at`. */
#define RESULT(type, at)                                                       \
    HF_FIELD_NAMES_AS("outcome", type, at ending, OPTIONAL, hf_ending_names),  \
        HF_FIELD_AS("status", type, at status, U32, OPTIONAL),                 \
        HF_FIELD_AS("ran_ms", type, at ran_ms, I64, OPTIONAL),                 \
        HF_FIELD_AS("waited_ms", type, at waited_ms, I64, OPTIONAL),           \
        HF_FIELD_AS("failed_program", type, at failed_program, TEXT, OPTIONAL)

const struct hf_field hf_hold_fields[] = {
    INFO(struct hf_hold_info, ),
    RESULT(struct hf_hold_info, result.),
    HF_FIELD(struct hf_hold_info, refused, U32, OPTIONAL),
    HF_FIELD_AS("started_ms", struct hf_hold_info, who.run.started_ms, I64,
                OPTIONAL),
    HF_FIELD_AS("service", struct hf_hold_info, who.run.is_service, BOOL,
                OPTIONAL),
    HF_FIELD_AS("worker", struct hf_hold_info, who.run.is_worker, BOOL,
                OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

/*
 * The fields that summarize a force-release (the ending of a lock by
 * operators), a struct hf_force_summary at `at`.
 */
#define APPROVAL(type, at)                                                     \
    HF_FIELD_AS("id", type, at id, TEXT, OPTIONAL),                            \
        HF_FIELD_AS("asked_by", type, at asked_by, TEXT, OPTIONAL),            \
        HF_FIELD_AS("approved_by", type, at approved_by, TEXT, OPTIONAL),      \
        HF_FIELD_AS("reason", type, at reason, TEXT, OPTIONAL)

const struct hf_field hf_force_fields[] = {
    APPROVAL(struct hf_force, approval.),
    HF_FIELD(struct hf_force, fenced, BOOL, ALWAYS),
    HF_FIELD(struct hf_force, asked_as, TEXT, ALWAYS),
    HF_FIELD(struct hf_force, approved_as, TEXT, OPTIONAL),
    HF_FIELD_AS("asked_ms", struct hf_force, asked_wall_ms, I64, ALWAYS),
    HF_FIELD_AS("approved_ms", struct hf_force, approved_wall_ms, I64,
                OPTIONAL),
    HF_FIELD_AS("open_for_ms", struct hf_force, remaining_ms, I64, OPTIONAL),
    INFO(struct hf_force, hold.),
    HF_FIELD_IGNORE_OTHERS,
};

const struct hf_field hf_event_fields[] = {
    HF_FIELD_NAMES_AS("event", struct hf_event, kind, ALWAYS, hf_event_names),
    HF_FIELD_AS("revision", struct hf_event, revision, U64, ALWAYS),
    HF_FIELD_AS("at_ms", struct hf_event, wall_ms, I64, OPTIONAL),
    INFO(struct hf_event, info.),
    APPROVAL(struct hf_event, force.),
    RESULT(struct hf_event, result.),
    HF_FIELD_IGNORE_OTHERS,
};

const struct hf_field hf_wire_problem_fields[] = {
    HF_FIELD(struct hf_wire_problem, title, TEXT, ALWAYS),
    HF_FIELD(struct hf_wire_problem, status, U32, ALWAYS),
    HF_FIELD(struct hf_wire_problem, detail, TEXT, ALWAYS),
    HF_FIELD_NAMES(struct hf_wire_problem, code, ALWAYS, error_names),
    HF_FIELD(struct hf_wire_problem, unsettled, BOOL, OPTIONAL),
    HF_FIELD(struct hf_wire_problem, revoked, BOOL, OPTIONAL),
    HF_FIELD(struct hf_wire_problem, may_pass, BOOL, OPTIONAL),
    HF_FIELD(struct hf_wire_problem, foreign, BOOL, OPTIONAL),
    HF_FIELD(struct hf_wire_problem, version, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

/* ---- the members of a struct hf_request --------------------------------- */

#define MEMBER(name, member, kind, need)                                       \
    HF_FIELD_AS(name, struct hf_request, member, kind, need)

#define CLASS MEMBER("class", class_name, TEXT, OPTIONAL)
#define CLUSTER MEMBER("cluster", cluster, TEXT, OPTIONAL)
#define PARTIAL MEMBER("partial", is_partial, BOOL, OPTIONAL)
#define MISSING MEMBER("missing_clusters", missing, TEXT, OPTIONAL)
#define TTL(at) MEMBER("ttl_ms", at.ttl_ms, I64, OPTIONAL)
#define SESSION MEMBER("session", session.id, TEXT, OPTIONAL)
#define SECRET MEMBER("secret", secret, HEX, OPTIONAL)
#define UNSURE MEMBER("unsure", session.was_unsure, BOOL, OPTIONAL)
#define HOLDERS(at)                                                            \
    HF_FIELD_LIST_AS("holders", struct hf_request, at.infos, at.info_count,    \
                     OPTIONAL, hf_hold_fields)
#define WAITING(at) MEMBER("waiting", at.waiting, U64, OPTIONAL)
#define HOLD                                                                   \
    MEMBER("token", in.hold.token, DECIMAL, OPTIONAL),                         \
        MEMBER("grant", in.hold.grant, HEX, OPTIONAL),                         \
        HF_FIELD_NAMES_AS("mode", struct hf_request, in.hold.mode, OPTIONAL,   \
                          hf_mode_names)

static const struct hf_field nothing[] = {HF_FIELD_END};
#define DESCRIBE_in nothing
#define SESSION_CLOSE_out nothing
#define WITHDRAW_out nothing
#define MAP_SHOW_in SHOW_in
#define SHOW_out LIST_out
#define RELEASE_out LIST_out
#define MAP_MOVE_out nothing
#define EPOCH_ADVANCE_out EPOCH_SHOW_out
/*
 * The request JOB, which records the processes that run under a lock, has no
 * JSON fields. It is used only with a store on the same machine, and so is
 * never sent over HTTP.
 */
#define JOB_in nothing
#define JOB_out nothing

static const struct hf_field DESCRIBE_out[] = {
    MEMBER("class", out.rules.name, TEXT, ALWAYS),
    MEMBER("ttl_min_ms", out.rules.ttl_min_ms, I64, ALWAYS),
    MEMBER("ttl_default_ms", out.rules.ttl_default_ms, I64, ALWAYS),
    MEMBER("ttl_max_ms", out.rules.ttl_max_ms, I64, ALWAYS),
    MEMBER("wait_default_ms", out.rules.wait_default_ms, I64, OPTIONAL),
    MEMBER("wait_max_ms", out.rules.wait_max_ms, I64, OPTIONAL),
    MEMBER("hold_max_ms", out.rules.hold_max_ms, I64, OPTIONAL),
    MEMBER("once_per_ms", out.rules.once_per_ms, I64, OPTIONAL),
    MEMBER("slots", out.rules.slots, I64, OPTIONAL),
    MEMBER("keep_output", out.rules.keep_output, BOOL, OPTIONAL),
    MEMBER("keep_all_output", out.rules.keep_all_output, BOOL, OPTIONAL),
    MEMBER("shared", out.rules.shared, BOOL, OPTIONAL),
    MEMBER("fails_open", out.rules.fails_open, BOOL, OPTIONAL),
    MEMBER("fenced", out.rules.fenced, BOOL, OPTIONAL),
    MEMBER("fleet", out.rules.fleet, BOOL, OPTIONAL),
    MEMBER("key", out.rules.key, TEXT, OPTIONAL),
    MEMBER("digest", out.rules.digest, U32, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

const struct hf_field hf_risk_fields[] = {
    HF_FIELD_AS("class", struct hf_class, name, TEXT, ALWAYS),
    HF_FIELD_AS("owner", struct hf_class, waiver.owner, TEXT, ALWAYS),
    HF_FIELD_AS("expires", struct hf_class, waiver.expires, TEXT, ALWAYS),
    HF_FIELD_AS("why", struct hf_class, waiver.why, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
#define RISK_in nothing
static const struct hf_field RISK_out[] = {
    HF_FIELD_LIST_AS("risks", struct hf_request, out.risks.items,
                     out.risks.count, ALWAYS, hf_risk_fields),
    MEMBER("more", out.risks.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field class_fields[] = {HF_CLASS_FIELDS,
                                               HF_FIELD_IGNORE_OTHERS};
#define CLASS_LIST_in nothing
static const struct hf_field CLASS_LIST_out[] = {
    HF_FIELD_LIST_AS("classes", struct hf_request, out.risks.items,
                     out.risks.count, ALWAYS, class_fields),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field change_fields[] = {
    HF_FIELD(struct hf_policy_change, kind, TEXT, ALWAYS),
    HF_FIELD(struct hf_policy_change, name, TEXT, ALWAYS),
    HF_FIELD(struct hf_policy_change, field, TEXT, ALWAYS),
    HF_FIELD(struct hf_policy_change, before, TEXT, ALWAYS),
    HF_FIELD(struct hf_policy_change, after, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field objection_fields[] = {
    HF_FIELD(struct hf_policy_objection, subject, TEXT, ALWAYS),
    HF_FIELD(struct hf_policy_objection, why, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
#define POLICY_FILES(name, member)                                             \
    HF_FIELD_STRING_AS(name, struct hf_request, in.policy.member, OPTIONAL,    \
                       HF_POLICY_FILES_SIZE)
static const struct hf_field POLICY_APPLY_in[] = {
    MEMBER("force", in.policy.force, BOOL, OPTIONAL),
    MEMBER("dry_run", in.policy.dry_run, BOOL, OPTIONAL),
    MEMBER("has_folder", in.policy.has_folder, BOOL, OPTIONAL),
    POLICY_FILES("settings_file", settings),
    POLICY_FILES("class_files", classes),
    POLICY_FILES("webhooks_file", webhooks),
    HF_FIELD_END,
};
static const struct hf_field POLICY_APPLY_out[] = {
    MEMBER("version", out.policy.version, U64, ALWAYS),
    HF_FIELD_LIST_AS("changes", struct hf_request, out.policy.items,
                     out.policy.count, ALWAYS, change_fields),
    HF_FIELD_LIST_AS("objections", struct hf_request, out.policy.objections,
                     out.policy.objection_count, OPTIONAL, objection_fields),
    MEMBER("total_objections", out.policy.objection_total, U64, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
/* It has no webhooks, because the answer would confirm a guess of them. */
static const struct hf_field POLICY_CHECK_in[] = {
    MEMBER("force", in.policy.force, BOOL, OPTIONAL),
    POLICY_FILES("settings_file", settings),
    POLICY_FILES("class_files", classes),
    HF_FIELD_END,
};
#define POLICY_CHECK_out POLICY_APPLY_out
static const struct hf_field COPIER_in[] = {
    MEMBER("sink", in.copier.sink, TEXT, OPTIONAL),
    MEMBER("was_complete", in.copier.was_complete, BOOL, OPTIONAL),
    MEMBER("behind_ms", in.copier.behind_ms, U32, OPTIONAL),
    MEMBER("copy_error", in.copier.trouble, TEXT, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field COPIER_out[] = {
    MEMBER("audit", out.sinks.audit, TEXT, ALWAYS),
    MEMBER("archive", out.sinks.archive, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field NOTIFIER_in[] = {
    MEMBER("test", in.notifier.is_test, BOOL, OPTIONAL),
    MEMBER("has_command", in.notifier.has_command, BOOL, OPTIONAL),
    MEMBER("undelivered", in.notifier.undelivered, TEXT, OPTIONAL),
    HF_FIELD_END,
};
const struct hf_field hf_class_webhook_fields[] = {
    HF_FIELD_AS("class", struct hf_class_webhook, class_name, TEXT, ALWAYS),
    HF_FIELD(struct hf_class_webhook, webhook, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field NOTIFIER_out[] = {
    MEMBER("webhook", out.webhooks.everything_else, TEXT, ALWAYS),
    HF_FIELD_LIST_AS("channels", struct hf_request, out.webhooks.channels,
                     out.webhooks.channel_count, OPTIONAL,
                     hf_class_webhook_fields),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field NOTIFY_LOG_PUT_in[] = {
    HF_FIELD_STRING_AS("notify_log", struct hf_request, in.notify_log.text,
                       OPTIONAL, HF_NOTIFY_LOG_SIZE),
    HF_FIELD_END,
};
#define NOTIFY_LOG_PUT_out nothing
#define NOTIFY_LOG_SHOW_in SHOW_in
static const struct hf_field NOTIFY_LOG_SHOW_out[] = {
    HF_FIELD_STRING_AS("notify_log", struct hf_request, out.notify_log.text,
                       OPTIONAL, HF_NOTIFY_LOG_SIZE),
    MEMBER("resumed_ms", out.notify_log.resumed_ms, I64, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field REVOKE_in[] = {
    MEMBER("identity", in.policy.identity, TEXT, ALWAYS),
    MEMBER("dry_run", in.policy.dry_run, BOOL, OPTIONAL), HF_FIELD_END};
static const struct hf_field REVOKE_out[] = {
    MEMBER("identity", out.revocation.identity, TEXT, ALWAYS),
    MEMBER("by", out.revocation.by, TEXT, ALWAYS),
    MEMBER("at_ms", out.revocation.at_ms, I64, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
const struct hf_field hf_policy_head_fields[] = {
    HF_FIELD(struct hf_policy_head, version, U64, ALWAYS),
    HF_FIELD(struct hf_policy_head, by, TEXT, ALWAYS),
    HF_FIELD(struct hf_policy_head, at_ms, I64, ALWAYS),
    HF_FIELD(struct hf_policy_head, what, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field SESSION_OPEN_in[] = {
    SECRET, CLASS, TTL(in.open), MEMBER("for_key", key, TEXT, OPTIONAL),
    HF_FIELD_END};
static const struct hf_field SESSION_OPEN_out[] = {SESSION, TTL(out.open),
                                                   HF_FIELD_IGNORE_OTHERS};

static const struct hf_field SESSION_CLOSE_in[] = {SECRET, HF_FIELD_END};

static const struct hf_field ACQUIRE_in[] = {
    SECRET,
    CLASS,
    SESSION,
    TTL(in.acquire),
    HF_FIELD_NAMES_AS("mode", struct hf_request, in.acquire.mode, OPTIONAL,
                      hf_mode_names),
    MEMBER("wait_ms", in.acquire.wait_ms, I64, OPTIONAL),
    MEMBER("grant", in.acquire.grant, HEX, OPTIONAL),
    MEMBER("digest", in.acquire.digest, U32, OPTIONAL),
    HF_JOB_RUN_FIELDS("", struct hf_request, in.acquire.run.),
    MEMBER("clock_ms", in.acquire.clock_ms, I64, OPTIONAL),
    MEMBER("owner_id", in.acquire.owner_id, HEX, OPTIONAL),
    WHO(struct hf_request, in.acquire.holder.),
    HF_FIELD_END,
};
static const struct hf_field ACQUIRE_out[] = {
    MEMBER("token", out.acquire.token, DECIMAL, OPTIONAL),
    MEMBER("grant", out.acquire.grant, HEX, OPTIONAL),
    MEMBER("store_id", out.acquire.store_id, HEX, OPTIONAL),
    SESSION,
    TTL(out.acquire),
    UNSURE,
    MEMBER("duplicate", out.acquire.is_duplicate, BOOL, OPTIONAL),
    MEMBER("other_job", out.acquire.is_other_job, BOOL, OPTIONAL),
    HF_JOB_START_FIELDS("earlier_", struct hf_request, out.acquire.earlier.),
    MEMBER("failures_in_a_row", out.acquire.failures, U32, OPTIONAL),
    MEMBER("waited", out.acquire.waited, BOOL, OPTIONAL),
    MEMBER("may_pass", may_pass, BOOL, OPTIONAL),
    MEMBER("place", out.acquire.position, U64, OPTIONAL),
    WAITING(out.acquire.blockers),
    HOLDERS(out.acquire.blockers),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field renewed_fields[] = {
    HF_FIELD(struct hf_hold_ref, key, TEXT, ALWAYS),
    HF_FIELD(struct hf_hold_ref, token, DECIMAL, ALWAYS),
    HF_FIELD(struct hf_hold_ref, grant, HEX, ALWAYS),
    HF_FIELD_NAMES(struct hf_hold_ref, mode, OPTIONAL, hf_mode_names),
    HF_FIELD_AS("stands", struct hf_hold_ref, is_held, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
#define HOLDS                                                                  \
    HF_FIELD_LIST_AS("holds", struct hf_request, in.renew.holds,               \
                     in.renew.hold_count, OPTIONAL, renewed_fields)
static const struct hf_field RENEW_in[] = {SECRET, HOLDS, HF_FIELD_END};
static const struct hf_field RENEW_out[] = {TTL(out.renew), HOLDS,
                                            HF_FIELD_IGNORE_OTHERS};

static const struct hf_field RELEASE_in[] = {
    SECRET,
    CLUSTER,
    HOLD,
    SESSION,
    UNSURE,
    MEMBER("last", in.hold.last, BOOL, OPTIONAL),
    RESULT(struct hf_request, in.hold.result.),
    MEMBER("shell_disagrees", in.hold.result.shell_disagrees, BOOL, OPTIONAL),
    HF_FIELD_END,
};

static const struct hf_field WITHDRAW_in[] = {SECRET, HOLD, HF_FIELD_END};

static const struct hf_field NOT_STARTED_in[] = {
    CLASS,
    HF_FIELD_NAMES_AS("mode", struct hf_request, in.acquire.mode, OPTIONAL,
                      hf_mode_names),
    MEMBER("grant", in.acquire.grant, HEX, OPTIONAL),
    MEMBER("status", in.acquire.status, U32, OPTIONAL),
    MEMBER("bystander", in.acquire.run.is_bystander, BOOL, OPTIONAL),
    WHO(struct hf_request, in.acquire.holder.),
    HF_FIELD_END,
};
#define NOT_STARTED_out nothing

#define DUE(name, member, kind)                                                \
    HF_FIELD_AS(name, struct hf_expectation, due.member, kind, OPTIONAL)
static const struct hf_field expectation_fields[] = {
    HF_FIELD(struct hf_expectation, key, TEXT, ALWAYS),
    HF_FIELD(struct hf_expectation, by, TEXT, OPTIONAL),
    DUE("every_ms", every_ms, I64),
    DUE("since_ms", since_ms, I64),
    DUE("ok_ms", ok_ms, I64),
    DUE("age_ms", age_ms, I64),
    DUE("tried_ms", tried_ms, I64),
    DUE("overdue", is_overdue, BOOL),
    DUE("forgotten", is_forgotten, BOOL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field EXPECT_in[] = {
    CLASS, MEMBER("every_ms", in.acquire.every_ms, I64, ALWAYS),
    MEMBER("succeeded", in.acquire.has_succeeded, BOOL, OPTIONAL),
    MEMBER("refused", in.acquire.was_refused, BOOL, OPTIONAL), HF_FIELD_END};
static const struct hf_field FORGET_in[] = {
    CLUSTER, MEMBER("dry_run", in.forget.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END};
static const struct hf_field EXPECT_out[] = {
    HF_FIELD_LIST_AS("jobs", struct hf_request, out.expected.items,
                     out.expected.count, ALWAYS, expectation_fields),
    HF_FIELD_IGNORE_OTHERS,
};
#define FORGET_out EXPECT_out

#define JOB_INFO(name, member, kind)                                           \
    HF_FIELD_AS(name, struct hf_job_info, member, kind, OPTIONAL)
const struct hf_field hf_job_info_fields[] = {
    HF_FIELD_AS("key", struct hf_job_info, last.key, TEXT, ALWAYS),
    HF_FIELD_NAMES(struct hf_job_info, state, ALWAYS, hf_job_state_names),
    JOB_INFO("name", name, TEXT),
    JOB_INFO("cause", cause.text, TEXT),
    JOB_INFO("why", why, TEXT),
    JOB_INFO("failures_in_a_row", failures, U32),
    JOB_INFO("has_output", has_output, BOOL),
    JOB_INFO("recovered_ms", recovery.at_ms, I64),
    JOB_INFO("failed_cause", recovery.cause.text, TEXT),
    JOB_INFO("failed_host", recovery.host, TEXT),
    JOB_INFO("hidden", is_hidden, BOOL),
    JOB_INFO("output_hidden", is_output_hidden, BOOL),
    JOB_INFO("owning_class", owning_class, TEXT),
    JOB_INFO("listed_user", listed_user, TEXT),
    JOB_INFO("listed_uid", listed_uid, U32),
    JOB_INFO("cluster", cluster, TEXT),
    JOB_INFO("schedule", schedule, TEXT),
    JOB_INFO("listing_hosts", listing_hosts, U32),
    JOB_INFO("next_ms", next_ms, I64),
    JOB_INFO("skipped_ms", skipped_ms, I64),
    JOB_INFO("resumed_ms", resumed_ms, I64),
    JOB_INFO("misses", misses, U32),
    JOB_INFO("missed_ms", missed_ms, I64),
    JOB_INFO("success_ms", success_ms, I64),
    JOB_INFO("usual_ms", usual_ms, I64),
    JOB_INFO("slow_after_ms", slow_after_ms, I64),
    JOB_INFO("running_since_ms", running_since_ms, I64),
    JOB_INFO("every_ms", due.every_ms, I64),
    JOB_INFO("ok_ms", due.ok_ms, I64),
    JOB_INFO("overdue", due.is_overdue, BOOL),
    JOB_INFO("token", last.token, DECIMAL),
    JOB_INFO("grant", last.who.grant, HEX),
    JOB_INFO("class", last.who.class_name, TEXT),
    JOB_INFO("identity", last.who.identity, TEXT),
    JOB_INFO("since_ms", last.who.since_wall_ms, I64),
    HF_FIELD_NAMES_AS("mode", struct hf_job_info, last.who.mode, OPTIONAL,
                      hf_mode_names),
    WHO(struct hf_job_info, last.who.),
    RESULT(struct hf_job_info, last.result.),
    HF_JOB_START_FIELDS("running_", struct hf_job_info, running.),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field JOB_LIST_in[] = {
    CLUSTER,
    PARTIAL,
    MEMBER("prefix", key, TEXT, OPTIONAL),
    MEMBER("whole", exact_key, BOOL, OPTIONAL),
    MEMBER("search", in.jobs.search, TEXT, OPTIONAL),
    MEMBER("host", in.jobs.host, TEXT, OPTIONAL),
    MEMBER("states", in.jobs.states, TEXT, OPTIONAL),
    MEMBER("recovered_since_ms", in.jobs.recovered_since_ms, I64, OPTIONAL),
    MEMBER("missed_since_ms", in.jobs.missed_since_ms, I64, OPTIONAL),
    MEMBER("after", in.jobs.after, TEXT, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field JOB_LIST_out[] = {
    MISSING,
    HF_FIELD_LIST_AS("jobs", struct hf_request, out.jobs.items, out.jobs.count,
                     ALWAYS, hf_job_info_fields),
    MEMBER("more", out.jobs.more, BOOL, OPTIONAL),
#define HF_JOB_STATE(name, word, kind)                                         \
    MEMBER("total_" word, out.jobs.totals[HF_JOB_##name], U64, OPTIONAL),
#include "api/job_state.def"
#undef HF_JOB_STATE
    MEMBER("hidden_problems", out.jobs.hidden_problems, U64, OPTIONAL),
    MEMBER("now_ms", out.jobs.now_ms, I64, OPTIONAL),
    MEMBER("sealed", out.jobs.is_sealed, BOOL, OPTIONAL),
    MEMBER("moving", out.jobs.is_moving, BOOL, OPTIONAL),
    MEMBER("unrecorded", out.jobs.has_unrecorded, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

const struct hf_field hf_cron_job_fields[] = {
    HF_FIELD(struct hf_cron_job, key, TEXT, ALWAYS),
    HF_FIELD_AS("class", struct hf_cron_job, class_name, TEXT, ALWAYS),
    HF_FIELD(struct hf_cron_job, schedule, TEXT, OPTIONAL),
    HF_FIELD(struct hf_cron_job, zone, TEXT, OPTIONAL),
    HF_FIELD(struct hf_cron_job, delay_ms, I64, OPTIONAL),
    HF_FIELD(struct hf_cron_job, period_ms, I64, OPTIONAL),
    HF_FIELD(struct hf_cron_job, until_success, BOOL, OPTIONAL),
    HF_FIELD(struct hf_cron_job, has_interval, BOOL, OPTIONAL),
    HF_FIELD(struct hf_cron_job, command_digest, DECIMAL, OPTIONAL),
    HF_FIELD(struct hf_cron_job, work_digest, DECIMAL, OPTIONAL),
    HF_FIELD(struct hf_cron_job, command_since_ms, I64, OPTIONAL),
    HF_FIELD_AS("listed_ms", struct hf_cron_job, since_ms, I64, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field CRON_SYNC_in[] = {
    HF_CRON_LIST_FIELDS(struct hf_request, in.cron.),
    HF_FIELD_END,
};
#define CRON_SYNC_out nothing
const struct hf_field hf_cron_host_fields[] = {
    HF_FIELD_AS("host_id", struct hf_cron_host, id, TEXT, ALWAYS),
    HF_FIELD(struct hf_cron_host, identity, TEXT, ALWAYS),
    HF_FIELD(struct hf_cron_host, host, TEXT, ALWAYS),
    HF_FIELD_AS("synced_ms", struct hf_cron_host, seen_ms, I64, ALWAYS),
    HF_FIELD_AS("silent", struct hf_cron_host, is_silent, BOOL, OPTIONAL),
    HF_FIELD(struct hf_cron_host, has_own_jobs, BOOL, OPTIONAL),
    HF_FIELD(struct hf_cron_host, problem, TEXT, OPTIONAL),
    HF_FIELD(struct hf_cron_host, unwatched, U32, OPTIONAL),
    HF_FIELD_AS("listed_classes", struct hf_cron_host, classes, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field CRON_HOSTS_in[] = {
    CLUSTER,
    MEMBER("after", in.cron_hosts.after, TEXT, OPTIONAL),
    MEMBER("troubled", in.cron_hosts.only_troubled, BOOL, OPTIONAL),
    MEMBER("with_unwatched", in.cron_hosts.with_unwatched, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field CRON_HOSTS_out[] = {
    HF_FIELD_LIST_AS("cron_hosts", struct hf_request, out.cron_hosts.items,
                     out.cron_hosts.count, ALWAYS, hf_cron_host_fields),
    MEMBER("more", out.cron_hosts.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field OUTPUT_PUT_in[] = {
    MEMBER("token", in.output.token, DECIMAL, ALWAYS),
    HF_FIELD_STRING_AS("output", struct hf_request, in.output.text, ALWAYS,
                       HF_OUTPUT_SIZE),
    HF_FIELD_END,
};
#define OUTPUT_PUT_out nothing
#define OUTPUT_SHOW_in SHOW_in
static const struct hf_field OUTPUT_SHOW_out[] = {
    MEMBER("token", out.output.token, DECIMAL, OPTIONAL),
    HF_FIELD_STRING_AS("output", struct hf_request, out.output.text, OPTIONAL,
                       HF_OUTPUT_SIZE),
    MEMBER("failure_ms", out.output.failure_ms, I64, OPTIONAL),
    HF_FIELD_STRING_AS("failure_output", struct hf_request,
                       out.output.failure_text, OPTIONAL, HF_OUTPUT_SIZE),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field FORCE_in[] = {
    CLUSTER,
    MEMBER("token", in.force.token, DECIMAL, ALWAYS),
    MEMBER("reason", in.force.reason, TEXT, ALWAYS),
    MEMBER("session", in.force.session, TEXT, OPTIONAL),
    MEMBER("dry_run", in.force.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field APPROVE_in[] = {
    CLUSTER,
    MEMBER("id", in.force.id, TEXT, ALWAYS),
    MEMBER("digits", in.force.digits, TEXT, OPTIONAL),
    MEMBER("dry_run", in.force.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field FORCE_LIST_in[] = {
    CLUSTER,
    PARTIAL,
    MEMBER("prefix", key, TEXT, OPTIONAL),
    MEMBER("all", in.force.all, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field FORCE_LIST_out[] = {
    MISSING,
    HF_FIELD_LIST_AS("requests", struct hf_request, out.forces.items,
                     out.forces.count, ALWAYS, hf_force_fields),
    MEMBER("more", out.forces.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
#define FORCE_out FORCE_LIST_out
#define APPROVE_out FORCE_LIST_out

static const struct hf_field SHOW_in[] = {CLUSTER, HF_FIELD_END};
static const struct hf_field LIST_in[] = {
    CLUSTER,
    PARTIAL,
    MEMBER("prefix", key, TEXT, OPTIONAL),
    MEMBER("after", in.list.after, TEXT, OPTIONAL),
    MEMBER("limit", in.list.limit, U32, OPTIONAL),
    MEMBER("ended", in.list.ended, BOOL, OPTIONAL),
    MEMBER("refused_ms", in.list.refused_ms, U64, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field LIST_out[] = {
    MISSING,
    HOLDERS(out.records),
    WAITING(out.records),
    MEMBER("next", out.records.next, TEXT, OPTIONAL),
    MEMBER("held", out.records.held, U64, OPTIONAL),
    MEMBER("more", out.records.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field WATCH_in[] = {
    CLUSTER,
    MEMBER("prefix", key, TEXT, OPTIONAL),
    MEMBER("whole", exact_key, BOOL, OPTIONAL),
    MEMBER("after", in.watch.after, U64, ALWAYS),
    MEMBER("until", in.watch.until, U64, OPTIONAL),
    MEMBER("skip", in.watch.skip, U32, OPTIONAL),
    MEMBER("most", in.watch.most, U32, OPTIONAL),
    MEMBER("not_started", in.watch.not_started, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field WATCH_out[] = {
    HF_FIELD_LIST_AS("events", struct hf_request, out.watch.events,
                     out.watch.event_count, ALWAYS, hf_event_fields),
    MEMBER("revision", out.watch.revision, U64, OPTIONAL),
    MEMBER("more", out.watch.more, BOOL, OPTIONAL),
    MEMBER("missed", out.watch.missed, BOOL, OPTIONAL),
    MEMBER("compacted", out.watch.compacted, U64, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

#define POSITION(name, at)                                                     \
    MEMBER(name "_epoch", at.epoch, U32, OPTIONAL),                            \
        MEMBER(name "_lineage", at.lineage, TEXT, OPTIONAL),                   \
        MEMBER(name "_revision", at.revision, DECIMAL, OPTIONAL),              \
        MEMBER(name "_index", at.index, U32, OPTIONAL)
static const struct hf_field TRAIL_in[] = {
    CLUSTER,
    MEMBER("prefix", key, TEXT, OPTIONAL),
    MEMBER("whole", exact_key, BOOL, OPTIONAL),
    POSITION("after", in.trail.after),
    MEMBER("after_run", in.trail.after_run.id, U64, OPTIONAL),
    MEMBER("after_hash", in.trail.after_run.hash, U32, OPTIONAL),
    MEMBER("runs", in.trail.wants_runs, BOOL, OPTIONAL),
    MEMBER("from_ms", in.trail.from_ms, I64, OPTIONAL),
    MEMBER("until_ms", in.trail.until_ms, I64, OPTIONAL),
    MEMBER("epoch", in.trail.epoch, U32, OPTIONAL),
    MEMBER("revision", in.trail.revision, U64, OPTIONAL),
    MEMBER("last", in.trail.last, U32, OPTIONAL),
    MEMBER("skip_runs", in.trail.skip_runs, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field job_fields[] = {
    HF_FIELD(struct hf_job_totals, key, TEXT, ALWAYS),
    HF_FIELD(struct hf_job_totals, runs, U64, ALWAYS),
    HF_FIELD(struct hf_job_totals, failures, U64, ALWAYS),
    HF_FIELD(struct hf_job_totals, gave_up, U64, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field TRAIL_out[] = {
    HF_FIELD_LIST_AS("rows", struct hf_request, out.trail.rows,
                     out.trail.row_count, ALWAYS, hf_audit_row_fields),
    HF_FIELD_LIST_AS("runs", struct hf_request, out.trail.runs,
                     out.trail.run_count, OPTIONAL, hf_run_fields),
    HF_FIELD_LIST_AS("jobs", struct hf_request, out.trail.jobs,
                     out.trail.job_count, OPTIONAL, job_fields),
    MEMBER("more", out.trail.more, BOOL, OPTIONAL),
    POSITION("next", out.trail.next),
    MEMBER("next_run", out.trail.next_run.id, U64, OPTIONAL),
    MEMBER("next_hash", out.trail.next_run.hash, U32, OPTIONAL),
    MEMBER("current", out.trail.is_current, BOOL, OPTIONAL),
    MEMBER("hides", out.trail.hides, BOOL, OPTIONAL),
    MEMBER("now_ms", out.trail.now_ms, I64, OPTIONAL),
    MEMBER("whole_ms", out.trail.watermark_ms, I64, OPTIONAL),
    MEMBER("missing_ms", out.trail.missing_ms, I64, OPTIONAL),
    MEMBER("gap_ms", out.trail.gap_ms, I64, OPTIONAL),
    MEMBER("gap_token", out.trail.gap_token, DECIMAL, OPTIONAL),
    MEMBER("clock_steps", out.trail.clock_steps, U32, OPTIONAL),
    MEMBER("from_ms", out.trail.from_ms, I64, OPTIONAL),
    MEMBER("began_ms", out.trail.began_ms, I64, OPTIONAL),
    MEMBER("clusters", out.trail.clusters, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field EPOCH_SHOW_in[] = {
    CLUSTER,
    MEMBER("skip_leases", in.epoch_show.skip_leases, BOOL, OPTIONAL),
    MEMBER("prefix", key, TEXT, OPTIONAL),
    MEMBER("whole", exact_key, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field EPOCH_SHOW_out[] = {
    CLUSTER,
    MEMBER("exists", out.epoch.exists, BOOL, ALWAYS),
    MEMBER("epoch", out.epoch.epoch, U32, ALWAYS),
    MEMBER("sealed", out.epoch.sealed, BOOL, OPTIONAL),
    MEMBER("store_id", out.epoch.store_id, TEXT, OPTIONAL),
    MEMBER("by", out.epoch.by, TEXT, OPTIONAL),
    MEMBER("why", out.epoch.why, TEXT, OPTIONAL),
    MEMBER("at_ms", out.epoch.at_wall_ms, I64, OPTIONAL),
    MEMBER("record_revision", out.epoch.revision, U64, OPTIONAL),
    MEMBER("revision", out.epoch.store_revision, U64, OPTIONAL),
    MEMBER("restored_epoch", out.epoch.restored_epoch, U32, OPTIONAL),
    MEMBER("restored_after", out.epoch.restored_after, U64, OPTIONAL),
    MEMBER("longest_lease_ms", out.epoch.longest_lease_ms, I64, OPTIONAL),
    MEMBER("next_epoch", out.epoch.next, U32, OPTIONAL),
    MEMBER("failed_check", out.epoch.checks.failed, TEXT, OPTIONAL),
    MEMBER("witness_here", out.epoch.checks.last_seen_here, U32, OPTIONAL),
    MEMBER("witness_sealer", out.epoch.checks.last_seen_sealer, U32, OPTIONAL),
    MEMBER("arbiters_unheard", out.epoch.checks.unheard, U32, OPTIONAL),
    MEMBER("members", out.epoch.checks.members, U32, OPTIONAL),
    MEMBER("members_agree", out.epoch.checks.members_agree, U32, OPTIONAL),
    MEMBER("has_state_file", out.epoch.checks.has_state_file, BOOL, OPTIONAL),
    MEMBER("name", out.epoch.name, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field EPOCH_ADVANCE_in[] = {
    CLUSTER,
    MEMBER("record_revision", in.advance.revision, U64, OPTIONAL),
    MEMBER("by", in.advance.by, TEXT, OPTIONAL),
    MEMBER("why", in.advance.why, TEXT, OPTIONAL),
    MEMBER("name", in.advance.name, TEXT, OPTIONAL),
    MEMBER("above", in.advance.above, U32, OPTIONAL),
    MEMBER("unwitnessed", in.advance.unwitnessed, BOOL, OPTIONAL),
    MEMBER("now", in.advance.now, BOOL, OPTIONAL),
    HF_FIELD_END,
};

static const struct hf_field map_fields[] = {
    HF_FIELD_AS("cluster", struct hf_map_info, config.name, TEXT, OPTIONAL),
    HF_FIELD_AS("clusters", struct hf_map_info, config.clusters, TEXT,
                OPTIONAL),
    HF_MAP_FIELDS("arbiter_", struct hf_map_info, config.map.),
    HF_MAP_RECORD_FIELDS(struct hf_map_info, record.),
    HF_FIELD_AS("record_revision", struct hf_map_info, revision, U64, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field MAP_SHOW_out[] = {
    HF_FIELD_LIST_AS("maps", struct hf_request, out.maps.items, out.maps.count,
                     ALWAYS, map_fields),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field MAP_MOVE_in[] = {
    CLUSTER,
    MEMBER("record_revision", in.step.revision, U64, ALWAYS),
    MEMBER("finish", in.step.finish, BOOL, OPTIONAL),
    MEMBER("gains", in.step.gains, BOOL, OPTIONAL),
    MEMBER("ids", in.step.ids, HEX, ALWAYS),
    HF_FIELD_END,
};

static const struct hf_field job_copy_fields[] = {
    HF_FIELD(struct hf_job_copy, key, TEXT, ALWAYS),
    HF_FIELD(struct hf_job_copy, record, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
#define JOB_COPIES(at)                                                         \
    HF_FIELD_LIST_AS("copies", struct hf_request, at.items, at.count,          \
                     OPTIONAL, job_copy_fields)
static const struct hf_field JOB_EXPORT_in[] = {
    CLUSTER, MEMBER("after", in.list.after, TEXT, OPTIONAL), HF_FIELD_END};
static const struct hf_field JOB_EXPORT_out[] = {JOB_COPIES(out.copies),
                                                 HF_FIELD_IGNORE_OTHERS};
static const struct hf_field JOB_IMPORT_in[] = {CLUSTER, JOB_COPIES(in.copies),
                                                HF_FIELD_END};
#define JOB_IMPORT_out nothing

static const struct hf_field freeze_fields[] = {
    HF_FIELD(struct hf_freeze, prefix, TEXT, ALWAYS),
    HF_FIELD(struct hf_freeze, by, TEXT, ALWAYS),
    HF_FIELD(struct hf_freeze, why, TEXT, ALWAYS),
    HF_FIELD_AS("since_ms", struct hf_freeze, since_wall_ms, I64, ALWAYS),
    HF_FIELD_AS("until_ms", struct hf_freeze, until_wall_ms, I64, ALWAYS),
    HF_FIELD(struct hf_freeze, delays, BOOL, OPTIONAL),
    HF_FIELD(struct hf_freeze, clusters_without, U32, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field FREEZE_in[] = {
    CLUSTER,
    MEMBER("prefix", key, TEXT, ALWAYS),
    MEMBER("until_ms", in.freeze.until_wall_ms, I64, ALWAYS),
    MEMBER("why", in.freeze.why, TEXT, ALWAYS),
    MEMBER("delays", in.freeze.delays, BOOL, OPTIONAL),
    MEMBER("dry_run", in.freeze.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field THAW_in[] = {
    CLUSTER,
    MEMBER("prefix", key, TEXT, ALWAYS),
    MEMBER("why", in.freeze.why, TEXT, OPTIONAL),
    MEMBER("of_others", in.freeze.lifts_others, BOOL, OPTIONAL),
    MEMBER("dry_run", in.freeze.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field FREEZE_LIST_in[] = {
    CLUSTER, PARTIAL, MEMBER("for_key", key, TEXT, OPTIONAL), HF_FIELD_END};
static const struct hf_field FREEZE_LIST_out[] = {
    MISSING,
    HF_FIELD_LIST_AS("freezes", struct hf_request, out.freezes.items,
                     out.freezes.count, ALWAYS, freeze_fields),
    HF_FIELD_IGNORE_OTHERS,
};
#define FREEZE_out FREEZE_LIST_out
#define THAW_out FREEZE_LIST_out

#define QUOTA(name, member, kind)                                              \
    HF_FIELD_AS(name, struct hf_quota_info, member, kind, OPTIONAL)
static const struct hf_field quota_fields[] = {
    QUOTA("namespace", name, TEXT),
    QUOTA("class", class_name, TEXT),
    QUOTA("cluster", cluster, TEXT),
    QUOTA("holds", used[HF_QUOTA_HOLDS], U64),
    QUOTA("holds_max", limits[HF_QUOTA_HOLDS], I64),
    QUOTA("waiters", used[HF_QUOTA_WAITERS], U64),
    QUOTA("waiters_max", limits[HF_QUOTA_WAITERS], I64),
    QUOTA("rate_max", limits[HF_QUOTA_RATE], I64),
    QUOTA("refused", refused, U64),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field QUOTA_LIST_in[] = {
    CLUSTER, PARTIAL, MEMBER("prefix", key, TEXT, OPTIONAL), HF_FIELD_END};
static const struct hf_field QUOTA_LIST_out[] = {
    MISSING,
    HF_FIELD_LIST_AS("quotas", struct hf_request, out.quotas.items,
                     out.quotas.count, ALWAYS, quota_fields),
    MEMBER("more", out.quotas.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

#define ENROLLMENT(name, member, kind)                                         \
    MEMBER(name, in.enrollment.member, kind, ALWAYS)
#define ENROLLMENT_LIST(items, count, of)                                      \
    HF_FIELD_LIST_AS(#items, struct hf_request, out.enrollment.items,          \
                     out.enrollment.count, ALWAYS, of)
static const struct hf_field JOIN_TOKEN_CREATE_in[] = {
    ENROLLMENT("names", token.names, TEXT),
    ENROLLMENT("uses", token.uses, U32),
    ENROLLMENT("ttl_ms", ttl_ms, I64),
    MEMBER("replaces", in.enrollment.token.replaces, BOOL, OPTIONAL),
    MEMBER("ephemeral", in.enrollment.token.is_ephemeral, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field JOIN_TOKEN_CREATE_out[] = {
    MEMBER("join_token", out.enrollment.line, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS};
static const struct hf_field JOIN_TOKEN_REVOKE_in[] = {
    ENROLLMENT("id", token.id, TEXT), HF_FIELD_END};
#define JOIN_TOKEN_REVOKE_out nothing
#define JOIN_TOKEN_LIST_in HOST_LIST_in
static const struct hf_field JOIN_TOKEN_LIST_out[] = {
    ENROLLMENT_LIST(tokens, token_count, hf_join_token_fields),
    MEMBER("more", out.enrollment.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field certificate_fields[] = {
    HF_FIELD(struct hf_certificate, pem, TEXT, ALWAYS), HF_FIELD_IGNORE_OTHERS};
static const struct hf_field HOST_ENROLL_in[] = {
    ENROLLMENT("join_secret", secret, HEX),
    ENROLLMENT("name", host.name, TEXT),
    ENROLLMENT("public_key", host.public_key, HEX),
    MEMBER("dry_run", in.enrollment.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field HOST_ENROLL_out[] = {
    ENROLLMENT_LIST(certificates, certificate_count, certificate_fields),
    MEMBER("expires_ms", out.enrollment.host.expires_ms, I64, OPTIONAL),
    MEMBER("replaces", out.enrollment.replaces, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field HOST_RENEW_in[] = {
    ENROLLMENT("public_key", host.public_key, HEX),
    MEMBER("dry_run", in.enrollment.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
#define HOST_RENEW_out HOST_ENROLL_out
static const struct hf_field HOST_RECORD_in[] = {
    ENROLLMENT("name", host.name, TEXT),
    ENROLLMENT("public_key", host.public_key, HEX),
    ENROLLMENT("issued_ms", host.issued_ms, I64),
    ENROLLMENT("expires_ms", host.expires_ms, I64),
    HF_FIELD_END,
};
#define HOST_RECORD_out nothing
static const struct hf_field HOST_LIST_in[] = {
    MEMBER("after", in.enrollment.after, TEXT, OPTIONAL), HF_FIELD_END};
static const struct hf_field HOST_LIST_out[] = {
    ENROLLMENT_LIST(hosts, host_count, hf_host_fields),
    MEMBER("more", out.enrollment.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

const struct hf_wire_row hf_wire_rows[HF_REQUEST_COUNT] = {
#define HF_REQUEST(name, op, method, path, ...)                                \
    [HF_REQUEST_##name] = {method, path, name##_in, name##_out},
#include "api/request.def"
#undef HF_REQUEST
};

bool hf_wire_has_query(const struct hf_wire_row *row)
{
    return strcmp(row->method, "GET") == 0 ||
           strcmp(row->method, "DELETE") == 0;
}

void hf_json_answer(struct hf_json *json, const struct hf_request *request)
{
    hf_json_fields(json, hf_wire_rows[request->kind].out, request);
}
