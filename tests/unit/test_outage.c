/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the places that decide whether a failure counts as an outage, and which
 * rules a host recalls during one. A mistake there would let a job run without
 * its lock while other hosts still get locks.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "arbiter/net/tls.h"
#include "arbiter/shard/probe.h"
#include "arbiter/shard/shard.h"
#include "base/file.h"
#include "cli/phrase.h"
#include "client/remote/https.h"
#include "client/remote/remote_rules.h"
#include "tests/lib/cmocka_all.h"
#include "tests/lib/folder.h"
#include "tests/lib/net_lab.h"

static struct hf_sys sys;
static char *folder;

static struct phrase pem(const char *name)
{
    return phrase_of("%s/%s.pem", folder, name);
}

/* Returns the text of the file, which the caller frees. */
static char *read_pem(const char *name)
{
    struct hf_buf text = HF_BUF_INIT(10000);

    assert_int_equal(hf_file_read(AT_FDCWD, pem(name).text, &text), 0);
    return text.data;
}

/* Returns the server's TLS, which the caller frees. */
static struct hf_tls *start_server(struct net_lab *lab)
{
    struct phrase chain = pem("server"), key = pem("key"), ca = pem("ca");
    const struct hf_tls_files files = {
        .chain = chain.text, .key = key.text, .client_ca = ca.text};
    struct hf_error error;
    struct hf_tls *tls;

    net_lab_init(lab);
    net_lab_start(lab);
    assert_int_equal(hf_tls_new(&files, &tls, &error), 0);
    assert_int_equal(
        hf_server_listen_tls(lab->server, "127.0.0.1", 0, tls, &error), 0);
    return tls;
}

enum refusal { BY_ALERT, BY_RESET };

/* Returns the error of a request by a host with these files. */
static enum hf_err error_with(const char *ca, const char *certificate,
                              enum refusal refusal)
{
    struct net_lab lab;
    struct hf_tls *tls = start_server(&lab);
    const struct hf_http_request get = {.method = "GET", .target = "/"};
    struct hf_http_call call = {.request = &get, .answer = HF_BUF_INIT(1000)};
    struct phrase url =
        phrase_of("https://127.0.0.1:%d", (int)net_lab_port(lab.server));
    struct hf_config config = {.ca = read_pem(ca),
                               .certificate = read_pem(certificate),
                               .key = read_pem("key")};
    struct hf_http_client *http;
    struct hf_error error;

    assert_int_equal(
        hf_https_client_new(url.text, url.text, &config, &http, &error), 0);
    http->ops->submit(http, &call, sys.steady(&sys));
    while (call.conn && !(refusal == BY_RESET && call.is_sent)) {
        assert_null(net_lab_next(&lab));
        http->ops->run(http, sys.steady(&sys));
    }
    net_lab_stop(&lab);
    hf_tls_free(tls);
    while (call.conn)
        http->ops->run(http, sys.steady(&sys));
    http->ops->close(http);
    hf_buf_clear(&call.answer);
    return call.error.code;
}

static void trouble_with_certificates_is_no_outage(void **state)
{
    (void)state;
    assert_int_equal(error_with("ca", "stranger", BY_ALERT), HF_ERR_DENIED);
    assert_int_equal(error_with("ca", "expired", BY_ALERT), HF_ERR_DENIED);
    assert_int_equal(error_with("ca", "expired", BY_RESET), HF_ERR_DENIED);
    assert_int_equal(error_with("other-ca", "host", BY_ALERT),
                     HF_ERR_UNVERIFIED);
    assert_int_equal(error_with("key", "host", BY_ALERT), HF_ERR_UNVERIFIED);
    assert_int_equal(error_with("ca", "key", BY_ALERT), HF_ERR_UNVERIFIED);
    assert_int_equal(error_with("ca", "host", BY_RESET), HF_ERR_UNAVAILABLE);
}

/* The linker gives the shard these in place of its store and its probe. */
struct hf_store *__wrap_hf_service_store(struct hf_service *service);
const struct probe_report *__wrap_probe_report(const struct probe *probe);

static struct probe_report report;

static bool is_never_connected(const void *context)
{
    (void)context;
    return false;
}

struct hf_store *__wrap_hf_service_store(struct hf_service *service)
{
    static struct hf_store store = {.traits.is_connected = is_never_connected};

    (void)service;
    return &store;
}

const struct probe_report *__wrap_probe_report(const struct probe *probe)
{
    (void)probe;
    return &report;
}

static void an_etcd_that_answers_but_must_not_be_used_is_no_outage(void **state)
{
    static const enum hf_err troubles[] = {HF_ERR_NOSPACE, HF_ERR_SUSPENDED,
                                           HF_ERR_UNAVAILABLE};
    static const struct shard shard;
    struct hf_time later =
        hf_time_add(shard.connected_at, hf_duration_ms(60000));
    struct hf_error error;

    (void)state;
    for (size_t i = 0; i < sizeof(troubles) / sizeof(*troubles); i++) {
        report.trouble.code = troubles[i];
        assert_int_equal(shard_check_contact(&shard, later, &error),
                         troubles[i]);
    }
}

static void a_host_recalls_only_its_own_open_class_of_that_store(void **state)
{
    struct hf_class rules = hf_class_default, recalled;
    struct hf_error error;

    (void)state;
    assert_int_equal(hf_rules_remember(&sys, "unix:a", &rules, &error), 0);
    assert_false(hf_rules_recall(&sys, "unix:a", "default", &recalled));
    rules.fails_open = true;
    assert_int_equal(hf_rules_remember(&sys, "unix:a", &rules, &error), 0);
    assert_true(hf_rules_recall(&sys, "unix:a", "default", &recalled));
    assert_false(hf_rules_recall(&sys, "unix:b", "default", &recalled));
    assert_false(hf_rules_recall(&sys, "unix:a", "batch", &recalled));
    assert_int_equal(chmod(folder, 0770), 0);
    assert_false(hf_rules_recall(&sys, "unix:a", "default", &recalled));
    assert_int_equal(chmod(folder, 0700), 0);
    if (geteuid() == 0) {
        assert_int_equal(chown(folder, 1, 0), 0);
        assert_false(hf_rules_recall(&sys, "unix:a", "default", &recalled));
        assert_int_equal(chown(folder, 0, 0), 0);
    }
    hf_rules_forget(&sys, "unix:a", "default");
    assert_false(hf_rules_recall(&sys, "unix:a", "default", &recalled));
}

static int set_up(void **state)
{
    const char *source = getenv("HF_SRC");

    (void)state;
    (void)signal(SIGPIPE, SIG_IGN);
    hf_sys_init_real(&sys);
    folder = folder_new();
    return setenv("HOLDFAST_RULES", folder, 1) ||
           system(phrase_of("%s/tests/lib/certificates %s",
                            source ? source : ".", folder)
                      .text);
}

static int tear_down(void **state)
{
    (void)state;
    folder_free(folder);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trouble_with_certificates_is_no_outage),
        cmocka_unit_test(
            an_etcd_that_answers_but_must_not_be_used_is_no_outage),
        cmocka_unit_test(a_host_recalls_only_its_own_open_class_of_that_store),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
