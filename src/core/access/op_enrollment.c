/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The records of join tokens and of enrolled hosts. A host enrolls by
 * presenting a join token, and gets a client certificate in return. The arbiter
 * does all cryptography outside the core; see docs/internals/enrollment.md.
 *
 * Each operation reads the records of the token and of the host, and decides
 * what to change. Its write takes effect only if those two records and the
 * epoch record are still unchanged. So two arbiters cannot spend one use of a
 * token twice, or give one name to two public keys.
 *
 * If the store already has the requested change, the operation writes nothing.
 * So it is safe to repeat after an unknown outcome.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/utc.h"
#include "core/access/access.h"
#include "core/admin/action.h"
#include "core/epoch/seal.h"
#include "core/op.h"
#include "core/trace.h"

#define PATH_ENROLLMENT HF_PATH_ROOT "enrollment/"
#define PATH_HOSTS PATH_ENROLLMENT "host/"
#define PATH_TOKENS PATH_ENROLLMENT "token/"

/*
 * The record of a token or a host is kept for this long after it has expired.
 */
#define KEEP_EXPIRED_MS (INT64_C(30) * 86400000)

enum { START, READ, WRITE };
enum { READ_EPOCH, READ_TOKEN, READ_HOST, READ_SWEPT };
enum { RETRIES_MAX = 64, PAGE = 500 };

/*
 * Unknown members are an error here, because they could be restrictions that a
 * newer version has put on the token.
 */
static const struct hf_field token_fields[] = {
    HF_JOIN_TOKEN_FIELDS, HF_FIELD(struct hf_join_token, hash, HEX, ALWAYS),
    HF_FIELD_END};

/*
 * The token and the host as they were read, and which of them must be written
 * back.
 */
struct change {
    struct hf_join_token token;
    struct hf_host host;
    bool has_token;
    bool has_host;
    bool writes_token;
    bool writes_host;
    bool replaces; /* see struct hf_enrollment_out */
    /* The description for the audit trail; "" if the change is not recorded
     * there. */
    char action[HF_NOTE_SIZE];
};

static int64_t now_ms(const struct hf_op *op)
{
    return op->core->wall.ns / 1000000;
}

/*
 * Return true if the core runs in an arbiter. Otherwise fail the operation and
 * return false.
 */
static bool needs_arbiter(struct hf_op *op)
{
    if (op->core->options.in_arbiter)
        return true;
    hf_op_fail(op, HF_ERR_USAGE,
               "only an arbiter enrolls hosts; give its socket with "
               "--store=unix:PATH");
    return false;
}

/*
 * Build the path of a record in lower case. Names that differ only in case
 * denote the same host, both here and when a host is revoked.
 */
static void make_path(char to[HF_ENROLLMENT_PATH_SIZE], const char *prefix,
                      const char *name)
{
    snprintf(to, HF_ENROLLMENT_PATH_SIZE, "%s%s", prefix, name);
    for (; *to; to++) {
        if (*to >= 'A' && *to <= 'Z')
            *to += 'a' - 'A';
    }
}

static enum hf_err decode(const struct hf_field *fields,
                          const struct hf_record *record, void *to,
                          struct hf_error *error)
{
    enum hf_err err = hf_field_decode(fields, record->value.data,
                                      record->value.size, to, error);

    if (err != HF_ERR_USAGE)
        return err;
    return hf_error_set(error, HF_ERR_DAMAGED,
                        "the record %.*s is damaged or too new",
                        (int)record->key.size, record->key.data);
}

static enum hf_enrollment_state token_state(const struct hf_op *op,
                                            const struct hf_join_token *token)
{
    if (token->state != HF_ENROLLMENT_VALID)
        return HF_ENROLLMENT_REVOKED;
    /*
     * A restore of the store may have undone the uses or the revocation of a
     * join token. Every restore leads to a new epoch. So a join token is valid
     * only in the epoch in which it was made.
     */
    if (token->epoch != op->core->seal.epoch)
        return HF_ENROLLMENT_VOID;
    if (token->expires_ms <= now_ms(op))
        return HF_ENROLLMENT_EXPIRED;
    return token->used < token->uses ? HF_ENROLLMENT_VALID
                                     : HF_ENROLLMENT_USED_UP;
}

/* ---- the decisions ------------------------------------------------------ */

static void create_token(const struct hf_op *op, struct change *change)
{
    const struct hf_enrollment_in *in = &op->request->in.enrollment;

    if (change->has_token)
        return;
    change->token = in->token;
    change->token.epoch = op->core->seal.epoch;
    change->token.expires_ms = now_ms(op) + in->ttl_ms;
    change->writes_token = true;
    snprintf(change->action, sizeof(change->action),
             "join token %s: made %s %s%s, uses %u, until %s", in->token.id,
             in->token.replaces ? "to replace" : "for", in->token.names,
             in->token.is_ephemeral ? " (ephemeral)" : "", in->token.uses,
             hf_utc_print_ms(change->token.expires_ms, 0).text);
}

static enum hf_err revoke_token(const struct hf_op *op, struct change *change,
                                struct hf_error *error)
{
    if (!change->has_token)
        return hf_error_set(error, HF_ERR_USAGE,
                            "there is no join token \"%s\"; see lockctl "
                            "join-token ls",
                            op->request->in.enrollment.token.id);
    change->writes_token = change->token.state != HF_ENROLLMENT_REVOKED;
    change->token.state = HF_ENROLLMENT_REVOKED;
    snprintf(change->action, sizeof(change->action), "join token %s: revoked",
             change->token.id);
    return HF_ERR_OK;
}

static bool is_same_host(const struct change *change,
                         const struct hf_host *host)
{
    return change->has_host && strcmp(change->host.name, host->name) == 0 &&
           memcmp(change->host.public_key, host->public_key,
                  HF_PUBLIC_KEY_SIZE) == 0;
}

static bool has_valid_host(const struct hf_op *op, const struct change *change)
{
    return change->has_host && change->host.expires_ms > now_ms(op) &&
           change->host.issued_ms > op->request->in.enrollment.revoked_ms;
}

static void put_host(struct change *change, const struct hf_host *host,
                     const char *how)
{
    change->host = *host;
    change->writes_host = true;
    snprintf(change->action, sizeof(change->action), "host %s: %s%s",
             host->name, how, host->token);
}

/*
 * Return the time after which the certificate of a new enrollment must begin.
 * Only their start tells the certificates of one name apart, so a new one must
 * be later than the recorded one, and than those that are revoked.
 */
static int64_t taken_until_ms(const struct hf_op *op,
                              const struct change *change)
{
    return MAX(change->host.issued_ms, op->request->in.enrollment.revoked_ms);
}

static enum hf_err check_key(const struct hf_op *op, struct hf_error *error)
{
    if (op->request->in.enrollment.is_key_valid)
        return HF_ERR_OK;
    return hf_error_set(error, HF_ERR_USAGE,
                        "the public key is not a point on the curve P-256");
}

/* Give the name to the host, if the join token allows that. */
static enum hf_err take_name(const struct hf_op *op, struct change *change,
                             struct hf_error *error)
{
    const struct hf_enrollment_in *in = &op->request->in.enrollment;
    struct hf_host host = in->host;

    if (change->token.replaces) {
        /* Do not backdate the certificate, because it must also be later than
         * certificates of which the store has no record. */
        host.issued_ms = now_ms(op) / 1000 * 1000;
        /* Clients retry after this error, and a second is normally enough. */
        if (host.issued_ms <= taken_until_ms(op, change))
            return hf_error_set(
                error, HF_ERR_OVERLOADED,
                "%s was enrolled or revoked at %s; try again after that time, "
                "or check the clocks of the servers",
                host.name, hf_utc_print_ms(taken_until_ms(op, change), 0).text);
    } else if (has_valid_host(op, change) || in->revoked_ms) {
        return hf_error_set(
            error, HF_ERR_DENIED,
            "the name %s is taken or revoked; choose another with --name, or "
            "use a token from lockctl join-token create --replace --names=%s",
            host.name, host.name);
    }
    host.is_ephemeral = change->token.is_ephemeral;
    change->token.used++;
    change->writes_token = true;
    put_host(change, &host, "enrolled with the join token ");
    return HF_ERR_OK;
}

/*
 * Decide on HOST_ENROLL. The secret is checked first, so that a client without
 * it learns nothing about tokens or host names.
 */
static enum hf_err enroll(const struct hf_op *op, struct change *change,
                          struct hf_error *error)
{
    const struct hf_enrollment_in *in = &op->request->in.enrollment;
    struct hf_join_token *token = &change->token;
    enum hf_enrollment_state state = token_state(op, token);
    bool is_repeat =
        is_same_host(change, &in->host) && has_valid_host(op, change) &&
        (!token->replaces || strcmp(change->host.token, token->id) == 0);

    if (!change->has_token ||
        memcmp(token->hash, in->token.hash, sizeof(token->hash)) != 0)
        return hf_error_set(error, HF_ERR_DENIED,
                            "the arbiter does not know this join token; make "
                            "one with lockctl join-token create");
    if (is_same_host(change, &in->host) &&
        change->host.issued_ms <= in->revoked_ms)
        return hf_error_set(
            error, HF_ERR_DENIED,
            "%s was revoked with this key; remove %s.pem.key, and use a token "
            "from lockctl join-token create --replace",
            in->host.name, in->host.name);
    if (state != HF_ENROLLMENT_VALID &&
        !(state == HF_ENROLLMENT_USED_UP && is_repeat))
        return hf_error_set(error, HF_ERR_DENIED,
                            "the join token %s is %s; make another with "
                            "lockctl join-token create",
                            token->id, hf_enrollment_state_names[state]);
    if (!hf_names_match(token->names, in->host.name))
        return hf_error_set(error, HF_ERR_DENIED,
                            "the join token %s is for %s, not for %s; choose "
                            "another name with --name",
                            token->id, token->names, in->host.name);
    if (in->is_name_reserved)
        return hf_error_set(error, HF_ERR_DENIED,
                            "the name %s is reserved; choose another with "
                            "--name, or use arbiter enroll",
                            in->host.name);
    if (check_key(op, error))
        return error->code;
    change->replaces = token->replaces;
    return is_repeat ? HF_ERR_OK : take_name(op, change, error);
}

/*
 * Decide on HOST_RENEW. A host without a valid record gets a new record,
 * because the store may have lost the old one.
 */
static enum hf_err renew(const struct hf_op *op, struct change *change,
                         struct hf_error *error)
{
    const struct hf_host *host = &op->request->in.enrollment.host;

    if (check_key(op, error))
        return error->code;
    if (!has_valid_host(op, change)) {
        put_host(change, host, "recorded at its renewal");
        return HF_ERR_OK;
    }
    if (!is_same_host(change, host) ||
        change->host.issued_ms != host->issued_ms)
        return hf_error_set(error, HF_ERR_DENIED,
                            "%s is enrolled with another key, so this "
                            "certificate is not renewed; see lockctl host ls",
                            host->name);
    /* Write only if the expiry moves by more than a minute, so that a host
     * cannot cause many writes by asking often. */
    if (host->expires_ms > change->host.expires_ms + 60000) {
        change->host.expires_ms = host->expires_ms;
        change->writes_host = true;
    }
    return HF_ERR_OK;
}

/* Decide on HOST_RECORD, for a certificate that has already been issued. */
static enum hf_err record_host(const struct hf_op *op, struct change *change,
                               struct hf_error *error)
{
    const struct hf_host *host = &op->request->in.enrollment.host;

    change->replaces = true;
    if (is_same_host(change, host) && has_valid_host(op, change))
        return HF_ERR_OK;
    if (host->issued_ms <= taken_until_ms(op, change))
        return hf_error_set(
            error, HF_ERR_DENIED,
            "%s was enrolled or revoked at %s, and this certificate is not "
            "newer",
            host->name, hf_utc_print_ms(taken_until_ms(op, change), 0).text);
    put_host(change, host, "enrolled by hand");
    return HF_ERR_OK;
}

static enum hf_err decide(const struct hf_op *op, struct change *change,
                          struct hf_error *error)
{
    enum hf_request_kind kind = op->request->kind;

    if (kind == HF_REQUEST_JOIN_TOKEN_REVOKE)
        return revoke_token(op, change, error);
    if (kind == HF_REQUEST_HOST_ENROLL)
        return enroll(op, change, error);
    if (kind == HF_REQUEST_HOST_RENEW)
        return renew(op, change, error);
    if (kind == HF_REQUEST_HOST_RECORD)
        return record_host(op, change, error);
    create_token(op, change);
    return HF_ERR_OK;
}

/* ---- reading and writing ------------------------------------------------ */

static void enrollment_start(struct hf_op *op)
{
    const struct hf_enrollment_in *in = &op->request->in.enrollment;

    if (!needs_arbiter(op) || !hf_seal_require_open(op))
        return;
    make_path(op->u.enrollment.token_path, PATH_TOKENS, in->token.id);
    make_path(op->u.enrollment.host_path, PATH_HOSTS, in->host.name);
    memcpy(op->u.enrollment.after, op->core->enrollment_swept,
           HF_ENROLLMENT_PATH_SIZE);
    hf_op_prefixes(op, "");
    hf_txn_begin(&op->txn);
    (void)hf_txn_get(&op->txn, HF_THEN, op->paths.epoch);
    (void)hf_txn_get(&op->txn, HF_THEN, op->u.enrollment.token_path);
    (void)hf_txn_get(&op->txn, HF_THEN, op->u.enrollment.host_path);
    hf_txn_range(&op->txn, HF_THEN, PATH_ENROLLMENT, op->u.enrollment.after,
                 HF_ENROLLMENT_SWEPT);
    op->state = READ;
    hf_op_send(op, &op->txn.send);
}

static void start_again(struct hf_op *op)
{
    hf_trace(op, "tried again: the change was overtaken, or not confirmed");
    if (++op->u.enrollment.retries <= RETRIES_MAX)
        enrollment_start(op);
    else
        hf_op_fail(op, HF_ERR_OVERLOADED,
                   "too many hosts are enrolling at once; try again");
}

static bool is_long_expired(const struct hf_op *op,
                            const struct hf_record *record)
{
    struct expiry {
        int64_t expires_ms;
    } expiry;
    static const struct hf_field fields[] = {
        HF_FIELD(struct expiry, expires_ms, I64, ALWAYS),
        HF_FIELD_IGNORE_OTHERS};
    struct hf_error error;

    return record->key.size < HF_ENROLLMENT_PATH_SIZE &&
           !decode(fields, record, &expiry, &error) &&
           expiry.expires_ms < now_ms(op) - KEEP_EXPIRED_MS;
}

/*
 * Find records that expired long ago, so that the write can delete them and the
 * records of retired hosts do not pile up. Each call examines only a few token
 * and host records, and the next operation continues after them. Stores the
 * paths of the records to delete in op->u.enrollment.swept and their revisions
 * in `revisions`. Returns the number of records to delete.
 */
static size_t find_expired(struct hf_op *op,
                           uint64_t revisions[HF_ENROLLMENT_SWEPT])
{
    const struct hf_action_result *range = hf_txn_list_of(&op->txn, READ_SWEPT);
    size_t count = 0;

    for (size_t i = 0; i < range->record_count; i++) {
        const struct hf_record *record = &range->records[i];
        char *path = op->u.enrollment.swept[count];

        if (!is_long_expired(op, record))
            continue;
        snprintf(path, HF_ENROLLMENT_PATH_SIZE, "%.*s", (int)record->key.size,
                 record->key.data);
        if (strcmp(path, op->u.enrollment.token_path) != 0 &&
            strcmp(path, op->u.enrollment.host_path) != 0)
            revisions[count++] = record->changed;
    }
    if (!hf_range_goes_on(range, op->core->enrollment_swept,
                          HF_ENROLLMENT_PATH_SIZE))
        op->core->enrollment_swept[0] = '\0';
    return count;
}

/*
 * Return the revision of the record that was found by the read with this index,
 * or 0 if that read found no record.
 */
static uint64_t revision_of(const struct hf_op *op, size_t index)
{
    const struct hf_record *record = hf_txn_record(&op->txn, index);

    return record ? record->changed : 0;
}

static void if_as_read(struct hf_op *op, const char *path, uint64_t revision)
{
    if (revision)
        hf_txn_if_unchanged(&op->txn, path, revision);
    else
        hf_txn_if_absent(&op->txn, path);
}

static void put(struct hf_op *op, const char *path,
                const struct hf_value *value)
{
    hf_txn_put(&op->txn, HF_THEN, path, value->text, value->size, 0);
}

static void write_change(struct hf_op *op, const struct change *change)
{
    uint64_t token_revision = revision_of(op, READ_TOKEN);
    uint64_t host_revision = revision_of(op, READ_HOST);
    uint64_t expired[HF_ENROLLMENT_SWEPT];
    size_t expired_count = find_expired(op, expired);

    if (hf_value_encode(token_fields, &change->token, HF_STORE_VALUE_BYTES_MAX,
                        &op->u.enrollment.value) ||
        hf_value_encode(hf_host_fields, &change->host, HF_STORE_VALUE_BYTES_MAX,
                        &op->u.enrollment.host) ||
        hf_action_encode(op, HF_EVENT_POLICY, change->action,
                         &op->u.enrollment.action)) {
        hf_op_fail(op, HF_ERR_NOMEM, "out of memory for the enrollment");
        return;
    }
    hf_txn_begin(&op->txn);
    op->txn.send.store.expect = op->core->seal.identity;
    hf_txn_if_unchanged(&op->txn, op->paths.epoch, op->core->seal.revision);
    if_as_read(op, op->u.enrollment.token_path, token_revision);
    if_as_read(op, op->u.enrollment.host_path, host_revision);
    if (change->writes_token)
        put(op, op->u.enrollment.token_path, &op->u.enrollment.value);
    if (change->writes_host)
        put(op, op->u.enrollment.host_path, &op->u.enrollment.host);
    if (change->action[0])
        put(op, HF_PATH_ACTION, &op->u.enrollment.action);
    for (size_t i = 0; i < expired_count; i++) {
        hf_txn_if_unchanged(&op->txn, op->u.enrollment.swept[i], expired[i]);
        hf_txn_delete(&op->txn, HF_THEN, op->u.enrollment.swept[i]);
    }
    op->state = WRITE;
    hf_op_send(op, &op->txn.send);
}

/*
 * Return true if the epoch record that was read has the revision that the core
 * has cached. Otherwise drop the cached record, start the operation again, and
 * return false.
 */
static bool has_same_epoch(struct hf_op *op)
{
    if (hf_seal_agrees(op->core, hf_txn_record(&op->txn, READ_EPOCH)))
        return true;
    hf_seal_forget(op->core);
    start_again(op);
    return false;
}

static void was_read(struct hf_op *op)
{
    const struct hf_record *token = hf_txn_record(&op->txn, READ_TOKEN);
    const struct hf_record *host = hf_txn_record(&op->txn, READ_HOST);
    struct change change = {.has_token = token, .has_host = host};
    struct hf_error error;

    if (!has_same_epoch(op))
        return;
    if ((token && decode(token_fields, token, &change.token, &error)) ||
        (host && decode(hf_host_fields, host, &change.host, &error)) ||
        decide(op, &change, &error)) {
        hf_op_fail_with(op, &error);
        return;
    }
    op->request->out.enrollment.host = change.host;
    op->request->out.enrollment.replaces = change.replaces;
    if ((change.writes_token || change.writes_host) &&
        !op->request->in.enrollment.dry_run)
        write_change(op, &change);
    else
        hf_op_finish(op, HF_ANSWER_DONE);
}

static void enrollment_answer(struct hf_op *op, struct hf_send *send)
{
    enum hf_outcome outcome = send->store.outcome;

    if (outcome == HF_OUTCOME_FAILED ||
        (outcome == HF_OUTCOME_UNKNOWN && op->state == READ)) {
        hf_op_fail_with(op, &send->store.error);
    } else if (outcome != HF_OUTCOME_COMMITTED || !op->txn.branch.held) {
        if (outcome == HF_OUTCOME_REFUSED)
            hf_seal_forget(op->core);
        start_again(op);
    } else if (op->state == READ) {
        was_read(op);
    } else {
        hf_op_finish(op, HF_ANSWER_DONE);
    }
}

const struct hf_op_kind hf_op_enrollment = {
    .name = "ENROLLMENT",
    .size = sizeof(((struct hf_op *)0)->u.enrollment),
    .start = enrollment_start,
    .answer = enrollment_answer,
    .gone = hf_op_end,
};

/* ---- the lists ---------------------------------------------------------- */

static void list_start(struct hf_op *op)
{
    const char *prefix =
        op->request->kind == HF_REQUEST_HOST_LIST ? PATH_HOSTS : PATH_TOKENS;

    if (!needs_arbiter(op))
        return;
    if (!hf_access_is_any_operator(op)) {
        hf_op_fail(op, HF_ERR_DENIED,
                   "%s is not among the operators of any class; ask one of "
                   "them, or root on a server; an operator with a login must "
                   "first run lockctl login for this store",
                   op->request->caller.identity);
        return;
    }
    if (!hf_seal_require_known(op))
        return;
    make_path(op->u.enrollment.after, prefix, op->request->in.enrollment.after);
    hf_txn_begin(&op->txn);
    hf_txn_range(&op->txn, HF_THEN, prefix, op->u.enrollment.after, PAGE);
    hf_op_send(op, &op->txn.send);
}

static enum hf_err list_hosts(const struct hf_op *op,
                              const struct hf_action_result *range,
                              struct hf_error *error)
{
    struct hf_enrollment_out *out = &op->request->out.enrollment;

    out->hosts = calloc(range->record_count + 1, sizeof(*out->hosts));
    if (!out->hosts)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    for (size_t i = 0; i < range->record_count; i++) {
        struct hf_host *host = &out->hosts[out->host_count++];

        if (decode(hf_host_fields, &range->records[i], host, error))
            return error->code;
        if (host->expires_ms <= now_ms(op))
            host->state = HF_ENROLLMENT_EXPIRED;
    }
    return HF_ERR_OK;
}

static enum hf_err list_tokens(const struct hf_op *op,
                               const struct hf_action_result *range,
                               struct hf_error *error)
{
    struct hf_enrollment_out *out = &op->request->out.enrollment;

    out->tokens = calloc(range->record_count + 1, sizeof(*out->tokens));
    if (!out->tokens)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory for the list");
    for (size_t i = 0; i < range->record_count; i++) {
        struct hf_join_token *token = &out->tokens[out->token_count++];

        if (decode(token_fields, &range->records[i], token, error))
            return error->code;
        token->state = token_state(op, token);
    }
    return HF_ERR_OK;
}

static void list_answer(struct hf_op *op, struct hf_send *send)
{
    const struct hf_action_result *range;
    struct hf_error error;
    enum hf_err err;

    if (send->store.outcome != HF_OUTCOME_COMMITTED) {
        hf_op_fail_with(op, &send->store.error);
        return;
    }
    range = hf_txn_list_of(&op->txn, 0);
    op->request->out.enrollment.more = range->count > range->record_count;
    if (op->request->kind == HF_REQUEST_HOST_LIST)
        err = list_hosts(op, range, &error);
    else
        err = list_tokens(op, range, &error);
    if (err)
        hf_op_fail_with(op, &error);
    else
        hf_op_finish(op, HF_ANSWER_DONE);
}

const struct hf_op_kind hf_op_enrollment_list = {
    .name = "ENROLLMENT_LIST",
    .size = sizeof(((struct hf_op *)0)->u.enrollment),
    .start = list_start,
    .answer = list_answer,
    .gone = hf_op_end,
};
