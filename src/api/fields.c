/* SPDX-License-Identifier: Apache-2.0 */
#include "api/fields.h"

static const char *const kind_names[] = {"hold", "share", "waiter", "floor",
                                         NULL};
static const char *const error_names[] = {
#define HF_ERR(name, word, status, text) [HF_ERR_##name] = word,
#include "base/err.def"
#undef HF_ERR
    NULL,
};

/* Who holds or wants a key. `at` is where the struct hf_holder is. */
#define WHO(type, at)                                                          \
    HF_FIELD_AS("host", type, at host, TEXT, OPTIONAL),                        \
        HF_FIELD_AS("pid", type, at pid, U32, OPTIONAL),                       \
        HF_FIELD_AS("pid_namespace", type, at pid_namespace, U64, OPTIONAL),   \
        HF_FIELD_AS("uid", type, at uid, U32, OPTIONAL),                       \
        HF_FIELD_AS("program", type, at program, TEXT, OPTIONAL),              \
        HF_FIELD_AS("note", type, at note, TEXT, OPTIONAL)

/* A record of a key. `at` is where the struct hf_hold_info is. */
#define INFO(type, at)                                                         \
    HF_FIELD_NAMES_AS("kind", type, at kind, ALWAYS, kind_names),              \
        HF_FIELD_AS("key", type, at key, TEXT, ALWAYS),                        \
        HF_FIELD_AS("token", type, at token, DECIMAL, OPTIONAL),               \
        HF_FIELD_NAMES_AS("mode", type, at who.mode, ALWAYS, hf_mode_names),   \
        HF_FIELD_AS("class", type, at who.class_name, TEXT, OPTIONAL),         \
        WHO(type, at who.),                                                    \
        HF_FIELD_AS("since_ms", type, at who.since_wall_ms, I64, OPTIONAL),    \
        HF_FIELD_AS("age_ms", type, at age_ms, I64, OPTIONAL),                 \
        HF_FIELD_AS("session", type, at who.session, TEXT, OPTIONAL),          \
        HF_FIELD_AS("grant", type, at who.grant, HEX, OPTIONAL),               \
        HF_FIELD_AS("epoch", type, at who.epoch, U32, OPTIONAL),               \
        HF_FIELD_AS("created", type, at created, U64, OPTIONAL),               \
        HF_FIELD_AS("revoked", type, at revoked, BOOL, OPTIONAL),              \
        HF_FIELD_AS("lease_known", type, at lease_known, BOOL, OPTIONAL),      \
        HF_FIELD_AS("ttl_ms", type, at lease_ttl_ms, I64, OPTIONAL),           \
        HF_FIELD_AS("remaining_ms", type, at lease_remaining_ms, I64,          \
                    OPTIONAL)

/* How a job ended. `at` is where the struct hf_result is. */
#define RESULT(type, at)                                                       \
    HF_FIELD_NAMES_AS("outcome", type, at ending, OPTIONAL, hf_ending_names),  \
        HF_FIELD_AS("status", type, at status, U32, OPTIONAL),                 \
        HF_FIELD_AS("ran_ms", type, at ran_ms, I64, OPTIONAL),                 \
        HF_FIELD_AS("waited_ms", type, at waited_ms, I64, OPTIONAL)

static const struct hf_field info_fields[] = {
    INFO(struct hf_hold_info, ),
    RESULT(struct hf_hold_info, result.),
    HF_FIELD(struct hf_hold_info, refused, U32, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

/* `at` is where the struct hf_force_words is. */
#define WORDS(type, at)                                                        \
    HF_FIELD_AS("id", type, at id, TEXT, OPTIONAL),                            \
        HF_FIELD_AS("asked_by", type, at asked_by, TEXT, OPTIONAL),            \
        HF_FIELD_AS("approved_by", type, at approved_by, TEXT, OPTIONAL),      \
        HF_FIELD_AS("reason", type, at reason, TEXT, OPTIONAL)

static const struct hf_field force_fields[] = {
    WORDS(struct hf_force, words.),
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

static const struct hf_field event_fields[] = {
    HF_FIELD_NAMES_AS("event", struct hf_event, kind, ALWAYS, hf_event_names),
    HF_FIELD_AS("revision", struct hf_event, revision, U64, ALWAYS),
    HF_FIELD_AS("at_ms", struct hf_event, wall_ms, I64, OPTIONAL),
    INFO(struct hf_event, info.),
    WORDS(struct hf_event, force.),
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
    HF_FIELD_IGNORE_OTHERS,
};

/* ---- the members of a struct hf_wire_call ------------------------------------ */

#define CALL(name, member, kind, need)                                         \
    HF_FIELD_AS(name, struct hf_wire_call, member, kind, need)

#define CLASS CALL("class", request.class_name, TEXT, OPTIONAL)
#define CLUSTER CALL("cluster", request.cluster, TEXT, OPTIONAL)
#define TTL CALL("ttl_ms", request.ttl_ms, I64, OPTIONAL)
#define SESSION CALL("session", request.session.id, TEXT, OPTIONAL)
#define SECRET CALL("secret", request.secret, HEX, OPTIONAL)
#define UNSURE CALL("unsure", request.session.was_unsure, BOOL, OPTIONAL)
#define HOLDERS                                                                \
    HF_FIELD_LIST_AS("holders", struct hf_wire_call, request.infos,                 \
                     request.info_count, OPTIONAL, info_fields)
#define WAITING CALL("waiting", request.waiting, U64, OPTIONAL)
#define HOLD                                                                   \
    CALL("token", hold.token, DECIMAL, OPTIONAL),                              \
        CALL("grant", hold.grant, HEX, OPTIONAL),                              \
        HF_FIELD_NAMES_AS("mode", struct hf_wire_call, hold.mode, OPTIONAL,         \
                          hf_mode_names)

static const struct hf_field nothing[] = {HF_FIELD_END};
#define DESCRIBE_in nothing
#define SESSION_CLOSE_out nothing
#define MIN_HOLD_out nothing
#define MAP_SHOW_in SHOW_in
#define SHOW_out LIST_out
#define RELEASE_out LIST_out
#define MAP_MOVE_out nothing
#define EPOCH_ADVANCE_out EPOCH_SHOW_out
/* Never on the wire: it is only for a store on the same machine. */
#define JOB_in nothing
#define JOB_out nothing

static const struct hf_field DESCRIBE_out[] = {
    CALL("class", request.rules.name, TEXT, ALWAYS),
    CALL("ttl_min_ms", request.rules.ttl_min_ms, I64, ALWAYS),
    CALL("ttl_default_ms", request.rules.ttl_default_ms, I64, ALWAYS),
    CALL("ttl_max_ms", request.rules.ttl_max_ms, I64, ALWAYS),
    CALL("wait_default_ms", request.rules.wait_default_ms, I64, OPTIONAL),
    CALL("wait_max_ms", request.rules.wait_max_ms, I64, OPTIONAL),
    CALL("hold_max_ms", request.rules.hold_max_ms, I64, OPTIONAL),
    CALL("hold_min_ms", request.rules.hold_min_ms, I64, OPTIONAL),
    CALL("slots", request.rules.slots, I64, OPTIONAL),
    CALL("one_per_host", request.rules.one_per_host, BOOL, OPTIONAL),
    CALL("shared", request.rules.shared, BOOL, OPTIONAL),
    CALL("fails_open", request.rules.fails_open, BOOL, OPTIONAL),
    CALL("fenced", request.rules.fenced, BOOL, OPTIONAL),
    CALL("key", request.rules.key, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field risk_fields[] = {
    HF_FIELD_AS("class", struct hf_class, name, TEXT, ALWAYS),
    HF_FIELD_AS("owner", struct hf_class, waiver.owner, TEXT, ALWAYS),
    HF_FIELD_AS("expires", struct hf_class, waiver.expires, TEXT, ALWAYS),
    HF_FIELD_AS("why", struct hf_class, waiver.why, TEXT, ALWAYS),
    HF_FIELD_IGNORE_OTHERS,
};
#define RISK_in nothing
static const struct hf_field RISK_out[] = {
    HF_FIELD_LIST_AS("risks", struct hf_wire_call, request.risks, request.risk_count,
                     ALWAYS, risk_fields),
    CALL("more", request.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field SESSION_OPEN_in[] = {
    SECRET, CLASS, TTL, CALL("for_key", request.key, TEXT, OPTIONAL),
    HF_FIELD_END};
static const struct hf_field SESSION_OPEN_out[] = {SESSION, TTL,
                                                   HF_FIELD_IGNORE_OTHERS};

static const struct hf_field SESSION_CLOSE_in[] = {SECRET, HF_FIELD_END};

static const struct hf_field ACQUIRE_in[] = {
    SECRET,
    CLASS,
    SESSION,
    TTL,
    HF_FIELD_NAMES_AS("mode", struct hf_wire_call, request.mode, OPTIONAL,
                      hf_mode_names),
    CALL("wait_ms", request.wait_ms, I64, OPTIONAL),
    CALL("grant", request.grant, HEX, OPTIONAL),
    WHO(struct hf_wire_call, request.holder.),
    HF_FIELD_END,
};
static const struct hf_field ACQUIRE_out[] = {
    CALL("token", request.token, DECIMAL, OPTIONAL),
    CALL("grant", request.grant, HEX, OPTIONAL),
    SESSION,
    TTL,
    UNSURE,
    CALL("waited", request.waited, BOOL, OPTIONAL),
    CALL("place", request.place, U64, OPTIONAL),
    WAITING,
    HOLDERS,
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field MIN_HOLD_in[] = {
    SECRET,
    SESSION,
    HOLD,
    CALL("keep_ms", request.keep_ms, I64, ALWAYS),
    WHO(struct hf_wire_call, request.holder.),
    HF_FIELD_END,
};

static const struct hf_field renewed_fields[] = {
    HF_FIELD(struct hf_hold_ref, key, TEXT, ALWAYS),
    HF_FIELD(struct hf_hold_ref, token, DECIMAL, ALWAYS),
    HF_FIELD(struct hf_hold_ref, grant, HEX, ALWAYS),
    HF_FIELD_NAMES(struct hf_hold_ref, mode, OPTIONAL, hf_mode_names),
    HF_FIELD(struct hf_hold_ref, stands, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
#define HOLDS                                                                  \
    HF_FIELD_LIST_AS("holds", struct hf_wire_call, request.holds,                   \
                     request.hold_count, OPTIONAL, renewed_fields)
static const struct hf_field RENEW_in[] = {SECRET, HOLDS, HF_FIELD_END};
static const struct hf_field RENEW_out[] = {TTL, HOLDS, HF_FIELD_IGNORE_OTHERS};

static const struct hf_field RELEASE_in[] = {
    SECRET,
    CLUSTER,
    HOLD,
    SESSION,
    UNSURE,
    CALL("last", request.last, BOOL, OPTIONAL),
    RESULT(struct hf_wire_call, request.result.),
    HF_FIELD_END,
};

static const struct hf_field NOT_STARTED_in[] = {
    CLASS,
    HF_FIELD_NAMES_AS("mode", struct hf_wire_call, request.mode, OPTIONAL,
                      hf_mode_names),
    CALL("grant", request.grant, HEX, OPTIONAL),
    CALL("status", request.result.status, U32, OPTIONAL),
    WHO(struct hf_wire_call, request.holder.),
    HF_FIELD_END,
};
#define NOT_STARTED_out nothing

static const struct hf_field FORCE_in[] = {
    CLUSTER,
    CALL("token", request.force.token, DECIMAL, ALWAYS),
    CALL("reason", request.force.reason, TEXT, ALWAYS),
    CALL("session", request.force.session, TEXT, OPTIONAL),
    CALL("dry_run", request.force.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field APPROVE_in[] = {
    CLUSTER,
    CALL("id", request.force.id, TEXT, ALWAYS),
    CALL("digits", request.force.digits, TEXT, OPTIONAL),
    CALL("dry_run", request.force.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field FORCE_LIST_in[] = {
    CLUSTER,
    CALL("prefix", request.key, TEXT, OPTIONAL),
    CALL("all", request.force.all, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field FORCE_LIST_out[] = {
    HF_FIELD_LIST_AS("requests", struct hf_wire_call, request.forces,
                     request.force_count, ALWAYS, force_fields),
    CALL("more", request.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
#define FORCE_out FORCE_LIST_out
#define APPROVE_out FORCE_LIST_out

static const struct hf_field SHOW_in[] = {CLUSTER, HF_FIELD_END};
static const struct hf_field LIST_in[] = {
    CLUSTER,
    CALL("prefix", request.key, TEXT, OPTIONAL),
    CALL("limit", request.limit, U32, OPTIONAL),
    CALL("ended", request.ended, BOOL, OPTIONAL),
    CALL("refused_ms", request.refused_ms, U64, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field LIST_out[] = {
    HOLDERS,
    WAITING,
    CALL("held", request.held, U64, OPTIONAL),
    CALL("more", request.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field WATCH_in[] = {
    CLUSTER,
    CALL("prefix", request.key, TEXT, OPTIONAL),
    CALL("whole", request.whole, BOOL, OPTIONAL),
    CALL("after", request.after, U64, ALWAYS),
    CALL("until", request.until, U64, OPTIONAL),
    CALL("skip", request.skip, U32, OPTIONAL),
    CALL("most", request.most, U32, OPTIONAL),
    CALL("not_started", request.ended, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field WATCH_out[] = {
    HF_FIELD_LIST_AS("events", struct hf_wire_call, request.events,
                     request.event_count, ALWAYS, event_fields),
    CALL("revision", request.revision, U64, OPTIONAL),
    CALL("more", request.more, BOOL, OPTIONAL),
    CALL("missed", request.missed, BOOL, OPTIONAL),
    CALL("compacted", request.compacted, U64, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

static const struct hf_field BOOKMARK_in[] = {
    CLUSTER,
    CALL("name", request.key, TEXT, ALWAYS),
    CALL("after", request.after, U64, OPTIONAL),
    CALL("remove", request.last, BOOL, OPTIONAL),
    HF_FIELD_END,
};
#define BOOKMARK_out nothing

static const struct hf_field EPOCH_SHOW_in[] = {
    CLUSTER,
    CALL("skip_leases", request.now, BOOL, OPTIONAL),
    CALL("prefix", request.key, TEXT, OPTIONAL),
    CALL("whole", request.whole, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field EPOCH_SHOW_out[] = {
    CLUSTER,
    CALL("exists", request.epoch.exists, BOOL, ALWAYS),
    CALL("epoch", request.epoch.epoch, U32, ALWAYS),
    CALL("sealed", request.epoch.sealed, BOOL, OPTIONAL),
    CALL("store_id", request.epoch.store_id, TEXT, OPTIONAL),
    CALL("by", request.epoch.by, TEXT, OPTIONAL),
    CALL("why", request.epoch.why, TEXT, OPTIONAL),
    CALL("at_ms", request.epoch.at_wall_ms, I64, OPTIONAL),
    CALL("record_revision", request.epoch.revision, U64, OPTIONAL),
    CALL("revision", request.epoch.store_revision, U64, OPTIONAL),
    CALL("restored_epoch", request.epoch.restored_epoch, U32, OPTIONAL),
    CALL("restored_after", request.epoch.restored_after, U64, OPTIONAL),
    CALL("longest_lease_ms", request.epoch.longest_lease_ms, I64, OPTIONAL),
    CALL("next_epoch", request.epoch.next, U32, OPTIONAL),
    CALL("failed_check", request.epoch.checks.failed, TEXT, OPTIONAL),
    CALL("witness_here", request.epoch.checks.witness_here, U32, OPTIONAL),
    CALL("witness_sealer", request.epoch.checks.witness_sealer, U32, OPTIONAL),
    CALL("members", request.epoch.checks.members, U32, OPTIONAL),
    CALL("members_agree", request.epoch.checks.members_agree, U32, OPTIONAL),
    CALL("has_state_file", request.epoch.checks.has_state_file, BOOL, OPTIONAL),
    CALL("name", request.epoch.name, TEXT, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field EPOCH_ADVANCE_in[] = {
    CLUSTER,
    CALL("record_revision", request.epoch.revision, U64, OPTIONAL),
    CALL("by", request.epoch.by, TEXT, OPTIONAL),
    CALL("why", request.epoch.why, TEXT, OPTIONAL),
    CALL("name", request.epoch.name, TEXT, OPTIONAL),
    CALL("above", request.epoch.above, U32, OPTIONAL),
    CALL("unwitnessed", request.epoch.unwitnessed, BOOL, OPTIONAL),
    CALL("now", request.now, BOOL, OPTIONAL),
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
    HF_FIELD_LIST_AS("maps", struct hf_wire_call, request.maps, request.map_count,
                     ALWAYS, map_fields),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field MAP_MOVE_in[] = {
    CLUSTER,
    CALL("record_revision", request.step.revision, U64, ALWAYS),
    CALL("finish", request.step.finish, BOOL, OPTIONAL),
    CALL("gains", request.step.gains, BOOL, OPTIONAL),
    CALL("ids", request.step.ids, HEX, ALWAYS),
    HF_FIELD_END,
};

static const struct hf_field freeze_fields[] = {
    HF_FIELD(struct hf_freeze, prefix, TEXT, ALWAYS),
    HF_FIELD(struct hf_freeze, by, TEXT, ALWAYS),
    HF_FIELD(struct hf_freeze, why, TEXT, ALWAYS),
    HF_FIELD_AS("since_ms", struct hf_freeze, since_wall_ms, I64, ALWAYS),
    HF_FIELD_AS("until_ms", struct hf_freeze, until_wall_ms, I64, ALWAYS),
    HF_FIELD(struct hf_freeze, clusters_without, U32, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};
static const struct hf_field FREEZE_in[] = {
    CLUSTER,
    CALL("prefix", request.key, TEXT, ALWAYS),
    CALL("until_ms", request.freeze.until_wall_ms, I64, ALWAYS),
    CALL("why", request.freeze.why, TEXT, ALWAYS),
    CALL("dry_run", request.freeze.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field THAW_in[] = {
    CLUSTER,
    CALL("prefix", request.key, TEXT, ALWAYS),
    CALL("dry_run", request.freeze.dry_run, BOOL, OPTIONAL),
    HF_FIELD_END,
};
static const struct hf_field FREEZE_LIST_in[] = {
    CLUSTER, CALL("for_key", request.key, TEXT, OPTIONAL), HF_FIELD_END};
static const struct hf_field FREEZE_LIST_out[] = {
    HF_FIELD_LIST_AS("freezes", struct hf_wire_call, request.freezes,
                     request.freeze_count, ALWAYS, freeze_fields),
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
    CLUSTER, CALL("prefix", request.key, TEXT, OPTIONAL), HF_FIELD_END};
static const struct hf_field QUOTA_LIST_out[] = {
    HF_FIELD_LIST_AS("quotas", struct hf_wire_call, request.quotas,
                     request.quota_count, ALWAYS, quota_fields),
    CALL("more", request.more, BOOL, OPTIONAL),
    HF_FIELD_IGNORE_OTHERS,
};

const struct hf_wire_row hf_wire_rows[HF_REQUEST_COUNT] = {
#define HF_REQUEST(name, method, path, text)                                   \
    [HF_REQUEST_##name] = {method, path, name##_in, name##_out},
#include "api/request.def"
#undef HF_REQUEST
};
