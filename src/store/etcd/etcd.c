/* SPDX-License-Identifier: Apache-2.0 */
#include "store/etcd/etcd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/check.h"
#include "store/etcd/state.h"

/* The `tag` of a request for which there was no memory at all. */
enum { STARVED = 1 };

/* How long a request waits for a connection that can be used. */
#define WAIT_LIMIT hf_span_ms(5000)

static struct hf_etcd *etcd_of(struct hf_store *store)
{
    return (struct hf_etcd *)store;
}

/* ---- asks ---------------------------------------------------------------- */

void hf_ask_reset(struct hf_ask *ask, enum hf_ask_kind kind, const char *path,
                  bool is_stream)
{
    hf_rpc_clear(&ask->call);
    hf_rpc_init(&ask->call, path, is_stream);
    hf_etcd_free(&ask->memory);
    ask->kind = kind;
    ask->revision = 0;
}

struct hf_ask *hf_ask_new(struct hf_etcd *etcd, enum hf_ask_kind kind,
                          const char *path, bool is_stream)
{
    struct hf_ask *ask = calloc(1, sizeof(*ask));

    if (!ask)
        return NULL;
    hf_rpc_init(&ask->call, path, is_stream);
    ask->kind = kind;
    ask->since = etcd->now;
    return ask;
}

void hf_ask_free(struct hf_ask *ask)
{
    if (!ask)
        return;
    hf_rpc_clear(&ask->call);
    hf_etcd_free(&ask->memory);
    free(ask->uses);
    free(ask->endings);
    free(ask);
}

void hf_ask_append(struct hf_ask_list *list, struct hf_ask *ask)
{
    ask->next = NULL;
    *list->end = ask;
    list->end = &ask->next;
}

struct hf_ask *hf_ask_take(struct hf_ask_list *list)
{
    struct hf_ask *ask = list->first;

    if (!ask)
        return NULL;
    list->first = ask->next;
    if (!list->first)
        list->end = &list->first;
    ask->next = NULL;
    return ask;
}

void hf_ask_send(struct hf_etcd *etcd, struct hf_ask *ask)
{
    etcd->calls += !ask->call.is_stream;
    hf_grpc_start(etcd->grpc, &ask->call, etcd->now);
}

bool hf_ask_once(struct hf_etcd *etcd, struct hf_ask *ask,
                 const ProtobufCMessage *message)
{
    bool is_packed = hf_etcd_pack(&ask->call, message);

    ask->call.is_out_over = true;
    hf_ask_send(etcd, ask);
    return is_packed;
}

/* ---- answers ------------------------------------------------------------- */

void hf_ask_answer(struct hf_etcd *etcd, struct hf_ask *ask,
                   enum hf_outcome outcome)
{
    struct hf_store_request *request = ask->request;

    if (!request) {
        hf_ask_free(ask);
        return;
    }
    request->outcome = outcome;
    request->memory = ask->memory;
    ask->memory = NULL;
    hf_ask_append(&etcd->answered, ask);
}

void hf_ask_refuse(struct hf_etcd *etcd, struct hf_ask *ask,
                   enum hf_refusal refusal)
{
    if (ask->request) {
        ask->request->refusal = refusal;
        ask->request->revision = ask->revision ? ask->revision : etcd->revision;
        ask->request->identity = etcd->identity;
    }
    hf_ask_answer(etcd, ask,
                  refusal ? HF_OUTCOME_REFUSED : HF_OUTCOME_COMMITTED);
}

/* Which outcome, and which error, does the end of a call mean? */
static enum hf_outcome judge(const struct hf_ask *ask,
                             const struct hf_rpc *call, enum hf_err *err)
{
    *err = HF_ERR_UNAVAILABLE;
    if (call->out.failed) {
        *err = call->out.failed;
        return HF_OUTCOME_FAILED;
    }
    if (call->end == HF_RPC_UNSENT)
        return HF_OUTCOME_FAILED;
    if (call->end == HF_RPC_ANSWERED) {
        switch (call->status) {
        case HF_RPC_INVALID_ARGUMENT:
            *err = HF_ERR_USAGE;
            return HF_OUTCOME_FAILED;
        case HF_RPC_PERMISSION_DENIED:
            *err = HF_ERR_DENIED;
            return HF_OUTCOME_FAILED;
        case HF_RPC_UNIMPLEMENTED:
        case HF_RPC_UNAUTHENTICATED:
            return HF_OUTCOME_FAILED;
        case HF_RPC_RESOURCE_EXHAUSTED:
            /* etcd can say this although it has executed the request. */
            *err = HF_ERR_NOSPACE;
            break;
        default:
            break;
        }
    }
    return ask->is_reading ? HF_OUTCOME_FAILED : HF_OUTCOME_UNKNOWN;
}

void hf_ask_fail(struct hf_etcd *etcd, struct hf_ask *ask,
                 const struct hf_rpc *call)
{
    enum hf_err err;
    enum hf_outcome outcome = judge(ask, call, &err);

    if (ask->use_count)
        hf_etcd_uses_end(etcd, ask, NULL, outcome == HF_OUTCOME_UNKNOWN);
    if (ask->request)
        (void)hf_error_set(&ask->request->error, err, "%s",
                           call->why[0] ? call->why
                                        : "the answer of etcd is damaged");
    hf_ask_answer(etcd, ask, outcome);
}

void hf_etcd_see(struct hf_etcd *etcd, struct hf_ask *ask,
                 const Hf__Header *header)
{
    ask->revision = (uint64_t)header->revision;
    if (ask->revision > etcd->revision)
        etcd->revision = ask->revision;
    if (etcd->is_ready && header->raft_term > etcd->round.term)
        hf_etcd_doubt(etcd); /* a new leader may bring other data */
}

bool hf_ask_is_expected(const struct hf_etcd *etcd, const struct hf_ask *ask)
{
    const struct hf_store_identity *expect =
        ask->request ? &ask->request->expect : NULL;

    return !expect || !expect->epoch_min ||
           (expect->epoch_min == etcd->identity.epoch_min &&
            !memcmp(expect->id, etcd->identity.id, sizeof(expect->id)));
}

void hf_ask_again(struct hf_etcd *etcd, struct hf_ask *ask)
{
    if (!ask->request) {
        hf_ask_free(ask);
        return;
    }
    hf_ask_append(&etcd->waiting, ask);
    etcd->has_news = true;
}

/* ---- from the list of those that wait ------------------------------------ */

/* Begin with a request, or answer it at once. False: it has to wait. */
static bool begin(struct hf_etcd *etcd, struct hf_ask *ask)
{
    const struct hf_store_request *request = ask->request;

    if (ask->probe || !hf_ask_is_expected(etcd, ask)) {
        hf_etcd_probe(etcd, ask, ask->probe ? ask->probe : HF_PROBE_AGAIN);
        return true;
    }
    ask->is_reading = false; /* a probe may have come before */
    if (hf_etcd_space_refuses(etcd, ask))
        return true;
    switch (request->kind) {
    case HF_STORE_TXN:
        return hf_etcd_txn_send(etcd, ask);
    case HF_STORE_LEASE_GRANT:
        hf_etcd_witness_ttl(etcd, request->ttl_ms);
        return hf_etcd_lease_grant(etcd, ask);
    case HF_STORE_LEASE_RENEW:
        return hf_etcd_lease_renew(etcd, ask);
    case HF_STORE_LEASE_REVOKE:
        return hf_etcd_lease_revoke(etcd, ask);
    case HF_STORE_LEASE_SHOW:
        hf_etcd_show_send(etcd, ask);
        return true;
    case HF_STORE_LEASE_PHASE: /* only the clock counts here */
        hf_etcd_probe(etcd, ask, HF_PROBE_COMMIT);
        return true;
    case HF_STORE_WATCH:
        hf_etcd_watch_add(etcd, ask);
        return true;
    }
    return true;
}

static void give_up(struct hf_etcd *etcd, struct hf_ask *ask)
{
    const char *why = hf_grpc_why(etcd->grpc);
    const char *failed = etcd->witness.memory.failed;

    hf_rpc_clear(&ask->call);
    hf_rpc_init(&ask->call, "", false);
    ask->call.end = HF_RPC_UNSENT;
    snprintf(ask->call.why, sizeof(ask->call.why), "%.255s",
             why[0] ? why : "etcd does not answer");
    if (failed[0])
        snprintf(ask->call.why, sizeof(ask->call.why),
                 "sealed: failed check %s; repair etcd first", failed);
    hf_ask_fail(etcd, ask, &ask->call);
}

static void begin_all(struct hf_etcd *etcd)
{
    struct hf_ask_list old = etcd->waiting;
    struct hf_ask *ask;

    etcd->has_news = false;
    if (!old.first)
        return;
    etcd->waiting = (struct hf_ask_list){.end = &etcd->waiting.first};
    while ((ask = hf_ask_take(&old))) {
        if (!ask->request)
            hf_ask_free(ask);
        else if (hf_time_reached(hf_time_add(ask->since, WAIT_LIMIT),
                                 etcd->now))
            give_up(etcd, ask);
        else if (!etcd->is_ready || !begin(etcd, ask))
            hf_ask_append(&etcd->waiting, ask);
    }
}

/* ---- turns --------------------------------------------------------------- */

/* Has this call made etcd commit something? */
static bool has_committed(const struct hf_ask *ask)
{
    switch (ask->kind) {
    case HF_ASK_TXN:
        return !ask->is_reading;
    case HF_ASK_RENEW:
    case HF_ASK_END:
    case HF_ASK_REVOKE:
    case HF_ASK_BAG:
    case HF_ASK_COMPACT:
    case HF_ASK_BIND:
        return true;
    default:
        return false;
    }
}

/* etcd has forgotten who we are, or its users have changed. It has not looked
 * at the call, so log in and ask again. */
static void log_in_again(struct hf_etcd *etcd, struct hf_rpc *call)
{
    if (!etcd->user || !etcd->is_ready || call->end != HF_RPC_ANSWERED ||
        (call->status != HF_RPC_UNAUTHENTICATED &&
         !strstr(call->why, "revision of auth store is old")))
        return;
    call->end = HF_RPC_UNSENT;
    hf_etcd_doubt(etcd);
}

/* "Leader changed", for example. Check the member, and let a read be repeated.
 */
static void read_again(struct hf_etcd *etcd, struct hf_ask *ask)
{
    if (!ask->is_reading || ask->call.end != HF_RPC_ANSWERED ||
        ask->call.status != HF_RPC_UNAVAILABLE)
        return;
    ask->call.end = HF_RPC_LOST;
    if (etcd->is_ready)
        hf_etcd_doubt(etcd);
}

static void take_answer(struct hf_etcd *etcd, struct hf_ask *ask)
{
    log_in_again(etcd, &ask->call);
    read_again(etcd, ask);
    if (ask->kind == HF_ASK_WATCH) {
        hf_etcd_watch_answer(etcd, ask);
        return;
    }
    if (ask->call.end == HF_RPC_OPEN)
        return; /* the status follows */
    etcd->calls--;
    hf_etcd_space_hear(etcd, &ask->call);
    if (ask->call.end == HF_RPC_ANSWERED && ask->call.status == HF_RPC_OK)
        etcd->commits += has_committed(ask);
    switch (ask->kind) {
    case HF_ASK_TXN:
        hf_etcd_txn_answer(etcd, ask);
        break;
    case HF_ASK_SHOW:
        hf_etcd_show_answer(etcd, ask);
        break;
    case HF_ASK_RENEW:
        hf_etcd_renew_answer(etcd, ask);
        break;
    case HF_ASK_END:
        hf_etcd_end_answer(etcd, ask);
        break;
    case HF_ASK_REVOKE:
        hf_etcd_revoke_answer(etcd, ask);
        break;
    case HF_ASK_BAG:
        hf_etcd_bag_answer(etcd, ask);
        break;
    case HF_ASK_KEEP:
        hf_etcd_keep_answer(etcd, ask);
        break;
    case HF_ASK_SCAN:
        hf_etcd_scan_answer(etcd, ask);
        break;
    case HF_ASK_SPACE:
        hf_etcd_space_answer(etcd, ask);
        break;
    case HF_ASK_SWEEP:
        hf_etcd_sweep_answer(etcd, ask);
        break;
    case HF_ASK_READERS:
        hf_etcd_readers_answer(etcd, ask);
        break;
    case HF_ASK_COMPACT:
        hf_etcd_compact_answer(etcd, ask);
        break;
    case HF_ASK_WATCH:
    case HF_ASK_CHECK:
    case HF_ASK_BIND:
        hf_etcd_greet_answer(etcd, ask);
        break;
    }
}

static void work(struct hf_etcd *etcd)
{
    uint64_t connection = hf_grpc_connection(etcd->grpc);
    struct hf_time check_at;

    if (connection != etcd->connection) {
        etcd->is_ready = false;
        if (connection)
            hf_etcd_greet(etcd);
        etcd->connection = connection;
    }
    check_at = hf_etcd_round_tend(etcd);
    check_at = hf_time_min(check_at, hf_etcd_witness_tend(etcd));
    etcd->wake_at = HF_TIME_NEVER;
    if (etcd->is_ready) {
        etcd->wake_at = hf_time_min(
            hf_time_min(hf_etcd_space_tend(etcd), hf_etcd_leases_tend(etcd)),
            hf_time_min(hf_etcd_scan_tend(etcd), hf_etcd_watch_tend(etcd)));
    }
    etcd->wake_at = hf_time_min(etcd->wake_at, check_at);
    if (etcd->has_news || hf_time_reached(etcd->give_up_at, etcd->now)) {
        etcd->give_up_at = hf_time_add(etcd->now, hf_span_ms(200));
        begin_all(etcd);
    }
    if (etcd->is_ready)
        hf_etcd_renew_send(etcd);
    if (etcd->waiting.first)
        etcd->wake_at = hf_time_min(etcd->wake_at, etcd->give_up_at);
}

static void cancel(struct hf_store *store, struct hf_store_request *request)
{
    struct hf_ask *ask = (struct hf_ask *)request->link;

    if (request->tag == STARVED) {
        struct hf_store_request **link = &etcd_of(store)->starved;

        while (*link != request)
            link = &(*link)->link;
        *link = request->link;
        request->link = NULL;
        request->tag = 0;
        return;
    }
    if (!ask)
        return;
    ask->request = NULL; /* whoever finds it frees it */
    request->link = NULL;
}

static struct hf_store_request *next(struct hf_store *store, struct hf_time now)
{
    struct hf_etcd *etcd = etcd_of(store);
    struct hf_ask *ask;

    etcd->now = now;
    if (etcd->starved) {
        struct hf_store_request *request = etcd->starved;

        cancel(store, request);
        return request;
    }
    for (;;) {
        while ((ask = hf_ask_take(&etcd->answered))) {
            struct hf_store_request *request = ask->request;

            hf_ask_free(ask);
            if (request) {
                request->link = NULL;
                return request;
            }
        }
        work(etcd);
        if (etcd->answered.first)
            continue;
        /* A call is the first member of its ask. */
        ask = (struct hf_ask *)hf_grpc_next(etcd->grpc, now);
        if (ask)
            take_answer(etcd, ask);
        else if (hf_grpc_connection(etcd->grpc) == etcd->connection)
            return NULL;
    }
}

static struct hf_time wake_at(struct hf_store *store)
{
    const struct hf_etcd *etcd = etcd_of(store);

    if (etcd->answered.first || etcd->starved ||
        (etcd->has_news && etcd->is_ready))
        return (struct hf_time){0};
    return hf_time_min(etcd->wake_at, hf_grpc_wake_at(etcd->grpc));
}

/* ---- requests ------------------------------------------------------------ */

static void submit(struct hf_store *store, struct hf_store_request *request,
                   struct hf_time now)
{
    struct hf_etcd *etcd = etcd_of(store);
    struct hf_ask *ask;

    etcd->now = now;
    hf_store_answer_reset(request);
    ask = hf_ask_new(etcd, HF_ASK_TXN, "", false);
    if (!ask) {
        request->outcome = HF_OUTCOME_FAILED;
        (void)hf_error_set(&request->error, HF_ERR_NOMEM, "out of memory");
        request->tag = STARVED;
        request->link = etcd->starved;
        etcd->starved = request;
        return;
    }
    ask->request = request;
    ask->is_for_request = true;
    request->link = (struct hf_store_request *)ask;
    if (hf_store_request_check(request, &request->error)) {
        hf_ask_answer(etcd, ask, HF_OUTCOME_FAILED);
        return;
    }
    hf_ask_append(&etcd->waiting, ask);
    etcd->has_news = true;
}

static int fd(struct hf_store *store)
{
    return hf_grpc_fd(etcd_of(store)->grpc);
}

/* ---- the handle ---------------------------------------------------------- */

static void free_list(struct hf_ask_list *list)
{
    struct hf_ask *ask;

    while ((ask = hf_ask_take(list)))
        hf_ask_free(ask);
}

static void close_handle(struct hf_store *store)
{
    struct hf_etcd *etcd = etcd_of(store);

    hf_etcd_witness_close(etcd);
    hf_etcd_agree_stop(etcd);
    free(etcd->agree);
    hf_etcd_watch_free(etcd);
    if (etcd->grpc) {
        struct hf_rpc *call;

        while ((call = hf_grpc_any(etcd->grpc))) {
            struct hf_ask *ask = (struct hf_ask *)call;

            hf_grpc_cancel(etcd->grpc, call);
            while (ask) {
                struct hf_ask *member = ask->members;

                if (member)
                    ask->members = member->next;
                else
                    member = ask, ask = NULL;
                hf_ask_free(member);
            }
        }
        hf_grpc_close(etcd->grpc);
    }
    free_list(&etcd->waiting);
    free_list(&etcd->renewals);
    free_list(&etcd->answered);
    hf_etcd_leases_free(etcd);
    hf_etcd_marks_free(etcd);
    free(etcd->prefix);
    free(etcd->user);
    free(etcd->password);
    free(etcd);
}

static const struct hf_store_ops ops = {
    .submit = submit,
    .cancel = cancel,
    .next = next,
    .fd = fd,
    .wake_at = wake_at,
    .close = close_handle,
};

static enum hf_err open_grpc(struct hf_etcd *etcd,
                             const struct hf_etcd_options *options,
                             struct hf_error *error)
{
    struct hf_line_tls *tls = NULL;
    struct hf_places places;
    enum hf_err err = hf_places_read(
        options->endpoints ? options->endpoints : "", &places, error);

    if (!err && places.is_https)
        err = hf_line_tls_new(options->ca, options->certificate, options->key,
                              &tls, error);
    if (err)
        return err;
    etcd->grpc = hf_grpc_new(&places, tls);
    return etcd->grpc ? HF_ERR_OK
                      : hf_error_set(error, HF_ERR_NOMEM,
                                     "no memory for a connection to etcd");
}

static bool copy_text(char **to, const char *from)
{
    *to = from ? strdup(from) : NULL;
    return *to || !from;
}

static enum hf_err set_up(struct hf_etcd *etcd,
                          const struct hf_etcd_options *options,
                          struct hf_error *error)
{
    const char *prefix = options->prefix ? options->prefix : "/holdfast/";
    size_t size = strlen(prefix);
    int errnum =
        -etcd->sys->random(etcd->sys, etcd->hash_key, sizeof(etcd->hash_key));

    if (!errnum)
        errnum =
            -etcd->sys->random(etcd->sys, etcd->secret, sizeof(etcd->secret));
    if (errnum)
        return hf_error_set_errno(error, HF_ERR_UNAVAILABLE, errnum,
                                  "cannot get random bytes from the kernel");
    if (size < 2 || size > 200 || prefix[size - 1] != '/')
        return hf_error_set(error, HF_ERR_USAGE,
                            "the prefix \"%s\" of the keys in etcd must end "
                            "with \"/\" and have 2 to 200 characters",
                            prefix);
    if (!copy_text(&etcd->prefix, prefix) ||
        !copy_text(&etcd->user, options->user) ||
        !copy_text(&etcd->password, options->password))
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (options->state && hf_etcd_witness_open(etcd, options->state, error))
        return error->code;
    return open_grpc(etcd, options, error);
}

enum hf_err hf_etcd_open(struct hf_sys *sys,
                         const struct hf_etcd_options *options,
                         struct hf_store **store, struct hf_error *error)
{
    struct hf_etcd *etcd = calloc(1, sizeof(*etcd));
    enum hf_err err;

    *store = NULL;
    if (!etcd)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    etcd->store.ops = &ops;
    etcd->store.traits.checks = &etcd->checks;
    etcd->store.traits.lost_leases_end = &etcd->lost_leases_end;
    etcd->sys = sys;
    etcd->allow_unsafe = options->allow_unsafe;
    etcd->quota_bytes = options->quota_bytes;
    etcd->history_bytes = options->history_bytes;
    etcd->compact_every = options->compact_every;
    etcd->bag_goal = HF_ETCD_BAGS_FIRST;
    etcd->waiting.end = &etcd->waiting.first;
    etcd->renewals.end = &etcd->renewals.first;
    etcd->answered.end = &etcd->answered.first;
    err = set_up(etcd, options, error);
    if (err)
        close_handle(&etcd->store);
    else
        *store = &etcd->store;
    return err;
}

const char *hf_etcd_notice(struct hf_store *store)
{
    struct hf_etcd *etcd = etcd_of(store);

    memcpy(etcd->told, etcd->notice, sizeof(etcd->told));
    etcd->notice[0] = '\0';
    return etcd->told[0] ? etcd->told : NULL;
}

uint64_t hf_etcd_commits(const struct hf_store *store)
{
    return ((const struct hf_etcd *)store)->commits;
}

const uint8_t *hf_etcd_secret(const struct hf_store *store)
{
    return ((const struct hf_etcd *)store)->secret;
}

bool hf_etcd_is_connected(const struct hf_store *store)
{
    return ((const struct hf_etcd *)store)->is_ready;
}

bool hf_etcd_is_unusable(const struct hf_store *store)
{
    return ((const struct hf_etcd *)store)->is_unusable;
}
