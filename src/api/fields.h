/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tables that map the structs of requests and answers to JSON members
 * (base/field.h). wire.h is the interface for sending and receiving them.
 */
#ifndef HF_API_FIELDS_H
#define HF_API_FIELDS_H

#include "api/wire.h"
#include "base/field.h"

/*
 * How one kind of request looks in HTTP, with the fields of its input and its
 * answer.
 */
struct hf_wire_row {
    const char *method; /* "" if the request is never sent over HTTP */
    const char *path;   /* such as "locks/KEY" */
    const struct hf_field *in;
    const struct hf_field *out;
};

extern const struct hf_wire_row hf_wire_rows[HF_REQUEST_COUNT];

/*
 * Return whether the input goes into the URL's query (GET and DELETE).
 * Otherwise it goes into the body.
 */
bool hf_wire_has_query(const struct hf_wire_row *row);

/* Add the members of the request's answer to the open object. */
void hf_json_answer(struct hf_json *json, const struct hf_request *request);

/* The records in answers. The tools print them from these tables too. */
extern const struct hf_field hf_hold_fields[];  /* struct hf_hold_info */
extern const struct hf_field hf_force_fields[]; /* struct hf_force */
extern const struct hf_field hf_event_fields[]; /* struct hf_event */
extern const struct hf_field hf_risk_fields[];  /* struct hf_class */
extern const struct hf_field hf_job_info_fields[];
extern const struct hf_field hf_cron_host_fields[];
extern const struct hf_field hf_class_webhook_fields[];

/* The body of an HTTP error response. */
struct hf_wire_problem {
    char title[64];
    uint32_t status;
    char detail[HF_ERROR_TEXT_MAX];
    int code; /* enum hf_err */
    bool revoked;
    /* The arbiter's version; sent only with the code "usage". */
    char version[32];
    bool unsettled; /* see struct hf_request */
    bool may_pass;  /* see struct hf_request */
    bool foreign;   /* is_foreign of struct hf_request */
};

extern const struct hf_field hf_wire_problem_fields[];

/*
 * The JSON fields for all members of a struct hf_class except `digest`, used on
 * the wire and in the stored policy.
 */
#define HF_CLASS_MEMBER(name, member, kind)                                    \
    HF_FIELD_AS(name, struct hf_class, member, kind, OPTIONAL)
#define HF_CLASS_FIELDS                                                        \
    HF_CLASS_MEMBER("class", name, TEXT),                                      \
        HF_CLASS_MEMBER("ttl_min_ms", ttl_min_ms, I64),                        \
        HF_CLASS_MEMBER("ttl_default_ms", ttl_default_ms, I64),                \
        HF_CLASS_MEMBER("ttl_max_ms", ttl_max_ms, I64),                        \
        HF_CLASS_MEMBER("wait_default_ms", wait_default_ms, I64),              \
        HF_CLASS_MEMBER("wait_max_ms", wait_max_ms, I64),                      \
        HF_CLASS_MEMBER("hold_max_ms", hold_max_ms, I64),                      \
        HF_CLASS_MEMBER("warn_after_ms", warn_after_ms, I64),                  \
        HF_CLASS_MEMBER("once_per_ms", once_per_ms, I64),                      \
        HF_CLASS_MEMBER("slots", slots, I64),                                  \
        HF_CLASS_MEMBER("keep_output", keep_output, BOOL),                     \
        HF_CLASS_MEMBER("keep_all_output", keep_all_output, BOOL),             \
        HF_CLASS_MEMBER("entity", entity, BOOL),                               \
        HF_CLASS_MEMBER("shared", shared, BOOL),                               \
        HF_CLASS_MEMBER("fenced", fenced, BOOL),                               \
        HF_CLASS_MEMBER("fleet", fleet, BOOL),                                 \
        HF_CLASS_MEMBER("fails_open", fails_open, BOOL),                       \
        HF_CLASS_MEMBER("correctness", correctness, BOOL),                     \
        HF_CLASS_MEMBER("waiver_owner", waiver.owner, TEXT),                   \
        HF_CLASS_MEMBER("waiver_expires", waiver.expires, TEXT),               \
        HF_CLASS_MEMBER("waiver_why", waiver.why, TEXT),                       \
        HF_CLASS_MEMBER("quota_holds", quota[HF_QUOTA_HOLDS], I64),            \
        HF_CLASS_MEMBER("quota_waiters", quota[HF_QUOTA_WAITERS], I64),        \
        HF_CLASS_MEMBER("quota_rate", quota[HF_QUOTA_RATE], I64),              \
        HF_CLASS_MEMBER("key", key, TEXT),                                     \
        HF_CLASS_MEMBER("allow", allow, TEXT),                                 \
        HF_CLASS_MEMBER("operators", operators, TEXT),                         \
        HF_CLASS_MEMBER("reserves", reserves, TEXT)

extern const struct hf_field hf_policy_head_fields[];

/*
 * The fields of a struct hf_job_run, and of a struct hf_job_start, inside
 * `type`. `at` is the path to that struct with its trailing dot, and `prefix`
 * is put before the name of each field. Both leave out the run's `owner`, which
 * only the service may set.
 */
#define HF_JOB_RUN_FIELDS(prefix, type, at)                                    \
    HF_FIELD_AS(prefix "started_ms", type, at started_ms, I64, OPTIONAL),      \
        HF_FIELD_AS(prefix "run_id", type, at id, HEX, OPTIONAL),              \
        HF_FIELD_AS(prefix "period_ms", type, at period_ms, I64, OPTIONAL),    \
        HF_FIELD_AS(prefix "period_start_ms", type, at period_start_ms, I64,   \
                    OPTIONAL),                                                 \
        HF_FIELD_AS(prefix "scheduled_ms", type, at scheduled_ms, I64,         \
                    OPTIONAL),                                                 \
        HF_FIELD_AS(prefix "until_success", type, at until_success, BOOL,      \
                    OPTIONAL),                                                 \
        HF_FIELD_AS(prefix "may_repeat", type, at may_repeat, BOOL, OPTIONAL), \
        HF_FIELD_AS(prefix "service", type, at is_service, BOOL, OPTIONAL),    \
        HF_FIELD_AS(prefix "worker", type, at is_worker, BOOL, OPTIONAL),      \
        HF_FIELD_AS(prefix "warn_after_ms", type, at warn_after_ms, I64,       \
                    OPTIONAL),                                                 \
        HF_FIELD_AS(prefix "bystander", type, at is_bystander, BOOL,           \
                    OPTIONAL),                                                 \
        HF_FIELD_AS(prefix "expected", type, at is_expected, BOOL, OPTIONAL)
#define HF_JOB_START_FIELDS(prefix, type, at)                                  \
    HF_FIELD_AS(prefix "started_ms", type, at run.started_ms, I64, OPTIONAL),  \
        HF_FIELD_AS(prefix "period_ms", type, at run.period_ms, I64,           \
                    OPTIONAL),                                                 \
        HF_FIELD_AS(prefix "identity", type, at identity, TEXT, OPTIONAL),     \
        HF_FIELD_AS(prefix "host", type, at host, TEXT, OPTIONAL),             \
        HF_FIELD_AS(prefix "pid", type, at pid, U32, OPTIONAL),                \
        HF_FIELD_AS(prefix "uid", type, at uid, U32, OPTIONAL),                \
        HF_FIELD_AS(prefix "program", type, at program, TEXT, OPTIONAL)

/* The fields of a struct hf_cron_list at `at`, on the wire and in the store. */
extern const struct hf_field hf_cron_job_fields[];
#define HF_CRON_LIST_FIELDS(type, at)                                          \
    HF_FIELD_AS("host", type, at host, TEXT, ALWAYS),                          \
        HF_FIELD_AS("machine", type, at machine, TEXT, OPTIONAL),              \
        HF_FIELD_AS("user", type, at user, TEXT, OPTIONAL),                    \
        HF_FIELD_AS("uid", type, at uid, U32, OPTIONAL),                       \
        HF_FIELD_AS("part", type, at part, U32, OPTIONAL),                     \
        HF_FIELD_AS("parts", type, at parts, U32, ALWAYS),                     \
        HF_FIELD_AS("zone", type, at zone, TEXT, ALWAYS),                      \
        HF_FIELD_AS("problem", type, at problem, TEXT, OPTIONAL),              \
        HF_FIELD_AS("more_problems", type, at more_problems, U32, OPTIONAL),   \
        HF_FIELD_AS("unwatched", type, at unwatched, U32, OPTIONAL),           \
        HF_FIELD_LIST_AS("cron_jobs", type, at jobs, at job_count, OPTIONAL,   \
                         hf_cron_job_fields)

#endif
