/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests of the lock service and their answers, as C structs. Clients,
 * transports and the service all use them. request.def lists the kinds of
 * request, and the headers included here have their inputs and answers. There,
 * a comment that begins with a kind in capitals applies only to that kind.
 *
 * The submitter owns the request, including its answer. It must not move or
 * free the request from submitting it until the transport's `next` returns it
 * or the transport's `cancel` has returned. hf_request_clear frees the memory
 * of the answer. All texts are NUL-terminated.
 *
 * A member that is "not on the wire" is never sent over HTTP.
 */
#ifndef HF_API_REQUEST_H
#define HF_API_REQUEST_H

#include "api/enrollment.h"
#include "api/epoch.h"
#include "api/job.h"
#include "api/lock.h"
#include "api/period.h"
#include "api/policy.h"
#include "api/quota.h"
#include "api/request_kind.h"
#include "api/token.h"
#include "api/trail.h"
#include "api/watch.h"

/* The outcome of a request. */
enum hf_answer {
    HF_ANSWER_DONE,
    HF_ANSWER_GRANTED, /* ACQUIRE: the key is granted, with a token. */
    /* ACQUIRE: the key was still taken at the end of the wait. */
    HF_ANSWER_BUSY,
    HF_ANSWER_LOST, /* The session has ended. */
    /* RELEASE and others: there is no such hold, and nothing was changed. */
    HF_ANSWER_NOT_HELD,
    /* See `error`. Nothing that the caller owns was changed, unless `unsettled`
     * is set. */
    HF_ANSWER_FAILED
};

/*
 * Who sends the request. The transport sets this, never the client, and the
 * transport owns the strings.
 */
struct hf_caller {
    uint32_t uid;
    /* The caller is root or the arbiter itself, and so also sees the keys that
     * classes reserve for certain clients. */
    bool sees_all;
    /* The policy lists it among the readers. It sees all classes, and how all
     * jobs are doing, but no other hidden key, and no hidden output. */
    bool is_reader;
    /* Only for CRON_SYNC: what its certificate says; see struct hf_host. Both
     * are 0 if it has none. */
    bool is_ephemeral;
    int64_t issued_ms;
    /* At an arbiter: the authenticated identity, such as "unix:1000" or
     * "cert:web1". */
    const char *identity;
    /* All names of the caller that class rules can match (hf_names_match),
     * separated by blanks; or NULL. */
    const char *names;
    /* The person behind `identity`, or NULL if none is known. */
    const char *person;
};

struct hf_request {
    enum hf_request_kind kind; /* change it only after hf_request_clear */
    struct hf_caller caller;

    /* What the request is about. `cluster` names one of an arbiter's clusters.
     * If it is "", the session or the key determines the cluster. */
    char cluster[HF_CLUSTER_NAME_SIZE];
    char class_name[HF_CLASS_NAME_SIZE];
    char key[HF_KEY_SIZE];
    /* For JOB_LIST and requests with HF_ROUTE_PREFIX: `key` is one whole key,
     * not a prefix. */
    bool exact_key;
    /* For a list from several clusters: with `is_partial`, the arbiter leaves
     * out those that it cannot reach, and names them in `missing`. */
    bool is_partial;
    char missing[HF_MAP_LIST_SIZE];
    struct hf_session_ref session;
    /* A session that was opened with a secret can be used only with that
     * secret. This keeps out other processes that have the same identity. All
     * zeros means no secret. */
    uint8_t secret[HF_SECRET_SIZE];
    /* For a remote transport: an answer after this time is useless. 0 means no
     * such time. */
    struct hf_time needed_by;
    /* For a remote transport: if the sender cancels this ACQUIRE, it will close
     * the session, which withdraws it. So the transport need not tell an
     * arbiter of the cancellation and wait for the answer. */
    bool sender_withdraws;
    /* Set by an arbiter: the caller has as many records of jobs as it may, so
     * this request must not create another. */
    bool is_at_job_limit;
    /* Set by an arbiter: the limit of withdrawals, if the caller has reached
     * it. Otherwise 0. */
    uint32_t reached_withdrawals;
    struct hf_request_box *box; /* the box that owns the request, or NULL */

    /* The input; use only the member that belongs to `kind`. A request can be
     * submitted again, because the service does not change the values that the
     * client has set. In the input, the service sets only a renewal's `is_held`
     * flags, and the members of `holder` that the client does not fill in. */
    union {
        /* The largest member is first, so that an initializer zeroes the whole
         * union. */
        struct hf_job_query jobs;
        struct hf_acquire_in acquire;
        struct hf_open_in open;
        struct hf_close_in close;
        struct hf_process_report process;
        struct hf_hold_in hold;
        struct hf_renew_in renew;
        struct hf_list_in list;
        struct hf_watch_in watch;
        struct hf_trail_in trail;
        struct hf_forget_in forget;
        struct hf_job_output output;
        struct hf_cron_list cron;
        struct hf_cron_hosts_in cron_hosts;
        struct hf_job_copies copies; /* JOB_IMPORT; in the caller's memory */
        struct hf_force_in force;
        struct hf_freeze_in freeze;
        struct hf_epoch_show_in epoch_show;
        struct hf_advance_in advance;
        struct hf_policy_in policy;
        struct hf_notifier_in notifier;
        struct hf_notify_log notify_log;
        struct hf_copier_in copier;
        struct hf_enrollment_in enrollment;
        /* The input of MAP_MOVE, which begins or finishes a change of the shard
         * map. The answer is NOT_HELD if the step no longer fits the cluster's
         * state. */
        struct hf_map_step step;
    } in;

    struct hf_error error; /* set if the answer is FAILED */
    enum hf_answer answer;
    /* With FAILED: the request may have taken effect all the same. If it was an
     * ACQUIRE, the caller should close the session, which may hold the key.
     * With NOT_HELD: an unanswered attempt may have released the hold. */
    bool unsettled;
    /* With FAILED: operators have revoked the session. Stop the job, and then
     * release its key. */
    bool revoked;
    /* With FAILED or BUSY: the cause may pass by itself, whatever the error is.
     * It is a freeze that delays, a hold that an outage may have left behind,
     * or the lack of any answer over the network. */
    bool may_pass;
    /* With FAILED: the key and the session are in different clusters. */
    bool is_misdirected;
    /* With FAILED, LOST or NOT_HELD, in an arbiter: its store may not be the
     * one that the client uses. See rule L11 in docs/protocol.md. */
    bool is_foreign;
    /* The request is still unanswered, and half of the time until `needed_by`
     * has passed. `error` says what has gone wrong so far. */
    bool is_slow;
    /* With the error QUOTA: the enum hf_quota_kind that was reached. Not on the
     * wire. */
    uint8_t over;
    /* A large namespace is near its quota, so this request made the store count
     * all records of the namespace, which is expensive. Not on the wire. */
    bool is_near_quota;
    /* The lease that the request has created for the record that blocks delayed
     * copies of an ACQUIRE (WITHDRAW). Not on the wire. */
    hf_lease_id fixed_lease;
    /* When the attempt that got this answer was sent. The client counts the
     * deadline of its lease from this time. */
    struct hf_time sent_at;
    /* When the answer arrived; set by transports whose calls may block, and
     * otherwise 0. Use it as the current time when handling the answer, because
     * a time read before the call may be long past. */
    struct hf_time answered_at;
    union {
        struct hf_class rules; /* the answer to DESCRIBE */
        struct hf_open_out open;
        struct hf_acquire_out acquire;
        struct hf_renew_out renew;
        struct hf_records records;
        struct hf_watch_out watch;
        struct hf_trail_out trail;
        struct hf_expectations expected;
        struct hf_jobs_out jobs;
        struct hf_cron_hosts_out cron_hosts;
        struct hf_job_output output;
        struct hf_job_copies copies;
        struct hf_force_out forces;
        struct hf_freeze_out freezes;
        /* The answer to EPOCH_SHOW and EPOCH_ADVANCE. */
        struct hf_epoch_info epoch;
        struct hf_risk_out risks;
        struct hf_map_out maps;
        struct hf_quota_out quotas;
        struct hf_policy_out policy;
        struct hf_audit_sinks sinks;
        struct hf_notify_log notify_log;
        struct hf_webhooks webhooks;
        struct hf_revocation revocation;
        struct hf_enrollment_out enrollment;
    } out;

    /* The remaining members are for the service, and must be zero before the
     * request is submitted. */
    struct hf_op *op;         /* the operation that handles the request */
    struct hf_waiter *waiter; /* takes the place of `op` while it waits */
    struct hf_request *link;
};

_Static_assert(sizeof(((struct hf_request *)0)->in) ==
                       sizeof(struct hf_job_query) &&
                   sizeof(((struct hf_request *)0)->out) ==
                       sizeof(struct hf_class),
               "a larger input or answer must be allocated separately");

/* Return the row of request.def for the request's kind. */
static inline const struct hf_request_row *
hf_request_row(const struct hf_request *request)
{
    return &hf_request_rows[request->kind];
}

/* Store `hold` in the input of a RELEASE or WITHDRAW, or get it from there. */
void hf_request_set_hold(struct hf_request *request,
                         const struct hf_hold_ref *hold);
struct hf_hold_ref hf_request_hold(const struct hf_request *request);

/* Free the memory of the answer, and zero its fields. The input stays. */
void hf_request_clear(struct hf_request *request);

/*
 * Add the answer of `part` to the answer of `sum`, a request of the same kind.
 * Lists are appended, and a flag is set if either answer has it. Returns false
 * if out of memory.
 */
bool hf_request_merge(struct hf_request *sum, const struct hf_request *part);

/*
 * Return the name of a kind of request, such as "ACQUIRE", as a static string.
 */
const char *hf_request_name(enum hf_request_kind kind);

/*
 * A box holds a request either as it is or "packed" (compressed). This saves
 * memory for an ACQUIRE that waits, perhaps for hours, because such a request
 * is mostly zeros. While the request's member `waiter` is set, the owner of the
 * box may pack the request into a fraction of the space. The owner or the
 * service unpacks the request when it is needed again. The unpacked request has
 * a new address.
 */
struct hf_request_box {
    struct hf_request *request; /* from malloc; NULL while it is packed */
    uint8_t *packed;            /* from malloc, or NULL */
};

/*
 * Compress the request and free the original. Does nothing if it is packed
 * already, or if out of memory.
 */
void hf_request_pack(struct hf_request_box *box);

/*
 * Unpack the request if necessary, and return box->request. Returns NULL if out
 * of memory; the request then stays packed.
 */
struct hf_request *hf_request_unpack(struct hf_request_box *box);

/*
 * A first-in, first-out list of requests, chained by their `link`. A queue of
 * zeros is empty.
 */
struct hf_request_queue {
    struct hf_request *first;
    struct hf_request **end;
};

/* Append a request, which must not be in any queue. */
void hf_request_push(struct hf_request_queue *queue,
                     struct hf_request *request);

/*
 * Remove `request` from the queue and return it. Returns NULL if `request` is
 * NULL or not in the queue.
 */
struct hf_request *hf_request_remove(struct hf_request_queue *queue,
                                     struct hf_request *request);

#endif
