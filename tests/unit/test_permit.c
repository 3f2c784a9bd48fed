/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which requests an arbiter refuses before its lock service sees them
 * (arbiter/identity, permit.h and enrollment.h in arbiter/dispatch), and how
 * long it keeps a revocation. This file replaces policy.c, pending.c and the
 * platform, so that a test can set each of their answers.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter/config/config.h"
#include "arbiter/dispatch/enrollment.h"
#include "arbiter/identity/identity.h"
#include "core/record.h"
#include "http/http.h"
#include "tests/lib/cmocka_all.h"

#define NOW_S INT64_C(1800000000)
#define NOW_MS (NOW_S * 1000)
#define TOKEN "Authorization\0Bearer a\0"
#define OTHER_TOKEN "Authorization\0Bearer b\0"
#define FORWARDED "X-Forwarded-Client-Cert\0Cert=x\0"

static struct policy {
    struct policy_document document;
    struct hf_classes classes;
    struct revocations *revocations;
    bool is_missing;
} policy;
static struct arbiter_issuer cluster;
static struct arbiter_member member;
static struct hf_class class;
static struct arbiter_options options;
static struct hf_sys sys;
static struct arbiter_platform platform;
static struct arbiter_context context;
static struct shard_list shards;
static struct dispatcher dispatcher = {
    .context = &context, .policy = &policy, .shards = &shards};
static struct hf_peer peer;
static struct hf_http_message message;
static struct hf_exchange exchange;
static struct hf_request request;
static struct hf_enrollment_in *const in = &request.in.enrollment;
static struct hf_error error;
/* What the platform says about a token or a forwarded certificate. */
static struct {
    enum hf_err err;
    const char *identity;
} verdict;
/* What has become of an enrollment: an error text, "submitted" or "done". */
static char outcome[HF_ERROR_TEXT_MAX];

/* ---- the replacements ---------------------------------------------------- */

const struct policy_document *policy_current(const struct policy *from)
{
    return &from->document;
}

const struct hf_classes *policy_classes(const struct policy *from)
{
    return &from->classes;
}

const struct arbiter_access *policy_access(const struct arbiter_context *unused,
                                           const struct policy_document *from)
{
    (void)unused;
    return &from->access;
}

const struct revocations *policy_revocations(const struct policy *from)
{
    return from->revocations;
}

const struct shard *policy_home(const struct policy *from)
{
    (void)from;
    return shards.at;
}

enum hf_err policy_require(const struct policy *from, struct hf_error *to)
{
    return from->is_missing ? hf_error_set(to, HF_ERR_SUSPENDED, "no policy")
                            : HF_ERR_OK;
}

void policy_revoke_earlier(struct policy *to, struct hf_request *enrollment)
{
    (void)to, (void)enrollment;
}

void pending_free(struct dispatcher *owner, struct pending_request *pending)
{
    (void)owner, (void)pending;
}

void pending_submit(struct dispatcher *owner, struct pending_request *pending)
{
    (void)owner, (void)pending;
    snprintf(outcome, sizeof(outcome), "submitted");
}

void pending_reply(struct dispatcher *owner, struct pending_request *pending,
                   int status)
{
    (void)owner, (void)pending, (void)status;
    snprintf(outcome, sizeof(outcome), "done");
}

void pending_refuse(struct dispatcher *owner, struct pending_request *pending,
                    int status, const struct hf_error *why)
{
    (void)owner, (void)pending, (void)status;
    snprintf(outcome, sizeof(outcome), "%s", why->text);
}

static enum hf_err verify_pod(struct arbiter_platform *unused,
                              const char *header,
                              char identity[HF_IDENTITY_SIZE],
                              struct hf_error *to)
{
    (void)unused, (void)header;
    snprintf(identity, HF_IDENTITY_SIZE, "%s", verdict.identity);
    return verdict.err ? hf_error_set(to, verdict.err, "bad token") : HF_ERR_OK;
}

static enum hf_err verify_login(struct arbiter_platform *unused,
                                const char *header,
                                char identity[HF_IDENTITY_SIZE],
                                struct hf_buf *names, struct hf_error *to)
{
    (void)names;
    return verify_pod(unused, header, identity, to);
}

static enum hf_err read_forwarded(struct arbiter_platform *unused,
                                  const char *header,
                                  char identity[HF_IDENTITY_SIZE],
                                  struct hf_peer *client)
{
    *client = (struct hf_peer){.kind = HF_PEER_TLS, .issued = NOW_S - 10};
    return verify_pod(unused, header, identity, &error);
}

static char *unix_names(struct arbiter_platform *unused,
                        const struct hf_exchange *from)
{
    (void)unused, (void)from;
    return NULL;
}

static bool hash(const void *bytes, size_t size, uint8_t to[HF_SHA256_SIZE])
{
    (void)bytes, (void)size;
    memset(to, 1, HF_SHA256_SIZE);
    return true;
}

static bool is_public_key(const uint8_t key[HF_PUBLIC_KEY_SIZE])
{
    (void)key;
    return true;
}

/* ---- the helpers --------------------------------------------------------- */

/* Begin a new connection, whose requests have these headers. */
static void connect_as(struct hf_peer client, const char *headers)
{
    peer = client;
    message.headers = headers;
    exchange = (struct hf_exchange){.request = &message, .peer = &peer};
}

static struct hf_peer certificate(const char *name)
{
    return (struct hf_peer){.kind = HF_PEER_TLS,
                            .name = name,
                            .issued = NOW_S - 10,
                            .expires = NOW_S + 10};
}

static struct hf_peer user(uid_t uid)
{
    return (struct hf_peer){.kind = HF_PEER_UNIX, .uid = uid, .host = "here"};
}

static const struct hf_peer no_certificate = {.kind = HF_PEER_TLS};
static const struct hf_peer plain_tcp = {.kind = HF_PEER_TCP};

static int set_up(void **state)
{
    static const struct arbiter_platform_ops ops = {
        .unix_names = unix_names,
        .read_forwarded = read_forwarded,
        .verify_login = verify_login,
        .verify_pod = verify_pod};
    static const struct arbiter_ca_ops ca = {.hash = hash,
                                             .is_public_key = is_public_key};

    (void)state;
    hf_sys_init_real(&sys);
    options = (struct arbiter_options){0};
    platform = (struct arbiter_platform){
        .ops = &ops, .sys = &sys, .uid = 99, .ca = &ca};
    context = (struct arbiter_context){
        .platform = &platform, .options = &options, .wall = {NOW_MS * 1000000}};
    snprintf(cluster.name, sizeof(cluster.name), "prod");
    member = (struct arbiter_member){"cert:reader", "", true};
    class = (struct hf_class){.name = "plain", .operators = "cert:operator"};
    policy = (struct policy){
        .document = {.classes = &class,
                     .class_count = 1,
                     .members = &member,
                     .member_count = 1,
                     .access = {.issuers = &cluster,
                                .issuer_count = 1,
                                .proxies = "cert:proxy"}},
        .classes = {.known = {.list = policy.classes.list, .count = 1},
                    .list = {&class}},
        .revocations = revocations_new(&context)};
    verdict.err = HF_ERR_OK;
    verdict.identity = "k8s:prod:a";
    connect_as(certificate("web1"), "");
    return policy.revocations ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    revocations_free(policy.revocations);
    return 0;
}

static void begin(enum hf_request_kind kind)
{
    request = (struct hf_request){.kind = kind, .class_name = "plain"};
}

/* Return the HTTP status with which `request` is refused, or 0. */
static int permit(void)
{
    struct caller_texts texts = {0};
    int status;

    (void)identity_read_pod_token(&context, &policy.document, &exchange,
                                  &error);
    status =
        permit_request(&context, &policy, &exchange, &request, &texts, &error);
    free(texts.identity);
    free(texts.names);
    free(texts.person);
    return status;
}

static int status_of(enum hf_request_kind kind)
{
    begin(kind);
    return permit();
}

static void revoke_at(const char *identity, int64_t at_ms, bool is_own_ca)
{
    struct hf_revocation revocation = {.at_ms = at_ms, .is_own_ca = is_own_ca};

    snprintf(revocation.identity, sizeof(revocation.identity), "%s", identity);
    assert_int_equal(revocations_add(policy.revocations, &revocation, &error),
                     HF_ERR_OK);
}

/* Begin the enrollment `request`. Its outcome must contain this text. */
#define expect(part) expect_at(__LINE__, part)

static void expect_at(int line, const char *part)
{
    struct pending_request pending = {.box.request = &request,
                                      .exchange = &exchange};

    enrollment_begin(&dispatcher, &pending);
    if (!strstr(outcome, part))
        fail_msg("line %d: %s", line, outcome);
}

/* ---- identities ---------------------------------------------------------- */

static void a_client_needs_a_whole_name(void **state)
{
    char name[HF_IDENTITY_SIZE] = "";

    (void)state;
    assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    connect_as(user((uid_t)-1), "");
    assert_int_equal(status_of(HF_REQUEST_LIST), 401);
    connect_as(no_certificate, "");
    assert_int_equal(status_of(HF_REQUEST_LIST), 401);
    assert_int_equal(status_of(HF_REQUEST_HOST_ENROLL), 0);
    assert_true(identity_is_unenrolled(&exchange));
    memset(name, 'a', HF_IDENTITY_SIZE - strlen("cert:"));
    connect_as(certificate(name), "");
    assert_int_equal(status_of(HF_REQUEST_LIST), 401);
}

static void only_root_and_the_arbiter_are_root(void **state)
{
    (void)state;
    assert_int_equal(status_of(HF_REQUEST_JOIN_TOKEN_LIST), 403);
    connect_as(user(1000), "");
    assert_int_equal(status_of(HF_REQUEST_JOIN_TOKEN_LIST), 403);
    assert_int_equal(status_of(HF_REQUEST_ACQUIRE), 0);
    assert_string_equal(request.in.acquire.holder.host, "here");
    connect_as(user(platform.uid), "");
    assert_int_equal(status_of(HF_REQUEST_JOIN_TOKEN_LIST), 0);
}

static void readers_change_nothing(void **state)
{
    (void)state;
    connect_as(certificate("reader"), "");
    assert_int_equal(status_of(HF_REQUEST_ACQUIRE), 403);
    connect_as(plain_tcp, "");
    assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    assert_int_equal(status_of(HF_REQUEST_ACQUIRE), 401);
}

/*
 * These lists repeat columns of request.def on purpose, so that a mistake in
 * one of its rows is noticed. Each ends with HF_REQUEST_COUNT.
 */
static const enum hf_request_kind for_root[] = {HF_REQUEST_EPOCH_ADVANCE,
                                                HF_REQUEST_MAP_MOVE,
                                                HF_REQUEST_JOB_EXPORT,
                                                HF_REQUEST_JOB_IMPORT,
                                                HF_REQUEST_POLICY_APPLY,
                                                HF_REQUEST_REVOKE,
                                                HF_REQUEST_COPIER,
                                                HF_REQUEST_NOTIFIER,
                                                HF_REQUEST_NOTIFY_LOG_PUT,
                                                HF_REQUEST_NOTIFY_LOG_SHOW,
                                                HF_REQUEST_JOIN_TOKEN_CREATE,
                                                HF_REQUEST_JOIN_TOKEN_REVOKE,
                                                HF_REQUEST_JOIN_TOKEN_LIST,
                                                HF_REQUEST_HOST_RECORD,
                                                HF_REQUEST_COUNT};
static const enum hf_request_kind for_persons[] = {
    HF_REQUEST_FORGET, HF_REQUEST_FORCE, HF_REQUEST_APPROVE,
    HF_REQUEST_FREEZE, HF_REQUEST_THAW,  HF_REQUEST_HOST_LIST,
    HF_REQUEST_COUNT};
static const enum hf_request_kind not_for_readers[] = {
    HF_REQUEST_SESSION_OPEN, HF_REQUEST_JOB,         HF_REQUEST_ACQUIRE,
    HF_REQUEST_WITHDRAW,     HF_REQUEST_NOT_STARTED, HF_REQUEST_EXPECT,
    HF_REQUEST_FORGET,       HF_REQUEST_CRON_SYNC,   HF_REQUEST_OUTPUT_PUT,
    HF_REQUEST_FORCE,        HF_REQUEST_APPROVE,     HF_REQUEST_FREEZE,
    HF_REQUEST_THAW,         HF_REQUEST_HOST_ENROLL, HF_REQUEST_HOST_RENEW,
    HF_REQUEST_COUNT};

static bool is_among(const enum hf_request_kind *list,
                     enum hf_request_kind kind)
{
    while (*list != kind && *list != HF_REQUEST_COUNT)
        list++;
    return *list == kind;
}

static void check_sender(enum hf_request_kind kind, const char *who,
                         bool is_refused)
{
    int status = status_of(kind);

    if (is_refused ? status != 401 && status != 403 : status != 0)
        fail_msg("%s from %s: status %d", hf_request_name(kind), who, status);
}

static void each_request_is_only_for_its_senders(void **state)
{
    (void)state;
    for (int i = 0; i < HF_REQUEST_COUNT; i++) {
        enum hf_request_kind kind = (enum hf_request_kind)i;
        bool needs_root = is_among(for_root, kind);
        bool needs_reader = needs_root || kind == HF_REQUEST_POLICY_CHECK;

        connect_as(certificate("operator"), "");
        check_sender(kind, "an operator", needs_reader);
        connect_as(certificate("reader"), "");
        check_sender(kind, "a reader",
                     needs_root || is_among(not_for_readers, kind));
        connect_as(no_certificate, TOKEN);
        check_sender(kind, "a pod",
                     needs_reader || is_among(for_persons, kind));
        connect_as(no_certificate, "");
        check_sender(kind, "a stranger", kind != HF_REQUEST_HOST_ENROLL);
    }
}

static void only_a_proxy_forwards_and_it_must(void **state)
{
    (void)state;
    verdict.identity = "cert:web2";
    connect_as(certificate("web1"), FORWARDED);
    assert_int_equal(status_of(HF_REQUEST_LIST), 400);
    assert_int_equal(status_of(HF_REQUEST_HOST_ENROLL), 400);
    connect_as(no_certificate, TOKEN FORWARDED);
    assert_int_equal(status_of(HF_REQUEST_LIST), 400);
    connect_as(certificate("proxy"), FORWARDED);
    assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    verdict.err = HF_ERR_DENIED;
    assert_int_equal(status_of(HF_REQUEST_LIST), 401);
    verdict.err = HF_ERR_OK;
    revoke_at("cert:proxy", NOW_MS, true);
    assert_int_equal(status_of(HF_REQUEST_LIST), 403);
}

static void a_token_counts_only_over_tls_without_a_certificate(void **state)
{
    const struct hf_peer others[] = {
        user(1000),
        plain_tcp,
        certificate(NULL),
        {.kind = HF_PEER_TLS, .name = "web1"},
        {.kind = HF_PEER_TLS, .spiffe = "spiffe://a/b"}};

    (void)state;
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        connect_as(others[i], TOKEN);
        (void)status_of(HF_REQUEST_LIST);
        assert_int_equal(exchange.pod.state, HF_POD_NONE);
    }
    connect_as(no_certificate, TOKEN);
    assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    assert_int_equal(status_of(HF_REQUEST_FREEZE), 403);
    cluster.name[0] = '\0';
    assert_int_equal(status_of(HF_REQUEST_LIST), 401);
}

static void only_the_same_good_token_is_remembered_briefly(void **state)
{
    (void)state;
    connect_as(no_certificate, TOKEN);
    assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    verdict.err = HF_ERR_DENIED;
    assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    message.headers = OTHER_TOKEN;
    assert_int_equal(status_of(HF_REQUEST_LIST), 401);
    assert_int_equal(
        identity_read_pod_token(&context, &policy.document, &exchange, &error),
        HF_ERR_DENIED);
    verdict.err = HF_ERR_OK;
    assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    verdict.err = HF_ERR_DENIED;
    context.now = hf_time_add(context.now, hf_duration_ms(10000));
    assert_int_equal(status_of(HF_REQUEST_LIST), 401);
}

/* Begin a request with a session, a secret and, in a RELEASE, a token. */
static void begin_proved(enum hf_request_kind kind)
{
    begin(kind);
    request.session.id[0] = 'a';
    request.secret[0] = 1;
    if (kind == HF_REQUEST_RELEASE)
        request.in.hold.token = 1;
}

static void an_unchecked_pod_may_only_use_its_session(void **state)
{
    (void)state;
    connect_as(no_certificate, TOKEN);
    verdict.err = HF_ERR_SUSPENDED;
    begin_proved(HF_REQUEST_RELEASE);
    assert_int_equal(permit(), 0);
    request.in.hold.token = 0;
    assert_int_equal(permit(), 503);
    begin_proved(HF_REQUEST_RELEASE);
    request.session.id[0] = '\0';
    assert_int_equal(permit(), 503);
    begin_proved(HF_REQUEST_RENEW);
    request.secret[0] = 0;
    assert_int_equal(permit(), 503);
    begin_proved(HF_REQUEST_ACQUIRE);
    assert_int_equal(permit(), 503);
    begin_proved(HF_REQUEST_RENEW);
    verdict.err = HF_ERR_DENIED;
    assert_int_equal(permit(), 401);
    verdict.err = HF_ERR_SUSPENDED;
    verdict.identity = "";
    assert_int_equal(permit(), 401);
}

static void a_bad_login_is_refused(void **state)
{
    (void)state;
    connect_as(certificate("web1"), TOKEN);
    verdict.err = HF_ERR_DENIED;
    assert_int_equal(status_of(HF_REQUEST_FREEZE), 401);
}

static void a_request_needs_its_policy_and_a_safe_class(void **state)
{
    (void)state;
    begin(HF_REQUEST_ACQUIRE);
    snprintf(request.class_name, sizeof(request.class_name), "unknown");
    assert_int_equal(permit(), 404);
    context.is_on_etcd = options.is_unsafe_allowed = class.correctness = true;
    assert_int_equal(status_of(HF_REQUEST_ACQUIRE), 403);
    policy.is_missing = true;
    assert_int_equal(status_of(HF_REQUEST_ACQUIRE), 503);
    assert_int_equal(status_of(HF_REQUEST_FORCE), 503);
    assert_int_equal(status_of(HF_REQUEST_CRON_SYNC), 503);
    assert_int_equal(status_of(HF_REQUEST_CLASS_LIST), 503);
    begin(HF_REQUEST_HOST_RENEW);
    expect("no policy");
}

/* ---- enrollments --------------------------------------------------------- */

static void begin_token(const char *names, bool replaces, uint32_t uses,
                        int64_t ttl_ms)
{
    begin(HF_REQUEST_JOIN_TOKEN_CREATE);
    snprintf(in->token.names, sizeof(in->token.names), "%s", names);
    in->token.replaces = replaces;
    in->token.uses = uses;
    in->ttl_ms = ttl_ms;
}

static void a_join_token_is_within_its_limits(void **state)
{
    static const struct {
        const char *names;
        bool replaces;
        uint32_t uses;
        int64_t ttl_ms;
        const char *outcome;
    } rows[] = {
        {"web*", false, HF_JOIN_USES_MAX, HF_JOIN_TTL_MAX_MS, "submitted"},
        {"web*", false, 0, 1000, "uses, and lasts"},
        {"web*", false, HF_JOIN_USES_MAX + 1, 1000, "uses, and lasts"},
        {"web*", false, 1, 999, "uses, and lasts"},
        {"web*", false, 1, HF_JOIN_TTL_MAX_MS + 1, "uses, and lasts"},
        {"Web*", false, 1, 1000, "lower case"},
        {"web1", true, 1, 1000, "submitted"},
        {"web*", true, 1, 1000, "one exact name"},
        {"web1", true, 2, 1000, "one use"},
        {"proxy", true, 1, 1000, "reserved"},
        {"etcd9", true, 1, 1000, "reserved"},
        {"reader", true, 1, 1000, "reserved"},
        {"operator", true, 1, 1000, "reserved"},
    };

    (void)state;
    options.stores[1] = "etcd:https://etcd9:2379";
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        begin_token(rows[i].names, rows[i].replaces, rows[i].uses,
                    rows[i].ttl_ms);
        expect(rows[i].outcome);
    }
}

static void only_a_valid_certificate_of_a_host_is_renewed(void **state)
{
    (void)state;
    begin(HF_REQUEST_HOST_RENEW);
    expect("submitted");
    peer.expires = NOW_S;
    expect("has expired");
    connect_as(certificate("no host"), "");
    expect("done");
    connect_as(user(1000), "");
    expect("done");
    connect_as(certificate("web1"), "");
    peer.spiffe = "spiffe://example.org/a";
    expect("done");
    connect_as(certificate("web1"), "");
    platform.ca = NULL;
    expect("done");
}

static void a_host_has_a_name_and_a_lifetime(void **state)
{
    static const struct {
        struct hf_host host;
        const char *outcome;
    } rows[] = {
        {{.name = "Web1", .issued_ms = 1, .expires_ms = 2}, "submitted"},
        {{.name = "a/b", .issued_ms = 1, .expires_ms = 2}, "not the name"},
        {{.name = "web1", .issued_ms = 0, .expires_ms = 2}, "not the name"},
        {{.name = "web1", .issued_ms = 2, .expires_ms = 2}, "not the name"},
        {{.name = "web1",
          .issued_ms = NOW_MS + 300001,
          .expires_ms = INT64_MAX},
         "not valid yet"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        begin(HF_REQUEST_HOST_RECORD);
        in->host = rows[i].host;
        expect(rows[i].outcome);
    }
    begin(HF_REQUEST_HOST_ENROLL);
    in->host = rows[0].host;
    expect("cannot be the name");
}

/* ---- revocations --------------------------------------------------------- */

static void a_revocation_reaches_an_enrollment_in_progress(void **state)
{
    (void)state;
    revoke_at("cert:web1", NOW_MS, true);
    begin(HF_REQUEST_HOST_RECORD);
    request.answer = HF_ANSWER_DONE;
    request.out.enrollment.host =
        (struct hf_host){.name = "web1", .issued_ms = NOW_MS};
    enrollment_finish(&dispatcher, &request);
    assert_int_equal(request.answer, HF_ANSWER_FAILED);
}

static void a_revocation_covers_its_own_second_and_no_later_one(void **state)
{
    (void)state;
    for (int ms = 0; ms < 1000; ms += 999) {
        revoke_at("cert:web1", NOW_MS + ms, true);
        peer.issued = NOW_S;
        assert_int_equal(status_of(HF_REQUEST_LIST), 403);
        peer.issued = NOW_S + 1;
        assert_int_equal(status_of(HF_REQUEST_LIST), 0);
    }
}

static void a_revocation_ends_only_with_its_certificates(void **state)
{
    struct hf_revocation found;

    (void)state;
    revoke_at("cert:web1", NOW_MS, true);
    revoke_at("cert:web1", 1, true);
    assert_int_equal(status_of(HF_REQUEST_LIST), 403);
    assert_true(revocations_find(policy.revocations, "cert:web1", &found));
    assert_false(revocation_has_ended(&found, NOW_MS + 1));
    assert_true(revocation_has_ended(&found, 2 * NOW_MS));
    /* The time may come from a damaged record, and must not overflow. */
    assert_false(revocation_has_ended(&found, INT64_MIN));
    found.is_own_ca = false;
    assert_false(revocation_has_ended(&found, 2 * NOW_MS));
    /* A revocation that has ended is kept until it has been stored. */
    revoke_at("cert:old", 1, true);
    for (int i = 1; i < 100; i++)
        revoke_at("cert:web1", NOW_MS + i, true);
    assert_true(revocations_find(policy.revocations, "cert:old", &found));
}

static void a_stored_revocation_is_kept_until_it_ends(void **state)
{
    const struct hf_record record = {
        .key = hf_bytes_of("1"),
        .value = hf_bytes_of("{\"identity\":\"cert:web1\",\"by\":\"unix:0\","
                             "\"at_ms\":1800000000000}\n")};
    const struct hf_action_result results[REVOCATIONS_READ_ACTIONS] = {
        [1] = {.records = &record, .record_count = 1, .count = 1}};
    bool has_more;

    (void)state;
    assert_int_equal(
        revocations_handle_read(policy.revocations, results, &has_more, &error),
        HF_ERR_OK);
    for (int i = 0; i < 100; i++)
        revoke_at("cert:web2", NOW_MS + i, true);
    assert_int_equal(status_of(HF_REQUEST_LIST), 403);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_client_needs_a_whole_name),
        TEST(only_root_and_the_arbiter_are_root),
        TEST(readers_change_nothing),
        TEST(each_request_is_only_for_its_senders),
        TEST(only_a_proxy_forwards_and_it_must),
        TEST(a_token_counts_only_over_tls_without_a_certificate),
        TEST(only_the_same_good_token_is_remembered_briefly),
        TEST(an_unchecked_pod_may_only_use_its_session),
        TEST(a_bad_login_is_refused),
        TEST(a_request_needs_its_policy_and_a_safe_class),
        TEST(a_join_token_is_within_its_limits),
        TEST(only_a_valid_certificate_of_a_host_is_renewed),
        TEST(a_host_has_a_name_and_a_lifetime),
        TEST(a_revocation_reaches_an_enrollment_in_progress),
        TEST(a_revocation_covers_its_own_second_and_no_later_one),
        TEST(a_revocation_ends_only_with_its_certificates),
        TEST(a_stored_revocation_is_kept_until_it_ends),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
